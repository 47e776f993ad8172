package diagnose

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/cpu"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/internal/debugpod"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// scanHealthyLookingPods diagnoses the pods whose status looks healthy but for which other evidence exists, and adds their warnings to the
// scan. It uses the same rules as explain, so that, up to the maxUnremarkablePods limit, a scan misses no warning that explain would give.
func (s *scanner) scanHealthyLookingPods(pods map[string]*corev1.Pod) {
	type group struct {
		look *workload.Look
		pods []*corev1.Pod
	}
	type key struct {
		of      workload.Subject
		verdict string
	}
	groups := map[key]*group{}
	var order []*group
	candidates, measured := s.podsWithEvidence(pods)
	for _, pod := range candidates {
		node := pod.Spec.NodeName
		found := podQuestion(facts.NewPod(s.cachedHost(node).Node, pod), s.options).Findings()
		if measured[pod.Namespace+"/"+pod.Name] && slices.ContainsFunc(found, coverage.Unchecked) {
			s.out.Pods.Measured-- // the pod has usage data, but too little for the rules
		}
		warnings := slices.DeleteFunc(found, func(f check.Finding) bool {
			return f.Severity == report.Info || f.Plays() == report.RoleUnknown
		})
		if len(warnings) == 0 {
			continue
		}
		k := key{workload.SubjectOf(&pod.ObjectMeta), verdictKey(report.Report{Metadata: report.Metadata{Namespace: pod.Namespace, Name: pod.Name, Node: node}, Findings: check.Output(warnings)})}
		g := groups[k]
		if g == nil {
			g = &group{look: &workload.Look{Of: k.of, On: map[string]int{}}, pods: []*corev1.Pod{pod}}
			groups[k] = g
			order = append(order, g)
		}
		g.look.Pods++
		g.look.On[node]++
	}
	for _, g := range order {
		s.explainGroup(g.look, g.pods)
	}
}

// podsWithEvidence returns, sorted by name, the pods whose status looks healthy but that have usage data, a past failure, or a node that
// was read or is being deleted. It also returns the set of pods whose throttling was read, and updates the scan's counts.
func (s *scanner) podsWithEvidence(pods map[string]*corev1.Pod) ([]*corev1.Pod, map[string]bool) {
	nodes := map[string]bool{}
	unremarkable := map[string]bool{}
	measured := map[string]bool{}
	usageOnly := map[string]bool{}
	usage := top.ReadUsage(s.snap, nil)
	for _, node := range s.snap.ReadNodes() {
		nodes[node] = true
		table, _ := top.Pods(s.snap, top.Options{Node: node, Usage: usage, NoMetricsAPI: true}) // an error means that it has no pods
		for _, row := range table.Pods {
			switch name := row.Namespace + "/" + row.Name; {
			case pods[name] != nil && row.CPU.Throttled != nil:
				measured[name] = true
			case pods[name] != nil && row.Memory.Current != nil:
				usageOnly[name] = true
			}
			unremarkable[row.Namespace+"/"+row.Name] = !hasNotableUsage(&row)
		}
	}
	metrics, _ := s.metrics()
	for name, pod := range pods {
		hasUsage := measured[name] || usageOnly[name]
		if len(metrics) == 0 || hasUsage || pod.Status.Phase != corev1.PodRunning {
			continue
		}
		if cpu, memory, known := kubeletstats.SharesOfLimits(metrics, pod); known {
			usageOnly[name] = true
			unremarkable[name] = max(cpu, memory) < nearLimitShare
		}
	}
	s.out.Pods.Measured = len(measured)
	s.out.Pods.UsageOnly = len(usageOnly)
	objects, _ := s.snap.Nodes()
	for i := range objects {
		if objects[i].DeletionTimestamp != nil {
			nodes[objects[i].Name] = true
		}
	}
	failed := map[string]bool{}
	for _, e := range s.snap.EventsFor("Unhealthy", "Evicted") {
		failed[e.InvolvedObject.Namespace+"/"+e.InvolvedObject.Name] = true
	}
	for _, name := range podsOfRepeatedRemovals(s.snap, s.options.At, pods) {
		failed[name] = true
	}
	var names []string
	for name, pod := range pods {
		failedBefore := failed[name] || pod.Status.Reason != ""
		if !nodes[pod.Spec.NodeName] && !usageOnly[name] && !failedBefore {
			continue
		}
		if debugpod.Is(pod) {
			continue // its CPU limit throttles it by design
		}
		if census := (workload.Census{At: s.options.At}); !census.Count(pod) { // the census already groups the others
			names = append(names, name)
		}
	}
	// Sort by node, because the rules read a node's files once for all of its pods.
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(pods[a].Spec.NodeName, pods[b].Spec.NodeName), cmp.Compare(a, b))
	})
	unremarkableCount := 0
	names = slices.DeleteFunc(names, func(name string) bool {
		if !unremarkable[name] || failed[name] || pods[name].Status.Reason != "" {
			return false
		}
		unremarkableCount++
		return unremarkableCount > maxUnremarkablePods
	})
	slices.Sort(names)
	if unremarkableCount > maxUnremarkablePods {
		s.gaps.AddText(podsFile, check.Plural(unremarkableCount-maxUnremarkablePods, "pod")+" with unremarkable CPU and memory figures were judged by those figures alone",
			"their placement and configuration", "a narrower selection: -n or -l")
	}
	out := make([]*corev1.Pod, len(names))
	for i, name := range names {
		out[i] = pods[name]
	}
	return out, measured
}

// maxUnremarkablePods limits how many pods with unremarkable usage are checked by all rules, which take milliseconds for each pod.
const maxUnremarkablePods = 100

// nearLimitShare is the fraction of a limit from which usage is notable. It is below the rules' thresholds, because the sources of usage
// count memory differently.
const nearLimitShare = 0.8

// hasNotableUsage reports whether a pod is throttled, waits for CPU, was OOM-killed or is near its memory limit, so that a rule may warn.
func hasNotableUsage(row *report.TopPod) bool {
	atLeast := func(share *float64, least float64) bool { return share != nil && *share >= least }
	throttled := row.CPU.Throttled != nil && atLeast(row.CPU.Throttled.Share, cputime.ThrottledShare)
	waitsForCPU := row.CPU.Waiting != nil && row.CPU.Waiting.Share >= cpu.WaitingShare
	oomKilled := row.OOMKills != nil && *row.OOMKills > 0
	lacksMemory := oomKilled || atLeast(row.Memory.Share, nearLimitShare)
	return throttled || waitsForCPU || lacksMemory
}
