package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readNamedPod fetches and stores a pod that the user named, starts reading its owners and policies, and returns the name of its node. The
// error for a missing pod suggests what may have been meant.
func (c *collector) readNamedPod(ctx context.Context, name types.NamespacedName) (node string, err error) {
	if err := validatePathSegments(name.Namespace, name.Name); err != nil {
		return "", err
	}
	pods := "/api/v1/namespaces/" + url.PathEscape(name.Namespace) + "/pods"
	c.readNamespaceConstraints(ctx, name.Namespace)
	data, err := c.client.get(withoutIdleTimeout(ctx), pods+"/"+url.PathEscape(name.Name), nil)
	if hasStatus(err, http.StatusNotFound) {
		notFound := fmt.Sprintf("pods %q not found in namespace %q", name.Name, name.Namespace)
		// Its events outlive it for an hour. An empty list records that it is gone, and not merely unread.
		c.touch("pods")
		c.work.Go(func() { c.readPodEventsOnce(ctx, name) })
		if others := c.client.namespacesWithObject(ctx, "/api/v1/pods", name.Name); len(others) > 0 {
			notFound += "; it exists in namespace " + strings.Join(others, ", ")
		} else if c.client.objectExists(ctx, "/api/v1/nodes", name.Name) {
			notFound += "; for the node, use node/" + name.Name
		} else if c.client.objectExists(ctx, resourcePath(workload.Deployment, name.Namespace), name.Name) {
			notFound += "; for the Deployment, use deploy/" + name.Name
		} else {
			if near := workload.Nearest(c.client.names(ctx, pods), name.Name); len(near) > 0 {
				notFound += "; nearest: " + strings.Join(near, ", ")
			}
			return "", podGoneError(notFound)
		}
		return "", otherObjectError{podGoneError(notFound)}
	}
	if err != nil {
		return "", wrapRequestError(err, "", fmt.Sprintf("get pods in namespace %q", name.Namespace))
	}
	var pod struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     struct {
			NodeName string          `json:"nodeName"`
			Volumes  []corev1.Volume `json:"volumes"`
		} `json:"spec"`
		Status struct {
			Phase                 corev1.PodPhase          `json:"phase"`
			Conditions            []corev1.PodCondition    `json:"conditions"`
			InitContainerStatuses []corev1.ContainerStatus `json:"initContainerStatuses"`
			ContainerStatuses     []corev1.ContainerStatus `json:"containerStatuses"`
		} `json:"status"`
	}
	if err := json.Unmarshal(data, &pod); err != nil {
		return "", fmt.Errorf("pod %s: the response is not a pod", name)
	}
	if err := c.keepAsked("pods", name, data); err != nil {
		return "", err
	}
	c.readOwnerChain(ctx, &pod.Metadata)
	c.work.Go(func() { c.readPeerRemovals(ctx, &pod.Metadata, false) })
	if by := metav1.GetControllerOfNoCopy(&pod.Metadata); by != nil && by.Kind == "DaemonSet" && pod.Status.Phase == corev1.PodPending {
		c.work.Go(func() { c.readObjectEvents(ctx, name.Namespace, by.Kind, by.Name) }) // of pods before it that failed
	}
	c.notePendingPod(name.Namespace, &corev1.PodSpec{NodeName: pod.Spec.NodeName, Volumes: pod.Spec.Volumes},
		&corev1.PodStatus{Phase: pod.Status.Phase, Conditions: pod.Status.Conditions, InitContainerStatuses: pod.Status.InitContainerStatuses, ContainerStatuses: pod.Status.ContainerStatuses})
	if pod.Spec.NodeName != "" {
		return pod.Spec.NodeName, validatePathSegments(pod.Spec.NodeName)
	}
	return pod.Spec.NodeName, err
}

// otherObjectError says that a pod was not found, but that another object has its name.
type otherObjectError struct{ podGoneError }

func (e otherObjectError) Unwrap() error { return e.podGoneError }

// NamesOtherObject is a marker method. Commands check for it to omit their hints about deleted pods.
func (otherObjectError) NamesOtherObject() {}

// resizeEntries returns the managedFields entries of in-place resizes. The other entries are large, and the diagnosis does not use them.
func resizeEntries(entries []metav1.ManagedFieldsEntry) (resizes []metav1.ManagedFieldsEntry) {
	for _, entry := range entries {
		if entry.Subresource == "resize" {
			resizes = append(resizes, entry)
		}
	}
	return resizes
}

// notePendingPod records whether a pod is unschedulable or may be waiting for a volume, so that the objects that explain it are
// collected too.
func (c *collector) notePendingPod(namespace string, spec *corev1.PodSpec, status *corev1.PodStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if mayWaitForVolume(spec, status) {
		c.unbound[namespace] = true
	}
	for _, condition := range status.Conditions {
		if spec.NodeName != "" || condition.Type != corev1.PodScheduled || condition.Reason != corev1.PodReasonUnschedulable {
			continue
		}
		c.unscheduled = true
		if strings.Contains(strings.ToLower(condition.Message), "volume") {
			c.unbound[namespace] = true
		}
	}
}

// mayWaitForVolume reports whether a pod may be waiting for a volume: it is scheduled, uses a PVC, and has started no container.
func mayWaitForVolume(spec *corev1.PodSpec, status *corev1.PodStatus) bool {
	if spec.NodeName == "" || status.Phase != corev1.PodPending {
		return false
	}
	if slices.ContainsFunc(status.InitContainerStatuses, startWasAttempted) || slices.ContainsFunc(status.ContainerStatuses, startWasAttempted) {
		return false
	}
	return slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil || v.Ephemeral != nil })
}

// startWasAttempted reports whether the kubelet has tried to start a container, which it does only after mounting the volumes.
func startWasAttempted(s corev1.ContainerStatus) bool {
	waiting := s.State.Waiting
	return waiting == nil || (waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing")
}

// readVolumeClaims reads the PersistentVolumeClaims and their events in each namespace where a pod waits for a volume, and all
// PersistentVolumes. If alreadyListed says that the claims and volumes were listed cluster-wide, it reads only the events.
func (c *collector) readVolumeClaims(ctx context.Context, alreadyListed bool) {
	for namespace := range c.unbound {
		within := "/api/v1/namespaces/" + url.PathEscape(namespace)
		c.work.Go(func() { readMatchingEvents(ctx, c, namespace, ofKind("PersistentVolumeClaim")) })
		if alreadyListed {
			continue
		}
		c.work.Go(func() {
			if err := c.list(ctx, "persistentvolumeclaims", within+"/persistentvolumeclaims", nil, own); err != nil {
				c.recordGap("cluster/persistentvolumeclaims.json", err, "list persistentvolumeclaims in namespace "+namespace)
			}
		})
	}
	if len(c.unbound) > 0 && !alreadyListed {
		c.work.Go(func() { _ = c.whole(ctx, "persistentvolumes", "/api/v1/persistentvolumes", "") })
	}
}
