package review

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// checks tries the edits of workloads against what they share.
type checks struct {
	snap  *snapshot.Snapshot
	sizer *sizes.Sizer
	// quotas has the usage after the raises so far, by namespace. A lower request frees no quota here, because its edit may not be applied.
	quotas map[string][]corev1.ResourceQuota
	// nodes has the pods after the raises so far. It is nil until a raise needs it.
	nodes *podfit.Cluster
	// outcome is that of each edit that passes.
	outcome    report.Check
	hpasUnread bool
}

func newChecks(s *snapshot.Snapshot, sizer *sizes.Sizer) *checks {
	isUnread := func(resource string, err error) bool {
		return err != nil || slices.ContainsFunc(s.FailedReads(), func(read snapshot.FailedRead) bool { return read.Path == "cluster/"+resource+".json" })
	}
	c := &checks{snap: s, sizer: sizer, quotas: map[string][]corev1.ResourceQuota{}}
	quotas, quotasErr := s.ResourceQuotas()
	for _, quota := range quotas {
		c.quotas[quota.Namespace] = append(c.quotas[quota.Namespace], quota)
	}
	switch _, rangesErr := s.LimitRanges(); {
	case isUnread("limitranges", rangesErr):
		c.outcome = report.Check{Outcome: report.NotChecked, Reason: fix.LimitRangeUnreadable, Detail: "LimitRanges were not read."}
	case isUnread("resourcequotas", quotasErr):
		c.outcome = report.Check{Outcome: report.NotChecked, Reason: fix.ResourceQuotaUnreadable, Detail: "ResourceQuotas were not read."}
	default:
		c.outcome = report.Check{Outcome: report.Admissible, Detail: "LimitRanges and ResourceQuotas admit the new pods."}
	}
	_, hpasErr := s.HorizontalPodAutoscalers()
	c.hpasUnread = isUnread(facts.HPAResource, hpasErr)
	return c
}

// fixOf returns the checked fix of a workload, or false if none of its requests changes. It withdraws the sizes that fail a check: first
// the raises, and then the rest.
func (c *checks) fixOf(w *sizes.Workload) (check.Remedy, bool) {
	for len(w.Changes()) > 0 {
		replacement := c.replacementOf(w)
		if violation := c.quotaViolation(w, replacement); violation != nil {
			withdraw(w, violation.Resource, sizes.ResourceQuota)
			continue
		}
		remedy := fix.SetRequests(w.Stored, anyPod(w), w.Changes())
		unchecked := len(remedy.Cautions)
		remedy = fix.CheckRollouts(c.snap, remedy)
		// A rollout that only needs its old pods to go first has a step for that.
		oldPodsGoFirst := len(remedy.Steps) > 1
		wouldHang := len(remedy.Cautions) > unchecked && !oldPodsGoFirst
		if wouldHang || (raisesAny(w) && !c.takeRoom(w, oldPodsGoFirst)) {
			withdraw(w, "", sizes.NoRoom)
			continue
		}
		if raisesAny(w) {
			c.quotas[w.Namespace] = replacement.Settled(c.quotas[w.Namespace])
		}
		remedy.Cautions = remedy.Cautions.And(c.warningsOf(w))
		return remedy, true
	}
	return check.Remedy{}, false
}

// replacementOf returns the replacement of all pods of a workload. It is empty in a namespace without quotas.
func (c *checks) replacementOf(w *sizes.Workload) policy.Replacement {
	if len(c.quotas[w.Namespace]) == 0 {
		return policy.Replacement{Old: &corev1.Pod{}, New: &corev1.Pod{}}
	}
	replacement := policy.Replacement{Old: c.sizer.NextPod(w), New: c.sizer.ResizedPod(w), Removed: len(w.Pods), Created: max(len(w.Pods), 1)}
	for _, pod := range []*corev1.Pod{replacement.Old, replacement.New} {
		pod.Status.QOSClass = alloc.QOSClass(pod, alloc.Rules{})
	}
	return replacement
}

func (c *checks) quotaViolation(w *sizes.Workload, replacement policy.Replacement) *policy.Violation {
	if !raisesAny(w) {
		return nil
	}
	return policy.CheckQuotas(replacement, c.quotas[w.Namespace])
}

func anyPod(w *sizes.Workload) *corev1.Pod {
	if len(w.Pods) == 0 {
		return nil
	}
	return w.Pods[0]
}

func raisesAny(w *sizes.Workload) bool { return slices.ContainsFunc(w.Sizes(), (*sizes.Size).Raises) }

// withdraw keeps at least one more request of a workload: those that raise the given resource, or else all raises, or else all.
func withdraw(w *sizes.Workload, name corev1.ResourceName, reason report.Reason) {
	all := w.Sizes()
	isCause := func(size *sizes.Size) bool { return size.Raises() && size.Resource == name }
	if !slices.ContainsFunc(all, isCause) {
		isCause = (*sizes.Size).Raises
	}
	hasCause := slices.ContainsFunc(all, isCause)
	for _, size := range all {
		if !hasCause || isCause(size) {
			size.Keep(reason)
		}
	}
}

// release identifies the workloads that one upgrade or commit changes.
type release struct{ namespace, name string }

// Change is the fix of one workload, or of all workloads of a release.
type Change struct {
	Workloads []report.Subject
	check.Remedy
}

// deliveredFixes returns the fixes of all workloads. Those of one release are joined, so that its values change once.
func (r *Review) deliveredFixes(deliver func([]check.Finding)) (fixes []Change) {
	var findings []check.Finding
	indexOf := map[release]int{}
	for _, w := range r.workloads {
		remedy, isChanged := r.checks.fixOf(w)
		if !isChanged {
			continue
		}
		subject := report.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
		of := release{w.Namespace, facts.ManagerOf(w.Stored.Meta, anyPod(w)).Release()}
		if i, isKnown := indexOf[of]; isKnown && of.name != "" {
			fixes[i].Workloads = append(fixes[i].Workloads, subject)
			joined := &findings[i].Remedies[0]
			joined.Summary = "Change the requests of " + check.Plural(len(fixes[i].Workloads), "workload") + " of " + of.name + "."
			joined.Steps = joined.Steps.Then(remedy.Steps)
			joined.Cautions = joined.Cautions.And(remedy.Cautions)
			continue
		}
		remedy.Summary = "Change the requests of " + w.Object.String() + "."
		remedy.Check = new(r.checks.outcome)
		indexOf[of] = len(fixes)
		fixes = append(fixes, Change{Workloads: []report.Subject{subject}})
		findings = append(findings, check.Finding{Subject: subject, Remedies: []check.Remedy{remedy}})
	}
	deliver(findings)
	for i, finding := range findings {
		last := len(finding.Remedies) - 1
		remedy := finding.Remedies[last]
		for _, obstacle := range finding.Remedies[:last] { // such as a suspended sync
			remedy.Warn(report.CautionPrecondition, obstacle.Summary)
		}
		fixes[i].Remedy = remedy
	}
	return fixes
}
