package podfit

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/storage/ephemeral"
)

// Storage has the claims and volumes that were read. One that it lacks may still exist.
type Storage struct {
	claims  map[types.NamespacedName]*corev1.PersistentVolumeClaim
	volumes map[string]*corev1.PersistentVolume
}

// NewStorage indexes claims and volumes.
func NewStorage(claims []corev1.PersistentVolumeClaim, volumes []corev1.PersistentVolume) Storage {
	storage := Storage{claims: map[types.NamespacedName]*corev1.PersistentVolumeClaim{}, volumes: map[string]*corev1.PersistentVolume{}}
	for i := range claims {
		storage.claims[types.NamespacedName{Namespace: claims[i].Namespace, Name: claims[i].Name}] = &claims[i]
	}
	for i := range volumes {
		storage.volumes[volumes[i].Name] = &volumes[i]
	}
	return storage
}

// Claim returns a claim and the volume that it is bound to. Either may be nil.
func (s Storage) Claim(namespace, name string) (*corev1.PersistentVolumeClaim, *corev1.PersistentVolume) {
	claim := s.claims[types.NamespacedName{Namespace: namespace, Name: name}]
	if claim == nil {
		return nil, nil
	}
	return claim, s.volumes[claim.Spec.VolumeName]
}

// ClaimName returns the name of the claim behind a pod's volume, or "" if it has none.
func ClaimName(pod *corev1.Pod, volume *corev1.Volume) string {
	switch {
	case volume.PersistentVolumeClaim != nil:
		return volume.PersistentVolumeClaim.ClaimName
	case volume.Ephemeral != nil:
		return ephemeral.VolumeClaimName(pod, volume)
	}
	return ""
}

// ClaimNames returns the names of all claims of a pod.
func ClaimNames(pod *corev1.Pod) (names []string) {
	for i := range pod.Spec.Volumes {
		if name := ClaimName(pod, &pod.Spec.Volumes[i]); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// podVolumes is what the claims of a pod require of a node.
type podVolumes struct {
	bound []boundClaim
	// unknown says why the location of a further volume is not known, and missing is as in [Verdict].
	unknown, missing string
}

type boundClaim struct {
	name   string
	volume *corev1.PersistentVolume
	// user is another pod that has the claim to itself.
	user *corev1.Pod
}

func volumesOf(cluster *Cluster, pod *corev1.Pod) (volumes podVolumes) {
	for i := range pod.Spec.Volumes {
		source := &pod.Spec.Volumes[i]
		name := ClaimName(pod, source)
		if name == "" {
			continue
		}
		switch claim, volume := cluster.Storage.Claim(pod.Namespace, name); {
		case source.Ephemeral != nil && (claim == nil || ephemeral.VolumeIsForPod(pod, claim) != nil):
			volumes.unknown = "the ephemeral volume " + source.Name + " is not provisioned yet"
		case claim == nil:
			volumes.missing = "PersistentVolumeClaims"
			volumes.unknown = "PersistentVolumeClaim " + name + " was not read"
		case claim.Spec.VolumeName == "" || claim.DeletionTimestamp != nil:
			volumes.unknown = "PersistentVolumeClaim " + name + " is unbound or being deleted"
		case volume == nil:
			volumes.missing = "PersistentVolumes"
			volumes.unknown = "the PersistentVolume of claim " + name + " was not read"
		default:
			volumes.bound = append(volumes.bound, boundClaim{name: name, volume: volume, user: exclusiveUser(cluster, claim)})
		}
	}
	return volumes
}

// exclusiveUser returns the pod that uses a ReadWriteOncePod claim, or nil.
func exclusiveUser(cluster *Cluster, claim *corev1.PersistentVolumeClaim) *corev1.Pod {
	if !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
		return nil
	}
	for pod := range cluster.Pods {
		if pod.Namespace == claim.Namespace && slices.Contains(ClaimNames(pod), claim.Name) {
			return pod
		}
	}
	return nil
}

func (v podVolumes) check(verdict *Verdict) {
	for _, claim := range v.bound {
		if !Reaches(verdict.Host.Node, claim.volume) {
			verdict.reject(Misfit{Predicate: VolumeAffinity, Key: claim.name})
		}
		if claim.user != nil {
			verdict.reject(Misfit{Predicate: VolumeInUse, Key: claim.name, ConflictingPod: claim.user})
		}
	}
}

// HasLocalVolume reports whether a volume ties the pod to a node by its name, so that no new node can run the pod.
func (f *Filter) HasLocalVolume() bool {
	namesHost := func(requirement corev1.NodeSelectorRequirement) bool {
		return requirement.Key == corev1.LabelHostname || slices.ContainsFunc(requirement.Values, func(name string) bool {
			host := f.cluster.Host(name)
			return host != nil && NamesNode(host.Node, requirement.Key)
		})
	}
	for _, claim := range f.volumes.bound {
		if affinity := claim.volume.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
			for _, term := range affinity.Required.NodeSelectorTerms {
				if claim.volume.Spec.Local != nil || slices.ContainsFunc(term.MatchExpressions, namesHost) {
					return true
				}
			}
		}
	}
	return false
}

// Reaches reports whether a node satisfies the node affinity and the zone labels of a volume.
func Reaches(node *corev1.Node, volume *corev1.PersistentVolume) bool {
	if affinity := volume.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		labelsOnly := &corev1.Node{Labels: node.Labels} // the scheduler ignores matchFields here
		if matches, err := scheduling.MatchNodeSelectorTerms(labelsOnly, affinity.Required); err != nil || !matches {
			return false
		}
	}
	return matchesZoneLabels(node, volume)
}

// zoneLabels maps the labels that locate a volume to their current names.
var zoneLabels = map[string]string{
	corev1.LabelTopologyZone:            corev1.LabelTopologyZone,
	corev1.LabelTopologyRegion:          corev1.LabelTopologyRegion,
	corev1.LabelFailureDomainBetaZone:   corev1.LabelTopologyZone,
	corev1.LabelFailureDomainBetaRegion: corev1.LabelTopologyRegion,
}

// matchesZoneLabels follows the VolumeZone plugin, which accepts a node without any such label.
func matchesZoneLabels(node *corev1.Node, volume *corev1.PersistentVolume) bool {
	var isLabelled, differs bool
	for label, current := range zoneLabels {
		isLabelled = isLabelled || node.Labels[label] != ""
		if allowed := volume.Labels[label]; allowed != "" {
			differs = differs || !slices.Contains(strings.Split(allowed, "__"), cmp.Or(node.Labels[label], node.Labels[current]))
		}
	}
	return !isLabelled || !differs
}
