package diagnose

import (
	"slices"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/cpu"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxPodsWithoutTriage is the number of pods up to which a node's report asks about each. The rules take milliseconds for a pod.
const maxPodsWithoutTriage = 30

// newTriage returns a function that says whether a pod on the node shows a sign of a problem, and so deserves all rules. It returns Unknown
// for a pod without a sign whose throttling was not read.
func newTriage(n *facts.Node) func(*facts.Pod) facts.Answer {
	reported := sync.OnceValue(func() []report.TopPod {
		table, _ := top.Pods(n.Snap, top.Options{Node: n.Name}) // an error means that it has no pods
		return table.Pods
	})
	return func(pod *facts.Pod) facts.Answer {
		if len(n.Pods) <= maxPodsWithoutTriage || !statusLooksHealthy(pod.Object, n.At) || len(pod.PodEvents("Unhealthy", "Evicted")) > 0 {
			return facts.Yes
		}
		unread := facts.NewPodWithoutCgroups(n, pod.Object)
		if len(applyOnly(podRules, unread, func(code report.Code) bool { return code == report.NUMASplit })) > 0 {
			return facts.Yes
		}
		if pod.GroupsErr == nil {
			if hasNotableCounters(pod) {
				return facts.Yes
			}
			return facts.No
		}
		rows := reported()
		i := slices.IndexFunc(rows, func(row report.TopPod) bool {
			return row.Name == pod.Object.Name && row.Namespace == pod.Object.Namespace
		})
		switch {
		case i >= 0 && hasNotableUsage(&rows[i]):
			return facts.Yes
		case i >= 0 && rows[i].CPU.Throttled != nil:
			return facts.No
		}
		return facts.Unknown
	}
}

// hasNotableCounters is hasNotableUsage with as few cgroup files as possible. A counter that was not read is notable.
func hasNotableCounters(pod *facts.Pod) bool {
	events, err := pod.Groups.Pod.MemoryEvents()
	for _, key := range []string{"oom_kill", "max", "high"} {
		if count, _ := memcg.Counter(events, err, key); count > 0 || err != nil {
			return true
		}
	}
	if waited, known := pod.GrowthOf(pod.Groups.Pod, facts.PressureSome); known && waited.Share() >= cpu.WaitingShare {
		return true
	}
	throttled := func(kind cgroup.Level, name string, group cgroup.Group) bool {
		level := cputime.ReadLevel(pod.Node, kind, name, group, nil)
		return level.StatErr != nil || max(level.Rate.Ratio, level.Lifetime.Ratio) >= cputime.ThrottledShare
	}
	return pod.Sandboxed || slices.ContainsFunc(pod.Groups.Containers, func(groups cgroup.ContainerGroup) bool {
		limits := facts.EffectiveLimits(&pod.Object.Spec, groups.Name)
		if limit := limits.Memory().AsApproximateFloat64(); limit > 0 {
			if current, err := groups.Own().MemoryCurrent(); err != nil || float64(current) >= nearLimitShare*limit {
				return true
			}
		}
		return !limits.Cpu().IsZero() && (throttled(cgroup.Container, groups.Name, groups.Binding("cpu.max")) || throttled(cgroup.Pod, pod.Object.Name, pod.Groups.Pod))
	})
}
