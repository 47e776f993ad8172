package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

const exampleMachine = "../../docs/examples/machine/"

func textFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "input.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func simulated(t *testing.T, args ...string) (r report.Report) {
	t.Helper()
	out, _ := run(t, ExitReport, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err)
	}
	if r.Assumptions != nil && strings.Contains(out, `"confidence": "proven"`) {
		t.Errorf("%q is proven from assumptions", args)
	}
	return r
}

// admissionsOf has each pod with its exclusive CPUs or its rejection. Without pods, it has the answer's code and gaps.
func admissionsOf(r report.Report) string {
	var words []string
	for _, pod := range r.Admissions {
		result := pod.Reason
		if len(pod.Containers) > 0 && pod.Containers[0].Exclusive {
			result = *pod.Containers[0].CPUs
		}
		words = append(words, pod.Pod+"="+result)
	}
	if len(words) == 0 {
		words = append(words, string(r.Answer.Code))
		for _, missing := range r.Gaps {
			words = append(words, missing.Wanted)
		}
	}
	return strings.Join(words, " ")
}

func TestPlacementOfFiles(t *testing.T) {
	spec := func(name, limits string) string {
		return fmt.Sprintf("spec: {nodeSelector: {pool: pinned}, containers: [{name: %s, resources: {limits: {%s}}}]}", name, limits)
	}
	pods := func(specs ...string) string { return "-f=" + textFile(t, strings.Join(specs, "\n---\n")) }
	replicas := func(count int, pod string) string {
		return fmt.Sprintf("spec: {replicas: %d, template: {%s}}", count, pod)
	}
	small := spec("a", "cpu: 2, memory: 1Gi")
	lscpu := "--from=" + exampleMachine + "lscpu.txt"
	config := "--from=" + exampleMachine + "kubelet.yaml"
	numactl := "--from=" + textFile(t, "available: 2 nodes (0-1)\nnode 0 cpus: 0-7 16-23\nnode 0 size: 1024 MB\nnode 1 cpus: 8-15 24-31\nnode 1 size: 1024 MB\n")
	for want, args := range map[string][]string{
		"router=1-3,17-19 encoder=8-12,24-28 ranker=TopologyAffinityError": {"-f", exampleMachine, "--from", exampleMachine},
		"a-1=1,17 a-2=2,18":                {pods(replicas(0, small), replicas(2, small)), lscpu, config},
		"big=TopologyAffinityError a=1,17": {pods(spec("big", "cpu: 20, memory: 1Gi"), small), lscpu, config},
		"unchecked=1,17":                   {pods(spec("unchecked", "cpu: 2, memory: 9Ti, hugepages-1Gi: 4Gi, example.com/nic: 1")), lscpu, config},
		"big=OutOfmemory a=1,17":           {pods(spec("big", "cpu: 2, memory: 2Gi"), small), lscpu, config, numactl},
		"shared= a=OutOfcpu":               {pods(spec("shared", "cpu: 29"), small), lscpu, config},
		"a=":                               {pods(small), lscpu},
		"a=2,18":                           {pods(small), lscpu, "--set=cpuManagerPolicy=static,reservedSystemCPUs=0-1,16-17"},
		"evidence-missing lscpu -p":        {pods(small), config, numactl},
		"evidence-missing numactl -H":      {pods(small), lscpu, config, "--set=memoryManagerPolicy=Static,reservedMemory=0:memory=100Mi"},
		"kubelet-config-invalid":           {pods(small), lscpu, "--set=reservedSystemCPUs=99"},
		"kubelet-config-invalid lscpu -p":  {pods(small), config, "--set=reservedSystemCPUs="},
	} {
		r := simulated(t, append([]string{"placement"}, args...)...)
		if got := admissionsOf(r); got != want || r.Assumptions == nil {
			t.Errorf("got %s with %+v, want %s", got, r.Assumptions, want)
		}
	}
	if alone := simulated(t, "whatif", pods(small), lscpu, config); *alone.WhatIf[0].Containers[0].CPUs != "1,17" {
		t.Errorf("whatif: %+v", alone.WhatIf)
	}
	if node := simulated(t, "explain", "node", lscpu, config); node.Assumptions == nil || node.NodeResources[0].Allocatable != 30000 {
		t.Errorf("explain node: %+v, %+v", node.Assumptions, node.NodeResources)
	}
	run(t, ExitReport, "placement", pods(replicas(15, small)), lscpu, config, "--fail-on=warning")
	tooSmall := textFile(t, "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"+spec("a", "memory: 1Mi"))
	run(t, ExitFinding, "scan", "--from", tooSmall, config, "--fail-on=warning") // manifests beside a machine are still checked
	run(t, ExitError, "scan", lscpu, config)
	run(t, ExitFinding, "placement", pods(replicas(16, small)), lscpu, config, "--fail-on=warning")
}
