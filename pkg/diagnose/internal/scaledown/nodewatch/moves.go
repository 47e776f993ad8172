package nodewatch

import (
	"cmp"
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
			if w.isUp(pod) && disruption.IsReschedulable(pod) && !slices.Contains(residents, owner) {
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
	if w.isNode() {
		for _, removal := range w.removals.NodeRemovals() {
			if removal.Subject.Name == w.about.Name && len(w.nodes) == 0 {
				all = append(all, report.Departure{Stage: report.StageLeft, Node: w.about.Name, At: removal.At})
			}
		}
		return all
	}
	for _, departure := range w.activity().Departures {
		if departure.Stage != report.StageQueued {
			all = append(all, departure.Departure)
		}
	}
	return all
}

func (w *Watch) activity() *scaledown.Activity {
	return scaledown.ActivityOf(w.cluster.Cluster, w.about.Name)
}

// hasLeft reports whether a node that was seen is gone or leaving.
func (w *Watch) hasLeft(node string) bool {
	return w.cluster.NodeNamed(node) == nil || scaledown.IsLeaving(w.cluster.Cluster, node)
}

// poolsOfRemovedNodes returns the pool of each node that an account lists.
func poolsOfRemovedNodes(c *scaledown.Cluster) map[string]string {
	pools := map[string]string{}
	for _, pool := range slices.Concat(c.NodePools(), c.NodeGroups()) {
		for _, removal := range scaledown.ActivityOf(c, pool).Removals {
			if removal.Node != "" {
				pools[removal.Node] = pool
			}
		}
	}
	return pools
}

// movedSince returns the workloads whose pods had to leave a node of the subject, each with the earliest time of that.
func (w *Watch) movedSince(departures []report.Departure) map[report.Subject]time.Time {
	since := map[report.Subject]time.Time{}
	for name, residents := range w.Residents {
		if !w.hasLeft(name) {
			continue
		}
		for _, owner := range residents {
			since[owner] = w.Started
		}
	}
	for _, eviction := range w.removals.PodRemovals() {
		known, seen := since[eviction.Workload]
		isEarliest := !seen || eviction.At.Time.Before(known)
		if isEarliest && eviction.Work != trace.Daemon && !w.wasNeverReady(eviction) && w.isFromSubject(eviction, departures) {
			since[eviction.Workload] = eviction.At.Time
		}
	}
	return since
}

// wasNeverReady reports whether the watch saw an evicted pod's node for a while, and no Ready pod of its workload on any node.
func (w *Watch) wasNeverReady(eviction removals.Record) bool {
	if _, seen := w.Residents[eviction.Node]; !seen || !eviction.At.After(w.Started.Add(eventDelay)) {
		return false
	}
	for _, residents := range w.Residents {
		if slices.Contains(residents, eviction.Workload) {
			return false
		}
	}
	return true
}

// isFromSubject reports whether an autoscaler evicted a pod from the subject. If no event says from where, the pod's workload has to run,
// or be able to run, in the pool.
func (w *Watch) isFromSubject(eviction removals.Record, departures []report.Departure) bool {
	if !isByAutoscaler(eviction) {
		return false
	}
	if _, seen := w.Residents[eviction.Node]; seen {
		return true
	}
	if w.isNode() && eviction.Node != "" {
		return eviction.Node == w.about.Name
	}
	if pool := cmp.Or(eviction.Pool, scaledown.PoolOf(w.cluster.Cluster, eviction.Node), w.removedFrom[eviction.Node]); pool != "" {
		return slices.Contains(w.Pools, pool)
	}
	return w.mayHaveDrained(eviction, departures) && w.mayRunInPool(eviction.Workload)
}

func isByAutoscaler(eviction removals.Record) bool {
	return eviction.Actor == trace.Karpenter || eviction.Actor == trace.ClusterAutoscaler
}

// mayRunInPool goes by a workload's pods, or by its template if none was recreated.
func (w *Watch) mayRunInPool(owner report.Subject) bool {
	if object := w.removals.WorkloadObject(owner); len(w.pods[owner]) == 0 && object != nil && object.Spec != nil {
		return w.scope.MayRun(&corev1.Pod{Spec: *object.Spec})
	}
	return slices.ContainsFunc(w.pods[owner], w.scope.MayRun)
}

// mayHaveDrained reports whether the subject may have been losing a node at the time of an eviction. The account of a node group can lack one.
func (w *Watch) mayHaveDrained(eviction removals.Record, departures []report.Departure) bool {
	if !w.isNode() && w.cluster.Karpenter.Pools[w.about.Name] == nil {
		return eviction.Actor == trace.ClusterAutoscaler || len(w.nodes) == 0
	}
	return slices.ContainsFunc(departures, func(departure report.Departure) bool {
		afterLongDrain := !w.isNode() && eviction.At.After(departure.At.Time)
		return afterLongDrain || passing.Within(passing.Drain, departure.At.Time, eviction.At.Time)
	})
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
