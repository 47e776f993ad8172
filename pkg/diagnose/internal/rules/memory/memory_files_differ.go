package memory

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(memoryFilesDifferFromSpec, report.MemoryFilesDifferFromSpec)
	nodeRule(nodeMemoryFilesDiffer, report.MemoryFilesDifferFromSpec)
}

// memoryFilesDifferFromSpec compares the cgroup files of a pod and its containers with every value that their resources can produce.
func memoryFilesDifferFromSpec(c *facts.Pod) []check.Finding {
	if !c.RulesExact || c.ConfigErr != nil {
		return diagnosis.FilesDiffer(c, report.MemoryFilesDifferFromSpec, "memory.max")
	}
	return slices.Concat(diagnosis.FilesDiffer(c, report.MemoryFilesDifferFromSpec, "memory.max", "memory.low", "memory.min", "memory.oom.group"), swapDiffers(c), tooFewHugePages(c), pidsDiffer(c))
}

// harmless lowers differences that have no effect now to Info.
func harmless(differs []check.Finding) []check.Finding {
	for i := range differs {
		differs[i].Severity = report.Info
	}
	return differs
}

// pidsDiffer compares the pod's pids.max with podPidsLimit. A pod keeps the limit that it was created with, and hitting the limit
// has its own finding.
func pidsDiffer(c *facts.Pod) []check.Finding {
	if c.GroupsErr != nil || c.Ended() {
		return nil
	}
	for _, want := range c.PodWants() {
		if _, err := c.Groups.Pod.Text(want.File); want.File == "pids.max" && err == nil {
			return harmless(diagnosis.CompareFile(c.Node, report.MemoryFilesDifferFromSpec, c.Subject(""), "the pod's cgroup", c.Groups.Pod, want))
		}
	}
	return nil
}

// swapDiffers reports containers that use more swap than the kubelet allows. The limit is lost when systemd reloads, for example.
func swapDiffers(c *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, k := range c.Containers() {
		g, exists := c.ContainerGroup(k.Name)
		if !exists {
			continue
		}
		used, err := g.MemorySwapCurrent()
		if noSwap := used == 0 && c.SwapCapacity() <= 0; err != nil || noSwap {
			continue
		}
		for _, want := range swapWants(c, k.Name) {
			if want.File != "memory.swap.max" {
				continue
			}
			differs := diagnosis.CompareFile(c.Node, report.MemoryFilesDifferFromSpec, c.Subject(k.Name), "container "+k.Name, g, want)
			if used == 0 {
				differs = harmless(differs)
			} else if limit, err := g.MemorySwapMax(); err == nil && limit.Max && c.HasDocker() {
				for i := range differs {
					differs[i].Headline = fmt.Sprintf("%s is in swap: cri-dockerd does not limit swap", check.Bytes(used))
					differs[i].Remedies = []check.Remedy{{
						Summary: "Disable swap on the node.",
						Effect:  "The Docker API has no field for memory.swap.max, so it stays at max regardless of the kubelet's setting.",
					}, check.Instead("Switch to containerd or CRI-O, which apply the kubelet's swap limit.")}
				}
			}
			out = append(out, differs...)
		}
	}
	return out
}

// swapWants are the values that the container's files may have under either swapBehavior and under an older kubelet, because a
// running container keeps what it was started with.
func swapWants(c *facts.Pod, container string) []cgroup.FileValues {
	wants := c.ContainerWants(container)
	other := c.Settings(c.UID)
	if other.Swap == cgroup.LimitedSwap {
		other.Swap = cgroup.NoSwap
	} else {
		other.Swap = cgroup.LimitedSwap
	}
	older := c.Settings(c.UID)
	older.Minor = min(older.Minor, 37)
	for _, s := range []cgroup.Settings{other, older} {
		if earlier, err := cgroup.ContainerValues(c.Object, container, cgroup.Actuated, s); err == nil {
			wants = facts.MergeFileValues(wants, earlier)
		}
	}
	return wants
}

// tooFewHugePages reports a huge page limit below the request, at which a program gets SIGBUS. A higher one does no harm, and
// containerd sets none on containers.
func tooFewHugePages(c *facts.Pod) []check.Finding {
	if c.GroupsErr != nil || c.Ended() {
		return nil
	}
	var out []check.Finding
	compare := func(container, who string, g cgroup.Group, wants []cgroup.FileValues) {
		for _, want := range wants {
			text, err := g.Text(want.File)
			limit, errLimit := strconv.ParseUint(text, 10, 64)
			unparsable := errLimit != nil && text != "max"
			if !strings.HasPrefix(want.File, "hugetlb.") || err != nil || unparsable {
				continue
			}
			enough := slices.ContainsFunc(want.Accept, func(v cgroup.Value) bool {
				asked, err := strconv.ParseUint(v.Text, 10, 64)
				return err != nil || errLimit != nil || limit >= asked
			})
			if !enough {
				out = append(out, diagnosis.CompareFile(c.Node, report.MemoryFilesDifferFromSpec, c.Subject(container), who, g, want)...)
			} else if container == "" && want.Accept[0].Text != "0" {
				out = append(out, harmless(diagnosis.CompareFile(c.Node, report.MemoryFilesDifferFromSpec, c.Subject(""), who, g, want))...)
			}
		}
	}
	compare("", "the pod's cgroup", c.Groups.Pod, c.PodWants())
	for _, k := range c.Containers() {
		if g, exists := c.ContainerGroup(k.Name); exists {
			compare(k.Name, "container "+k.Name, g, cgroup.HugePageValues(k.Resources.Requests))
		}
	}
	return out
}

// nodeMemoryFilesDiffer compares memory.max of kubepods with the node's capacity minus its reservations.
func nodeMemoryFilesDiffer(n *facts.Node) []check.Finding {
	return diagnosis.KubepodsDiffer(n, report.MemoryFilesDifferFromSpec, "memory.max")
}
