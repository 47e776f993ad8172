package collect

import (
	"net/http"
	"slices"
	"testing"
)

func TestEvictionsOfNeighborsAreRead(t *testing.T) {
	for mayListAll, want := range map[bool][]string{true: {"dash", "tsdb-0"}, false: {"dash"}} {
		server := newPodServer(t)
		addEvent := func(namespace, kind, name, reason, node string) {
			server.add("events", namespace, name+".1", map[string]any{"involvedObject": map[string]any{"kind": kind, "namespace": namespace, "name": name}, "reason": reason,
				"source": map[string]any{"component": "kubelet", "host": node}, "message": "The node was low on resource: memory. "})
		}
		addEvent("default", "Node", "n1", "EvictionThresholdMet", "n1")
		addEvent("shop", "Pod", "dash", evictedReason, "n1")
		addEvent("metrics", "Pod", "tsdb-0", evictedReason, "n1")
		addEvent("metrics", "Pod", "elsewhere", evictedReason, "n2")
		server.answer = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/api/v1/events" && !mayListAll {
				refuse(w, http.StatusForbidden)
				return true
			}
			return server.podAnswer(w, r)
		}
		snap := server.collect(t, web)
		var evicted []string
		for _, event := range snap.EventsFor(evictedReason) {
			evicted = append(evicted, event.InvolvedObject.Name)
		}
		slices.Sort(evicted)
		if !slices.Equal(evicted, want) || len(snap.FailedReads()) > 0 {
			t.Errorf("may list all events: %t; got %q and the failed reads %v, want %q", mayListAll, evicted, snap.FailedReads(), want)
		}
	}
}

// The new pod looks healthy, and is on no node that the scan reads.
func TestAScanReadsTheSuccessorOfAnEvictedStatefulSetPod(t *testing.T) {
	s := troubled(t)
	for _, name := range []string{"tsdb-0", "tsdb-1"} {
		s.owned("pods", name, "StatefulSet", "tsdb", nil, onNode("n00", 0))
	}
	s.add("events", "shop", "tsdb-0.1", map[string]any{"involvedObject": map[string]any{"kind": "Pod", "namespace": "shop", "name": "tsdb-0"}, "reason": evictedReason,
		"source": map[string]any{"component": "kubelet", "host": "n00"}, "message": "The node was low on resource: memory. "})
	snap := s.collect(t, all(1))
	pods := podNames(t, snap)
	if !slices.Contains(pods, "tsdb-0") || slices.Contains(pods, "tsdb-1") || len(snap.EventsFor(evictedReason)) != 1 {
		t.Errorf("got the pods %q and %d evictions, want tsdb-0 with its eviction, and not tsdb-1", pods, len(snap.EventsFor(evictedReason)))
	}
}
