package drains

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxChecked bounds the nodes that are checked only to explain an outcome.
const maxChecked = 24

// explainWaiting gives its outcome to a replica that has no running pod at the end.
func (t *trial) explainWaiting(r *replica) {
	switch {
	case !r.isCreated:
		r.end(report.DrainPending, NotCreated, t.whyNotCreated(r))
	case r.rejection != "":
		r.end(report.DrainPending, KubeletRejects, r.rejection)
	default:
		filter := t.filterFor(r.now)
		r.Room = &MissingRoom{
			Closest: t.closestNode(r.now, filter), IsRestricted: len(t.eligibleFor(r.now)) < len(t.cluster.Hosts), IsTied: filter.HasLocalVolume(),
		}
		if !r.Room.IsTied {
			offer := t.offerFor(r)
			r.Room.FullPool = offer.FullPool
			r.Room.FullGroup = offer.FullGroup
			r.Room.Cordoned = t.cordonedWithRoom(filter)
		}
		r.end(report.DrainPending, Unschedulable, r.Room.describe())
	}
}

// cordonedWithRoom returns a node outside the drain that only its cordon rules out, or "".
func (t *trial) cordonedWithRoom(filter *podfit.Filter) string {
	checked := 0
	for _, host := range t.cluster.Hosts {
		if !host.Node.Spec.Unschedulable || t.drained[host.Node.Name] || checked == maxChecked {
			continue
		}
		checked++
		node := *host.Node
		node.Spec.Unschedulable = false
		node.Spec.Taints = slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(taint corev1.Taint) bool { return taint.Key == corev1.TaintNodeUnschedulable })
		host.Node = &node
		if filter.Check(&host).Fits() {
			return node.Name
		}
	}
	return ""
}

// closestNode looks at some of the nodes that are not drained, first those that the pod may use.
func (t *trial) closestNode(pod *corev1.Pod, filter *podfit.Filter) (closest podfit.Verdict) {
	checked := 0
	consider := func(index int) {
		if host := &t.cluster.Hosts[index]; checked < maxChecked && !t.drained[host.Node.Name] {
			checked++
			closest = closest.Or(filter.Check(host))
		}
	}
	for _, index := range t.eligibleFor(pod) {
		consider(index)
	}
	if checked == 0 {
		for index := range t.cluster.Hosts {
			consider(index)
		}
	}
	if closest.Host != nil {
		closest.Host = new(*closest.Host) // so that the result does not keep the trial's nodes
	}
	return closest
}

func (m MissingRoom) describe() string {
	why := m.describeMisfit()
	switch {
	case m.IsTied:
		return "a local volume ties it to its node"
	case m.FullPool != "":
		return why + ", and NodePool " + m.FullPool + " is at its limit"
	case m.FullGroup != "":
		return why + ", and node group " + m.FullGroup + " is at its maximum size"
	}
	return why
}

func (m MissingRoom) describeMisfit() string {
	switch misfit := m.Closest.Reason(); misfit.Predicate {
	case podfit.NodeResources:
		if m.IsRestricted {
			return "no node that it may use has room for " + Amount(misfit.Insufficient)
		}
		return "no other node has room for " + Amount(misfit.Insufficient)
	case podfit.NodePorts:
		return "its host port is in use on the other nodes"
	case podfit.PodAntiAffinity:
		return "pod anti-affinity excludes the other nodes"
	case podfit.PodAffinity:
		return "no other node meets its pod affinity"
	case podfit.TopologySpread:
		return "its topology spread excludes the other nodes"
	case podfit.VolumeAffinity, podfit.VolumeInUse:
		return "no other node can use its volume"
	case podfit.TaintToleration:
		return "the other nodes that it selects are tainted or cordoned"
	case podfit.NodeAffinity:
		return "no other node matches its node selector or affinity"
	default:
		return "there is no other node"
	}
}

// Amount words what a pod requests of a resource that a node lacks, such as "3 CPUs".
func Amount(shortage podfit.Insufficient) string {
	switch shortage.Resource {
	case corev1.ResourceCPU:
		if shortage.Requested%1000 != 0 {
			return fmt.Sprintf("%dm of CPU", shortage.Requested)
		}
		return check.Cores(float64(shortage.Requested) / 1000)
	case corev1.ResourceMemory, corev1.ResourceEphemeralStorage:
		return check.Bytes(uint64(max(shortage.Requested, 0))) + " of " + string(shortage.Resource)
	case corev1.ResourcePods:
		return "another pod"
	default:
		return fmt.Sprintf("%d %s", shortage.Requested, shortage.Resource)
	}
}
