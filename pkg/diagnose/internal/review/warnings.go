package review

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// warningsOf returns what the reader has to know about the new requests of a workload, beside the effects of its rollout.
func (c *checks) warningsOf(w *sizes.Workload) (all report.Cautions) {
	if c.hpasUnread {
		all = all.Warn(report.CautionSideEffect, "HPAs were not read; one with a utilization target would change the replicas.")
	}
	for _, size := range w.Sizes() {
		if size.Lowers() {
			all = all.And(sizes.WarnOfShortHistory(size.Covered))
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
func (c *checks) largerInitContainer(w *sizes.Workload, name corev1.ResourceName) string {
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
