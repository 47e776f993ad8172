package snapshot

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// SavedByHand marks the objects of [Builder.AddObjects] as coming from files that do not record which namespaces and selectors were
// listed. The lists then count as partial, unless the objects themselves show that everything was listed.
func (b *Builder) SavedByHand() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects.byHand = true
}

// addPartialListGaps marks lists that were saved by hand as possibly partial, unless the pods span several namespaces and include all
// DaemonSet pods.
func (b *Builder) addPartialListGaps(decoded map[string]any) {
	pods, _ := decoded["pods"].([]corev1.Pod)
	sets, _ := decoded["daemonsets"].([]appsv1.DaemonSet)
	// kubectl lists one namespace or all.
	allNamespaces := slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Namespace != pods[0].Namespace })
	if allNamespaces && hasAllDaemonPods(pods, sets) {
		return
	}
	gap := Gap{Reason: ReasonNotCollected, Detail: "a saved list may be partial; save pods and daemonsets with -A"}
	// A list with skipped items already reports a gap for those.
	for _, kind := range []string{"Pod", "ReplicaSet", "ReplicationController", "StatefulSet", "Job", "DaemonSet", "PodDisruptionBudget"} { // rules rely on full lists
		if l := b.objects.lists[kind]; l != nil && l.skipped.count == 0 {
			gap.Path = listPath(savedKinds[kind].resource)
			b.Gap(gap)
		}
	}
	if l := b.objects.lists["Pod"]; l != nil && !allNamespaces {
		for _, node := range b.NodeNames() {
			gap.Path = nodePodsPath(node)
			if !l.skipped.affectsNode(node) {
				b.Gap(gap)
			}
		}
	}
}

// hasAllDaemonPods reports whether the list has every DaemonSet pod, and there is at least one. That suggests that no label or node
// selector was used.
func hasAllDaemonPods(pods []corev1.Pod, sets []appsv1.DaemonSet) bool {
	listed := map[types.NamespacedName]int32{}
	for i := range pods {
		if owner := metav1.GetControllerOfNoCopy(&pods[i]); owner != nil && owner.Kind == "DaemonSet" {
			listed[types.NamespacedName{Namespace: pods[i].Namespace, Name: owner.Name}]++
		}
	}
	anyRunning := false
	for i := range sets {
		running := max(sets[i].Status.CurrentNumberScheduled, sets[i].Status.NumberReady)
		if listed[types.NamespacedName{Namespace: sets[i].Namespace, Name: sets[i].Name}] < running {
			return false
		}
		anyRunning = anyRunning || running > 0
	}
	return anyRunning
}
