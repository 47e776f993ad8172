package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readNamedPod fetches and stores a pod that the user named, starts reading its owners and policies, and returns the name of its node. The
// error for a missing pod suggests what may have been meant.
func (c *collector) readNamedPod(ctx context.Context, name types.NamespacedName) (node string, err error) {
	if err := apiclient.ValidatePathSegments(name.Namespace, name.Name); err != nil {
		return "", err
	}
	pods := "/api/v1/namespaces/" + url.PathEscape(name.Namespace) + "/pods"
	c.readNamespaceConstraints(ctx, name.Namespace)
	data, err := c.client.api.Get(apiclient.WithoutIdleTimeout(ctx), pods+"/"+url.PathEscape(name.Name), nil)
	if apiclient.HasStatus(err, http.StatusNotFound) {
		// A pod's events outlive it for an hour. An empty pod list records that the pod is gone, and not merely unread.
		c.store.markRead("pods")
		c.work.Go(func() { c.readPodEventsOnce(ctx, name) })
		return "", c.explainMissingPod(ctx, name, pods)
	}
	if err != nil {
		return "", apiclient.WrapError(err, "", fmt.Sprintf("get pods in namespace %q", name.Namespace))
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
	if err := c.store.putRequested("pods", name, data); err != nil {
		return "", err
	}
	c.readOwnerChain(ctx, &pod.Metadata)
	c.work.Go(func() { c.readPeerRemovals(ctx, &pod.Metadata, false) })
	if controller := metav1.GetControllerOfNoCopy(&pod.Metadata); controller != nil && controller.Kind == "DaemonSet" && pod.Status.Phase == corev1.PodPending {
		c.work.Go(func() { c.readObjectEvents(ctx, name.Namespace, controller.Kind, controller.Name) }) // they show earlier pods that failed
	}
	status := &corev1.PodStatus{Phase: pod.Status.Phase, Conditions: pod.Status.Conditions, InitContainerStatuses: pod.Status.InitContainerStatuses, ContainerStatuses: pod.Status.ContainerStatuses}
	c.readRevisionsOfFailedPod(ctx, &pod.Metadata, status, c.readsReplicas)
	c.pending.record(name.Namespace, &corev1.PodSpec{NodeName: pod.Spec.NodeName, Volumes: pod.Spec.Volumes}, status)
	if pod.Spec.NodeName != "" {
		return pod.Spec.NodeName, apiclient.ValidatePathSegments(pod.Spec.NodeName)
	}
	return "", nil
}

// explainMissingPod returns the error for a pod that does not exist. The error names a pod in another namespace, a node or a Deployment
// with that name, or else the most similar names among the pods at listPath.
func (c *collector) explainMissingPod(ctx context.Context, name types.NamespacedName, listPath string) error {
	notFound := fmt.Sprintf("pods %q not found in namespace %q", name.Name, name.Namespace)
	if others := c.client.namespacesWithObject(ctx, "/api/v1/pods", name.Name); len(others) > 0 {
		notFound += "; it exists in namespace " + strings.Join(others, ", ")
	} else if c.client.objectExists(ctx, "/api/v1/nodes", name.Name) {
		notFound += "; for the node, use node/" + name.Name
	} else if c.client.objectExists(ctx, resourcePath(workload.Deployment, name.Namespace), name.Name) {
		notFound += "; for the Deployment, use deploy/" + name.Name
	} else {
		if near := workload.Nearest(c.client.names(ctx, listPath), name.Name); len(near) > 0 {
			notFound += "; nearest: " + strings.Join(near, ", ")
		}
		return podGoneError(notFound)
	}
	return otherObjectError{podGoneError(notFound)}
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
			resizes = append(resizes, metav1.ManagedFieldsEntry{Subresource: entry.Subresource, Time: entry.Time, FieldsV1: entry.FieldsV1})
		}
	}
	return resizes
}
