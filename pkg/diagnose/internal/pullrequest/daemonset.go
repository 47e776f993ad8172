package pullrequest

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// deletedFirstAndNewLast lets a DaemonSet have the host ports and the room that another one gives up in the same change.
func deletedFirstAndNewLast(left, right *Rollout) int {
	rank := func(rollout *Rollout) int {
		switch {
		case rollout.After == nil:
			return -1
		case rollout.Before == nil:
			return 1
		}
		return 0
	}
	return cmp.Compare(rank(left), rank(right))
}

// rollOutDaemonSet simulates the rollout of a changed DaemonSet to each node that it selects. It returns the verdicts of the nodes that
// reject the new pod because of the change. No autoscaler adds a node for such a pod.
func (a *assessment) rollOutDaemonSet(schedule *schedule, rollout *Rollout) (rejections []podfit.Verdict) {
	if rollout.After != nil && deepEqual(rollout.Before, rollout.After) {
		return nil
	}
	hasPod := map[string]bool{}
	for _, pod := range rollout.pods {
		hasPod[pod.Spec.NodeName] = true
		schedule.remove(pod)
	}
	if rollout.After == nil {
		return nil
	}
	template := schedule.dropUnboundVolumes(rollout.newReplica(rollout.After, 0, a.now()))
	template.Spec.Affinity = rollout.templates.next.Spec.Affinity // the controller pins each pod to its node
	template.Spec.TopologySpreadConstraints = withoutSkew(template.Spec.TopologySpreadConstraints)
	filter := schedule.cluster.FilterFor(template)
	unknown := ""
	for _, state := range a.after.Cluster.Nodes {
		if state.Node == nil || state.MarkedForDeletion() {
			continue
		}
		node := state.Node
		selectedBefore := rollout.templates.old != nil && selects(withTolerationsOf(rollout.Before, rollout.templates.old), node)
		// If a pod runs on a node that the old template does not seem to select, the node is assumed to stay selected.
		if staysSelected := hasPod[node.Name] && !selectedBefore; !staysSelected && !selects(template, node) {
			continue
		}
		pod := new(*template)
		pod.Name = rollout.Name + "-" + node.Name
		replica := filter.ForReplica(pod)
		verdict := replica.Check(schedule.cluster.Host(node.Name))
		verdict.Misfits = slices.DeleteFunc(verdict.Misfits, isDecidedByController)
		if hasPod[node.Name] {
			verdict = causedByChange(verdict, rollout.Before, rollout.After)
		}
		if len(verdict.Misfits) == 0 || schedule.preempt(replica, verdict.Victims(pod)) {
			schedule.add(replica, pod, verdict.Host)
			unknown = cmp.Or(unknown, verdict.Unknown)
		} else if wasPending := selectedBefore && !hasPod[node.Name]; !wasPending {
			rejections = append(rejections, verdict)
		}
	}
	if unknown != "" {
		a.addUndecided(rollout.String(), unknown)
	}
	return rejections
}

// withoutSkew returns constraints that count no pods. The node of a pinned pod is its only domain, so it only needs the topology keys.
func withoutSkew(constraints []corev1.TopologySpreadConstraint) []corev1.TopologySpreadConstraint {
	constraints = slices.Clone(constraints)
	for i := range constraints {
		constraints[i].LabelSelector = nil
		constraints[i].MatchLabelKeys = nil
	}
	return constraints
}

// selects reports whether the DaemonSet controller creates a pod for a node. It adds the toleration for a cordon itself.
func selects(template *corev1.Pod, node *corev1.Node) bool {
	pod := &corev1.Pod{Spec: template.Spec}
	pod.Spec.Tolerations = append(slices.Clip(pod.Spec.Tolerations), corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists})
	return podfit.IsNodeEligible(pod, node)
}

func isDecidedByController(misfit podfit.Misfit) bool {
	return misfit.Predicate == podfit.NodeAffinity || misfit.Predicate == podfit.TaintToleration
}

// withTolerationsOf returns a pod with the spec of template and the tolerations of pod, which include those that the controller and
// admission added.
func withTolerationsOf(pod, template *corev1.Pod) *corev1.Pod {
	tolerant := &corev1.Pod{Spec: template.Spec}
	tolerant.Spec.Tolerations = pod.Spec.Tolerations
	return tolerant
}

// preempt makes the victims pending, and reports whether there are any.
func (s *schedule) preempt(filter *podfit.Filter, victims []*corev1.Pod) bool {
	for _, victim := range victims {
		filter.Remove(victim)
		s.removed[victim] = true
		recreated := *victim
		recreated.Spec.NodeName = ""
		s.addPending(&recreated)
	}
	return len(victims) > 0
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
		daemonSet := appsv1.DaemonSet{
			Namespace: rollout.Namespace,
			Name:      rollout.Name}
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
