package drains

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// maxChecked bounds the nodes that are checked only to explain an outcome.
const maxChecked = 24

// explainWaiting returns the outcome of a replica that has no running pod.
func (t *trial) explainWaiting(r *replica) Pod {
	pod := r.Pod
	pod.IsDown = r.serves() && r.group.ready <= 0
	switch {
	case !r.isCreated:
		pod.end(report.DrainPending, NotCreated, t.whyNotCreated(r))
		if earlier := t.awaitedOrdinal(r); earlier != nil && earlier.isWaiting {
			pod.Awaits = new(t.explainWaiting(earlier))
		}
	case r.hasLostVolume:
		pod.end(report.DrainPending, VolumeLost, whyVolumeLost)
	case r.rejection != "":
		pod.end(report.DrainPending, KubeletRejects, r.rejection)
	case r.awaitedDisk != "":
		pod.end(report.DrainPending, DiskInUse, "ReadWriteOnce claim "+r.awaitedDisk+" is attached to another pod's node")
	default:
		pod.Room = t.missingRoom(r)
		pod.end(report.DrainPending, Unschedulable, pod.Room.describe())
	}
	if r.mustMigrate {
		pod.end(report.DrainBlocked, pod.Reason, "the VM must migrate, but "+pod.Why)
	}
	return pod
}

func (t *trial) missingRoom(r *replica) *MissingRoom {
	filter := t.filterFor(r)
	room := &MissingRoom{
		Closest: t.closestNode(r, filter), IsRestricted: len(t.eligibleFor(r)) < len(t.cluster.Hosts) || len(claimsOf(r.now)) > 0,
		IsTied: t.isTied(r, filter), IsPinned: selectsHostName(r.now),
	}
	if room.IsTied || room.IsPinned {
		return room
	}
	offer := t.offerFor(r)
	room.FullPool = offer.FullPool
	room.FullGroup = offer.FullGroup
	room.IsExpendable = offer.IsExpendable
	room.Cordoned = t.cordonedWithRoom(filter)
	room.Exclusion = t.exclusionByOwnPool(r)
	if room.Exclusion != nil {
		return room
	}
	room.Like = t.nodeToCopy(r, filter)
	if own, found := t.shared.view.Index(r.Pod.Pod.Spec.NodeName); found && room.Like == nil {
		room.compare(r.now, &t.shared.view.Hosts[own], t.shared.spareLike(own))
	}
	return room
}

// compare notes why a new node does not take a pod, although a present one of its pool does.
func (m *MissingRoom) compare(pod *corev1.Pod, present, successor *podfit.Host) {
	m.Pool = cmp.Or(present.Node.Labels[karpenter.NodePoolLabel], platform.PoolOf(present.Node.Labels))
	for _, label := range podfit.RequiredLabels(pod) {
		if label.MetBy(present.Node) && !label.MetBy(successor.Node) {
			m.LostLabel = label.String()
			return
		}
	}
	if shortages := successor.Insufficient(pod); len(shortages) > 0 && len(present.Emptied().Insufficient(pod)) == 0 {
		m.Daemons = supply.DaemonsUsing(shortages[0].Resource, successor.Pods)
	}
}

// nodeToCopy returns a node of the snapshot whose new copy would take a replica, or nil. It prefers the one that the replica had.
func (t *trial) nodeToCopy(r *replica, filter *podfit.Filter) *corev1.Node {
	eligible := r.selection.eligible
	tried := eligible[:min(len(eligible), maxChecked)]
	if own, found := t.shared.view.Index(r.Pod.Pod.Spec.NodeName); found {
		tried = append([]int{own}, tried...)
	}
	for _, index := range tried {
		if len(filter.Check(t.shared.spareLike(index)).Misfits) == 0 {
			return t.shared.view.Hosts[index].Node
		}
	}
	return nil
}

// cordonedWithRoom returns a node outside the drain that only its cordon rules out, or "".
func (t *trial) cordonedWithRoom(filter *podfit.Filter) string {
	cordoned := t.shared.cordoned
	for _, index := range cordoned[:min(len(cordoned), maxChecked)] {
		host := t.cluster.Hosts[index]
		host.Node = uncordoned(host.Node)
		if room := &t.rooms[index]; room.isCordoned && !room.isDrained && filter.Check(&host).Fits() {
			return host.Node.Name
		}
	}
	return ""
}

// closestNode looks at some of the nodes that are not drained, first those that the pod may use.
func (t *trial) closestNode(r *replica, filter *podfit.Filter) (closest podfit.Verdict) {
	checked := 0
	consider := func(index int) {
		if room := &t.rooms[index]; checked < maxChecked && !room.isDrained && !room.isDeleted && !t.isExcludedFrom(index, r) {
			checked++
			closest = closest.Or(filter.Check(&t.cluster.Hosts[index]))
		}
	}
	for _, index := range t.eligibleFor(r) {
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
	case m.IsPinned:
		return "it selects its node by name"
	case m.FullPool != "":
		return why + ", and NodePool " + m.FullPool + " is at its limit"
	case m.FullGroup != "":
		return why + ", and node group " + m.FullGroup + " is at its maximum size"
	case m.Exclusion != nil:
		return why + ", and " + m.Exclusion.String()
	case m.LostLabel != "":
		return why + ", and a new one does not get " + m.LostLabel
	case len(m.Daemons) > 0:
		return why + ", nor has a new one beside " + m.Daemons.String()
	case m.IsExpendable:
		return why + ", and Cluster Autoscaler adds none for its low priority"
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
