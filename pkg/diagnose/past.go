package diagnose

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/past"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/removed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/incidents"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// History is the Prometheus data of a snapshot, read once for several reports.
type History struct {
	data *prometheus.History // nil without one
	gaps gap.Log
	// nodes is the history of the nodes that pods were removed from. nodesUnreadReason says why it is nil.
	nodes             *prometheus.Nodes
	nodesUnreadReason string
	// scanned is set if a scan chose the pods of data. scanErr says why it is nil.
	scanned *incidents.Record
	scanErr error
	// byWorkload divides data. It is built on first use.
	byWorkload func() workloadHistories
}

// workloadHistories has the history of each workload.
type workloadHistories struct {
	*workload.Lineage
	parts map[workload.Subject]*prometheus.History
}

// ReadHistory parses the snapshot's Prometheus data for the period of length since that ends at until. With zero values it parses all of
// it.
func ReadHistory(s *snapshot.Snapshot, since time.Duration, until time.Time) *History {
	h := &History{}
	h.data = past.Read(s, &h.gaps, since, until)
	h.scanned, h.scanErr = incidents.Read(s.File, since, until)
	h.byWorkload = sync.OnceValue(func() workloadHistories { return splitByWorkload(s, h.data) })
	var err error
	h.nodes, err = prometheus.ReadNodes(s.File, since, until)
	if err != nil {
		h.nodesUnreadReason = "the history of its node: " + err.Error()
		if snapshot.Reason(err) == snapshot.ReasonRefused || snapshot.Reason(err) == snapshot.ReasonNotCollected {
			h.nodesUnreadReason = "the history of its node, which was not collected"
		}
	}
	return h
}

func splitByWorkload(s *snapshot.Snapshot, data *prometheus.History) workloadHistories {
	pods, _ := s.Pods()
	present := make([]*corev1.Pod, len(pods))
	for i := range pods {
		present[i] = &pods[i]
	}
	lineage := workload.NewLineage(slices.Values(present))
	if data == nil {
		return workloadHistories{Lineage: lineage}
	}
	return workloadHistories{lineage, data.Split(lineage.Of)}
}

// wholeHistory returns all of the snapshot's Prometheus history. The result is cached in the snapshot.
func wholeHistory(s *snapshot.Snapshot) *History {
	type key struct{}
	return s.Derived(key{}, func() *History { return ReadHistory(s, 0, time.Time{}) })
}

// podHistory returns the pods' Prometheus data from o.History, or else from the snapshot, or nil if there is none.
// It records in gaps which parts could not be read.
func (o Options) podHistory(s *snapshot.Snapshot, gaps *gap.Log) *prometheus.History {
	h := o.historyIn(s)
	gaps.Join(&h.gaps)
	return h.data
}

func (o Options) historyIn(s *snapshot.Snapshot) *History {
	if o.History == nil {
		return wholeHistory(s)
	}
	return o.History
}

// historyOf is podHistory for a question about one pod. A saved scan has the series of only some workloads, so it can have none for the pod.
func (o Options) historyOf(s *snapshot.Snapshot, pod *corev1.Pod, gaps *gap.Log) *prometheus.History {
	data := o.podHistory(s, gaps)
	h := o.historyIn(s)
	if h.scanned == nil || data == nil {
		return data
	}
	all := h.byWorkload()
	return all.parts[all.Of(nameOf(pod))]
}

// GonePods returns a report for each deleted pod of a selection that had a problem according to the Prometheus history, most severe first.
func GonePods(s *snapshot.Snapshot, sel workload.Selection, o Options) []report.Report {
	h := o.podHistory(s, &gap.Log{})
	if h == nil {
		return nil
	}
	pods, err := s.Pods()
	if err != nil {
		return nil
	}
	var out []report.Report
	for _, pod := range past.DeletedPods(h, pods) {
		if !mayHaveSelected(sel, &pod) {
			continue
		}
		if r := explainByHistory(s, o, &pod); hadProblem(r) {
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(left, right report.Report) int {
		return left.Findings[0].Severity.Rank() - right.Findings[0].Severity.Rank()
	})
	return out
}

// mayHaveSelected reports whether a deleted pod can belong to a selection. It has the labels of a present replica, or none.
func mayHaveSelected(sel workload.Selection, pod *corev1.Pod) bool {
	if len(sel.Workloads) == 0 {
		return sel.HasNamespace(pod.Namespace) && (sel.Labels == nil || pod.Labels == nil || sel.Labels.Matches(labels.Set(pod.Labels)))
	}
	return slices.ContainsFunc(sel.Workloads, func(ref workload.Ref) bool {
		hasName, _ := regexp.MatchString("^(?:"+workload.PodNames(ref)+")$", pod.Name)
		inNamespace := ref.Namespace == "" || ref.Namespace == pod.Namespace
		return inNamespace && (hasName || ref.Name == pod.Name || (ref.Kind.IsCustom() && strings.HasPrefix(pod.Name, ref.Name)))
	})
}

// hadProblem reports whether a deleted pod's report has a warning or critical finding. A finding about the pod's removal counts only if
// it is an eviction, because the finding of the pod's workload already lists removals.
func hadProblem(r report.Report) bool {
	return slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return f.Severity != report.Info && (len(f.Removals) == 0 || f.Category() == report.CategoryEvicted)
	})
}

// explainDeletedPod builds the report for a deleted pod from Prometheus history, or else from events. It returns false if neither has the
// pod.
func explainDeletedPod(s *snapshot.Snapshot, existing []corev1.Pod, namespace, name string, o Options) (report.Report, bool) {
	if h := o.podHistory(s, &gap.Log{}); h != nil {
		for _, pod := range past.DeletedPods(h, existing) {
			if pod.Name == name && (namespace == "" || pod.Namespace == namespace) {
				return explainByHistory(s, o, &pod), true
			}
		}
	}
	return explainByEvents(s, o, namespace, name)
}

// findPodRemoval returns the record of who removed a pod, from Prometheus history or else from events. A record that is inferred only from
// the pod's absence is valid only if listing pods succeeded.
func (o Options) findPodRemoval(n *facts.Node, namespace, name string) (removals.Record, bool) {
	r, ok := removals.Read(n.Snap, n.At).LastPodRemoval(namespace, name)
	isOfPod := func(r removals.Record) bool {
		return r.Subject.Name == name && (namespace == "" || r.Subject.Namespace == namespace)
	}
	if fromHistory := o.removalHistory(n).Select(isOfPod); len(fromHistory) > 0 {
		r = fromHistory[len(fromHistory)-1]
		ok = true
	}
	_, listErr := n.Snap.Pods()
	return r, ok && (listErr == nil || !r.Unconfirmed)
}

// explainByEvents builds the report for a pod that is known only from events or a record of its removal. It returns false if these give no
// finding. The pod counts as deleted if listing pods succeeded.
func explainByEvents(s *snapshot.Snapshot, o Options, namespace, name string) (report.Report, bool) {
	removal, wasRemoved := o.findPodRemoval(facts.NewNode(s, "", o.At), namespace, name)
	if wasRemoved {
		namespace = removal.Subject.Namespace
	}
	all, _ := s.Events()
	var events []corev1.Event
	for _, e := range all {
		if involved := e.InvolvedObject; refersToPod(involved, namespace, name) {
			events = append(events, e)
			namespace = involved.Namespace // if no namespace was given, the first match selects it
		}
	}
	if len(events) == 0 && !wasRemoved {
		return report.Report{}, false
	}
	slices.SortStableFunc(events, func(left, right corev1.Event) int { return facts.LastSeen(left).Compare(facts.LastSeen(right)) })
	pod := lifecycle.PodOfEvents(namespace, name, events)
	n := facts.NewNode(s, cmp.Or(pod.Spec.NodeName, removal.Node), o.At)
	podFacts := facts.NewPodWithoutCgroups(n, pod)
	_, listErr := s.Pods()
	deleted := listErr == nil
	var findings []check.Finding
	if !wasRemoved || removal.PodTrace == nil { // a failure of the pod may be why it was deleted
		findings = lifecycle.FindingsFromEvents(podFacts, deleted)
		if len(findings) == 0 && deleted {
			findings = termination.DeletedPodFindings(podFacts)
		}
	}
	if wasRemoved {
		findings = mergeRemovalFinding(findings, removed.PodFinding(n, removal))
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

// mergeRemovalFinding adds the finding on why a pod was removed to its other findings, and drops the healthy ones.
// If these already report an eviction, the removal is attached to that finding instead.
func mergeRemovalFinding(problems []check.Finding, removal check.Finding) []check.Finding {
	problems = slices.DeleteFunc(problems, func(f check.Finding) bool { return f.Code.Role() == report.RoleHealthy })
	if i := slices.IndexFunc(problems, func(f check.Finding) bool { return f.Category() == report.CategoryEvicted }); i >= 0 {
		problems[i].Removals = removal.Removals
		return problems
	}
	if len(problems) > 0 && removal.Code.Role() == report.RoleUnknown {
		return problems // the other findings already say that the pod is gone
	}
	return append(problems, removal)
}

// explainByHistory builds the report for a deleted pod from its Prometheus history and the record of its removal.
func explainByHistory(s *snapshot.Snapshot, o Options, pod *corev1.Pod) report.Report {
	n := facts.NewNode(s, pod.Spec.NodeName, o.At)
	removal, wasRemoved := o.findPodRemoval(n, pod.Namespace, pod.Name)
	if len(pod.OwnerReferences) == 0 {
		past.SetControllerFromRecord(pod, removal)
	}
	existing, _ := s.Pods()
	gaps := &gap.Log{}
	gonePod := past.NewDeletedPod(facts.NewPodWithoutCgroups(n, pod), o.historyOf(s, pod, gaps), existing)
	found := gonePod.FindingsOfDeleted(o.Container)
	if wasRemoved {
		found = mergeRemovalFinding(found, removed.PodFinding(n, removal))
	}
	q := questionOf(s, found)
	q.Gaps = gaps.List
	findings, answer := q.Answer()
	return brief.Add(report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   check.Output(findings),
		Gaps:       gaps.List(),
	})
}

// refersToPod reports whether ref is the named pod. An empty namespace matches any.
func refersToPod(ref corev1.ObjectReference, namespace, name string) bool {
	inNamespace := namespace == "" || ref.Namespace == namespace
	return ref.Kind == "Pod" && ref.Name == name && inNamespace
}
