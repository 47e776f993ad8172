package scaledown

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// controllerLookups returns the functions by which Cluster Autoscaler's rules look up a pod's controller, for the lists that were read
// completely.
func controllerLookups(c *Cluster) (o autoscaler.Objects) {
	isComplete := func(list string, err error) bool { return err == nil && c.Snap.Partial("cluster/"+list+".json") == nil }
	if sets, err := c.Snap.ReplicaSets(); isComplete("replicasets", err) {
		replicas := map[[2]string]*int32{}
		for i := range sets {
			replicas[[2]string{sets[i].Namespace, sets[i].Name}] = sets[i].Spec.Replicas
		}
		o.HasReplicaSet = func(namespace, name string) bool { _, ok := replicas[[2]string{namespace, name}]; return ok }
		o.Replicas = func(namespace, name string) (int32, bool) {
			if n := replicas[[2]string{namespace, name}]; n != nil {
				return *n, true
			}
			return 0, false
		}
	} else {
		o.Replicas = replicaLookupFromDeployments(c)
	}
	if sets, err := c.Snap.DaemonSets(); isComplete("daemonsets", err) {
		o.HasDaemonSet = ExistsFunc(sets, func(s *appsv1.DaemonSet) (string, string) { return s.Namespace, s.Name })
	}
	if sets, err := c.Snap.StatefulSets(); isComplete("statefulsets", err) {
		o.HasStatefulSet = ExistsFunc(sets, func(s *appsv1.StatefulSet) (string, string) { return s.Namespace, s.Name })
	}
	if jobs, err := c.Snap.Jobs(); isComplete("jobs", err) {
		o.HasJob = ExistsFunc(jobs, func(j *batchv1.Job) (string, string) { return j.Namespace, j.Name })
	}
	if data, err := c.Snap.CustomList("replicationcontrollers"); isComplete("replicationcontrollers", err) {
		o.ReplicationController = replicationControllerLookup(data)
	}
	return o
}

// replicationControllerLookup returns a function that gives the replica count of a ReplicationController in the JSON list data. It
// returns nil if the list cannot be decoded.
func replicationControllerLookup(data []byte) func(namespace, name string) (int32, bool) {
	var list corev1.ReplicationControllerList
	if json.Unmarshal(data, &list) != nil {
		return nil
	}
	replicas := map[[2]string]int32{}
	for _, rc := range list.Items {
		replicas[[2]string{rc.Namespace, rc.Name}] = *cmp.Or(rc.Spec.Replicas, new(int32(1)))
	}
	return func(namespace, name string) (int32, bool) {
		n, ok := replicas[[2]string{namespace, name}]
		return n, ok
	}
}

// recordUnreadControllers logs as missing data each list of controllers that the node's pods need and that was requested but not read.
func (n *Node) recordUnreadControllers() {
	for _, pod := range n.State.Pods {
		owner := metav1.GetControllerOfNoCopy(pod)
		if owner == nil || !slices.Contains([]string{"ReplicaSet", "StatefulSet", "Job", "ReplicationController"}, owner.Kind) {
			continue
		}
		list := strings.ToLower(owner.Kind) + "s"
		err := n.cluster.Snap.Partial("cluster/" + list + ".json")
		if reason := snapshot.Reason(err); reason != snapshot.ReasonRefused && reason != snapshot.ReasonNotCollected {
			n.cluster.Gaps.AddError("cluster/"+list+".json", err, "a pod whose "+owner.Kind+" is gone would block scale-down, and cannot be detected", "list "+list+" of all namespaces")
		}
	}
}

// replicaLookupFromDeployments returns a function that gives a ReplicaSet's replica count from its Deployment, for use when ReplicaSets
// were not listed. Outside of a rollout, both have the same count.
func replicaLookupFromDeployments(c *Cluster) func(namespace, name string) (int32, bool) {
	deployments, _ := c.Snap.Deployments()
	replicas := map[[2]string]*int32{}
	for i := range deployments {
		replicas[[2]string{deployments[i].Namespace, deployments[i].Name}] = deployments[i].Spec.Replicas
	}
	return func(namespace, name string) (int32, bool) {
		deployment := name[:max(0, strings.LastIndex(name, "-"))] // a ReplicaSet is named DEPLOYMENT-HASH
		if n := replicas[[2]string{namespace, deployment}]; n != nil {
			return *n, true
		}
		return 0, false
	}
}

// devicePools returns, by node name, how many DRA devices the ResourceSlices publish and how many of them ResourceClaims have allocated.
// It leaves out a node whose pods have claims that were not read.
func devicePools(c *Cluster) map[string][]autoscaler.DevicePool {
	var claims draClaimList
	var published draSliceList
	read := func(list string, into any) bool {
		data, err := c.Snap.CustomList(list)
		return err == nil && json.Unmarshal(data, into) == nil
	}
	if !read("resourceslices", &published) {
		return nil
	}
	// A live run reads the claims of the nodes whose slices it reads.
	partial := c.Snap.Partial("cluster/resourceclaims.json")
	claimsKnown := read("resourceclaims", &claims) && (partial == nil || snapshot.Reason(partial) == snapshot.ReasonRefused)
	out := published.poolsByNode(claims.allocatedDevices())
	for i := range c.Pods {
		if !claimsKnown && len(c.Pods[i].Spec.ResourceClaims) > 0 {
			delete(out, c.Pods[i].Spec.NodeName)
		}
	}
	return out
}

// draDevice identifies a DRA device.
type draDevice struct{ Driver, Pool, Device string }

// draClaimList has the fields of a list of ResourceClaims that name the allocated devices.
type draClaimList struct {
	Items []struct {
		Status struct {
			Allocation struct{ Devices struct{ Results []draDevice } }
		}
	}
}

// allocatedDevices returns the set of devices that any of the claims has allocated.
func (l draClaimList) allocatedDevices() map[draDevice]bool {
	allocated := map[draDevice]bool{}
	for _, claim := range l.Items {
		for _, d := range claim.Status.Allocation.Devices.Results {
			allocated[d] = true
		}
	}
	return allocated
}

// draSliceList has the fields of a list of ResourceSlices that name the published devices.
type draSliceList struct {
	Items []struct {
		Spec struct {
			Driver, NodeName string
			Pool             struct {
				Name       string
				Generation int64
			}
			Devices []struct{ Name string }
		}
	}
}

// poolsByNode counts the published and the allocated devices of each pool, by node name. It ignores slices that belong to no node, and
// those of an older generation than their pool's newest.
func (l draSliceList) poolsByNode(allocated map[draDevice]bool) map[string][]autoscaler.DevicePool {
	newest := map[string]int64{}
	for _, item := range l.Items {
		name := item.Spec.Driver + "/" + item.Spec.Pool.Name
		newest[name] = max(newest[name], item.Spec.Pool.Generation)
	}
	out := map[string][]autoscaler.DevicePool{}
	for _, item := range l.Items {
		s := item.Spec
		name := item.Spec.Driver + "/" + item.Spec.Pool.Name
		if s.NodeName == "" || s.Pool.Generation < newest[name] {
			continue
		}
		i := slices.IndexFunc(out[s.NodeName], func(p autoscaler.DevicePool) bool { return p.Name == name })
		if i < 0 {
			i = len(out[s.NodeName])
			out[s.NodeName] = append(out[s.NodeName], autoscaler.DevicePool{Name: name})
		}
		for _, d := range s.Devices {
			out[s.NodeName][i].Total++
			if allocated[draDevice{s.Driver, s.Pool.Name, d.Name}] {
				out[s.NodeName][i].Allocated++
			}
		}
	}
	return out
}
