package workload

import (
	"cmp"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/workload/rejection"
)

// HealthOfAll is [HealthOf] for the pods of a selection, of which the worst are explained, up to most. A controller can leave hundreds of
// rejected or evicted pods. If it also has a running pod or a pod of another template, the newest of them stands for all with its template and reason,
// and the others rank last.
func HealthOfAll(pods []*corev1.Pod, most int) []PodHealth {
	histories := map[Subject]*history{}
	for _, pod := range pods {
		subject := SubjectOf(&pod.ObjectMeta)
		if histories[subject] == nil {
			histories[subject] = &history{firstOfTemplate: map[string]time.Time{}, rejected: map[rejectionKey]rejectedPods{}}
		}
		histories[subject].add(pod)
	}
	all := make([]PodHealth, len(pods))
	for i, pod := range pods {
		all[i] = HealthOf(pod)
		competesForPlace := rejection.BeforeStart(pod) || (endedByKubelet(pod) && len(pods) > most)
		if competesForPlace && histories[SubjectOf(&pod.ObjectMeta)].ranksLast(pod, most) {
			all[i].grave = leftOver
		}
	}
	return all
}

// history is what the pods of one workload show about its templates and rejections.
type history struct {
	newestRunning   *corev1.Pod
	firstOfTemplate map[string]time.Time
	rejected        map[rejectionKey]rejectedPods
}

// endedByKubelet reports whether a pod was rejected, evicted or ended by a shutdown. A pod whose containers failed has no reason.
func endedByKubelet(pod *corev1.Pod) bool {
	return rejection.BeforeStart(pod) || (pod.Status.Phase == corev1.PodFailed && pod.Status.Reason != "")
}

type rejectionKey struct {
	template, reason string
	// atAdmission tells a pod that was rejected under node pressure from one that was evicted. Both have the reason Evicted.
	atAdmission bool
}

type rejectedPods struct {
	first  time.Time
	newest *corev1.Pod
}

func rejectionKeyOf(pod *corev1.Pod) rejectionKey {
	return rejectionKey{pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] + pod.Labels[appsv1.ControllerRevisionHashLabelKey], pod.Status.Reason, len(pod.Status.ContainerStatuses) == 0 && pod.Status.Reason == "Evicted"}
}

func (h *history) add(pod *corev1.Pod) {
	key := rejectionKeyOf(pod)
	created := pod.CreationTimestamp.Time
	if first, found := h.firstOfTemplate[key.template]; !found || created.Before(first) {
		h.firstOfTemplate[key.template] = created
	}
	if pod.Status.Phase == corev1.PodRunning {
		h.newestRunning = newer(h.newestRunning, pod)
	}
	if !endedByKubelet(pod) {
		return
	}
	group := h.rejected[key]
	if group.newest == nil || created.Before(group.first) {
		group.first = created
	}
	group.newest = newer(group.newest, pod)
	h.rejected[key] = group
}

// ranksLast reports whether a rejected pod leaves its place to others. The only place goes to what came after its rejection.
func (h *history) ranksLast(pod *corev1.Pod, most int) bool {
	key := rejectionKeyOf(pod)
	group := h.rejected[key]
	switch {
	case h.newestRunning == nil && len(h.firstOfTemplate) == 1:
		return false
	case pod.Name != group.newest.Name:
		return true
	case most != 1:
		return false
	}
	for _, first := range h.firstOfTemplate {
		if first.After(h.firstOfTemplate[key.template]) {
			return true
		}
	}
	return h.newestRunning != nil && h.newestRunning.CreationTimestamp.After(group.first)
}

// newer returns the pod that was created later. known may be nil.
func newer(known, pod *corev1.Pod) *corev1.Pod {
	if known == nil || cmp.Or(pod.CreationTimestamp.Compare(known.CreationTimestamp.Time), cmp.Compare(known.Name, pod.Name)) > 0 {
		return pod
	}
	return known
}
