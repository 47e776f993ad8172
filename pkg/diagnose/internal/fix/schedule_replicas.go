package fix

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
)

// replicaTrial places the pods that a fix creates, in a copy of the cluster without the pods that they replace.
type replicaTrial struct {
	cluster  *podfit.Cluster
	filter   *podfit.Filter
	replicas []*replica
	// A bound pod bypasses the scheduler. A pinned pod can run only on the node of its predecessor.
	bound, pinned bool
	// nextHost is where the search continues, so that it does not try the full nodes again for each replica.
	nextHost int
	// unknown says why the fit of a replica is not known.
	unknown string
}

// replica is a new pod. It has the nodeName of its predecessor.
type replica struct {
	pod *corev1.Pod
	// mayPreempt is set for the other pods of a DaemonSet, so that one full node does not limit the size on all.
	mayPreempt bool
	// closest is its best verdict so far, and outOfReach that of a node that only a volume rules out.
	closest, outOfReach podfit.Verdict
}

func newReplicaTrial(e *evaluation, surge bool) *replicaTrial {
	pod := e.intent.pod
	owner := facts.WorkloadOf(pod)
	isDaemonSet := owner != nil && owner.Kind == "DaemonSet"
	trial := &replicaTrial{cluster: facts.TrialCluster(pod), bound: e.plan.delivery == deliverInPlace || e.plan.node != "" || pod.NamedNode() != ""}
	oneNodeOnly := trial.bound || isDaemonSet || e.predictedPod.Spec.NodeSelector[corev1.LabelHostname] != ""
	trial.pinned = pod.Node.Name != "" && oneNodeOnly && !e.placementChanges()

	template := *e.predictedPod
	template.DeletionTimestamp = nil
	replaced := []*corev1.Pod{pod.Object}
	if e.plan.delivery == deliverByRollout {
		template.Labels = labels.Merge(template.Labels, nextRevision)
		if !isDaemonSet || trial.pinned {
			replaced = facts.ReplicasOf(pod)
		}
	}
	trial.filter = trial.cluster.FilterFor(&template)
	for _, old := range replaced {
		if keepsRunning := old == pod.Object && (surge || e.plan.delivery == deliverAsCopy); !keepsRunning {
			trial.filter.Remove(old)
		}
		if trial.needsPlace(old) {
			trial.replicas = append(trial.replicas, &replica{pod: successorOf(old, template), mayPreempt: isDaemonSet && old != pod.Object})
		}
	}
	if len(trial.replicas) == 0 {
		trial.replicas = []*replica{{pod: &template}}
	}
	// Replicas with volumes of their own cannot stand in for each other.
	if e.plan.delivery == deliverByRollout && owner.StatefulSet != nil && len(podfit.ClaimNames(&template)) > 0 {
		if desired, _ := owner.Replicas(); desired > len(trial.replicas) {
			trial.unknown = fmt.Sprintf("the nodes of only %d of %d replicas were read", len(trial.replicas), desired)
		}
	}
	return trial
}

// nextRevision has the labels by which matchLabelKeys separates the new pods from the old ones.
var nextRevision = labels.Set{appsv1.DefaultDeploymentUniqueLabelKey: "next", appsv1.ControllerRevisionHashLabelKey: "next"}

// needsPlace reports whether the trial has to place the successor of a pod. It leaves out the pods on unread nodes, whose room it lacks too,
// and the extra pods of a rollout. A StatefulSet has no extra pods.
func (t *replicaTrial) needsPlace(old *corev1.Pod) bool {
	controller := metav1.GetControllerOfNoCopy(old)
	isStateful := controller != nil && controller.Kind == "StatefulSet"
	if old.Spec.NodeName == "" {
		return isStateful && !t.cluster.Partial && !t.pinned
	}
	host := t.cluster.Host(old.Spec.NodeName)
	return host != nil && !host.Unread && (isStateful || old.DeletionTimestamp == nil)
}

func successorOf(old *corev1.Pod, template corev1.Pod) *corev1.Pod {
	template.Name = old.Name
	template.Spec.NodeName = old.Spec.NodeName
	template.Spec.Volumes = old.Spec.Volumes
	return &template
}

// placeAll places the replicas, and returns one that finds no node, or nil. Each tries its own node before any takes that of another.
func (t *replicaTrial) placeAll() *replica {
	waiting := slices.DeleteFunc(slices.Clone(t.replicas), t.placeOnOwnNode)
	for failures := 0; len(waiting) > 0; waiting = waiting[1:] {
		next := waiting[0]
		if t.placeOnOwnNode(next) || (!t.pinned && t.placeAnywhere(next)) {
			failures = 0
			continue
		}
		// Under topology spread, a replica that is tied to a zone may have to wait for those of the other zones.
		failures++
		mayFitLater := len(t.filter.Spreads) > 0 && len(podfit.ClaimNames(next.pod)) > 0
		if !mayFitLater {
			return next
		}
		if failures == len(waiting) {
			lacksRoom := func(other *replica) bool { return other.closest.Reason().Predicate == podfit.NodeResources }
			return waiting[max(slices.IndexFunc(waiting, lacksRoom), 0)]
		}
		waiting = append(waiting, next)
	}
	return nil
}

func (t *replicaTrial) placeOnOwnNode(next *replica) bool {
	next.closest = podfit.Verdict{}
	host := t.cluster.Host(next.pod.Spec.NodeName)
	if host == nil || host.Unread {
		return false
	}
	filter := t.filter.ForReplica(next.pod)
	verdict := filter.Check(host)
	if t.bound {
		verdict = podfit.Verdict{Host: host, Misfits: host.Misfits(next.pod)}
	}
	if t.pinned { // its predecessor runs there despite the node's labels and taints
		verdict.Misfits = slices.DeleteFunc(verdict.Misfits, podfit.Misfit.ExcludesNode)
	}
	if next.mayPreempt && len(verdict.Victims(next.pod)) > 0 {
		verdict = podfit.Verdict{Host: host, Unknown: "node " + host.Node.Name + " has room only if other pods are preempted"}
	}
	next.closest = verdict
	return t.accept(filter, verdict)
}

func (t *replicaTrial) placeAnywhere(next *replica) bool {
	filter := t.filter.ForReplica(next.pod)
	for range t.cluster.Hosts {
		if host := &t.cluster.Hosts[t.nextHost]; !host.Unread {
			verdict := filter.Check(host)
			next.closest = next.closest.Or(verdict)
			if len(verdict.Misfits) == 0 {
				break
			}
			if verdict.Misfits[0].Predicate == podfit.VolumeAffinity {
				next.outOfReach = next.outOfReach.Or(verdict)
			}
		}
		t.nextHost = (t.nextHost + 1) % len(t.cluster.Hosts)
	}
	return t.accept(filter, next.closest)
}

// accept puts the filter's pod on the node of a verdict, unless it is known not to fit there.
func (t *replicaTrial) accept(filter *podfit.Filter, verdict podfit.Verdict) bool {
	if verdict.Host == nil || len(verdict.Misfits) > 0 {
		return false
	}
	t.unknown = cmp.Or(verdict.Unknown, t.unknown)
	filter.Add(verdict.Host)
	return true
}

// exceedsEmptyNodes reports whether a pod is too large for every node that it can reach, even if that ran only its daemons.
func (t *replicaTrial) exceedsEmptyNodes(pod *corev1.Pod) bool {
	filter := t.filter.ForReplica(pod)
	exceeds := false
	for i := range t.cluster.Hosts {
		host := &t.cluster.Hosts[i]
		if host.Unread || filter.Check(host).Reason().ExcludesNode() {
			continue
		}
		if len(host.Emptied().Insufficient(pod)) == 0 {
			return false
		}
		exceeds = true
	}
	return exceeds
}
