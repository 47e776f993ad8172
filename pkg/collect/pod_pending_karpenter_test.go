package collect

import (
	"net/http"
	"testing"
)

// unschedulableServer has a pod without a node, about which Karpenter has written no event.
func unschedulableServer(t *testing.T) *server {
	t.Helper()
	s := newServer(t)
	s.add("pods", "shop", "new", map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "app"}}},
		"status": map[string]any{"phase": "Pending", "conditions": []any{map[string]any{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}}}})
	return s
}

func TestNodePoolsAreReadForAnUnschedulablePod(t *testing.T) {
	s := unschedulableServer(t)
	s.absent = nil
	s.add("nodepools", "", "gpu", map[string]any{"apiVersion": "karpenter.sh/v1", "kind": "NodePool"})
	for _, reason := range []string{"NoCompatibleInstanceTypes", "DisruptionBlocked"} {
		s.add("events", "default", "gpu."+reason, map[string]any{"reason": reason, "involvedObject": map[string]any{"kind": "NodePool", "name": "gpu"}})
	}
	snap := s.collect(t, podRequest("new"))
	for _, resource := range []string{NodePools, NodeClaims} {
		if _, err := snap.CustomList(resource); err != nil {
			t.Errorf("%s: %v", resource, err)
		}
	}
	if events := snap.EventsFor("NoCompatibleInstanceTypes", "DisruptionBlocked"); len(events) != 1 || events[0].Reason != "NoCompatibleInstanceTypes" {
		t.Errorf("got the events %v, want only the one about instance types", events)
	}
}

func TestUnreadNodePoolsLeaveTheReportComplete(t *testing.T) {
	for _, code := range []int{http.StatusForbidden, http.StatusNotFound, http.StatusInternalServerError} {
		s := unschedulableServer(t)
		s.failLists(code, "nodepools")
		snap := s.collect(t, podRequest("new"))
		if !s.used["list nodepools"] || s.used["list nodeclaims"] || len(snap.FailedReads()) > 0 {
			t.Errorf("status %d: used %v, with the failed reads %v", code, s.used, snap.FailedReads())
		}
	}
}
