package supply

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// PoolObstacleKind is a reason for which a NodePool launches no node for a pod.
type PoolObstacleKind int

// The kinds, in the order in which they lead.
const (
	PoolDeleting PoolObstacleKind = iota
	PoolNotReady
	PoolStatic
	PoolLabel
	// PodIgnored is about a requirement for which Karpenter launches no node for a Pending pod, in any pool.
	PodIgnored
	PoolLacksDevice
	PoolTaint
	PoolVolume
	// PoolAffinity is about pod affinity or anti-affinity that excludes every new node of the pool.
	PoolAffinity
	PoolLimit
	// LaunchFailed is about a NodeClaim of the pool that gets no instance, and NodeNotJoined about one that gets no usable node.
	LaunchFailed
	NodeNotJoined
	// OtherLaunchFailed is about another pool's NodeClaim without an instance. Karpenter launches nothing while there is one.
	OtherLaunchFailed
	PoolTooSmall
	// PoolRejects stands for whatever else Karpenter's event says about the pool.
	PoolRejects
)

// PoolObstacle is one reason for which a NodePool launches no node for a pod. Its kind decides which fields are set.
type PoolObstacle struct {
	Kind PoolObstacleKind
	// Condition is that of the pool for PoolNotReady, and that of the NodeClaim or the pool for a launch. It may be nil.
	Condition *metav1.Condition
	// Taints are those that the pod does not tolerate.
	Taints []corev1.Taint
	// Required is what the pod or its Volume requires of a label.
	Required podfit.RequiredLabel
	Volume   string
	// Unbound are the pod's PVCs without a volume, if one of their StorageClasses has that requirement.
	Unbound []*corev1.PersistentVolumeClaim
	// Similar is what the pod may have meant, if the pool does not define the label.
	Similar SimilarLabel
	// Offered is the pool's own label or requirement that excludes the pod. Its Field is "" if the pool does not define the label.
	Offered podfit.RequiredLabel
	// Misfit is why the scheduler would reject a new node, for PoolAffinity.
	Misfit podfit.Misfit
	// Resources are the limits that a new node would exceed, or the requests that no instance of the pool holds.
	Resources []corev1.ResourceName
	// Daemons are set for PoolTooSmall if the pod would fit without them.
	Daemons Daemons
	// Shortage and Narrowed are what the figures in Message show, for PoolRejects.
	Shortage *Shortage
	Narrowed []Narrowed
	// Agent is what fails to remove a startup taint, for NodeNotJoined. It may be nil.
	Agent *Agent
	// Claim is the NodeClaim whose launch is the obstacle. It is nil if that was deleted.
	Claim *karpenter.NodeClaim
	// Message is Karpenter's error, and Event is where it stands, unless a condition has it.
	Message string
	Event   *corev1.Event
	// Inferred is set if no present field or condition shows the obstacle.
	Inferred bool
}

// String describes the obstacle in words that follow the name of the NodePool.
func (o PoolObstacle) String() string {
	switch o.Kind {
	case PoolDeleting:
		return "is being deleted"
	case PoolNotReady:
		return "is not Ready"
	case PoolStatic:
		return "is static, so it adds no node for a Pending pod"
	case PoolLabel:
		if o.Offered.Field == "" {
			return "does not have the label " + o.Required.String()
		}
		return "does not allow " + o.Required.String()
	case PodIgnored:
		return "launches no node for a pod with a requirement on " + o.Required.Requirement.Key
	case PoolLacksDevice:
		return "allows no instance type with " + o.ResourceNames()
	case PoolTaint:
		return fmt.Sprintf("has the taint %s, which the pod does not tolerate", o.Taints[0].ToString())
	case PoolVolume:
		return fmt.Sprintf("does not allow %s, where the pod's volume is", o.Required)
	case PoolAffinity:
		if o.Misfit.Predicate == podfit.PodAntiAffinity {
			return "can launch only nodes that pod anti-affinity excludes"
		}
		return "can launch no node that meets the pod affinity"
	case PoolLimit:
		return "has no room for the node within its limits"
	case LaunchFailed:
		return "fails to launch an instance"
	case NodeNotJoined:
		return "launches instances that do not become usable nodes"
	case OtherLaunchFailed:
		return "waits for NodeClaim " + o.Claim.Name + ", which gets no instance"
	case PoolTooSmall:
		if len(o.Daemons) > 0 {
			return "allows no instance type with enough " + o.ResourceNames() + " beside its DaemonSets"
		}
		return "allows no instance type with enough " + o.ResourceNames()
	default:
		return "is rejected by Karpenter"
	}
}

// ResourceNames lists the obstacle's resources in words.
func (o PoolObstacle) ResourceNames() string {
	var names []string
	for _, name := range o.Resources {
		names = append(names, string(name))
	}
	return check.Join(names)
}
