package collect

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// readVolumeHolders reads the pods that share a PVC with the named pod, and their nodes. If the pod's volume cannot be attached, it is
// usually still attached to one of these nodes.
func (c *collector) readVolumeHolders(ctx context.Context, name types.NamespacedName) {
	isScan := c.counting != nil // a scan has already read all pods
	if !isScan && c.firstTime("volume holders in "+name.Namespace) {
		if err := c.list(ctx, "pods", "/api/v1/namespaces/"+url.PathEscape(name.Namespace)+"/pods", url.Values{"resourceVersion": {"0"}}, ofNode); err != nil {
			c.recordGap("cluster/pods.json", err, "list pods in namespace "+name.Namespace)
			return
		}
	}
	pods := map[string]corev1.Pod{}
	for key, object := range c.store.inNamespace("pods", name.Namespace) {
		var pod corev1.Pod
		if json.Unmarshal(object, &pod) == nil {
			pods[key] = pod
		}
	}
	subject := pods[name.String()]
	wanted := pvcNames(&subject)
	for _, pod := range pods {
		node := pod.Spec.NodeName
		onOtherNode := node != subject.Spec.NodeName && apiclient.ValidatePathSegments(node) == nil
		sharesClaim := slices.ContainsFunc(pvcNames(&pod), func(claim string) bool { return slices.Contains(wanted, claim) })
		if !onOtherNode || !sharesClaim {
			continue
		}
		if data, err := c.client.api.Get(ctx, apiclient.NodePath(node), nil); err == nil {
			_ = c.store.putRequested("nodes", types.NamespacedName{Name: node}, data)
		}
	}
}

func pvcNames(pod *corev1.Pod) []string {
	var out []string
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			out = append(out, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return out
}

// hasEvent reports whether a pod has an event with the reason.
func hasEvent(store *objectStore, pod types.NamespacedName, reason string) bool {
	for _, item := range store.inNamespace("events", pod.Namespace) {
		var event corev1.Event
		if json.Unmarshal(item, &event) != nil {
			continue
		}
		if event.Reason == reason && event.InvolvedObject.Kind == "Pod" && event.InvolvedObject.Name == pod.Name {
			return true
		}
	}
	return false
}
