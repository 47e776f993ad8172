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

// memoryFilesDifferFromSpec compares the files of a pod and its containers with all that their resources can have made of them.
func memoryFilesDifferFromSpec(c *facts.Pod) []report.Finding {
	if !c.RulesExact || c.ConfigErr != nil {
		return diagnosis.FilesDiffer(c, report.MemoryFilesDifferFromSpec, "memory.max")
	}
	return slices.Concat(diagnosis.FilesDiffer(c, report.MemoryFilesDifferFromSpec, "memory.max", "memory.low", "memory.min", "memory.oom.group"), swapDiffers(c), tooFewHugePages(c), pidsDiffer(c))
}

// harmless makes context of differences that hold nothing back now.
func harmless(differs []report.Finding) []report.Finding {
	for i := range differs {
		differs[i].Severity = report.Info
	}
	return differs
}

// pidsDiffer compares the pod's limit of processes with podPidsLimit. A pod keeps the one that it was made with, and a limit that
// is met has a finding of its own.
func pidsDiffer(c *facts.Pod) []report.Finding {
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

// swapDiffers speaks of containers that are swapped out beyond what the kubelet allows
// them: the limit is lost, for one when systemd, whose unit has none, is reloaded.
func swapDiffers(c *facts.Pod) []report.Finding {
	var out []report.Finding
	for _, k := range c.Containers() {
		g, stands := c.ContainerGroup(k.Name)
		if !stands {
			continue
		}
		used, err := g.MemorySwapCurrent()
		if err != nil || used == 0 && c.SwapCapacity() <= 0 {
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
					differs[i].Remedies = []report.Remedy{{
						Summary: "Disable swap on the node, or switch to containerd or CRI-O, which apply the kubelet's swap limit.",
						Effect:  "The Docker API has no field for memory.swap.max, so it stays at max regardless of the kubelet's setting.",
					}}
				}
			}
			out = append(out, differs...)
		}
	}
	return out
}

// swapWants are what the container's files may hold, by the swap behaviour of now and by the other one, and by the rules
// of an older kubelet: a running container keeps what it was started with.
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
			wants = facts.Merge(wants, earlier)
		}
	}
	return wants
}

// tooFewHugePages speaks of a limit of huge pages below what was asked for: a program that touches one
// more gets SIGBUS. More than that does no harm, and containerd sets none on containers.
func tooFewHugePages(c *facts.Pod) []report.Finding {
	if c.GroupsErr != nil || c.Ended() {
		return nil
	}
	var out []report.Finding
	compare := func(container, who string, g cgroup.Group, wants []cgroup.FileValues) {
		for _, want := range wants {
			text, err := g.Text(want.File)
			limit, errLimit := strconv.ParseUint(text, 10, 64)
			if !strings.HasPrefix(want.File, "hugetlb.") || err != nil || errLimit != nil && text != "max" {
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
		if g, stands := c.ContainerGroup(k.Name); stands {
			compare(k.Name, "container "+k.Name, g, cgroup.HugePageValues(k.Resources.Requests))
		}
	}
	return out
}

// nodeMemoryFilesDiffer compares the file of kubepods with what capacity less
// reservation makes the kubelet write.
func nodeMemoryFilesDiffer(n *facts.Node) []report.Finding {
	return diagnosis.KubepodsDiffer(n, report.MemoryFilesDifferFromSpec, "memory.max")
}
