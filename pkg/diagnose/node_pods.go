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

// podsOutrankLead reports whether a node's pods matter more than its lead finding, because the node has no current fault of its own.
func podsOutrankLead(lead check.Finding) bool {
	minor := lead.Past || lead.Code == report.NodeImpaired || lead.Code.Has(report.EndsPod)
	return lead.Code.Has(report.Coverage) || (minor && lead.Severity == report.Info)
}

// describePodProblems rewrites the answer about a node to show the pods that were killed, evicted, rejected, misplaced or not started
// there, because they are why people ask. The findings, and so the exit status, stay those of the node.
func describePodProblems(n *facts.Node, problems []check.Finding, d *check.Draft) {
	const rows = 3
	own := *d
	d.SetState("pods in trouble")
	d.Reason, d.Role, d.Figures, d.Status = report.PodsInTrouble, report.RoleCause, nil, ""
	d.Headline = fmt.Sprintf("at least %d of %s affected", len(problems), check.Plural(len(n.Pods), "pod"))
	if len(problems) == len(n.Pods) {
		d.Headline = check.Plural(len(problems), "pod") + " affected"
	}
	switch {
	case own.Code.Role() != report.RoleHealthy, check.Has(problems, report.NodeOOM):
	case own.Role == report.RoleHealthy:
		d.Headline += "; the node itself is healthy"
	default:
		d.Headline += "; the node itself looks healthy so far"
	}
	for i, f := range problems {
		if len(d.Figures) < rows && !check.Has(problems[:i], f.Code) {
			d.Figures = append(d.Figures, report.Figure{Name: "pod", Text: fmt.Sprintf("%s/%s %s: %s", f.Subject.Namespace, f.Subject.Name, f.Heading(), check.HeadlineOf(f))})
			d.Cap(f.Confidence)
		}
	}
	if own.Code.Has(report.Coverage) {
		d.Figures = append(d.Figures, report.Figures(own.Figures).Top(report.MaxFigures-len(d.Figures))...)
	}
	worst := problems[0]
	d.Proof = check.EvidenceSources(worst.Because)
	d.Remedies = []check.Remedy{{Summary: "Explain each pod to get its cause and fix, starting with the worst.", Steps: change.ExplainPod(worst.Subject.Namespace, worst.Subject.Name)}}
}

// demoteMinorFinding makes a minor cause, such as the lack of an autoscaler, a side note on a node whose pods have problems.
func demoteMinorFinding(n *facts.Node, findings []check.Finding) []check.Finding {
	i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code.Has(report.Minor) })
	// A node that was checked leads anyway. The pods are asked on a copy, because their gaps are not the node's.
	unchecked := slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Code.Has(report.Coverage) && f.Code.Role() == report.RoleUnknown })
	if i >= 0 && unchecked && len(podProblems(facts.NewNode(n.Snap, n.Name, n.At))) > 0 {
		findings[i].Role = report.RoleContext
	}
	return findings
}

// podProblems returns the most severe resource finding of each pod, the worst first. A controller can leave thousands of rejected pods, so
// not all are checked. Their cgroups and events are not used, because a question about a node does not read them.
func podProblems(n *facts.Node) (out []check.Finding) {
	const maxEnded = 30
	ended := map[string]int{}
	for i := range n.Pods {
		pod := &n.Pods[i]
		down := failedRecently(n, pod) || hasWaitingContainer(pod)
		if down {
			like := fmt.Sprint(facts.Active(pod), facts.RejectedByKubelet(pod.Status), pod.Status.Reason == facts.ReasonEvicted)
			if ended[like]++; ended[like] > maxEnded {
				continue
			}
		} else if !facts.Active(pod) {
			continue
		}
		unread := facts.NewUnreadPod(n, pod)
		unread.WithoutEvents = true
		found := applyOnly(podRules, unread, func(code report.Code) bool { return code == report.NUMASplit || (down && code.Has(report.EndsPod)) })
		if check.Order(found); len(found) > 0 && found[0].Severity != report.Info {
			out = append(out, setStatusTitles(unread, found[:1])...)
		}
	}
	check.Order(out)
	return out
}

// failedRecently reports whether the pod or one of its containers failed within a day.
func failedRecently(n *facts.Node, pod *corev1.Pod) bool {
	var last time.Time
	for _, k := range facts.ContainersOf(pod) {
		if end := k.End(); end != nil && end.ExitCode != 0 && end.FinishedAt.After(last) {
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
	return facts.Active(pod) && slices.ContainsFunc(facts.ContainersOf(pod), func(k facts.Container) bool { return k.Status != nil && k.Status.State.Waiting != nil })
}
