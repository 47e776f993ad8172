package collect

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// maxFailureReasons limits the reasons whose events are stored.
const maxFailureReasons = 4

// readFailedPodEvents reads the events of pods that the given nodes rejected or evicted. Controllers delete such pods, so only events
// show how many there were. It reads nothing unless the nodes have a failed pod or met an eviction threshold.
func (c *collector) readFailedPodEvents(ctx context.Context, nodes []string) {
	reasons := failureReasons(c.store, nodes)
	if len(reasons) == 0 {
		return
	}
	events, err := c.events.matching(ctx, "", func(event *corev1.Event) bool {
		return event.InvolvedObject.Kind == "Pod" && slices.Contains(reasons, event.Reason) && isReportedByNode(event, nodes)
	})
	c.storeFoundEvents("", events, ofNode, err)
}

// diagnosisReasons are those of the events that show why a container was restarted, or since when it has its limits.
var diagnosisReasons = []string{"Unhealthy", "Killing", "SandboxChanged", "ResizeStarted", "ResizeCompleted"}

// readDiagnosisEvents reads those events for the crashed or edited pods on the given nodes, if there are any.
func (c *collector) readDiagnosisEvents(ctx context.Context, nodes []string) {
	pods := map[types.NamespacedName]bool{}
	for _, node := range nodes {
		for _, pod := range storedPodsOn(c.store, node) {
			// A pod that was restored with its status has generation 1 again.
			wasEdited := max(pod.Generation, pod.Status.ObservedGeneration) > 1
			if len(crashedContainers(pod)) > 0 || wasEdited {
				pods[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}] = true
			}
		}
	}
	if len(pods) == 0 {
		return
	}
	events, err := c.events.matching(ctx, "", func(event *corev1.Event) bool {
		return pods[types.NamespacedName{Namespace: event.Namespace, Name: event.InvolvedObject.Name}] && slices.Contains(diagnosisReasons, event.Reason)
	})
	if !apiclient.Refuses(err) {
		c.storeFoundEvents("", events, ofNode, err)
	}
}

// failureReasons returns the status reasons of the failed pods on the nodes, plus Evicted if a node met an eviction threshold.
func failureReasons(store *objectStore, nodes []string) []string {
	if len(nodes) == 0 {
		return nil
	}
	reasons := map[string]bool{}
	for _, it := range store.all("pods") {
		var pod struct {
			Spec   struct{ NodeName string }
			Status struct{ Phase, Reason string }
		}
		// Skip pods that come only from the cluster-wide list: there are too many to decode.
		if it.rank <= ofCluster || json.Unmarshal(it.object, &pod) != nil {
			continue
		}
		if pod.Status.Phase == string(corev1.PodFailed) && pod.Status.Reason != "" && slices.Contains(nodes, pod.Spec.NodeName) {
			reasons[pod.Status.Reason] = true
		}
	}
	for _, it := range store.all("events") {
		var event corev1.Event
		if json.Unmarshal(it.object, &event) == nil && event.Reason == "EvictionThresholdMet" && slices.Contains(nodes, event.InvolvedObject.Name) {
			reasons["Evicted"] = true
		}
	}
	return slices.Sorted(maps.Keys(reasons))[:min(len(reasons), maxFailureReasons)]
}
