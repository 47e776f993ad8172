package diagnose

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/past"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// History is the Prometheus data of a snapshot, read once for several reports.
type History struct {
	data *prometheus.History // nil without one
	gaps gap.Log
	// nodes is the history of the nodes that pods were removed from. nodesUnread says why it is nil.
	nodes       *prometheus.Nodes
	nodesUnread string
}

// ReadHistory reads the snapshot's history of the period since, which ends at until. With zero values it reads all of it.
func ReadHistory(s *snapshot.Snapshot, since time.Duration, until time.Time) *History {
	h := &History{}
	h.data = past.Read(s, &h.gaps, since, until)
	var err error
	if h.nodes, err = prometheus.ReadNodes(s.File, since, until); err != nil {
		h.nodesUnread = "the history of its node: " + err.Error()
		if snapshot.Reason(err) == snapshot.ReasonRefused || snapshot.Reason(err) == snapshot.ReasonNotCollected {
			h.nodesUnread = "the history of its node, which was not collected"
		}
	}
	return h
}

// wholeHistory is the snapshot's entire history, for callers that pass none.
func wholeHistory(s *snapshot.Snapshot) *History {
	type key struct{}
	return s.Derived(key{}, func() any { return ReadHistory(s, 0, time.Time{}) }).(*History)
}

// podHistory returns the Prometheus data of o.History, or else of the snapshot, and adds its gaps to the log. It is nil if there is none.
func (o Options) podHistory(s *snapshot.Snapshot, gaps *gap.Log) *prometheus.History {
	h := o.History
	if h == nil {
		h = wholeHistory(s)
	}
	gaps.Join(&h.gaps)
	return h.data
}

// GonePods explains the deleted pods that had a problem according to the history, the worst first.
func GonePods(s *snapshot.Snapshot, o Options) []report.Report {
	h := o.podHistory(s, &gap.Log{})
	if h == nil {
		return nil
	}
	pods, err := s.Pods()
	if err != nil {
		return nil
	}
	var out []report.Report
	for _, pod := range past.GonePods(h, pods) {
		if r := explainByHistory(s, o, h, &pod); hadProblem(r) {
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b report.Report) int {
		return a.Findings[0].Severity.Rank() - b.Findings[0].Severity.Rank()
	})
	return out
}

// hadProblem reports whether a deleted pod's report has an eviction, or a warning or critical finding other than its removal. The finding
// of its workload already lists removals.
func hadProblem(r report.Report) bool {
	return slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return f.Severity != report.Info && (len(f.Removals) == 0 || f.Category() == report.CategoryEvicted)
	})
}

// explainDeletedPod explains a pod that is only in the history or in events. It returns false if neither has it.
func explainDeletedPod(s *snapshot.Snapshot, pods []corev1.Pod, namespace, name string, o Options) (report.Report, bool) {
	if h := o.podHistory(s, &gap.Log{}); h != nil {
		for _, pod := range past.GonePods(h, pods) {
			if pod.Name == name && (namespace == "" || pod.Namespace == namespace) {
				return explainByHistory(s, o, h, &pod), true
			}
		}
	}
	return explainByEvents(s, o, namespace, name)
}

// removalOf is the removal record of a pod that the snapshot lacks. A record based only on the pod's absence counts only if the pods were
// listed.
func (o Options) removalOf(n *facts.Node, namespace, name string) (removals.Record, bool) {
	r, ok := removals.Read(n.Snap, n.At).Pod(namespace, name, "")
	if past := o.removalHistory(n).Select(func(r removals.Record) bool {
		return r.Subject.Name == name && (namespace == "" || r.Subject.Namespace == namespace)
	}); len(past) > 0 {
		r, ok = past[len(past)-1], true
	}
	_, unread := n.Snap.Pods()
	return r, ok && (unread == nil || !r.Unconfirmed)
}

// explainByEvents explains a pod that is known only from events or removal records. It counts as deleted if the list of pods was read.
func explainByEvents(s *snapshot.Snapshot, o Options, namespace, name string) (report.Report, bool) {
	removal, removed := o.removalOf(facts.NewNode(s, "", o.At), namespace, name)
	if removed {
		namespace = removal.Subject.Namespace
	}
	all, _ := s.Events()
	var events []corev1.Event
	for _, e := range all {
		if of := e.InvolvedObject; refersToPod(of, namespace, name) {
			events, namespace = append(events, e), of.Namespace
		}
	}
	if len(events) == 0 && !removed {
		return report.Report{}, false
	}
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return facts.LastSeen(a).Compare(facts.LastSeen(b)) })
	pod := lifecycle.PodOfEvents(namespace, name, events)
	n := facts.NewNode(s, cmp.Or(pod.Spec.NodeName, removal.Node), o.At)
	c := facts.NewUnreadPod(n, pod)
	_, unread := s.Pods()
	deleted := unread == nil
	var findings []check.Finding
	if !removed || removal.Own == nil { // a failure of the pod may be why it was deleted
		if findings = lifecycle.ByEvents(c, deleted); len(findings) == 0 && deleted {
			findings = termination.LastSeen(c)
		}
	}
	if removed {
		findings = withRemoval(findings, termination.Gone(n, removal))
	}
	if len(findings) == 0 {
		return report.Report{}, false
	}
	findings, answer := questionOf(s, findings).Answer()
	return withFailedReads(s, report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: name, UID: string(cmp.Or(removal.UID, pod.UID)), Node: removal.Node},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   check.Output(findings),
	}), true
}

// withRemoval merges the finding on why a pod was removed into its other findings, and drops the healthy ones. The kubelet's eviction is
// reported only once.
func withRemoval(problems []check.Finding, gone check.Finding) []check.Finding {
	problems = slices.DeleteFunc(problems, func(f check.Finding) bool { return f.Code.Role() == report.RoleHealthy })
	if i := slices.IndexFunc(problems, func(f check.Finding) bool { return f.Category() == report.CategoryEvicted }); i >= 0 {
		problems[i].Removals = gone.Removals
		return problems
	}
	if len(problems) > 0 && gone.Code.Role() == report.RoleUnknown {
		return problems // which say that the pod is gone
	}
	return append(problems, gone)
}

// explainByHistory builds the report for a deleted pod from its Prometheus history and the record of its removal.
func explainByHistory(s *snapshot.Snapshot, o Options, h *prometheus.History, pod *corev1.Pod) report.Report {
	n := facts.NewNode(s, pod.Spec.NodeName, o.At)
	removal, removed := o.removalOf(n, pod.Namespace, pod.Name)
	if len(pod.OwnerReferences) == 0 {
		past.Adopt(pod, removal)
	}
	existing, _ := s.Pods()
	c := past.NewGonePod(facts.NewUnreadPod(n, pod), h, existing)
	gaps := &gap.Log{}
	o.podHistory(s, gaps)
	found := c.FindingsOfGone(o.Container)
	if removed {
		found = withRemoval(found, termination.Gone(n, removal))
	}
	q := questionOf(s, found)
	q.Gaps = gaps.List
	findings, answer := q.Answer()
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   check.Output(findings),
		Gaps:       gaps.List(),
	}
}

// refersToPod reports whether ref is the named pod. An empty namespace matches any.
func refersToPod(ref corev1.ObjectReference, namespace, name string) bool {
	inNamespace := namespace == "" || ref.Namespace == namespace
	return ref.Kind == "Pod" && ref.Name == name && inNamespace
}
