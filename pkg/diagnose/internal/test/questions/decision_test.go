package questions

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func placementOf(t *testing.T, b *bundletest.Bundle) report.Report {
	t.Helper()
	r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{Placement: true})
	if err != nil || r.Decision == nil {
		t.Fatalf("no decision: %v", err)
	}
	for _, fault := range bundletest.GrammarFaults(r) {
		t.Error(fault)
	}
	return r
}

// decisionLines has the basis, each set with what it had of the first resource, and the steps.
func decisionLines(decision *report.Decision) []string {
	lines := []string{string(decision.Basis)}
	for _, choice := range decision.Choices {
		for _, set := range choice.Sets {
			need := choice.Needs[0]
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %v %d of %d %s", choice.Container, set.NUMANodes, need.Amount, need.FreeOn(set.NUMANodes), set.Outcome)))
		}
	}
	for _, pick := range decision.Picks {
		lines = append(lines, fmt.Sprintf("%s takes %d %s %s", pick.Container, pick.Count, pick.Unit, pick.CPUs))
	}
	return lines
}

func TestDecision(t *testing.T) {
	on := bundletest.OnMachine
	holds := bundletest.CPUAssignments
	pod := bundletest.GuaranteedPod
	two := bundletest.AdjacentThreads(8, 2, 4, 4)
	single := map[string]any{"topologyManagerPolicy": "single-numa-node"}
	pair := pod("a", 1, "2")
	second := *pair.Spec.Containers[0].DeepCopy()
	second.Name = "b"
	pair.Spec.Containers = append(pair.Spec.Containers, second)
	withInit := pod("a", 1, "2")
	withInit.Spec.InitContainers = []corev1.Container{second}
	rejected := pod("a", 2, "4")
	rejected.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "TopologyAffinityError", Message: "Pod was rejected: Resources cannot be allocated with Topology locality"}
	for name, tc := range map[string]struct {
		on   func(testing.TB) *bundletest.Bundle
		want string
	}{
		"no policy": {on(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0,4-7", holds("a app 1-3"), pod("a", 1, "3")),
			"Replayed; app [0] 3 of 7 Used; app takes 1 Core 2-3; app takes 1 CPU 1"},
		"a whole cache": {on(bundletest.AdjacentThreads(16, 2, 16, 4), bundletest.WithOptions("prefer-align-cpus-by-uncorecache"), "0-3,8-15", holds("a app 4-7"), pod("a", 1, "4")),
			"Replayed; app [0] 4 of 15 Used; app takes 1 UncoreCache 4-7"},
		"spread": {on(bundletest.AdjacentThreads(8, 1, 4, 4), bundletest.WithOptions("distribute-cpus-across-numa"), "0,7", holds("a app 1-6"), pod("a", 1, "6")),
			"Replayed; app [1] 6 of 4 Used; app [0] 6 of 3 Used; app takes 6 Core 1-6"},
		"a tie, before a later pod came": {on(two, single, "0-1", holds("a app 2-3", "b app 4-7"), pod("a", 1, "2"), pod("b", 2, "4")),
			"Replayed; app [0] 2 of 3 Chosen; app [1] 2 of 4 LostByID; app [0 1] 2 of 7 SeveralNodes; app takes 1 Core 2-3"},
		"container scope": {on(two, single, "0-1,6-7", holds("a app 2-3", "a b 4-5"), pair),
			"Replayed; app [0] 2 of 3 Chosen; app [1] 2 of 4 LostByID; app [0 1] 2 of 7 SeveralNodes; " +
				"b [1] 2 of 4 Chosen; b [0] 2 of 1 NotPossible; b [0 1] 2 of 5 SeveralNodes; app takes 1 Core 2-3; b takes 1 Core 4-5"},
		"pod scope": {on(two, map[string]any{"topologyManagerPolicy": "restricted", "topologyManagerScope": "pod"}, "0-3", holds("a app 4-5", "a b 6-7"), pair),
			"Replayed; [1] 4 of 4 Chosen; [0] 4 of 3 NotPossible; [0 1] 4 of 7 NotPreferred; app takes 1 Core 4-5; b takes 1 Core 6-7"},
		"the CPUs of an init container are reused": {on(two, single, "0-1,4-7", holds("a app 2-3", "a b 2-3"), withInit),
			"Replayed; b [0] 2 of 3 Chosen; b [1] 2 of 4 LostByID; b [0 1] 2 of 7 SeveralNodes; " +
				"app [0] 2 of 3 Chosen; app [1] 2 of 4 NotPossible; app [0 1] 2 of 7 SeveralNodes; b takes 1 Core 2-3; app takes 1 Core 2-3"},
		"the last free CPUs": {on(two, single, "0", holds("a app 4-7", "b app 1-3"), pod("a", 2, "4"), pod("b", 1, "3")),
			"Admission; app [1] 4 of 4 Chosen; app [0] 4 of 0 NotPossible; app [0 1] 4 of 4 SeveralNodes; app takes 1 NUMANode 4-7"},
		"a rejection": {on(two, single, "0-3,6-7", holds("b app 4-5"), rejected, pod("b", 1, "2")),
			"Replayed; app [0] 4 of 3 NotPossible; app [1] 4 of 2 NotPossible; app [0 1] 4 of 5 SeveralNodes"},
	} {
		t.Run(name, func(t *testing.T) {
			r := placementOf(t, tc.on(t))
			if got := strings.Join(decisionLines(r.Decision), "; "); got != tc.want {
				t.Errorf("got  %s\nwant %s", got, tc.want)
			}
			if r.Answer.Brief.Table == nil {
				t.Error("the screen has no table")
			}
		})
	}
}

func rowsWith(rows []screen.Row, label screen.Label) []screen.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(row screen.Row) bool { return row.Label != label })
}

func TestSplitPodHasItsCauseAndMap(t *testing.T) {
	on := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 4), nil, "0-1", bundletest.CPUAssignments("a app 2-7"), bundletest.GuaranteedPod("a", 1, "6"))
	answer := placementOf(t, on(t)).Answer
	shown := answer.Brief.Facts
	ownCPUs := 0
	for _, row := range shown {
		ownCPUs += strings.Count(row.Marks, "#")
	}
	if answer.Code != report.NUMASplit || ownCPUs != 6 || len(rowsWith(shown, screen.Cause)) != 1 || len(rowsWith(shown, screen.CPU)) != 1 {
		t.Errorf("%s has %+v", answer.Code, shown)
	}
}

func TestWhatIfKeepsItsCause(t *testing.T) {
	withSidecars := bundletest.GuaranteedPod("a", 1, "2")
	sidecars := []string{"s1", "s2", "s3"}
	for _, name := range sidecars {
		withSidecars.Spec.Containers = append(withSidecars.Spec.Containers, corev1.Container{Name: name})
	}
	for name, tc := range map[string]struct {
		pod  corev1.Pod
		want []string
	}{
		"sidecars without resources": {withSidecars, append(sidecars, "cpu", "memory")},
		"beside a drawback":          {bundletest.GuaranteedPod("a", 1, "6"), []string{"6", "none"}},
	} {
		tc.pod.Spec.NodeName = ""
		tc.pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
		s := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 4), nil, "0-7", nil, tc.pod)(t).Open()
		template, err := diagnose.PodTemplate(s, "ns", "a")
		if err != nil {
			t.Fatal(err)
		}
		r, err := diagnose.WhatIf(s, template, []string{"n1"}, diagnose.WhatIfOptions{})
		if err != nil {
			t.Fatal(err)
		}
		causes := rowsWith(r.Answer.Brief.Facts, screen.Cause)
		if len(causes) != 1 || slices.ContainsFunc(tc.want, func(word string) bool { return !strings.Contains(causes[0].Text, word) }) {
			t.Errorf("%s: no cause with %q in %+v", name, tc.want, r.Answer.Brief.Facts)
		}
	}
}

func TestFixReservesAWholeCore(t *testing.T) {
	b := bundletest.OnMachine(bundletest.DistantThreads(8), map[string]any{"reservedSystemCPUs": nil}, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m"))(t)
	b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"})
	set, setErr := diagnose.ParseSettings([]string{"cpuManagerPolicy=static"})
	r, err := diagnose.Node(b.Open(), "n1", diagnose.Options{Set: set})
	if err := errors.Join(setErr, err); err != nil {
		t.Fatal(err)
	}
	if changes := r.Answer.Fix.Changes; !strings.Contains(fmt.Sprint(changes), "0,4") {
		t.Errorf("%s has the changes %+v", r.Answer.Code, changes)
	}
}

func TestNodeNamesPodsThatARestartRejects(t *testing.T) {
	pod := bundletest.GuaranteedPod
	b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 8, 8), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1,4-7,10-15",
		bundletest.CPUAssignments("a app 2,8", "b app 3,9"), pod("a", 1, "2"), pod("b", 2, "2"))(t)
	split, err := diagnose.Node(b.Open(), "n1", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if also := split.Answer.Brief.Also; split.Answer.Reason != report.PodsInTrouble || len(also) != 2 {
		t.Errorf("beside pods with problems: %s with %+v", split.Answer.Code, also)
	}

	b = bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, pod("a", 1, "500m"))(t)
	b.Pod().Spec.NodeSelector = map[string]string{"disk": "ssd"}
	alone, err := diagnose.Node(b.Open(), "n1", diagnose.Options{})
	if err != nil || alone.Answer.Code != report.WouldBeRefusedNow {
		t.Errorf("without other problems: %+v, %v", alone.Answer, err)
	}
}

// placement, explain node and whatif simulate the same restart, and none of them prints a command that disrupts the node.
func TestPreviewsAgreeAndHaveNoDrain(t *testing.T) {
	pod := bundletest.GuaranteedPod
	s := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 8, 8), nil, "0-1,9-15", bundletest.CPUAssignments("a app 2-5", "b app 6-8"),
		pod("a", 1, "4"), pod("b", 2, "3"), pod("c", 3, "500m"))(t).Open()
	template, err := diagnose.PodTemplate(s, "ns", "c")
	if err != nil {
		t.Fatal(err)
	}
	for setting, want := range map[string]string{
		"cpuManagerPolicy=none":                                               "a Unpinned, b Unpinned, c SharedPoolChanged",
		"reservedSystemCPUs=0-3":                                              "a Moved, b Moved, c SharedPoolChanged",
		"topologyManagerPolicy=single-numa-node":                              "b Rejected, c SharedPoolChanged, a Unchanged",
		"reservedSystemCPUs=0-3,cpuManagerPolicyOptions.full-pcpus-only=true": "b Rejected, a Moved, c SharedPoolChanged",
	} {
		set, setErr := diagnose.ParseSettings([]string{setting})
		placed, placedErr := diagnose.Placement(s, "n1", diagnose.Options{Set: set})
		node, nodeErr := diagnose.Node(s, "n1", diagnose.Options{Set: set})
		whatIf, whatIfErr := diagnose.WhatIf(s, template, []string{"n1"}, diagnose.WhatIfOptions{Set: set})
		if err := errors.Join(setErr, placedErr, nodeErr, whatIfErr); err != nil {
			t.Fatal(err)
		}
		for i, restart := range []*report.Readmitted{placed.Restart, node.Restart, whatIf.WhatIf[0].Readmitted} {
			var effects []string
			for _, pod := range restart.Pods {
				effects = append(effects, pod.Pod+" "+string(pod.Effect))
			}
			if got := strings.Join(effects, ", "); got != want {
				t.Errorf("%s, command %d: got %s, want %s", setting, i, got, want)
			}
		}
		for _, r := range []report.Report{placed, node, whatIf} {
			if faults := bundletest.GrammarFaults(r); len(faults) > 0 || r.Answer.Action != report.ActionNext {
				t.Errorf("%s, %s: action %s, faults %q", setting, r.Kind, r.Answer.Action, faults)
			}
			if text, _ := json.Marshal(r); strings.Contains(string(text), "kubectl drain") || strings.Contains(string(text), "sudo rm") {
				t.Errorf("%s, %s has a drain or an rm", setting, r.Kind)
			}
		}
	}
}

func TestCauseNamesTheOptionThatDecided(t *testing.T) {
	const option = "distribute-cpus-across-numa"
	for cpus, tc := range map[string]struct{ own, shared string }{"6": {"1-6", "0,7"}, "4": {"4-7", "0-3"}} {
		on := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), bundletest.WithOptions(option), tc.shared,
			bundletest.CPUAssignments("a app "+tc.own), bundletest.GuaranteedPod("a", 1, cpus))
		shown := fmt.Sprint(rowsWith(placementOf(t, on(t)).Answer.Brief.Facts, screen.Cause))
		if isSpread := cpus == "6"; strings.Contains(shown, option) != isSpread {
			t.Errorf("%s CPUs have the cause %s", cpus, shown)
		}
	}
}

func TestSharedPodGetsAllThatItLacks(t *testing.T) {
	pod := bundletest.GuaranteedPod("a", 1, "1500m")
	delete(pod.Spec.Containers[0].Resources.Limits, corev1.ResourceMemory)
	pod.Status.QOSClass = corev1.PodQOSBurstable
	b := bundletest.OnMachine(bundletest.DistantThreads(8), map[string]any{"cpuManagerPolicy": "none"}, "", nil, pod)(t)
	b.Forget(b.Root("var/lib/kubelet"))
	r, err := diagnose.Pod(b.Open(), "ns", "a", diagnose.Options{Placement: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, lack := range []string{"static", "memory", "whole"} {
		if !strings.Contains(r.Answer.Brief.Instead, lack) {
			t.Errorf("%q lacks %s", r.Answer.Brief.Instead, lack)
		}
	}
}

func TestPreviewShowsWhatChangesAndWhatItLacks(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 4), nil, "0-3", bundletest.CPUAssignments("a app 4-7"), bundletest.GuaranteedPod("a", 1, "4"))(t)
	preview := func(setting string) report.Report {
		set, setErr := diagnose.ParseSettings([]string{setting})
		r, err := diagnose.Placement(b.Open(), "n1", diagnose.Options{Set: set})
		if err := errors.Join(setErr, err); err != nil {
			t.Fatal(err)
		}
		return r
	}
	if r := preview("reservedSystemCPUs=0,4"); r.Restart.Pods[0].After.SplitOver != "0-1" || !strings.Contains(fmt.Sprint(r.Answer.Brief.Facts), "7 → 6") {
		t.Errorf("pods %+v, facts %+v", r.Restart.Pods, r.Answer.Brief.Facts)
	}
	b.Files["nodes/n1/lscpu.txt"] += "8,x\n"
	if note := preview("cpuManagerPolicy=none").Answer.Brief.Note; note.Label != screen.Missing || !strings.Contains(note.Text, "line 10") {
		t.Errorf("with a damaged lscpu.txt: %+v", note)
	}
}
