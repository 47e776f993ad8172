package diagnose

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/past"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// History is what was stored of the past of pods, read once for several reports.
type History struct {
	told *prometheus.History // nil without one
	gaps gap.Log
}

// ReadHistory reads what the snapshot has of the time since before until, or where these are 0 of all the past that it has.
func ReadHistory(s *snapshot.Snapshot, since time.Duration, until time.Time) *History {
	h := &History{}
	h.told = past.Read(s, &h.gaps, since, until)
	return h
}

func (o Options) history(s *snapshot.Snapshot, gaps *gap.Log) *prometheus.History {
	h := o.History
	if h == nil {
		h = ReadHistory(s, 0, time.Time{})
	}
	gaps.Join(&h.gaps)
	return h.told
}

// GonePods explains the pods that only the history knows and that had trouble, the worst first: those of a workload that were replaced since.
func GonePods(s *snapshot.Snapshot, o Options) []report.Report {
	h := o.history(s, &gap.Log{})
	if h == nil {
		return nil
	}
	pods, err := s.Pods()
	if err != nil {
		return nil
	}
	var out []report.Report
	for _, pod := range past.GonePods(h, pods) {
		if r := gonePod(s, o, h, &pod); len(r.Findings) > 0 && r.Findings[0].Severity != report.Info {
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b report.Report) int {
		return a.Findings[0].Severity.Rank() - b.Findings[0].Severity.Rank()
	})
	return out
}

// gone is a pod that only the history knows, or events that are left; false if they do not either.
func gone(s *snapshot.Snapshot, pods []corev1.Pod, namespace, name string, o Options) (report.Report, bool) {
	if h := o.history(s, &gap.Log{}); h != nil {
		for _, pod := range past.GonePods(h, pods) {
			if pod.Name == name && (namespace == "" || pod.Namespace == namespace) {
				return gonePod(s, o, h, &pod), true
			}
		}
	}
	return byEvents(s, o, namespace, name)
}

// byEvents is a pod of which there are only events: it is gone if the pods that are there were read.
func byEvents(s *snapshot.Snapshot, o Options, namespace, name string) (report.Report, bool) {
	all, _ := s.Events()
	var events []corev1.Event
	for _, e := range all {
		if of := e.InvolvedObject; of.Kind == "Pod" && of.Name == name && (namespace == "" || of.Namespace == namespace) {
			events, namespace = append(events, e), of.Namespace
		}
	}
	if len(events) == 0 {
		return report.Report{}, false
	}
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return facts.LastSeen(a).Compare(facts.LastSeen(b)) })
	pod := lifecycle.PodOfEvents(namespace, name, events)
	n := facts.NewNode(s, pod.Spec.NodeName, o.At)
	c := facts.NewUnreadPod(n, pod)
	_, unread := s.Pods()
	deleted := unread == nil
	findings := termination.Gone(c)
	if len(findings) == 0 {
		findings = lifecycle.ByEvents(c, deleted)
	}
	if len(findings) == 0 && deleted {
		findings = termination.LastSeen(c)
	}
	if len(findings) == 0 {
		return report.Report{}, false
	}
	findings, answer := questionOf(s, findings).Answer()
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: name, UID: string(pod.UID)},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   findings,
	}, true
}

func gonePod(s *snapshot.Snapshot, o Options, h *prometheus.History, pod *corev1.Pod) report.Report {
	n := facts.NewNode(s, pod.Spec.NodeName, o.At)
	there, _ := s.Pods() // of none is known what it has in common with this one
	c := past.NewGonePod(facts.NewUnreadPod(n, pod), h, there)
	gaps := &gap.Log{}
	o.history(s, gaps)
	q := questionOf(s, c.FindingsOfGone(o.Container))
	q.Gaps = gaps.List
	findings, answer := q.Answer()
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   findings,
		Gaps:       gaps.List(),
	}
}
