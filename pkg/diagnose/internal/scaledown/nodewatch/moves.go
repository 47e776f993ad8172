package nodewatch

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func isReady(pod *corev1.Pod) bool { return scaledown.HasReadyStatus(pod, corev1.ConditionTrue) }

func (w *Watch) recordResidents() {
	if w.Residents == nil {
		w.Residents = map[string][]report.Subject{}
	}
	for _, node := range w.nodes {
		if node.Node == nil { // until it registers, it has the name of its NodeClaim
			continue
		}
		residents := w.Residents[node.Name()]
		for _, pod := range node.Pods {
			owner := w.removals.WorkloadOf(pod)
			if isReady(pod) && disruption.IsReschedulable(pod) && !slices.Contains(residents, owner) {
				residents = append(residents, owner)
			}
		}
		w.Residents[node.Name()] = residents
	}
}

// leftDuringWatch counts the nodes that were seen, and are gone.
func (w *Watch) leftDuringWatch() (count int) {
	for name := range w.Residents {
		if w.cluster.NodeNamed(name) == nil {
			count++
		}
	}
	return count
}

// departures returns the nodes of the subject that left within the hour of the events, or are leaving.
func (w *Watch) departures() (all []report.Departure) {
	for _, pool := range w.Pools {
		for _, departure := range scaledown.ActivityOf(w.cluster.Cluster, pool).Departures {
			if !w.isNode() && departure.Stage != report.StageQueued {
				all = append(all, departure.Departure)
			}
		}
	}
	// Cluster Autoscaler's events do not name a group, so they count only for a node or for all groups.
	hasAllGroups := !w.isNode() && !slices.ContainsFunc(w.cluster.NodeGroups(), func(group string) bool { return !slices.Contains(w.Pools, group) })
	for _, removal := range w.removals.NodeRemovals() {
		name := removal.Subject.Name
		watched := (w.isNode() && name == w.about.Name) || (hasAllGroups && removal.Actor == trace.ClusterAutoscaler)
		if watched && w.cluster.NodeNamed(name) == nil {
			all = append(all, report.Departure{Stage: report.StageLeft, Node: name, At: removal.At})
		}
	}
	return all
}

// movedSince returns the workloads whose pods had to leave a node of the subject, each with the earliest time of that.
func (w *Watch) movedSince(departures []report.Departure) map[report.Subject]time.Time {
	since := map[report.Subject]time.Time{}
	for name, residents := range w.Residents {
		if w.cluster.NodeNamed(name) != nil && !scaledown.IsLeaving(w.cluster.Cluster, name) {
			continue
		}
		for _, owner := range residents {
			since[owner] = w.Started
		}
	}
	for _, eviction := range w.removals.PodRemovals() {
		known, seen := since[eviction.Workload]
		isEarliest := !seen || eviction.At.Time.Before(known)
		if isEarliest && eviction.Work != trace.Daemon && w.isFromSubject(eviction, departures) {
			since[eviction.Workload] = eviction.At.Time
		}
	}
	return since
}

// isFromSubject reports whether an autoscaler evicted a pod from a node of the subject. If no event names the node, the time decides.
func (w *Watch) isFromSubject(eviction removals.Record, departures []report.Departure) bool {
	if eviction.Actor != trace.Karpenter && eviction.Actor != trace.ClusterAutoscaler {
		return false
	}
	if _, seen := w.Residents[eviction.Node]; seen {
		return true
	}
	return slices.ContainsFunc(departures, func(departure report.Departure) bool {
		if eviction.Node != "" && departure.Node != "" {
			return eviction.Node == departure.Node
		}
		return passing.Within(passing.Drain, departure.At.Time, eviction.At.Time)
	})
}

// movedPods counts the Ready replacements of the pods that moved, and returns the others, the oldest first.
func (w *Watch) movedPods(since map[report.Subject]time.Time) (ready int, unready []*corev1.Pod) {
	const eventDelay = 5 * time.Second // a replacement can be older than the event of the eviction
	for i := range w.cluster.Pods {
		pod := &w.cluster.Pods[i]
		from, moved := since[w.removals.WorkloadOf(pod)]
		if !moved || !facts.IsActivePod(pod) || pod.DeletionTimestamp != nil || pod.CreationTimestamp.Add(eventDelay).Before(from) {
			continue
		}
		if isReady(pod) {
			ready++
		} else {
			unready = append(unready, pod)
		}
	}
	slices.SortStableFunc(unready, func(left, right *corev1.Pod) int { return left.CreationTimestamp.Compare(right.CreationTimestamp.Time) })
	return ready, unready
}

// shortWorkloads returns those of the moved workloads whose controller counts fewer pods than it wants, as when admission rejects them.
func (w *Watch) shortWorkloads(moved map[report.Subject]time.Time) (short []report.Subject) {
	add := func(kind workload.Kind, meta *metav1.ObjectMeta, wanted *int32, existing int32) {
		subject := report.Subject{Kind: kind.Kind, Namespace: meta.Namespace, Name: meta.Name}
		if _, hasMoved := moved[subject]; hasMoved && existing < ptr.Deref(wanted, 0) {
			short = append(short, subject)
		}
	}
	deployments, _ := w.cluster.Snap.Deployments()
	for i := range deployments {
		deployment := &deployments[i]
		add(workload.Deployment, &deployment.ObjectMeta, deployment.Spec.Replicas, deployment.Status.Replicas)
	}
	sets, _ := w.cluster.Snap.StatefulSets()
	for i := range sets {
		set := &sets[i]
		add(workload.StatefulSet, &set.ObjectMeta, set.Spec.Replicas, set.Status.Replicas)
	}
	return short
}

// overduePods returns the pods that have been Pending for longer than it takes to get a node, or to start on it.
func (w *Watch) overduePods(pods []*corev1.Pod) []*corev1.Pod {
	c := w.cluster
	launching := len(c.Unlaunched) > 0 || slices.ContainsFunc(c.Nodes, c.Launching)
	isScaleUp := func(event corev1.Event) bool {
		return event.Reason == "TriggeredScaleUp" || event.Reason == "Nominated"
	}
	return slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool {
		usual := passing.Scheduling
		if pod.Spec.NodeName != "" {
			usual = passing.Rollout
		} else if launching || slices.ContainsFunc(c.EventsOn("Pod", pod.Name), isScaleUp) {
			usual = passing.NewNode
		}
		return pod.Status.Phase != corev1.PodPending || c.At.Sub(pod.CreationTimestamp.Time) < usual
	})
}

// isChanging reports whether a node of the subject is starting, or pods of its workloads are being replaced. A blocker may then
// be about to end, as during the rollout of a fix.
func (w *Watch) isChanging() bool {
	c := w.cluster
	residents := map[report.Subject]bool{}
	for _, node := range w.nodes {
		if c.Launching(node) {
			return true
		}
		for _, pod := range node.Pods {
			owner := w.removals.WorkloadOf(pod)
			residents[owner] = !slices.Contains([]string{workload.Job.Kind, workload.CronJob.Kind, workload.DaemonSet.Kind}, owner.Kind)
		}
	}
	for i := range c.Pods {
		pod := &c.Pods[i]
		starts := !isReady(pod) && c.IsPassing(passing.PodStart, pod.CreationTimestamp.Time)
		stops := pod.DeletionTimestamp != nil && c.At.Sub(pod.DeletionTimestamp.Time) < passing.PodCleanup
		if (starts || stops) && facts.IsActivePod(pod) && residents[w.removals.WorkloadOf(pod)] {
			return true
		}
	}
	return false
}
