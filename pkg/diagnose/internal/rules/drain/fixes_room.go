package drain

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// roomFix says what gives a Pending replacement a node.
func roomFix(pod drains.Pod) scaledown.FixOption {
	room := pod.Room
	manual := func(short, summary string) scaledown.FixOption {
		return scaledown.FixOption{Summary: summary, Action: short}
	}
	switch {
	case (room.IsTied || room.IsPinned) && operators.IsOneOfSeveral(pod.Pod):
		return manual("keep its node", "Let "+pod.Name()+" wait for its node, which has its data. If the node does not return, first have its operator replace it.")
	case room.IsTied:
		return moveData(pod.Name())
	case room.IsPinned:
		return manual("select a pool", "Let "+pod.Name()+" select a label that several nodes have, instead of one node's name.")
	case room.FullPool != "":
		fix := manual("raise spec.limits", "Raise spec.limits of NodePool "+room.FullPool+", so that Karpenter can add a node.")
		fix.Steps = change.OpenEditor(change.NodePool(room.FullPool))
		return fix
	case room.FullGroup != "":
		return manual("raise the maximum size", "Raise the maximum size of node group "+room.FullGroup+", so that Cluster Autoscaler can add a node.")
	case room.Cordoned != "":
		return manual("uncordon a node", "First uncordon node "+room.Cordoned+" if its maintenance is over, or add a node that "+pod.Name()+" can use.")
	case room.Exclusion != nil:
		return exclusionFix(pod.Name(), *room.Exclusion)
	case room.LostLabel != "":
		return manual("label the pool", "Add "+room.LostLabel+" to the node labels of "+poolText(room.Pool)+", or change what "+pod.Name()+" selects. Only some of its nodes have that label.")
	case len(room.Daemons) > 0:
		return roomBesideDaemons(pod.Name(), poolText(room.Pool), room.Daemons)
	case room.Like != nil && room.IsExpendable:
		return manual("add a node", "First add a node "+needOf(pod)+", "+placeText(nodesLike(room.Like))+". Or give it a priority of at least Cluster Autoscaler's --expendable-pods-priority-cutoff.")
	case room.Like != nil:
		return manual("add a node", "First add a node "+needOf(pod)+", "+placeText(nodesLike(room.Like))+".")
	}
	switch misfit := room.Closest.Reason(); misfit.Predicate {
	case podfit.PodAntiAffinity:
		return manual("relax anti-affinity", "First add a node with a new value of "+misfit.Key+", or make the anti-affinity preferred instead of required.")
	case podfit.TopologySpread:
		return manual("raise maxSkew", "Raise maxSkew in the topology spread of "+pod.Name()+", or set nodeTaintsPolicy: Honor without minDomains.")
	default:
		return manual("add a node that fits", "First add a node "+needOf(pod)+". One like its present node would not take it.")
	}
}

// exclusionFix has no edit, because a wider NodePool affects every pod, and the pool may have been narrowed on purpose.
func exclusionFix(name string, fit supply.Fit) scaledown.FixOption {
	obstacle := fit.Obstacles[0]
	if fit.Has(supply.PoolDeleting, supply.PoolNotReady) {
		next := check.Next(fit.String()+", so it launches no node for "+name+". Find out why.", change.Plugin("explain", "nodepool", fit.Pool.Name))
		return scaledown.FixOption{Remedy: next, Action: "check the NodePool"}
	}
	if obstacle.Kind == supply.PodIgnored {
		return dropRequirement(name, obstacle.Required)
	}
	if len(obstacle.Daemons) > 0 {
		return roomBesideDaemons(name, "NodePool "+fit.Pool.Name, obstacle.Daemons)
	}
	advice := "Change " + cmp.Or(obstacle.Offered.Field, supply.RequirementsField) + ", or what " + name + " requires."
	switch {
	case obstacle.Kind == supply.PoolTaint:
		advice = "Let " + name + " tolerate it, or give it another NodePool."
	case obstacle.Kind == supply.PoolLabel && obstacle.Offered.Field == "":
		advice = "Add it to " + supply.LabelsField + ", which drifts the pool's nodes, or change what " + name + " selects."
	case obstacle.Kind == supply.PoolVolume:
		advice = "Allow that in " + cmp.Or(obstacle.Offered.Field, supply.RequirementsField) + ", or move the data of " + name + "."
	}
	return scaledown.FixOption{Summary: fit.String() + ". " + advice, Action: "edit it or its NodePool"}
}

func dropRequirement(name string, required podfit.RequiredLabel) scaledown.FixOption {
	summary := "Remove the requirement " + required.String() + " from " + name + ", because Karpenter launches no node for a Pending pod that has it."
	return scaledown.FixOption{Summary: summary, Action: "edit its affinity"}
}

func roomBesideDaemons(name, pool string, daemons supply.Daemons) scaledown.FixOption {
	summary := "Give " + pool + " a larger instance type, or lower the requests of " + name + " or of " + daemons.String() + ". A new node must hold them together."
	return scaledown.FixOption{Summary: summary, Action: "use larger nodes"}
}

func poolText(name string) string {
	if name == "" {
		return "its node's pool"
	}
	return "pool " + name
}

func moveData(name string) scaledown.FixOption {
	summary := "Move the data of " + name + " first, to a volume that other nodes can attach."
	return scaledown.FixOption{Summary: summary, Action: "move the data first"}
}

// needOf names a pod's workload, with the amount that it lacks.
func needOf(pod drains.Pod) string {
	if misfit := pod.Room.Closest.Reason(); misfit.Predicate == podfit.NodeResources {
		return "with room for " + drains.Amount(misfit.Insufficient) + " for " + pod.Name()
	}
	return "for " + pod.Name()
}

// PoolOf returns the NodePool or the provider's pool of a node, or "".
func PoolOf(node *corev1.Node) string {
	return cmp.Or(node.Labels[karpenter.NodePoolLabel], platform.PoolOf(node.Labels))
}

func nodesLike(node *corev1.Node) report.NodesToAdd {
	return report.NodesToAdd{Pool: PoolOf(node), Zone: node.Labels[corev1.LabelTopologyZone], Like: node.Name, Count: 1}
}

// placeText says where to add nodes, such as "to pool apps in zone-a".
func placeText(nodes report.NodesToAdd) string {
	text := "like " + nodes.Like
	if nodes.Pool != "" {
		text = "to pool " + nodes.Pool
	}
	if nodes.Zone != "" {
		text += " in " + nodes.Zone
	}
	return text
}
