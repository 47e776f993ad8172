package impact

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
)

// rollOutDaemonSet simulates the rollout of a changed DaemonSet to each node that it selects. It returns the nodes that have no room for
// the new pod because of the change. No autoscaler adds a node for such a pod.
func (a *assessment) rollOutDaemonSet(schedule *schedule, rollout *Rollout) (full []string) {
	if rollout.After != nil && deepEqual(rollout.Before, rollout.After) {
		return nil
	}
	running := map[string]*corev1.Pod{}
	for _, pod := range rollout.pods {
		running[pod.Spec.NodeName] = pod
		schedule.remove(pod)
	}
	if rollout.After == nil {
		return nil
	}
	for i, state := range a.after.Cluster.Nodes {
		if state.Node == nil || state.MarkedForDeletion() {
			continue
		}
		node := schedule.hosts[state.Node.Name]
		pod := schedule.dropUnboundVolumes(rollout.newReplica(rollout.After, i, a.now()))
		pod.Spec.Affinity = rollout.templates.next.Spec.Affinity // the controller pins each pod to its node
		if newlyFull := placeDaemonPod(schedule, rollout, node, running[node.node.Name], pod); newlyFull {
			full = append(full, node.node.Name)
		}
	}
	return full
}

// placeDaemonPod adds the new pod of a DaemonSet to a node, if the DaemonSet selects the node and the pod fits. old is the pod that it
// replaces there, or nil. It reports whether the node has no room for the pod because of the change.
func placeDaemonPod(schedule *schedule, rollout *Rollout, node *host, old, pod *corev1.Pod) (newlyFull bool) {
	selectedBefore := rollout.templates.old != nil && node.admits(withTolerationsOf(rollout.Before, rollout.templates.old))
	// If a pod runs on a node that the old template does not seem to select, the node is assumed to stay selected.
	staysSelected := old != nil && !selectedBefore
	if !staysSelected && !node.admits(pod) {
		return false
	}
	fitsInOldRequests := old != nil && !exceeds(requestsOf(pod), requestsOf(old))
	if fitsInOldRequests || schedule.makeRoom(node, pod) {
		node.add(pod)
		return false
	}
	wasPending := old == nil && selectedBefore
	return !wasPending
}

// withTolerationsOf returns a pod with the spec of template and the tolerations of pod, which include those that the controller and
// admission added.
func withTolerationsOf(pod, template *corev1.Pod) *corev1.Pod {
	tolerant := &corev1.Pod{Spec: template.Spec}
	tolerant.Spec.Tolerations = pod.Spec.Tolerations
	return tolerant
}

// makeRoom reports whether a pod fits on a node. If necessary, it preempts pods of a lower priority, which become pending.
func (s *schedule) makeRoom(node *host, pod *corev1.Pod) bool {
	if node.hasRoomFor(pod) {
		return true
	}
	priority := func(pod *corev1.Pod) int32 { return ptr.Deref(pod.Spec.Priority, 0) }
	victims := slices.DeleteFunc(slices.Clone(node.pods), func(other *corev1.Pod) bool {
		return priority(other) >= priority(pod) || !disruption.IsReschedulable(other)
	})
	slices.SortStableFunc(victims, func(left, right *corev1.Pod) int { return cmp.Compare(priority(left), priority(right)) })
	// Remove the victims from a copy of the node until the pod fits. If it never does, lastVictim is -1 and no pod is preempted.
	trial := &host{node: node.node, pods: slices.Clone(node.pods)}
	lastVictim := slices.IndexFunc(victims, func(victim *corev1.Pod) bool {
		trial.remove(victim)
		return trial.hasRoomFor(pod)
	})
	for _, victim := range victims[:lastVictim+1] {
		node.remove(victim)
		recreated := *victim
		recreated.Spec.NodeName = ""
		s.addPending(&recreated)
	}
	return lastVictim >= 0
}

// replaceDaemonSets applies the changed DaemonSets to the list that the forecast uses to reserve capacity on every node.
func (a *assessment) replaceDaemonSets(rollouts []*Rollout) {
	if a.after.Known.DaemonSets == nil {
		return
	}
	edited := map[objectref.Object]bool{}
	var daemonSets []appsv1.DaemonSet
	for _, rollout := range rollouts {
		edited[rollout.Object] = true
		if rollout.Kind != "DaemonSet" || rollout.After == nil {
			continue
		}
		daemonSet := appsv1.DaemonSet{}
		daemonSet.Namespace = rollout.Namespace
		daemonSet.Name = rollout.Name
		daemonSet.Spec.Template.Spec = rollout.templates.next.Spec
		daemonSets = append(daemonSets, daemonSet)
	}
	for _, daemonSet := range *a.after.Known.DaemonSets {
		if !edited[objectref.Object{Kind: "DaemonSet", Namespace: daemonSet.Namespace, Name: daemonSet.Name}] {
			daemonSets = append(daemonSets, daemonSet)
		}
	}
	a.after.Known.DaemonSets = &daemonSets
}
