package collect

import (
	"net/http"
	"slices"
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

func TestUnreadNodePoolsLeaveAGap(t *testing.T) {
	for code, want := range map[int][]string{
		http.StatusNotFound:            nil,
		http.StatusForbidden:           {"requests/scheduling/nodepools"},
		http.StatusInternalServerError: {"cluster/nodepools.karpenter.sh.json"},
	} {
		s := unschedulableServer(t)
		s.failLists(code, "nodepools")
		var paths []string
		for _, read := range s.collect(t, podRequest("new")).FailedReads() {
			paths = append(paths, read.Path)
		}
		if !s.used["list nodepools"] || s.used["list nodeclaims"] || !slices.Equal(paths, want) {
			t.Errorf("status %d: used %v, with the failed reads %v", code, s.used, paths)
		}
	}
}

func TestEventsOfAutoModeAreKarpenters(t *testing.T) {
	for _, source := range []string{"karpenter", "eks-auto-mode/compute"} {
		s := karpenterServer(t)
		s.add("events", "shop", "other.1", map[string]any{"reason": "FailedScheduling", "source": map[string]any{"component": source},
			"involvedObject": map[string]any{"kind": "Pod", "namespace": "shop", "name": "other"}})
		s.add("events", "default", "n9.1", map[string]any{"reason": "Unconsolidatable", "reportingComponent": source,
			"involvedObject": map[string]any{"kind": "Node", "name": "n9"}})
		var names []string
		for _, event := range s.collect(t, Request{Removal: WholeCluster}).EventsFor("FailedScheduling", "Unconsolidatable") {
			names = append(names, event.Name)
		}
		if !slices.Contains(names, "other.1") || !slices.Contains(names, "n9.1") {
			t.Errorf("source %s: got the events %v", source, names)
		}
	}
}
