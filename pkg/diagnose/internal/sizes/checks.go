package sizes

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A lower request that takes a workload down has to free one of these amounts, in millicores or bytes.
var worthDowntime = map[corev1.ResourceName]int64{corev1.ResourceCPU: 1000, corev1.ResourceMemory: 1 << 30}

// checks tries the edits of workloads against what they share.
type checks struct {
	snap  *snapshot.Snapshot
	sizer *Sizer
	// quotas has the usage after the raises so far, by namespace. A lower request frees no quota here, because its edit may not be applied.
	quotas map[string][]corev1.ResourceQuota
	// nodes has the pods after the raises so far. It is nil until a raise needs it.
	nodes *podfit.Cluster
}

func newChecks(sizer *Sizer) *checks {
	return &checks{snap: sizer.snap, sizer: sizer, quotas: maps.Clone(sizer.quotas)}
}

// fixOf returns the checked fix of a workload, which is empty if none of its requests changes. It withdraws the sizes that fail a check:
// first the raises, and then the rest.
func (c *checks) fixOf(w *Workload) check.Remedy {
	for len(w.changes()) > 0 {
		replacement := c.replacementOf(w)
		if violation := c.quotaViolation(w, replacement); violation != nil {
			withdraw(w, violation.Resource, ResourceQuota)
			continue
		}
		remedy, obstacle := fix.CheckRollout(c.snap, w.Object, fix.SetRequests(w.Stored, w.anyPod(), w.changes()))
		oldPodsGoFirst := obstacle != nil && obstacle.OfSurge
		wouldHang := obstacle != nil && !obstacle.OfSurge
		if wouldHang || (raisesAny(w) && !c.takeRoom(w, oldPodsGoFirst)) {
			withdraw(w, "", NoRoom)
			continue
		}
		if raisesAny(w) {
			c.quotas[w.Namespace] = replacement.Settled(c.quotas[w.Namespace])
		} else if goesDown(w, remedy) && !c.isWorthDowntime(w) {
			withdraw(w, "", NotWorthDowntime)
			continue
		}
		remedy.Cautions = remedy.Cautions.And(c.warningsOf(w))
		remedy.Check = c.outcomeIn(w.Namespace)
		return remedy
	}
	return check.Remedy{}
}

// outcomeIn returns the check of a fix that has passed.
func (c *checks) outcomeIn(namespace string) *report.Check {
	if c.sizer.unreadIn(namespace).reason != "" {
		return &report.Check{Outcome: report.NotChecked, Reason: fix.ResourceQuotaUnreadable, Detail: "ResourceQuotas were not read."}
	}
	return &report.Check{Outcome: report.Admissible, Detail: "LimitRanges and ResourceQuotas admit the new pods."}
}

// goesDown reports whether the rollout of a fix leaves a workload without a running pod for a while.
func goesDown(w *Workload, remedy check.Remedy) bool {
	return len(w.Pods) > 0 && w.Kind != workload.CronJob.Kind && (w.Stored.RolloutCausesDowntime() || remedy.Risk == report.Downtime)
}

func (c *checks) isWorthDowntime(w *Workload) bool {
	return slices.ContainsFunc(resources, func(name corev1.ResourceName) bool {
		return float64(c.sizer.FreedInPod(w, name))*float64(len(w.Pods)) >= float64(worthDowntime[name])
	})
}

// replacementOf returns the replacement of all pods of a workload. It is empty in a namespace without quotas.
func (c *checks) replacementOf(w *Workload) policy.Replacement {
	if len(c.quotas[w.Namespace]) == 0 {
		return policy.Replacement{Old: &corev1.Pod{}, New: &corev1.Pod{}}
	}
	replacement := policy.Replacement{Old: c.sizer.NextPod(w), New: c.sizer.ResizedPod(w), Removed: len(w.Pods), Created: max(len(w.Pods), 1)}
	for _, pod := range []*corev1.Pod{replacement.Old, replacement.New} {
		pod.Status.QOSClass = alloc.QOSClass(pod, alloc.Rules{})
	}
	return replacement
}

func (c *checks) quotaViolation(w *Workload, replacement policy.Replacement) *policy.Violation {
	if !raisesAny(w) {
		return nil
	}
	return policy.CheckQuotas(replacement, c.quotas[w.Namespace])
}

func raisesAny(w *Workload) bool { return w.Has((*Size).Raises) }

// withdraw keeps at least one more request of a workload: those that raise the given resource, or else all raises, or else all.
func withdraw(w *Workload, name corev1.ResourceName, reason report.Reason) {
	all := w.Sizes()
	isCause := func(size *Size) bool { return size.Raises() && size.Resource == name }
	if !slices.ContainsFunc(all, isCause) {
		isCause = (*Size).Raises
	}
	hasCause := slices.ContainsFunc(all, isCause)
	for _, size := range all {
		if !hasCause || isCause(size) {
			size.keep(reason)
		}
	}
}
