package drain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// risks are the harm that fails no gate of --fail-on warning, but that a workload's owner can avoid.
type risks struct {
	// unguarded can lose all their Ready pods at once. isUnguarded also has those for which that is accepted.
	unguarded   []drains.Pod
	isUnguarded map[workload.Subject]bool
	// forced keep their nodes until Karpenter's deadline. forcedOf has the first cause of each workload.
	forced   []*obstacle
	forcedOf map[workload.Subject]*obstacle
}

const (
	allReplicasLeave report.Reason = "AllReplicasLeave"
	// unguardedKey is that of the one finding about all such workloads.
	unguardedKey = "all-replicas-leave"
)

func hasReason(reason report.Reason) func(drains.Effect) bool {
	return func(effect drains.Effect) bool { return effect.Cause.Reason == reason }
}

func (r *repairs) findRisks() risks {
	found := risks{isUnguarded: map[workload.Subject]bool{}, forcedOf: map[workload.Subject]*obstacle{}}
	for _, subject := range r.before.subjects {
		pods := drains.Of(r.Snap).UnguardedReplicas(subject)
		hasOutage := slices.ContainsFunc(slices.Concat(r.before.effects[subject], r.after.effects[subject]), hasReason(drains.NoReadyPod))
		if len(pods) == 0 || !(hasOutage || r.drainsAtOnce(pods)) {
			continue
		}
		found.isUnguarded[subject] = true
		if !r.acceptsInterruption(subject) {
			found.unguarded = append(found.unguarded, drains.Pod{Workload: subject})
		}
	}
	for _, effect := range r.before.where(hasReason(drains.Forced)) {
		subject := effect.Cause.Workload
		if r.accepts(effect) || len(r.obstaclesOf[subject]) > 0 {
			continue
		}
		o := &obstacle{effects: []drains.Effect{effect}, cause: effect.Cause.Blocker.Root()}
		o.fixes = upgradeFixesFor(r.Cluster, o.cause)
		found.forced = append(found.forced, o)
		found.forcedOf[subject] = cmp.Or(found.forcedOf[subject], o)
	}
	return found
}

func (u Upgrade) acceptsInterruption(subject workload.Subject) bool {
	return u.accepts(drains.Effect{Outcome: report.UpgradeInterrupted, Cause: drains.Pod{Workload: subject}})
}

// riskFindings have the advice. They are healthy, so -o patch and --repo leave their edits out. With the lead's confidence, they follow it.
func (r *repairs) riskFindings(confidence report.Confidence) (findings []check.Finding) {
	for _, o := range r.forced {
		cause := o.effects[0].Cause
		f := newUpgradeFinding(subjectOf(o.subject()), nil, cause.Why)
		f.Summary = fmt.Sprintf("%s %s keeps its node for %s: %s.", o.subject().Kind, cause.Name(), check.FormatDuration(cause.Deadline), cause.Why)
		f.Cap(confidence)
		f.Reason = drains.Forced
		f.Key = cause.Name()
		f.Because = evidenceOf(cause)
		f.Remedies = append([]check.Remedy{o.fixes[0].Remedy}, o.alternatives()...)
		for i := range f.Remedies {
			if hasEdits(o.fixes[i]) {
				f.Remedies[i].Check = &report.Check{Outcome: report.NotChecked, Reason: drains.Forced, Detail: "Simulate the upgrade again after this change."}
			}
		}
		findings = append(findings, f)
	}
	if len(r.unguarded) == 0 {
		return findings
	}
	f := newUpgradeFinding(subjectOf(r.unguarded[0].Workload), nil, "all replicas can be evicted together")
	var names []string
	for _, pod := range r.unguarded {
		names = append(names, pod.Name())
	}
	f.Summary = "All replicas of " + check.Join(names) + " can be evicted together, because no PodDisruptionBudget keeps one."
	f.Cap(report.Possible)
	f.Reason = allReplicasLeave
	f.Key = unguardedKey
	f.Remedies = []check.Remedy{{Summary: r.guardAdvice()}}
	return append(findings, f)
}

func (r *repairs) guardAdvice() string {
	whom := r.unguarded[0].Name()
	if len(r.unguarded) > 1 {
		whom = fmt.Sprint("each of those ", len(r.unguarded), " workloads")
	}
	advice := "To keep a replica Ready, give " + whom + " a PodDisruptionBudget with maxUnavailable: 1"
	if !slices.ContainsFunc(r.unguarded, r.hasNodeForEachReplica) {
		advice += ", or spread it over more nodes"
	}
	return advice + "."
}

func (r *repairs) hasNodeForEachReplica(unguarded drains.Pod) bool {
	pods := drains.Of(r.Snap).UnguardedReplicas(unguarded.Workload)
	nodes := map[string]bool{}
	for _, pod := range pods {
		nodes[pod.Spec.NodeName] = true
	}
	return len(nodes) == len(pods)
}

// lastAdvice is the action if nothing stands in the way.
func (r *repairs) lastAdvice() check.Remedy {
	const unchecked = "Versions and deprecated APIs were not checked."
	switch node := r.before.stallingNode(); {
	case node != "":
		return check.Next("Check node "+node+". Karpenter replaces no node of its pool until the budget is free.", change.ExplainNode(node))
	case len(r.keptVolumesWarning()) > 0:
		return r.askForStrategy()
	case len(r.forced) > 0:
		return check.Remedy{Summary: "Make these changes, or each node with such a pod uses up the budget until its deadline. Then run this again."}
	case len(r.unguarded) > 0:
		return check.Remedy{Summary: r.guardAdvice()}
	case len(r.before.paces) > 0:
		return check.NoChange("Karpenter replaces its nodes once they drift. " + unchecked)
	}
	return check.NoChange("Upgrade one node at a time. " + unchecked)
}
