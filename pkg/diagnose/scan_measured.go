package diagnose

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/cpu"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/debugpod"
)

// scanHealthyLookingPods diagnoses the pods whose status looks healthy but for which other evidence exists, and adds their warnings to the
// scan. It uses the same rules as explain, so that a scan gives the same warnings, except for the pods beyond maxUnremarkablePods.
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
		podFacts := facts.NewPod(s.cachedHost(node).Node, pod)
		found := podQuestion(podFacts, s.options).Findings()
		if measured[pod.Namespace+"/"+pod.Name] {
			s.countLimitsOfMeasurement(podFacts, found)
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
			// Pods of one workload with the same warnings form a group, and the first is its only example.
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

// countLimitsOfMeasurement corrects the scan's counts for a pod that has usage data, but too little for some rules.
func (s *scanner) countLimitsOfMeasurement(pod *facts.Pod, found []check.Finding) {
	switch {
	case slices.ContainsFunc(found, coverage.Unchecked) && !cputime.LacksLimit(pod.Object, ""):
		s.out.Pods.Measured--
	case !coverage.GrowthMeasured(pod):
		s.out.Pods.SampledOnce++
	}
}

// podsWithEvidence returns, sorted by name, the pods whose status looks healthy but that have usage data, a past failure, or a node that
// was read or is being deleted. At most maxUnremarkablePods of them have unremarkable usage and no past failure. It also returns the set
// of pods whose throttling was read, and updates the scan's counts.
func (s *scanner) podsWithEvidence(pods map[string]*corev1.Pod) ([]*corev1.Pod, map[string]bool) {
	usage := s.readUsageFromNodes(pods)
	s.addUsageFromMetricsAPI(usage, pods)
	s.out.Pods.Measured = len(usage.measured)
	s.out.Pods.UsageOnly = len(usage.usageOnly)
	for name, pod := range pods {
		if !usage.measured[name] && cputime.LacksLimit(pod, "") {
			s.out.Pods.NoCPULimit++
		}
	}
	nodeHasEvidence := maps.Clone(usage.readNodes)
	nodes, _ := s.snap.Nodes()
	for i := range nodes {
		if nodes[i].DeletionTimestamp != nil {
			nodeHasEvidence[nodes[i].Name] = true
		}
	}
	s.out.Interrupted = interruptedWorkloads(s.snap, s.options.At, pods)
	failedBefore := s.podsThatFailedBefore(pods)
	var names []string
	for name, pod := range pods {
		hasEvidence := nodeHasEvidence[pod.Spec.NodeName] || usage.measured[name] || usage.usageOnly[name] || failedBefore[name]
		// A debug pod is left out, because its CPU limit throttles it by design.
		if hasEvidence && !debugpod.Is(pod) && statusLooksHealthy(pod, s.options.At) {
			names = append(names, name)
		}
	}
	// Sort by node, because the rules read a node's files once for all of its pods.
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(pods[a].Spec.NodeName, pods[b].Spec.NodeName), cmp.Compare(a, b))
	})
	judged := map[workload.Subject]bool{}
	names = s.limitUnremarkablePods(names, func(name string) bool {
		subject := workload.SubjectOf(&pods[name].ObjectMeta)
		standsForWorkload := s.scope.Gate && !judged[subject]
		judged[subject] = true
		return usage.unremarkable[name] && !failedBefore[name] && !standsForWorkload
	})
	slices.Sort(names)
	out := make([]*corev1.Pod, len(names))
	for i, name := range names {
		out[i] = pods[name]
	}
	return out, usage.measured
}

// scannedUsage says what usage data a scan has. Its sets of pods are keyed by NAMESPACE/NAME.
type scannedUsage struct {
	// readNodes are the nodes whose data was read.
	readNodes map[string]bool
	// measured are the pods whose throttling is known. usageOnly are those of which only the usage is known.
	measured, usageOnly map[string]bool
	// unremarkable is true for the pods whose figures suggest no problem.
	unremarkable map[string]bool
}

// add classifies a pod by its data. One without a CPU limit needs no counters of throttling.
func (u *scannedUsage) add(name string, pod *corev1.Pod, hasCounters, hasUsage bool) {
	if hasCounters || (hasUsage && cputime.LacksLimit(pod, "")) {
		u.measured[name] = true
	} else if hasUsage {
		u.usageOnly[name] = true
	}
}

// readUsageFromNodes classifies the pods by the usage data of the nodes that were read.
func (s *scanner) readUsageFromNodes(pods map[string]*corev1.Pod) *scannedUsage {
	out := &scannedUsage{readNodes: map[string]bool{}, measured: map[string]bool{}, usageOnly: map[string]bool{}, unremarkable: map[string]bool{}}
	usage := top.ReadUsage(s.snap, nil)
	for _, node := range s.snap.ReadNodes() {
		out.readNodes[node] = true
		table, _ := top.Pods(s.snap, top.Options{Node: node, Usage: usage, NoMetricsAPI: true}) // an error means that it has no pods
		for _, row := range table.Pods {
			name := row.Namespace + "/" + row.Name
			if pod := pods[name]; pod != nil {
				hasCounters := !cputime.LacksLimit(pod, "") && throttlingMeasured(pod, row.CPU.Throttled, s.options.At)
				out.add(name, pod, hasCounters, row.Memory.Current != nil)
			}
			out.unremarkable[name] = !hasNotableUsage(&row)
		}
	}
	return out
}

// throttlingMeasured reports whether a pod has throttling counters that cover more than the start of its containers.
func throttlingMeasured(pod *corev1.Pod, throttled *report.TopThrottled, at time.Time) bool {
	if throttled == nil || throttled.Periods == nil || throttled.Over != report.OverLifetime {
		return throttled != nil
	}
	return !slices.ContainsFunc(pod.Status.ContainerStatuses, func(status corev1.ContainerStatus) bool {
		isNotable := ptr.Deref(throttled.Share, 0) >= cputime.ThrottledShare
		mayBeStart := isNotable && cputime.StartExplains(&status, ptr.Deref(throttled.Throttled, 0), at)
		return mayBeStart || cputime.FromFirstMoment(&status, *throttled.Periods, at)
	})
}

// addUsageFromMetricsAPI adds to usage the running pods that have no data from their node, but have some from the Metrics API.
func (s *scanner) addUsageFromMetricsAPI(usage *scannedUsage, pods map[string]*corev1.Pod) {
	metrics, _ := s.metrics()
	for name, pod := range pods {
		hasUsage := usage.measured[name] || usage.usageOnly[name]
		if len(metrics) == 0 || hasUsage || pod.Status.Phase != corev1.PodRunning {
			continue
		}
		if cpu, memory, known := kubeletstats.SharesOfLimits(metrics, pod); known {
			s.usesMetricsAPI = true
			usage.add(name, pod, false, true)
			usage.unremarkable[name] = max(cpu, memory) < nearLimitShare
		}
	}
}

// podsThatFailedBefore returns the set of pods, by NAMESPACE/NAME, that have an Unhealthy or Evicted event or a reason in their status.
// It includes the newest pod of each workload whose pods are removed repeatedly.
func (s *scanner) podsThatFailedBefore(pods map[string]*corev1.Pod) map[string]bool {
	failed := map[string]bool{}
	for _, e := range s.snap.EventsFor("Unhealthy", "Evicted") {
		failed[e.InvolvedObject.Namespace+"/"+e.InvolvedObject.Name] = true
	}
	for _, name := range podsOfRepeatedRemovals(s.snap, s.options.At, pods) {
		failed[name] = true
	}
	for name, pod := range pods {
		if pod.Status.Reason != "" {
			failed[name] = true
		}
	}
	return failed
}

// statusLooksHealthy reports whether a pod's status shows no problem at the given time, so that a census puts it into no group.
func statusLooksHealthy(pod *corev1.Pod, at time.Time) bool {
	census := workload.Census{At: at}
	grouped := census.Count(pod)
	return !grouped
}

// limitUnremarkablePods removes from names the unremarkable pods after the first maxUnremarkablePods, and records a gap for them.
func (s *scanner) limitUnremarkablePods(names []string, isUnremarkable func(name string) bool) []string {
	count := 0
	names = slices.DeleteFunc(names, func(name string) bool {
		if !isUnremarkable(name) {
			return false
		}
		count++
		return count > maxUnremarkablePods
	})
	if count > maxUnremarkablePods {
		s.gaps.AddText(podsFile, check.Plural(count-maxUnremarkablePods, "pod")+" with unremarkable CPU and memory figures were judged by those figures alone",
			"their placement and configuration", "a narrower selection: -n or -l")
	}
	return names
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
