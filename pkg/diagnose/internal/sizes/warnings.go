package sizes

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// LowerLimitRisk is the warning of a fix that lowers a memory limit.
var LowerLimitRisk = report.Caution{Kind: report.CautionSideEffect, Text: "A peak above a new limit, or an unseen heap that follows the limit, then fails."}

// warningsOf returns what the reader has to know about the new requests of a workload, beside the effects of its rollout.
func (c *checks) warningsOf(w *Workload) (all report.Cautions) {
	if w.Has((*Size).LowersLimit) {
		all = append(all, LowerLimitRisk)
	}
	for _, size := range w.Sizes() {
		if size.Lowers() {
			all = all.And(WarnOfShortHistory(size.Covered))
		}
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if container := c.largerInitContainer(w, name); container != "" {
			all = all.Warn(report.CautionSideEffect, fmt.Sprintf("The pods of %s free little until init container %s requests less too.", w.Object, container))
		}
	}
	return all
}

// largerInitContainer returns the init container whose request holds most of what the other containers give up of a resource, or "".
func (c *checks) largerInitContainer(w *Workload, name corev1.ResourceName) string {
	inits := slices.DeleteFunc(facts.ContainersOf(&corev1.Pod{Spec: *w.Stored.Spec}), func(container facts.Container) bool { return !container.RunsToCompletion() })
	if len(inits) == 0 {
		return ""
	}
	var givenUp int64
	for _, size := range w.SizesOf(name) {
		if size.To != nil {
			givenUp += podfit.Amount(name, ptr.Deref(size.Request, resource.Quantity{})) - podfit.Amount(name, *size.To)
		}
	}
	if c.sizer.FreedInPod(w, name) >= givenUp/2 {
		return ""
	}
	return slices.MaxFunc(inits, func(left, right facts.Container) int {
		request := left.Resources.Requests[name]
		return request.Cmp(right.Resources.Requests[name])
	}).Name
}
