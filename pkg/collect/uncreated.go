package collect

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxRejectedControllers limits how many controllers with rejected pods are read. For the rest, only the events are kept.
const maxRejectedControllers = 100

// readRejectedControllers reads the controllers whose pods the API server rejected, in one namespace or in all (""). Such pods do not
// exist, so the controllers are found by their events. It reports whether there are any, and whether listing events failed.
func (c *collector) readRejectedControllers(ctx context.Context, namespace string) (found, failed bool) {
	failures, err := c.events.matching(ctx, namespace, isCreateFailure)
	if err != nil {
		c.recordGap(eventsFile, err, permissionToListEvents(namespace))
	}
	var controllers []corev1.ObjectReference
	events := map[corev1.ObjectReference][]*corev1.Event{}
	for _, event := range failures {
		object := event.InvolvedObject
		controller := corev1.ObjectReference{Kind: object.Kind, Namespace: object.Namespace, Name: object.Name, UID: object.UID}
		if events[controller] == nil {
			controllers = append(controllers, controller)
		}
		events[controller] = append(events[controller], event)
	}
	var reading sync.WaitGroup
	for i, controller := range controllers {
		reading.Go(func() {
			// The events of a deleted controller are dropped. Beyond the limit, they are kept without reading the controller.
			if i < maxRejectedControllers && !c.readControllerIfExists(ctx, controller) {
				return
			}
			c.storeFoundEvents(namespace, events[controller], own, nil)
		})
	}
	reading.Wait()
	return len(controllers) > 0, err != nil && !apiclient.HasStatus(err, http.StatusNotFound)
}

// isCreateFailure reports whether an event says that a controller could not create a pod.
func isCreateFailure(event *corev1.Event) bool {
	if event.Type != corev1.EventTypeWarning || !slices.Contains(workload.CreateFailures(), event.Reason) {
		return false
	}
	_, isController := workload.KindOf(event.InvolvedObject.Kind)
	return isController
}

// checkForRejectedPods reads the controllers whose pods the API server rejected. It reports whether a selection that matched no pods
// still needs a report, which it does if such controllers exist or the read failed. If the pods were selected by label, a failed read
// does not count, so that the user gets the "no match" error.
func (c *collector) checkForRejectedPods(ctx context.Context, namespace string, byLabel bool) bool {
	c.events.needs.setSelectedPods(nil)
	found, failed := c.readRejectedControllers(ctx, namespace)
	return found || (failed && !byLabel)
}

// readControllerIfExists reads the controller that an event refers to, and its owners. It returns false if the controller has since been
// deleted or recreated. After any other read error, it assumes that the controller exists.
func (c *collector) readControllerIfExists(ctx context.Context, ref corev1.ObjectReference) (exists bool) {
	kind, _ := workload.KindOf(ref.Kind)
	if apiclient.ValidatePathSegments(ref.Namespace, ref.Name) != nil {
		return false
	}
	data, err := c.client.api.Get(ctx, resourcePath(kind, ref.Namespace)+"/"+url.PathEscape(ref.Name), nil)
	var object workload.Object
	if err == nil {
		err = workload.Decode(data, &object)
	}
	recreated := err == nil && ref.UID != "" && object.UID != ref.UID
	if recreated || apiclient.HasStatus(err, http.StatusNotFound) {
		return false
	}
	if err == nil {
		err = c.store.putRequested(kind.Resource, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}, data)
	}
	if err != nil {
		c.recordGap("cluster/"+kind.Resource+".json", err, "get "+kind.QualifiedResource()+" in namespace "+ref.Namespace)
		return true
	}
	c.readController(ctx, &object.ObjectMeta)
	if object.Spec.Replicas == nil { // only a later event shows that a Job or DaemonSet has recovered
		c.readObjectEvents(ctx, ref.Namespace, ref.Kind, ref.Name)
	}
	return true
}

// desiredPodCount returns a workload's desired number of pods, or 0 if it has none. data is its JSON.
func desiredPodCount(o *workload.Object, data []byte) int {
	if o.Spec.Replicas != nil {
		return int(*o.Spec.Replicas)
	}
	var daemonSet struct {
		Status struct{ DesiredNumberScheduled int }
	}
	_ = json.Unmarshal(data, &daemonSet) // on failure the count stays 0
	return daemonSet.Status.DesiredNumberScheduled
}

// jobWaitsForPod reports whether a Job has no active pod, and is neither finished nor suspended.
func jobWaitsForPod(data []byte) bool {
	var job workload.Object
	if workload.Decode(data, &job) != nil {
		return false
	}
	return job.WhyNoPods() == "" && (job.Status.Active == nil || *job.Status.Active == 0)
}
