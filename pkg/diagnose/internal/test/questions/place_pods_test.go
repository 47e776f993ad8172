package questions

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func placePods(t *testing.T, b *bundletest.Bundle, pod corev1.Pod, replicas int) report.Report {
	t.Helper()
	template, templateErr := diagnose.TemplateOf(&pod)
	template.Replicas = replicas
	r, err := diagnose.PlacePods(b.Open(), b.Node, []diagnose.Template{template}, diagnose.WhatIfOptions{})
	if err := errors.Join(templateErr, err); err != nil {
		t.Fatal(err)
	}
	for _, fault := range bundletest.GrammarFaults(r) {
		t.Error(fault)
	}
	return r
}

// admissionOutcomes has the NUMA nodes or the rejection of each pod, or "?" if it was not simulated.
func admissionOutcomes(r report.Report) string {
	var words []string
	for _, pod := range r.Admissions {
		word := cmp.Or(pod.Reason, "?")
		if len(pod.Containers) > 0 {
			word = fmt.Sprint(pod.Containers[0].NUMANodes)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestPlacePodsOnARealNode(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 8, 8), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1,6-15",
		bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4"))(t)
	expect := func(r report.Report, want string) {
		t.Helper()
		if got := admissionOutcomes(r); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	expect(placePods(t, b, bundletest.GuaranteedPod("new", 2, "4"), 3), "[1] [1] TopologyAffinityError")

	withGPU := bundletest.GuaranteedPod("new", 2, "1")
	withGPU.Spec.Containers[0].Resources.Limits["example.com/gpu"] = resource.MustParse("1")
	b.Object().Status.Allocatable["example.com/gpu"] = resource.MustParse("2")
	expect(placePods(t, b, withGPU, 2), "? ?")
	b.Files["nodes/n1/podresources.json"] = `{"list":{},"allocatable":{"devices":[
		{"resource_name":"example.com/gpu","device_ids":["g0"],"topology":{"nodes":[{"ID":0}]}},
		{"resource_name":"example.com/gpu","device_ids":["g1"],"topology":{"nodes":[{"ID":1}]}}]}}`
	expect(placePods(t, b, withGPU, 3), "[0] [1] TopologyAffinityError")
}

func TestNodeWithoutCheckpointIsEmptyOnlyIfNoPodCanHoldCPUs(t *testing.T) {
	const podsDenied = `[{"path":"nodes/n1/pods.json","reason":"forbidden"}]`
	for _, tc := range []struct {
		cpus, gaps string
		isEmpty    bool
	}{{"500m", "[]", true}, {"2", "[]", false}, {"500m", podsDenied, false}} {
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "", nil, bundletest.GuaranteedPod("a", 1, tc.cpus))(t)
		b.Forget(b.Root("var/lib/kubelet"))
		b.Files["gaps.json"] = tc.gaps
		r := placePods(t, b, bundletest.GuaranteedPod("new", 2, "2"), 1)
		if (len(r.Admissions) > 0) != tc.isEmpty || (tc.isEmpty && r.Assumptions == nil) {
			t.Errorf("%+v: admissions %+v, assumptions %+v", tc, r.Admissions, r.Assumptions)
		}
	}
}

// Whatever is free on eight NUMA nodes, the table of a decision has each of them once, and the views of the pod and the node have their CPUs.
func TestViewsOfALargeMachine(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		shared, _ := cpuset.Parse("0-127")
		var pods []corev1.Pod
		var assignments []string
		for numa := range 8 {
			count := 9 + random.IntN(6)
			own, _ := cpuset.Parse(fmt.Sprintf("%d-%d", 16*numa+2, 16*numa+1+count))
			shared = shared.Difference(own)
			pods = append(pods, bundletest.GuaranteedPod(fmt.Sprint("p", numa), numa, fmt.Sprint(count)))
			assignments = append(assignments, fmt.Sprintf("p%d app %s", numa, own))
		}
		settings := map[string]any{"topologyManagerPolicy": "single-numa-node", "reservedSystemCPUs": "0-1,16-17,32-33,48-49,64-65,80-81,96-97,112-113"}
		s := bundletest.OnMachine(bundletest.AdjacentThreads(128, 2, 16, 4), settings, shared.String(), bundletest.CPUAssignments(assignments...), pods...)(t).Open()
		template, templateErr := diagnose.TemplateOf(new(bundletest.GuaranteedPod("new", 9, fmt.Sprint(2+random.IntN(6)))))
		tried, whatIfErr := diagnose.WhatIf(s, template, []string{"n1"}, diagnose.WhatIfOptions{})
		whole, nodeErr := diagnose.Placement(s, "n1", diagnose.Options{})
		first, podErr := diagnose.Pod(s, "ns", "p0", diagnose.Options{Placement: true})
		if err := errors.Join(templateErr, whatIfErr, nodeErr, podErr); err != nil {
			t.Fatal(err)
		}
		var inColumns []int
		for _, column := range tried.Answer.Table.Columns[2:] {
			ids, _ := cpuset.Parse(strings.Fields(column.Head)[1])
			inColumns = append(inColumns, ids.List()...)
		}
		if len(inColumns) != 8 || cpuset.Of(inColumns...).Size() != 8 {
			t.Errorf("seed %d: columns %v", seed, tried.Answer.Table.Columns)
		}
		if rows := rowsWith(whole.Answer.Brief.Facts, screen.NUMA); len(rows) != 8 {
			t.Errorf("seed %d: %s has the map %v", seed, whole.Answer.Code, rows)
		}
		if shown := fmt.Sprint(first.Answer.Headline, first.Answer.Brief.Facts); !strings.Contains(shown, strings.Fields(assignments[0])[2]+" on NUMA 0") {
			t.Errorf("seed %d: %s lacks %s", seed, shown, assignments[0])
		}
	}
}
