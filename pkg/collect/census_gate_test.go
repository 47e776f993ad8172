package collect

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"testing/synctest"
)

func TestCensusRecordsTheNodesThatADefaultLeftOut(t *testing.T) {
	for _, test := range []struct {
		most       int
		isDefault  bool
		read, left int
	}{{3, true, 3, 27}, {3, false, 3, 0}, {math.MaxInt, true, 30, 0}} {
		want := all(test.most)
		want.Census.LimitIsDefault = test.isDefault
		snap := troubled(t).collect(t, want)
		left := *censusOf(t, snap).NodesBeyondDefault
		if read := len(snap.ReadNodes()); read != test.read || left != test.left {
			t.Errorf("%+v: %d nodes were read, and %d left", test, read, left)
		}
	}
}

func TestScanOfAllNodesStartsNoMoreDebugPods(t *testing.T) {
	s := newPodServerOf(t, troubled(t))
	synctest.Test(t, func(t *testing.T) {
		s.unwired()
		want := all(math.MaxInt)
		want.Census.MostDebugPods = 1
		want.Access = AccessNode
		want.NodePods.RunID = func() string { return "run" }
		plan, err := DryRun(t.Context(), s.client, want, false)
		if err != nil || len(plan.Pods) != 1 {
			t.Errorf("the dry run has %d debug pods: %v", len(plan.Pods), err)
		}
		snap, _, err := Collect(t.Context(), s.client, want)
		if err != nil {
			t.Fatal(err)
		}
		if len(s.made) != 1 || len(snap.ReadNodes()) != 30 {
			t.Errorf("%d debug pods for %d nodes, want 1 for 30", len(s.made), len(snap.ReadNodes()))
		}
	})
}

func TestCensusKeepsARejectedResizeOnAnUnreadNode(t *testing.T) {
	s := troubled(t)
	pod := onNode("n05", 0)
	status := pod["status"].(map[string]any)
	status["conditions"] = []any{
		map[string]any{"type": "Ready", "status": "True"},
		map[string]any{"type": "PodResizePending", "status": "True", "reason": "Infeasible"},
	}
	s.owned("pods", "db-0", "StatefulSet", "db", nil, pod)
	if names := podNames(t, s.collect(t, all(0))); !slices.Contains(names, "db-0") {
		t.Errorf("pods: %q", names)
	}
}

func TestPriorityClassesAreReadForFilesThatNameOne(t *testing.T) {
	for _, named := range []bool{false, true} {
		s := newServer(t)
		s.add(priorityClasses, "", "high", map[string]any{"value": 1000})
		snap := s.collect(t, Request{Removal: WholeCluster, Plan: true, Compared: []string{}, PriorityClasses: named})
		if data, _ := snap.CustomList(priorityClasses); bytes.Contains(data, []byte(`"value":1000`)) != named {
			t.Errorf("named: %t, classes: %s", named, data)
		}
	}
}
