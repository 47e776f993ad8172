package diagnose

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// shouldShowPodProblems reports whether the answer about a node should show its pods' problems instead of the node's main finding. It
// should if that finding only says how much was checked, or is merely a note on the past, on an impaired node or on a pod that ended.
func shouldShowPodProblems(lead check.Finding) bool {
	minor := lead.Past || lead.Code == report.NodeImpaired || lead.Code.Has(report.EndsPod)
	return lead.Code.Has(report.Coverage) || (minor && lead.Severity == report.Info)
}

// describePodProblems rewrites the answer about a node to show the pods that were killed, evicted, rejected, misplaced or not started
// there, because they are usually why the user asks. The findings, and so the exit status, stay those of the node.
func describePodProblems(n *facts.Node, problems []check.Finding, draft *check.Draft) {
	const maxRows = 3
	original := *draft
	draft.SetState("pods in trouble")
	draft.Reason = report.PodsInTrouble
	draft.Role = report.RoleCause
	draft.Figures = nil
	draft.Status = ""
	draft.Headline = affectedPodsHeadline(len(problems), len(n.Pods))
	if original.Code.Role() == report.RoleHealthy && !check.Has(problems, report.NodeOOM) {
		if original.Role == report.RoleHealthy {
			draft.Headline += "; the node itself is healthy"
		} else { // the finding is a healthy one, but the answer could not confirm it
			draft.Headline += "; the node itself looks healthy so far"
		}
	}
	// Show the first pod of each kind of problem.
	for i, f := range problems {
		if len(draft.Figures) < maxRows && !check.Has(problems[:i], f.Code) {
			draft.Figures = append(draft.Figures, report.Figure{Name: "pod", Text: fmt.Sprintf("%s/%s %s: %s", f.Subject.Namespace, f.Subject.Name, f.Heading(), check.HeadlineOf(f))})
			draft.Cap(f.Confidence)
		}
	}
	if original.Code.Has(report.Coverage) { // fill the remaining rows with what was checked on the node
		draft.Figures = append(draft.Figures, report.Figures(original.Figures).Top(report.MaxFigures-len(draft.Figures))...)
	}
	worst := problems[0]
	draft.Proof = check.EvidenceSources(worst.Because)
	draft.Remedies = []check.Remedy{{Summary: "Explain each pod to get its cause and fix, starting with the worst.", Steps: change.ExplainPod(worst.Subject.Namespace, worst.Subject.Name)}}
}

// affectedPodsHeadline says how many of a node's pods have a problem.
func affectedPodsHeadline(affected, total int) string {
	if affected == total {
		return check.Plural(affected, "pod") + " affected"
	}
	return fmt.Sprintf("at least %d of %s affected", affected, check.Plural(total, "pod"))
}

// demoteMinorFinding turns a minor finding, such as the lack of an autoscaler, into context if the node could not be fully checked and its
// pods have problems. The answer can then show those pods.
func demoteMinorFinding(n *facts.Node, findings []check.Finding) []check.Finding {
	i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code.Has(report.Minor) })
	// If the node was fully checked, that result is the answer anyway.
	unchecked := slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Code.Has(report.Coverage) && f.Code.Role() == report.RoleUnknown })
	// The pods are checked on a copy of the node, so that their gaps are not reported for the node.
	if i >= 0 && unchecked && len(podProblems(facts.NewNode(n.Snap, n.Name, n.At))) > 0 {
		findings[i].Role = report.RoleContext
	}
	return findings
}

// raiseRejectionAtRestart lets a running pod that a kubelet restart would reject lead over "no fault found", unless pods already fail.
func raiseRejectionAtRestart(n *facts.Node, r check.Ranking, tiers []check.Tier) []check.Tier {
	i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return check.RejectsAtRestart(f.Finding) })
	if i >= 0 && foundNoFault(r.Findings[slices.Index(tiers, slices.Min(tiers))].Code) && len(podProblems(facts.NewNode(n.Snap, n.Name, n.At))) == 0 {
		tiers[i] = slices.Min(tiers) - 1
	}
	return tiers
}

// podProblems returns the most severe resource finding of each pod on a node, worst first. It checks a limited number of failed pods,
// because a controller can leave thousands. It does not use pod cgroups or events, which are not collected for a node report.
func podProblems(n *facts.Node) (out []check.Finding) {
	const maxPerFailureKind = 30
	type failureKind struct{ active, rejected, evicted bool }
	countByKind := map[failureKind]int{}
	for i := range n.Pods {
		pod := &n.Pods[i]
		failing := failedRecently(n, pod) || hasWaitingContainer(pod)
		if failing {
			kind := failureKind{facts.IsActivePod(pod), facts.RejectedByKubelet(pod.Status), pod.Status.Reason == facts.ReasonEvicted}
			countByKind[kind]++
			if countByKind[kind] > maxPerFailureKind {
				continue
			}
		} else if !facts.IsActivePod(pod) {
			continue
		}
		podFacts := facts.NewPodWithoutCgroups(n, pod)
		podFacts.WithoutEvents = true
		// Every pod is checked for a split across NUMA nodes. Only a failing pod is checked for what ended it.
		found := applyOnly(podRules, podFacts, func(code report.Code) bool { return code == report.NUMASplit || (failing && code.Has(report.EndsPod)) })
		check.Order(found)
		if len(found) > 0 && found[0].Severity != report.Info {
			out = append(out, setStatusTitles(podFacts, found[:1])...)
		}
	}
	check.Order(out)
	return out
}

// failedRecently reports whether the pod or one of its containers failed within a day.
func failedRecently(n *facts.Node, pod *corev1.Pod) bool {
	var last time.Time
	for _, container := range facts.ContainersOf(pod) {
		if end := container.End(); end != nil && end.ExitCode != 0 && end.FinishedAt.After(last) {
			last = end.FinishedAt.Time
		}
	}
	if last.IsZero() && pod.Status.Phase == corev1.PodFailed {
		last = pod.CreationTimestamp.Time
	}
	return !last.IsZero() && n.At.Sub(last) < 24*time.Hour
}

// hasWaitingContainer reports whether a pod is active and has a container in the Waiting state.
func hasWaitingContainer(pod *corev1.Pod) bool {
	return facts.IsActivePod(pod) && slices.ContainsFunc(facts.ContainersOf(pod), func(container facts.Container) bool {
		return container.Status != nil && container.Status.State.Waiting != nil
	})
}
