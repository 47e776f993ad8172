package evictions

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// evictionQueue is the order in which the kubelet would evict for a signal.
type evictionQueue struct {
	order []eviction.Candidate
	// evidence of each pod's use, by UID.
	evidence map[string]report.Evidence
	// fromKubeletStats is set if the usage comes from the kubelet's summary. Otherwise it comes from the cgroups.
	fromKubeletStats bool
	// unknown are pods whose use could not be read at all.
	unknown []string
}

// next returns the pod that would be evicted: the first that is not critical.
func (q evictionQueue) next() (eviction.Candidate, int, bool) {
	for i, c := range q.order {
		if !eviction.Critical(c.Pod) {
			return c, i, true
		}
	}
	return eviction.Candidate{}, 0, false
}

// rankForEviction returns the node's active pods in the order in which the kubelet would evict them for a signal. It returns false if their
// usage is unknown.
func rankForEviction(n *facts.Node, s nodepressure.Signal) (evictionQueue, bool) {
	q := evictionQueue{evidence: map[string]report.Evidence{}}
	stats, err := n.Stats()
	q.fromKubeletStats = err == nil
	memory := s.Name == nodepressure.SignalMemory || s.Name == nodepressure.SignalAllocatable
	if !q.fromKubeletStats && !memory {
		return q, false // without the kubelet's stats, only memory usage can be read, from the cgroups
	}
	disks, _ := eviction.DisksOf(stats)
	var all []eviction.Candidate
	for i := range n.Pods {
		pod := &n.Pods[i]
		if !facts.IsActivePod(pod) {
			continue
		}
		c := eviction.Candidate{Pod: pod, Request: evictionRequest(n, pod, s)}
		if q.fromKubeletStats {
			p, known := stats.Pod(cgroup.PodUID(pod))
			c.Known = known
			if known {
				c.Usage = eviction.Usage(p, s.Name, eviction.LocalVolumes(pod), disks)
				q.evidence[cgroup.PodUID(pod)] = report.Evidence{Source: nodepressure.StatsSource, Field: "pods[" + pod.Namespace + "/" + pod.Name + "]", Value: fmt.Sprint(c.Usage)}
			}
		} else if !readUsageFromCgroup(n, &c, &q) {
			q.unknown = append(q.unknown, pod.Namespace+"/"+pod.Name)
			continue
		}
		all = append(all, c)
	}
	q.order = eviction.Rank(all, s.Name == nodepressure.SignalPIDs)
	return q, len(q.order) > 0
}

// evictionRequest returns the request that the kubelet compares with a pod's usage for a signal. It is 0 for inodes and PIDs, which cannot
// be requested.
func evictionRequest(n *facts.Node, pod *corev1.Pod, s nodepressure.Signal) int64 {
	switch {
	case s.Name == nodepressure.SignalMemory || s.Name == nodepressure.SignalAllocatable:
		return eviction.Request(pod, corev1.ResourceMemory, n.Gate("PodLevelResources"))
	case s.CountsInodes() || s.Name == nodepressure.SignalPIDs:
		return 0
	default:
		return eviction.Request(pod, corev1.ResourceEphemeralStorage, n.Gate("PodLevelResources"))
	}
}

// readUsageFromCgroup sets the candidate's usage to the working set of its cgroup, and adds the evidence to q. A pod without a running
// container is left without stats, as in the kubelet's summary. It returns false if the usage is unknown.
func readUsageFromCgroup(n *facts.Node, c *eviction.Candidate, q *evictionQueue) bool {
	if n.TreeErr != nil || n.Mode != cgroup.V2 {
		return false
	}
	groups, err := n.Tree.Pod(c.Pod)
	running := slices.ContainsFunc(facts.ContainersOf(c.Pod), facts.Container.Running)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !running:
		return true // the pod has no cgroup, and so no stats
	case err != nil:
		return false
	case len(groups.Containers) == 0 && !running:
		return true
	}
	current, err := groups.Pod.MemoryCurrent()
	stat, errStat := groups.Pod.MemoryStat()
	if err != nil || errStat != nil {
		return false
	}
	working, ok := cgroup.WorkingSet(current, stat)
	if !ok || working > 1<<62 {
		return false
	}
	inactive, _ := stat.InactiveFile()
	c.Known = true
	c.Usage = int64(working)
	q.evidence[cgroup.PodUID(c.Pod)] = n.FileEvidence(groups.Pod.File("memory.current"), "minus memory.stat inactive_file", fmt.Sprintf("%d − %d = %d", current, inactive, working), "")
	return true
}

// thresholdsFigure names the thresholds that the kubelet has for a resource.
func thresholdsFigure(n *facts.Node, resource string) (report.Figure, bool) {
	thresholds, _ := n.Config.EvictionThresholds()
	var parts []string
	for _, t := range thresholds {
		if t.Signal != nodepressure.SignalAllocatable && slices.Contains(eviction.Signals(resource), t.Signal) {
			parts = append(parts, t.Signal+" "+t.Text)
		}
	}
	return report.Figure{Name: "threshold", Text: "below " + strings.Join(parts, " or ")}, n.ConfigErr == nil && len(parts) > 0
}

// describeThresholds adds the eviction thresholds to a finding about pressure that was not measured. A threshold far above the default
// causes pressure on a node that is not full.
func describeThresholds(n *facts.Node, f *check.Finding, signal string) {
	resource := resourceOfSignal(signal)
	if len(f.Figures) > 0 || reclaimsInodes(n) {
		return
	}
	if below, ok := thresholdsFigure(n, resource); ok {
		f.Figures = append(f.Figures, below)
	}
	if lower, because, ok := lowerThresholdFix(n, eviction.Signals(resource)...); ok {
		f.Headline = "the kubelet evicts pods for " + nodepressure.ResourceDisplayName(resource) + " at an unusually high threshold"
		f.Remedies = []check.Remedy{lower, {Summary: f.Remedies[0].Summary}}
		f.Because = append(f.Because, because)
	}
}
