package rollout

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// diskObstacle returns a ReadWriteOnce disk that is attached to one node while a new pod can be scheduled to another, or nil. The scheduler does not
// prefer the node that has the disk, so room there does not help.
func (r Rollout) diskObstacle() (found *Obstacle) {
	if r.Pinned || r.Bound {
		return nil
	}
	for _, source := range r.New.Spec.Volumes {
		if source.PersistentVolumeClaim == nil {
			continue
		}
		obstacle := r.obstacleOfClaim(source.PersistentVolumeClaim.ClaimName)
		if obstacle != nil && (found == nil || !obstacle.OfSurge) {
			found = obstacle
		}
	}
	return found
}

// DiskUsers returns the pods that have mounted a claim, if its volume may attach to only one node. They are all on that node.
func DiskUsers(cluster *podfit.Cluster, namespace, name string) []*corev1.Pod {
	claim, volume := cluster.Storage.Claim(namespace, name)
	if claim == nil || !mayAttachToOneNode(claim, volume) {
		return nil
	}
	users := usersOf(cluster, claim)
	if servesSeveralNodes := slices.ContainsFunc(users, func(user *corev1.Pod) bool { return user.Spec.NodeName != users[0].Spec.NodeName }); servesSeveralNodes {
		return nil
	}
	return users
}

func (r Rollout) obstacleOfClaim(name string) *Obstacle {
	users := DiskUsers(r.Cluster, r.New.Namespace, name)
	if len(users) == 0 {
		return nil
	}
	node := users[0].Spec.NodeName
	_, volume := r.Cluster.Storage.Claim(r.New.Namespace, name)
	stays := func(user *corev1.Pod) bool {
		return r.KeepsOld || !slices.ContainsFunc(r.Old, func(old *corev1.Pod) bool { return old.Name == user.Name })
	}
	hasOneSuccessor := len(users) == 1 || r.Strategy.Desired == 1
	released := hasOneSuccessor && !slices.ContainsFunc(users, stays)
	if (released && !r.Strategy.Surges) || !r.mayLeave(node) {
		return nil
	}
	return &Obstacle{
		Reason: VolumeInUse, RejectedBy: "ReadWriteOnce claim " + name, Detail: "is attached to node " + node,
		Known: volume != nil && !r.Strategy.Assumed, OfSurge: released,
	}
}

// usersOf returns the pods that have mounted a claim, and do not end by themselves.
func usersOf(cluster *podfit.Cluster, claim *corev1.PersistentVolumeClaim) (users []*corev1.Pod) {
	for pod := range cluster.Pods {
		if pod.Namespace != claim.Namespace || !slices.Contains(podfit.ClaimNames(pod), claim.Name) {
			continue
		}
		// A pod whose init container fails is still Pending.
		hasStarted := pod.Status.Phase != corev1.PodPending || slices.ContainsFunc(pod.Status.InitContainerStatuses, hasRun)
		if hasStarted && pod.DeletionTimestamp == nil && !isControlledBy(pod, "Job") {
			users = append(users, pod)
		}
	}
	return users
}

func hasRun(status corev1.ContainerStatus) bool {
	return status.State.Waiting == nil || status.RestartCount > 0
}

// mayLeave reports whether the scheduler may put the new pod on another node than the named one.
func (r Rollout) mayLeave(node string) bool {
	filter := r.Cluster.FilterFor(r.New)
	staysBesidePod := slices.ContainsFunc(podfit.AffinityTerms(r.New), func(term podfit.Term) bool { return term.TopologyKey == corev1.LabelHostname })
	if filter.HasLocalVolume() || staysBesidePod {
		return false
	}
	for i := range r.Cluster.Hosts {
		host := &r.Cluster.Hosts[i]
		fits := len(filter.Check(host).Misfits) == 0
		getsNewNode := host.Node.Name == node && !fits && r.newNodeFor(r.New, filter) == inOpenZone
		if getsNewNode || (host.Node.Name != node && fits) {
			return true
		}
	}
	return r.Cluster.Partial
}

// fileDrivers are parts of the names of CSI drivers that attach nothing, so that Kubernetes does not enforce ReadWriteOnce for them.
var fileDrivers = []string{"nfs", "efs", "fsx", "file", "smb", "lustre", "fuse", "blob", "s3", "hostpath"}

// mayAttachToOneNode follows the attach controller, which goes by the access modes of the volume. volume is nil if it was not read.
func mayAttachToOneNode(claim *corev1.PersistentVolumeClaim, volume *corev1.PersistentVolume) bool {
	once := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	if volume == nil {
		return slices.Equal(claim.Spec.AccessModes, once)
	}
	spec := &volume.Spec
	if !slices.Equal(spec.AccessModes, once) {
		return false
	}
	if spec.CSI != nil {
		return !slices.ContainsFunc(fileDrivers, func(part string) bool { return strings.Contains(spec.CSI.Driver, part) })
	}
	inCloud := spec.AWSElasticBlockStore != nil || spec.GCEPersistentDisk != nil || spec.AzureDisk != nil || spec.Cinder != nil
	return inCloud || spec.VsphereVolume != nil || spec.ISCSI != nil || spec.FC != nil || spec.RBD != nil
}
