package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// play runs random actions with random pauses of up to twice the mean. An action does not wait for the end of the previous one, unless
// both change one workload, or one is a rollout of [largeWorkload].
func (h *busyHour) play(count int, meanPause time.Duration) {
	actions := []func() string{h.rollOut, h.rollOut, h.rollOut, h.scale, h.scale, h.scale, h.deletePod, h.deletePod, h.deleteOnCordonedNode, h.drain, h.drain,
		h.uncordon, h.deleteNode, h.taint, h.recreateWorkload}
	// The garbage collector takes a minute, so a short run needs this first.
	h.t.Log(time.Now().Format(time.TimeOnly), h.deleteNode())
	for done := 1; done < count; {
		time.Sleep(meanPause/4 + time.Duration(h.random.Int64N(int64(meanPause*3/2))))
		if did := actions[h.random.IntN(len(actions))](); did != "" {
			h.t.Log(time.Now().Format(time.TimeOnly), did)
			done++
		}
	}
	h.settle(h.workloads...)
}

// idleWorkload returns a random workload that fits and whose last action is over, or nil.
func (h *busyHour) idleWorkload(fits func(*busyWorkload) bool) *busyWorkload {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, i := range h.random.Perm(len(h.workloads)) {
		if w := h.workloads[i]; fits(w) && h.isSettled(w) {
			return w
		}
	}
	return nil
}

// pickNode returns a random node that exists and fits, or "".
func (h *busyHour) pickNode(fits func(*busyNode) bool) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	names := slices.Sorted(maps.Keys(h.nodes))
	for _, i := range h.random.Perm(len(names)) {
		if node := h.nodes[names[i]]; node.end == "" && !node.tainted && fits(node) {
			return names[i]
		}
	}
	return ""
}

// schedulableNode returns one that an action may take away, and adds another in its place.
func (h *busyHour) schedulableNode() string {
	name := h.pickNode(func(node *busyNode) bool { return !node.cordoned })
	h.awaitEvent(metav1.NamespaceDefault, name, "RegisteredNode") // or the node controller misses its deletion
	h.addNode()
	return name
}

// claim blames the removal of the pods that fit, and returns them by name.
func (h *busyHour) claim(by blame, most int, fits func(*corev1.Pod) bool) (pods []*corev1.Pod) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, pod := range h.pods {
		if _, isClaimed := h.claimed[pod.UID]; !isClaimed && pod.DeletionTimestamp == nil && fits(pod) {
			pods = append(pods, pod)
		}
	}
	slices.SortFunc(pods, func(left, right *corev1.Pod) int { return strings.Compare(left.Name, right.Name) })
	// The scheduler decides how many fit, so only one number is drawn. The later actions then depend on the seed alone.
	first := int(h.random.Uint32()) % max(1, len(pods))
	pods = slices.Concat(pods[first:], pods[:first])
	pods = pods[:min(len(pods), most)]
	for _, pod := range pods {
		h.claimed[pod.UID] = truth{blame: by, at: time.Now()}
	}
	return pods
}

const allPods = 1000

func (h *busyHour) update(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
}

func (h *busyHour) patchWorkload(w *busyWorkload, patch string) {
	client := h.admin.AppsV1().RESTClient()
	if w.kind == "ReplicationController" {
		client = h.admin.CoreV1().RESTClient()
	}
	h.must(nil, client.Patch(types.StrategicMergePatchType).Namespace(h.namespace).Resource(w.resource).Name(w.name).Body([]byte(patch)).Do(h.t.Context()).Error())
}

// rollOut changes the image, in one of four cases back to an earlier one.
func (h *busyHour) rollOut() string {
	w := h.idleWorkload(func(w *busyWorkload) bool {
		return w.kind == "Deployment" || w.kind == "StatefulSet" || w.kind == "DaemonSet"
	})
	if w == nil {
		return ""
	}
	if w.name == largeWorkload {
		h.awaitQuiet(w)
		defer h.awaitQuiet(w)
	}
	h.update(func() {
		w.blame = blame{w.kind, "Rollout"}
		if w.release > 0 && h.random.IntN(4) == 0 {
			w.release--
			return
		}
		w.releases++
		w.release = w.releases
	})
	h.patchWorkload(w, fmt.Sprintf(`{"spec":{"template":{"spec":{"containers":[{"name":"app","image":%q}]}}}}`, imageOfRelease(w.release)))
	return fmt.Sprint("roll out ", w.name, " to release ", w.release)
}

// largeWorkload has so many pods that the events of its rollouts are dropped. If another action removed one of them meanwhile, no trace
// would tell which, and the right answer for all would be Unknown. So nothing overlaps its rollouts.
const largeWorkload = "web"

// awaitQuiet waits until a workload's actions are over, and its pods' traces are too old to be mistaken for those of the next action.
func (h *busyHour) awaitQuiet(w *busyWorkload) {
	const separation = 7 * time.Second
	h.settle(w)
	time.Sleep(separation)
}

func (h *busyHour) scale() string {
	w := h.idleWorkload(func(w *busyWorkload) bool { return w.replicas > 0 && w.kind != "Job" })
	if w == nil {
		return ""
	}
	before := w.replicas
	h.update(func() {
		w.blame = blame{w.kind, "ScaledIn"}
		if w.hasHPA {
			w.blame.actor = "HorizontalPodAutoscaler"
		}
		step := 1 + h.random.Int32N(max(2, before/2))
		if before-step >= 1 && h.random.IntN(3) > 0 {
			w.replicas -= step
		} else {
			w.replicas += step
		}
	})
	if w.hasHPA {
		patch := fmt.Appendf(nil, `{"spec":{"minReplicas":%d,"maxReplicas":%d}}`, w.replicas, w.replicas)
		h.must(h.admin.AutoscalingV2().HorizontalPodAutoscalers(h.namespace).Patch(h.t.Context(), "scaler", types.MergePatchType, patch, metav1.PatchOptions{}))
	} else {
		h.patchWorkload(w, fmt.Sprintf(`{"spec":{"replicas":%d}}`, w.replicas))
	}
	return fmt.Sprint("scale ", w.name, " from ", before, " to ", w.replicas)
}

// recreateWorkload deletes a Deployment and creates it again, as kubectl replace --force does.
func (h *busyHour) recreateWorkload() string {
	w := h.idleWorkload(func(w *busyWorkload) bool { return w.name == "web-api" && w.releases == 0 && w.blame == blame{} })
	if w == nil {
		return ""
	}
	pods := h.claim(blame{cause: "WorkloadDeleted"}, allPods, func(pod *corev1.Pod) bool { return pod.Labels["app"] == w.name })
	h.update(func() { w.blame = blame{cause: "WorkloadDeleted"} })
	h.must(nil, h.admin.AppsV1().Deployments(h.namespace).Delete(h.t.Context(), w.name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
	h.until("the end of the old pods", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return h.pods[pod.UID] != nil })
	})
	h.create(w)
	return "recreate " + w.name
}

func (h *busyHour) deletePod() string {
	return h.deleteOnePod(func(node *busyNode, _ *corev1.Pod) bool { return !node.cordoned })
}

func (h *busyHour) deleteOnePod(fits func(*busyNode, *corev1.Pod) bool) string {
	for _, pod := range h.claim(blame{cause: "Unknown"}, 1, func(pod *corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodRunning && fits(h.nodes[pod.Spec.NodeName], pod)
	}) {
		_ = h.admin.CoreV1().Pods(h.namespace).Delete(h.t.Context(), pod.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &pod.UID}}) // a controller may be faster
		return "delete pod " + pod.Name + " on " + pod.Spec.NodeName
	}
	return ""
}

// deleteOnCordonedNode is the usual way to move one pod. Deleting the only one would be a drain by other means.
func (h *busyHour) deleteOnCordonedNode() string {
	name := h.schedulableNode()
	h.setCordon(name, true)
	time.Sleep(kubeletReportsWithin)
	return "cordon " + name + "; " + h.deleteOnePod(func(_ *busyNode, pod *corev1.Pod) bool {
		return pod.Spec.NodeName == name && slices.ContainsFunc(slices.Collect(maps.Values(h.pods)), func(other *corev1.Pod) bool {
			return other.UID != pod.UID && other.Spec.NodeName == name && other.DeletionTimestamp == nil && other.Labels["app"] != "logs"
		})
	})
}

// kubeletReportsWithin stands for the kubelet's 10 s between status updates.
const kubeletReportsWithin = 3 * time.Second

// setCordon also writes the kubelet's event a little later, if the node still exists.
func (h *busyHour) setCordon(name string, cordoned bool) {
	h.update(func() { h.nodes[name].cordoned = cordoned })
	h.patchNode(name, fmt.Sprintf(`{"spec":{"unschedulable":%t}}`, cordoned))
	reason := "NodeSchedulable"
	if cordoned {
		reason = "NodeNotSchedulable"
	}
	ctx := h.t.Context()
	time.AfterFunc(time.Duration(h.random.Int64N(int64(kubeletReportsWithin))), func() {
		exists := false
		h.update(func() { exists = h.nodes[name].end == "" })
		if exists {
			h.kubeletEvent(ctx, name, corev1.ObjectReference{Kind: "Node", Name: name, UID: types.UID(name)}, reason, "Node "+name+" status is now: "+reason)
		}
	})
}

func (h *busyHour) uncordon() string {
	name := h.pickNode(func(node *busyNode) bool { return node.cordoned })
	if name == "" {
		return ""
	}
	h.setCordon(name, false)
	return "uncordon " + name
}

// drain evicts what kubectl drain does. It then keeps the node, or deletes it at once or after the kubelet's report.
func (h *busyHour) drain() string {
	name := h.schedulableNode()
	h.setCordon(name, true)
	pods := h.claim(blame{cause: "Drained"}, allPods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == name && pod.Labels["app"] != "logs" })
	for _, pod := range pods {
		_ = h.admin.CoreV1().Pods(h.namespace).EvictV1(h.t.Context(), &policyv1.Eviction{Name: pod.Name,
			DeleteOptions: &metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &pod.UID}}}) // a controller may be faster
	}
	h.until("the drain", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return h.pods[pod.UID] != nil })
	})
	did := fmt.Sprint("drain ", len(pods), " pods from ", name)
	switch h.random.IntN(3) {
	case 0:
		return did
	case 1:
		time.Sleep(kubeletReportsWithin)
	}
	h.removeNode(name, &busyNode{cordoned: true, end: "Drained"})
	return did + ", and delete it"
}

// deleteNode deletes a Node object without a drain. Its machine runs on in one of two cases.
func (h *busyHour) deleteNode() string {
	name := h.schedulableNode()
	state := &busyNode{end: "NodeDeleted", silent: h.random.IntN(2) == 0}
	h.removeNode(name, state)
	return fmt.Sprint("delete node ", name, ", silent: ", state.silent)
}

func (h *busyHour) removeNode(name string, state *busyNode) {
	h.update(func() { h.nodes[name] = state })
	h.must(nil, h.admin.CoreV1().Nodes().Delete(h.t.Context(), name, metav1.DeleteOptions{}))
	time.Sleep(time.Second) // the scheduler may still bind a pod to it
	h.claim(blame{cause: "NodeDeleted"}, allPods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == name })
}

func (h *busyHour) taint() string {
	name := h.schedulableNode()
	h.update(func() { h.nodes[name].tainted = true })
	h.patchNode(name, `{"spec":{"taints":[{"key":"maintenance","effect":"NoSchedule"}]}}`)
	time.Sleep(time.Second) // the scheduler may still bind a pod to it
	h.claim(blame{"TaintManager", "Tainted"}, allPods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == name })
	h.patchNode(name, `{"spec":{"taints":[{"key":"maintenance","effect":"NoExecute"}]}}`)
	return "taint " + name
}
