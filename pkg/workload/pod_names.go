package workload

import (
	"regexp"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// generated matches one character of the name suffixes and hashes that controllers generate.
	generated = "[bcdfghjklmnpqrstvwxz2456789]"
	// maxUntruncatedName is the length of a workload's name that its pods' names always include. Longer ones may be truncated to fit 63 characters.
	maxUntruncatedName = 46
)

const (
	// GeneratedName matches a pod's name that ends in a random suffix. Its group has the rest of the name.
	GeneratedName = "(.+)" + generated + "{5}"
	// StemSuffix replaces that suffix in a [PodStem].
	StemSuffix = "xxxxx"
)

// PodStem returns a pod's name with a fixed suffix in place of a random one. The pods of one controller have the same stem.
func PodStem(name string) string {
	if cut := len(name) - generatedSuffix; cut > 0 && isGenerated(name[cut:]) {
		return name[:cut] + StemSuffix
	}
	return name
}

// PodNames returns a regular expression for the names of a workload's current and past pods.
func PodNames(ref Ref) string {
	if len(ref.Name) > maxUntruncatedName {
		return regexp.QuoteMeta(ref.Name[:maxUntruncatedName]) + ".+"
	}
	name := regexp.QuoteMeta(ref.Name)
	switch ref.Kind.Kind {
	case Deployment.Kind:
		return name + "-" + generated + "{1,10}-" + generated + "{5}"
	case StatefulSet.Kind:
		return name + "-[0-9]+"
	case CronJob.Kind:
		return name + "-[0-9]+-([0-9]+-)?" + generated + "{5}"
	case Job.Kind: // an Indexed Job adds the completion index
		return name + "-([0-9]+-)?" + generated + "{5}"
	}
	return name + "-" + generated + "{5}"
}

// PeerNames returns a regular expression for the names of all pods of the pod's workload. It returns "" unless that is a Deployment,
// ReplicaSet, ReplicationController, StatefulSet or DaemonSet.
func PeerNames(pod *metav1.ObjectMeta) string {
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return ""
	}
	ref := Ref{Name: owner.Name}
	switch owner.Kind {
	case StatefulSet.Kind:
		ref.Kind = StatefulSet
	case DaemonSet.Kind:
		ref.Kind = DaemonSet
	case replicationController.Kind:
		ref.Kind = replicationController
	case ReplicaSet.Kind:
		ref.Kind = ReplicaSet
		if name, ok := DeploymentOf(owner.Name, pod.Labels); ok {
			ref.Kind = Deployment
			ref.Name = name
		}
	default:
		return ""
	}
	return PodNames(ref)
}

// UIDs returns the set of the pods' UIDs. An empty UID maps to false.
func UIDs(pods []corev1.Pod) map[types.UID]bool {
	uids := make(map[types.UID]bool, len(pods))
	for i := range pods {
		uids[pods[i].UID] = pods[i].UID != ""
	}
	return uids
}
