package workload

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// rolloutKind is the kind of Argo Rollouts. Like a Deployment, a Rollout manages its pods through ReplicaSets.
const rolloutKind = "Rollout"

// rolloutNames are the names that kubectl accepts for that kind.
var rolloutNames = []string{"ro", "rollout", "rollouts", "rollout.argoproj.io", "rollouts.argoproj.io", "rollouts.v1alpha1.argoproj.io"}

// argoRolloutName returns the name of the Argo Rollout that owns a pod, which is its ReplicaSet's name without the
// rollouts-pod-template-hash suffix. It returns false for any other pod.
func argoRolloutName(pod *metav1.ObjectMeta) (string, bool) {
	owner := metav1.GetControllerOfNoCopy(pod)
	hash := pod.Labels["rollouts-pod-template-hash"]
	if owner == nil || hash == "" || !isKind(owner, ReplicaSet) {
		return "", false
	}
	name, ok := strings.CutSuffix(owner.Name, "-"+hash)
	return name, ok && name != ""
}
