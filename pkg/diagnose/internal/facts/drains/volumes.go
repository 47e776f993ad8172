package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// volumes is what the scheduler's filters do not know about the claims.
type volumes struct {
	// homes has the nodes whose disks hold the volume of a claim, and claimsOn the same by node.
	homes    map[types.NamespacedName][]string
	claimsOn map[string][]types.NamespacedName
	// sharers has the pods of each claim that several use, although it attaches to only one node.
	sharers map[types.NamespacedName][]*corev1.Pod
}

// claimsOf returns the claims that outlive a pod.
func claimsOf(pod *corev1.Pod) (claims []types.NamespacedName) {
	for i := range pod.Spec.Volumes {
		if source := pod.Spec.Volumes[i].PersistentVolumeClaim; source != nil {
			claims = append(claims, types.NamespacedName{Namespace: pod.Namespace, Name: source.ClaimName})
		}
	}
	return claims
}

type label struct{ key, value string }

func (c *Cluster) readVolumes() *volumes {
	view := c.scheduling().view
	nodeByLabel := map[label]string{}
	for i := range view.Hosts {
		node := view.Hosts[i].Node
		for key, value := range node.Labels {
			if podfit.NamesNode(node, key) {
				nodeByLabel[label{key, value}] = node.Name
			}
		}
	}
	found := &volumes{homes: map[types.NamespacedName][]string{}, claimsOn: map[string][]types.NamespacedName{}, sharers: map[types.NamespacedName][]*corev1.Pod{}}
	claims, _ := c.snap.PersistentVolumeClaims() // the filter doubts a pod whose claim is missing
	for i := range claims {
		name := types.NamespacedName{Namespace: claims[i].Namespace, Name: claims[i].Name}
		owner := metav1.GetControllerOfNoCopy(&claims[i])
		isEphemeral := owner != nil && owner.Kind == "Pod" && len(c.usersOf[name]) == 0
		_, volume := view.Storage.Claim(name.Namespace, name.Name)
		if volume == nil || isEphemeral {
			continue
		}
		for _, node := range homesOf(volume, nodeByLabel, c.usersOf[name]) {
			found.homes[name] = append(found.homes[name], node)
			found.claimsOn[node] = append(found.claimsOn[node], name)
		}
		if len(c.usersOf[name]) > 1 {
			found.sharers[name] = rollout.DiskUsers(view, name.Namespace, name.Name)
		}
	}
	return found
}

// homesOf returns the nodes that a volume names. A directory or local disk that names none is on the node of its user.
func homesOf(volume *corev1.PersistentVolume, nodeByLabel map[label]string, users []*corev1.Pod) (nodes []string) {
	if affinity := volume.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		for _, term := range affinity.Required.NodeSelectorTerms {
			for _, requirement := range term.MatchExpressions {
				for _, value := range requirement.Values {
					if node := nodeByLabel[label{requirement.Key, value}]; node != "" && requirement.Operator == corev1.NodeSelectorOpIn {
						nodes = append(nodes, node)
					}
				}
			}
		}
	}
	if isOnNode := volume.Spec.Local != nil || volume.Spec.HostPath != nil; isOnNode && len(nodes) == 0 && len(users) > 0 {
		return []string{users[0].Spec.NodeName}
	}
	return nodes
}

// hasLocalVolume reports whether a pod has persistent data on the disks of certain nodes.
func (c *Cluster) hasLocalVolume(pod *corev1.Pod) bool {
	return slices.ContainsFunc(claimsOf(pod), func(claim types.NamespacedName) bool { return len(c.volumes().homes[claim]) > 0 })
}

// attachedElsewhere returns a ReadWriteOnce claim of a replica that another pod keeps attached to another node, or "". The scheduler
// does not look at that.
func (t *trial) attachedElsewhere(r *replica, node string) string {
	for _, claim := range claimsOf(r.now) {
		for _, user := range t.volumes().sharers[claim] {
			t.isTight = true
			if other := t.follow(user); other != r && other.host >= 0 && other.now.Spec.NodeName != node {
				return claim.Name
			}
		}
	}
	return ""
}

func hasEphemeralVolume(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, isEphemeral)
}

func isEphemeral(volume corev1.Volume) bool { return volume.Ephemeral != nil }
