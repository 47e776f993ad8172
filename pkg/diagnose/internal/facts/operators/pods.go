package operators

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// programs is what the pods of a snapshot show of the operators themselves.
type programs struct {
	// isReady has the apps that have a pod, and says whether one of those is Ready.
	isReady                                     map[string]bool
	hasReadyDrainCleaner, hasLegacyDrainCleaner bool
}

type programsKey struct{}

func programsOf(s *snapshot.Snapshot) programs {
	return s.Derived(programsKey{}, func() programs { return readPrograms(s) })
}

func readPrograms(s *snapshot.Snapshot) programs {
	found := programs{isReady: map[string]bool{}}
	pods, _ := s.Pods()
	for i := range pods {
		pod := &pods[i]
		if !facts.IsActivePod(pod) {
			continue
		}
		if app := appOf(pod); app != "" {
			found.isReady[app] = found.isReady[app] || !isUnready(pod)
		}
		for _, container := range pod.Spec.Containers {
			isLegacy := slices.Contains(container.Env, corev1.EnvVar{Name: denyEviction, Value: "false"})
			found.hasLegacyDrainCleaner = found.hasLegacyDrainCleaner || isLegacy
			if isCleaner := isLegacy || strings.Contains(container.Image, "drain-cleaner"); isCleaner && !isUnready(pod) {
				found.hasReadyDrainCleaner = true
			}
		}
	}
	return found
}

func appOf(pod *corev1.Pod) string {
	return cmp.Or(pod.Labels["app"], pod.Labels["app.kubernetes.io/name"])
}

// ServesOwnNode reports whether an operator runs such a pod on each node that needs one. A drain evicts it, but it does not move.
func ServesOwnNode(pod *corev1.Pod) bool {
	app := appOf(pod)
	isOpenShiftGuard := app == "guard" && strings.HasPrefix(pod.Namespace, "openshift-")
	return isOpenShiftGuard || app == "rook-ceph-crashcollector" || app == "rook-ceph-exporter" || pod.Labels["longhorn.io/component"] == "instance-manager"
}

// IsOneOfSeveral reports whether a pod is the only replica of its Deployment because its operator has a Deployment for each replica.
func IsOneOfSeveral(pod *corev1.Pod) bool {
	return slices.Contains([]string{"rook-ceph-osd", "rook-ceph-mon", "rook-ceph-mgr", "rook-ceph-mds"}, appOf(pod))
}

// Recreates reports whether an operator replaces a pod of which it is not the controller, as the Operator Lifecycle Manager does.
func Recreates(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.Kind == "CatalogSource" })
}

// ClusterOf returns the database of a pod whose operator has a StatefulSet for each instance, or "".
func ClusterOf(pod *corev1.Pod) string {
	const prefix = "postgres-operator.crunchydata.com/"
	if pod.Labels[prefix+"instance"] == "" && pod.Labels[prefix+"instance-set"] == "" {
		return ""
	}
	return pod.Labels[prefix+"cluster"]
}
