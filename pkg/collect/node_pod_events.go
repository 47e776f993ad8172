package collect

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
)

// maxFailureReasons limits the event list requests, one per reason, because each makes the API server read all events.
const maxFailureReasons = 4

// readFailedPodEvents reads the events of pods that the given nodes rejected or evicted. Controllers delete such pods, so only events
// show how many there were. It sends no request unless the nodes have a failed pod or met an eviction threshold.
func (c *collector) readFailedPodEvents(ctx context.Context, nodes []string) {
	var reading sync.WaitGroup
	for _, reason := range c.failureReasons(nodes) {
		reading.Go(func() {
			query := url.Values{"fieldSelector": {fields.Set{"involvedObject.kind": "Pod", "reason": reason}.AsSelector().String()}}
			err := c.client.each(ctx, "/api/v1/events", query, wholeObjects, func(l listed) error {
				var event corev1.Event
				if err := l.decode(&event); err != nil {
					return err
				}
				if !slices.Contains(nodes, event.Source.Host) && !slices.Contains(nodes, event.ReportingInstance) {
					return nil
				}
				object, key, err := redact(l.data, "events", ofNode)
				if err == nil {
					c.putAll("events", map[string]item{key: {object, ofNode}})
				}
				return err
			})
			if err != nil {
				c.recordGap("cluster/events.json", err, "list events of all namespaces")
			}
		})
	}
	reading.Wait()
}

// failureReasons returns the status reasons of the failed pods on the nodes, plus Evicted if a node met an eviction threshold.
func (c *collector) failureReasons(nodes []string) []string {
	if len(nodes) == 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	reasons := map[string]bool{}
	for _, it := range c.lists["pods"] {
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
	for _, it := range c.lists["events"] {
		var event corev1.Event
		if json.Unmarshal(it.object, &event) == nil && event.Reason == "EvictionThresholdMet" && slices.Contains(nodes, event.InvolvedObject.Name) {
			reasons["Evicted"] = true
		}
	}
	return slices.Sorted(maps.Keys(reasons))[:min(len(reasons), maxFailureReasons)]
}
