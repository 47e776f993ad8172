package memory

import (
	"cmp"
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(swapLimited, report.SwapLimited) }

// swapLimited says how much swap a container may use on a node whose kubelet
// gives some out (memorySwap.swapBehavior LimitedSwap): as large a part of the
// node's swap as its memory request is of the node's memory (kubelet,
// calcSwapForBurstablePods). A limit of 0, which every container has with
// NoSwap, is normal and not worth a word.
func swapLimited(c *facts.Pod) []check.Finding {
	if c.GroupsErr != nil || c.Ended() {
		return nil
	}
	var out []check.Finding
	for _, k := range c.Containers() {
		if g, ok := c.ContainerGroup(k.Name); ok {
			if f, ok := swapLimit(c, k, g); ok {
				out = append(out, f)
			}
		}
	}
	return out
}

func swapLimit(c *facts.Pod, k facts.Container, g cgroup.Group) (check.Finding, bool) {
	limit, err := g.MemorySwapMax()
	if err != nil {
		return check.Finding{}, false
	}
	given := c.ConfigErr == nil && c.Config.MemorySwapBehavior == string(cgroup.LimitedSwap)
	want, computed := swapValue(c, k, limit)
	computed = computed && c.SwapCapacity() > 0
	switch {
	case limit.Max:
		return check.Finding{}, false // no limit at all
	case limit.Bytes == 0 && !(given && computed && want.Text != "0"):
		return check.Finding{}, false
	}
	f := check.NewFinding(report.SwapLimited, report.Proven, c.Subject(k.Name), "")
	f.Because = append(f.Because, c.FileEvidence(g.File("memory.swap.max"), "", limit.String(), "the container's swap limit"))
	used, usedErr := g.MemorySwapCurrent()
	if usedErr == nil {
		f.Because = append(f.Because, c.FileEvidence(g.File("memory.swap.current"), "", fmt.Sprint(used), "current swap usage"))
	}
	f.Summary = fmt.Sprintf("Container %s has a swap limit of %s", k.Name, check.BytesWithExact(limit.Bytes))
	if usedErr == nil {
		f.Summary += fmt.Sprintf(" and uses %s of it", check.Bytes(used))
	}
	if events, err := g.MemorySwapEvents(); err == nil {
		hits, okHits := events.Max()
		fails, okFails := events.Fail()
		if okHits {
			f.Because = append(f.Because, c.FileEvidence(g.File("memory.swap.events"), "max", fmt.Sprint(hits), "times this limit prevented a page from being swapped out"))
		}
		if okFails {
			f.Because = append(f.Because, c.FileEvidence(g.File("memory.swap.events"), "fail", fmt.Sprint(fails), "failed swap allocations, due to a limit or no free swap on the node"))
		}
		switch {
		case hits > 0:
			f.Summary += fmt.Sprintf("; the limit prevented swapping %s", check.Plural(hits, "time"))
		case fails > 0:
			f.Summary += fmt.Sprintf("; %s could not be swapped out", check.Plural(fails, "page"))
		}
	}
	switch {
	case !given:
		if c.ConfigErr == nil {
			f.Because = append(f.Because, c.ConfigEvidence("memorySwap.swapBehavior", cmp.Or(c.Config.MemorySwapBehavior, "NoSwap"), "allows no swap: the container predates this setting, or something else set the limit"))
			f.Cap(report.Likely)
		}
	case !computed:
		f.Because = append(f.Because, c.ConfigEvidence("memorySwap.swapBehavior", c.Config.MemorySwapBehavior, "swap in proportion to the memory request"))
		f.Cap(report.Likely)
	default:
		f.Because = append(f.Because, c.ConfigEvidence("memorySwap.swapBehavior", c.Config.MemorySwapBehavior, want.Rule))
		f.Arithmetic = want.Arithmetic
		if want.Text != limit.String() {
			f.Cap(report.Likely)
			f.Summary += fmt.Sprintf(", but the kubelet would now set %s: the container predates the setting or the node's swap", want.Text)
		} else {
			f.Summary += "; the limit is a share of the node's swap, in proportion to requests.memory"
		}
	}
	f.Because = append(f.Because, swapOfNode(c.Node)...)
	f.Summary += "."
	f.Remedies = []check.Remedy{{
		Summary: "Raise requests.memory to get a larger share of swap. Only Burstable containers whose request differs from their limit can use swap.",
		Effect:  "Pages beyond the swap limit stay in memory and count against memory.max.",
	}}
	return f, true
}

// swapValue is what the kubelet writes, the value that the file has if it is
// one of several. ok is false where the node's swap is not known.
func swapValue(c *facts.Pod, k facts.Container, limit cgroup.Limit) (cgroup.Value, bool) {
	for _, f := range c.ContainerWants(k.Name) {
		if f.File != "memory.swap.max" || len(f.Accept) == 0 {
			continue
		}
		if v, ok := f.Accepts(limit.String()); ok {
			return v, true
		}
		return f.Accept[0], true
	}
	return cgroup.Value{}, false
}

// swapOfNode quotes the node's memory and swap.
func swapOfNode(n *facts.Node) []report.Evidence {
	info, err := cgroup.ReadMeminfo(n.FS)
	if err != nil {
		return nil
	}
	var out []report.Evidence
	for _, key := range []string{"SwapTotal", "SwapFree"} {
		if v, ok := info[key]; ok {
			out = append(out, n.FileEvidence("proc/meminfo", key, fmt.Sprintf("%d kB", v/1024), "node total"))
		}
	}
	return out
}
