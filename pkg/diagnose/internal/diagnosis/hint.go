package diagnosis

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Hint is what stands out of one reading of what is in use. It proves no fault, and says what would.
type Hint struct {
	Reason          report.Reason
	State, Headline string
	Confidence      report.Confidence
	Remedy          report.Remedy
}

// Describe makes the hint what a finding says.
func (h Hint) Describe(f *report.Finding) {
	f.Reason, f.State, f.Headline, f.Remedies = h.Reason, h.State, check.Headline(h.Headline), []report.Remedy{h.Remedy}
	f.Cap(h.Confidence)
}

// HintOfNode is the gravest about a node.
func HintOfNode(n *facts.Node) (Hint, bool) {
	if inuse.NearlyFull(n) {
		return Hint{"NodeMemoryNearlyFull", "nearly full", "less than 3% of the node's memory is available", report.Likely,
			report.Remedy{Summary: "Find the pods that use the most memory.", Steps: nodefix.TopMemory(n)}}, true
	}
	_, _, high := n.HighLoad()
	return Hint{"HighLoad", "high load", "the load average is high: many threads wait for a CPU or for disk I/O", report.Likely,
		report.Remedy{Summary: "List those threads on the node. State R waits for a CPU, and state D for I/O.", Steps: nodefix.Shell(n, change.Reads, "top -b -n 1 -H -i")}}, high
}

// HintOf is the gravest about the containers of a pod, or only one of them.
func HintOf(c *facts.Pod, only string) (Hint, bool) {
	for _, find := range []func(*facts.Pod, facts.Container) (Hint, bool){atMemoryLimit, unbounded, underCPULimit, busy} {
		for _, k := range c.Containers() {
			if h, ok := find(c, k); ok && (only == "" || k.Name == only) {
				return h, true
			}
		}
	}
	return Hint{}, false
}

// atMemoryLimit speaks where only the sum is known, which may be page cache.
func atMemoryLimit(c *facts.Pod, k facts.Container) (Hint, bool) {
	const near = 0.85
	m, _ := inuse.MemoryOf(c, k)
	limit := k.Resources.Limits.Memory()
	share := m.Share()
	return Hint{"UsageNearMemoryLimit", "near its limit", fmt.Sprintf("uses %s of limits.memory: %s, including page cache", check.Percent(share), limit), report.Likely,
		readInside(c, k, "memory", "Check memory.stat. Page cache is reclaimable; if anon or rss is near the limit, raise limits.memory."),
	}, limit.Sign() > 0 && m.Basis <= inuse.WorkingSet && m.Cache == 0 && share >= near
}

// unbounded is a container that holds much memory, twice its request, and has no limit.
func unbounded(c *facts.Pod, k facts.Container) (Hint, bool) {
	much := uint64(4 << 30)
	if o := c.Node.Object; o != nil && o.Status.Capacity.Memory().Sign() > 0 {
		much = min(much, uint64(o.Status.Capacity.Memory().Value())/4)
	}
	m, _ := inuse.MemoryOf(c, k)
	held := m.Total
	if m.Anon > 0 {
		held = m.Anon + m.Shared
	}
	_, limited := c.MemoryLimit()
	return Hint{"NoMemoryLimit", "unbounded", fmt.Sprintf("uses %s of memory, requests %s, and has no limit", check.Bytes(held), check.QuantityOrNone(k.Resources.Requests, corev1.ResourceMemory)), report.Likely,
		report.Remedy{Summary: fmt.Sprintf("Set requests.memory of container %s close to its usage, and set a limit. The scheduler undercounts it, and it can fill the node.", k.Name)},
	}, !limited && k.Resources.Limits.Memory().IsZero() && held >= much && held/2 >= uint64(max(k.Resources.Requests.Memory().Value(), 0))
}

// underCPULimit is a container that works under a quota: an average hides the periods in which it is used up.
func underCPULimit(c *facts.Pod, k facts.Container) (Hint, bool) {
	const works = 1.0 / 3
	used, _, _ := inuse.CPUOf(c, k)
	limit := k.Resources.Limits.Cpu()
	share := used / limit.AsApproximateFloat64()
	own, _ := alloc.GuaranteedCPUs(c.Object, k.Name, c.Rules)
	static, _ := c.StaticCPU()
	if o := c.Node.Object; o != nil && o.Status.Capacity.Cpu().Sign() > 0 && limit.Cmp(*o.Status.Capacity.Cpu()) >= 0 {
		return Hint{}, false
	}
	return Hint{"UsageNearCPULimit", "may be throttled", fmt.Sprintf("averages %s of limits.cpu: %s, so bursts may be throttled", check.Percent(share), limit), report.Possible,
		readInside(c, k, "cpu", "If the container is slow and nr_throttled grows, raise or remove limits.cpu."),
	}, limit.Sign() > 0 && share >= works && (c.ConfigErr != nil || c.Config.CPUCFSQuota) && (!static || own == 0)
}

// busy is a container without a CPU limit that uses much, and half more than its request.
func busy(c *facts.Pod, k facts.Container) (Hint, bool) {
	const much = 0.25
	used, _, _ := inuse.CPUOf(c, k)
	return Hint{"UsageAboveCPURequest", "busy", fmt.Sprintf("uses %s, requests %s, and has no CPU limit", check.Cores(used), check.QuantityOrNone(k.Resources.Requests, corev1.ResourceCPU)), report.Likely,
		report.Remedy{Summary: fmt.Sprintf("If container %s needs that much CPU, raise requests.cpu. Otherwise profile it, or set a limit.", k.Name)},
	}, c.Object.Spec.Resources == nil && k.Resources.Limits.Cpu().IsZero() && used >= max(much, 1.5*k.Resources.Requests.Cpu().AsApproximateFloat64())
}

// readInside shows a controller's statistics from within the container, which takes no rights on its node. Of the two paths one is of
// cgroup v1.
func readInside(c *facts.Pod, k facts.Container, controller, summary string) report.Remedy {
	const root = "/sys/fs/cgroup/"
	stat := controller + ".stat"
	return report.Remedy{Summary: summary, Steps: change.Inspect(c.Object.Namespace, "exec", c.Object.Name, "-c", k.Name, "--", "grep", "-hs", ".", root+stat, root+controller+"/"+stat)}
}
