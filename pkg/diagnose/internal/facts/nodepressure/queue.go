package nodepressure

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Queue is the order in which the kubelet would evict for a signal.
type Queue struct {
	Order []eviction.Candidate
	// Evidence of each pod's use, by UID.
	Evidence map[string]report.Evidence
	// FromKubeletStats is set if the usage comes from the kubelet's summary. Otherwise it comes from the cgroups.
	FromKubeletStats bool
	// Unknown are pods whose use could not be read at all.
	Unknown []string
}

// Next returns the pod that would be evicted: the first that is not critical.
func (q Queue) Next() (eviction.Candidate, int, bool) {
	for i, c := range q.Order {
		if !eviction.Critical(c.Pod) {
			return c, i, true
		}
	}
	return eviction.Candidate{}, 0, false
}

// RankForEviction returns the node's active pods in the order in which the kubelet would evict them for a signal. It returns false if their
// usage is unknown.
func RankForEviction(n *facts.Node, s Signal) (Queue, bool) {
	q := Queue{Evidence: map[string]report.Evidence{}}
	stats, err := n.Stats()
	q.FromKubeletStats = err == nil
	memory := s.Name == SignalMemory || s.Name == SignalAllocatable
	if !q.FromKubeletStats && !memory {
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
		if q.FromKubeletStats {
			p, known := stats.Pod(cgroup.PodUID(pod))
			c.Known = known
			if known {
				c.Usage = eviction.Usage(p, s.Name, eviction.LocalVolumes(pod), disks)
				q.Evidence[cgroup.PodUID(pod)] = report.Evidence{Source: StatsSource, Field: "pods[" + pod.Namespace + "/" + pod.Name + "]", Value: fmt.Sprint(c.Usage)}
			}
		} else if !readUsageFromCgroup(n, &c, &q) {
			q.Unknown = append(q.Unknown, pod.Namespace+"/"+pod.Name)
			continue
		}
		all = append(all, c)
	}
	q.Order = eviction.Rank(all, s.Name == SignalPIDs)
	return q, len(q.Order) > 0
}

// evictionRequest returns the request that the kubelet compares with a pod's usage for a signal. It is 0 for inodes and PIDs, which cannot
// be requested.
func evictionRequest(n *facts.Node, pod *corev1.Pod, s Signal) int64 {
	switch {
	case s.Name == SignalMemory || s.Name == SignalAllocatable:
		return eviction.Request(pod, corev1.ResourceMemory, n.Gate("PodLevelResources"))
	case s.CountsInodes() || s.Name == SignalPIDs:
		return 0
	default:
		return eviction.Request(pod, corev1.ResourceEphemeralStorage, n.Gate("PodLevelResources"))
	}
}

// readUsageFromCgroup sets the candidate's usage to the working set of its cgroup, and adds the evidence to q. A pod without a running
// container is left without stats, as in the kubelet's summary. It returns false if the usage is unknown.
func readUsageFromCgroup(n *facts.Node, c *eviction.Candidate, q *Queue) bool {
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
	q.Evidence[cgroup.PodUID(c.Pod)] = n.FileEvidence(groups.Pod.File("memory.current"), "minus memory.stat inactive_file", fmt.Sprintf("%d − %d = %d", current, inactive, working), "")
	return true
}
