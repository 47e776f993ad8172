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

// withPods leads the answer about a node without a fault of its own with the pods that were killed, evicted, rejected,
// misplaced or not started there: they are why people ask. The findings, and so the exit status, stay those of the node.
func (n *nodeCase) withPods(own *report.Answer, lead *report.Finding) *report.Answer {
	const rows = 3
	minor := lead.Severity == report.Info && (lead.Past || lead.Code == report.NodeImpaired || lead.Code == report.EvictedNodePressure)
	if !minor && !slices.Contains([]report.Code{report.NodeHealthy, report.EvidenceMissing, report.CgroupV1Unsupported}, lead.Code) {
		return own
	}
	found := n.podTroubles()
	if len(found) == 0 {
		return own
	}
	out := report.Answer{
		State: "pods in trouble", Title: report.TitleOf("pods in trouble"), Subject: own.Subject, Code: own.Code, Reason: report.PodsInTrouble, Role: report.RoleCause, Unread: own.Unread, More: own.More,
		Headline: fmt.Sprintf("at least %d of %s affected", len(found), check.Plural(len(n.Pods), "pod")), Confidence: own.Confidence,
	}
	if len(found) == len(n.Pods) {
		out.Headline = check.Plural(len(found), "pod") + " affected"
	}
	if own.Role == report.RoleHealthy && !has(found, report.NodeOOM) {
		out.Headline += "; the node itself is healthy"
	} else if own.Code == report.NodeHealthy && !has(found, report.NodeOOM) {
		out.Headline += "; the node itself looks healthy so far"
	}
	for i, f := range found {
		if len(out.Figures) < rows && !has(found[:i], f.Code) {
			out.Figures = append(out.Figures, report.Figure{Name: "pod", Text: fmt.Sprintf("%s/%s %s: %s", f.Subject.Namespace, f.Subject.Name, f.Heading(), check.HeadlineOf(f))})
			out.Cap(f.Confidence)
		}
	}
	if !minor {
		out.Figures = append(out.Figures, report.Figures(own.Figures).Top(mostFigures-len(out.Figures))...)
	}
	worst := found[0]
	out.Proof = check.Proof(worst.Because)
	out.Fix = check.FixOf([]report.Remedy{{Summary: "Explain each pod to get its cause and fix, starting with the worst.", Steps: change.ExplainPod(worst.Subject.Namespace, worst.Subject.Name)}})
	return &out
}

// podTroubles are the gravest finding about the resources of each pod, the worst first. A loop can leave thousands of refused pods, so
// that not all may be asked. Their cgroups and events are not looked at, as a question about a node does not read them.
func (n *nodeCase) podTroubles() (out []report.Finding) {
	const mostEnded = 30
	ofRunning := []report.Code{report.NUMASplit}
	ofEnded := []report.Code{report.ContainerMemoryLimitOOM, report.ContainerStartOOM, report.EvictedNodePressure, report.EvictedLocalStorage, report.TopologyAffinityRefused, report.FitCheckRefused, report.ReadmissionRefused,
		report.ContainerNotCreated, report.ContainerStartFailed}
	ended := map[string]int{}
	for i := range n.Pods {
		pod, codes := &n.Pods[i], ofRunning
		if n.endedLately(pod) || waitsToStart(pod) {
			like := fmt.Sprint(facts.Active(pod), facts.Refused(pod.Status), pod.Status.Reason == facts.ReasonEvicted)
			if ended[like]++; ended[like] > mostEnded {
				continue
			}
			codes = slices.Concat(ofEnded, ofRunning)
		} else if !facts.Active(pod) {
			continue
		}
		unread := facts.NewUnreadPod(n.Node, pod)
		unread.WithoutEvents = true
		found := findings(slices.DeleteFunc(n.podOf(unread).questions(), func(q question) bool {
			return !slices.ContainsFunc(q.codes, func(code report.Code) bool { return slices.Contains(codes, code) })
		}))
		if check.Order(found); len(found) > 0 && found[0].Severity != report.Info {
			n.podOf(unread).entitle(found[:1])
			out = append(out, found[0])
		}
	}
	check.Order(out)
	return out
}

// endedLately says whether the pod, or one of its containers, came to a bad end within a day.
func (n *nodeCase) endedLately(pod *corev1.Pod) bool {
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

func waitsToStart(pod *corev1.Pod) bool {
	return facts.Active(pod) && slices.ContainsFunc(facts.ContainersOf(pod), func(k facts.Container) bool { return k.Status != nil && k.Status.State.Waiting != nil })
}
