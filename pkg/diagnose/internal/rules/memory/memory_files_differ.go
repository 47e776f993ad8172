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
func memoryFilesDifferFromSpec(pod *facts.Pod) []check.Finding {
	if !pod.RulesExact || pod.ConfigErr != nil {
		return diagnosis.FilesDiffer(pod, report.MemoryFilesDifferFromSpec, "memory.max")
	}
	return slices.Concat(diagnosis.FilesDiffer(pod, report.MemoryFilesDifferFromSpec, "memory.max", "memory.low", "memory.min", "memory.oom.group"), swapDiffers(pod), tooFewHugePages(pod), pidsDiffer(pod))
}

// downgradeToInfo lowers differences that have no effect now to Info.
func downgradeToInfo(differs []check.Finding) []check.Finding {
	for i := range differs {
		differs[i].Severity = report.Info
	}
	return differs
}

// pidsDiffer compares the pod's pids.max with podPidsLimit. A pod keeps the limit that it was created with, and hitting the limit
// has its own finding.
func pidsDiffer(pod *facts.Pod) []check.Finding {
	if pod.GroupsErr != nil || pod.Ended() {
		return nil
	}
	for _, want := range pod.PodWants() {
		if _, err := pod.Groups.Pod.Text(want.File); want.File == "pids.max" && err == nil {
			return downgradeToInfo(diagnosis.CompareFile(pod.Node, report.MemoryFilesDifferFromSpec, pod.Subject(""), "the pod's cgroup", pod.Groups.Pod, want))
		}
	}
	return nil
}

// swapDiffers reports containers that can use more swap than the kubelet allows. The limit is lost when systemd reloads, for example.
func swapDiffers(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		g, exists := pod.ContainerGroup(container.Name)
		if !exists {
			continue
		}
		used, usedErr := g.MemorySwapCurrent()
		limit, limitErr := g.MemorySwapMax()
		hasSwap := used > 0 || pod.SwapCapacity() > 0
		isUnused := usedErr == nil && used == 0
		if unread := usedErr != nil && limitErr != nil; unread || (isUnused && !hasSwap) {
			continue
		}
		for _, want := range acceptedSwapValues(pod, container.Name) {
			if want.File != "memory.swap.max" {
				continue
			}
			differs := diagnosis.CompareFile(pod.Node, report.MemoryFilesDifferFromSpec, pod.Subject(container.Name), "container "+container.Name, g, want)
			if isUnused || !hasSwap {
				differs = downgradeToInfo(differs)
			} else if used > 0 && limit.Max && pod.HasDocker() {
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

// acceptedSwapValues returns the values that the container's cgroup files may have under either swapBehavior or an older kubelet, because a
// running container keeps the values that it started with.
func acceptedSwapValues(pod *facts.Pod, container string) []cgroup.FileValues {
	wants := pod.ContainerWants(container)
	other := pod.Settings(pod.UID)
	if other.Swap == cgroup.LimitedSwap {
		other.Swap = cgroup.NoSwap
	} else {
		other.Swap = cgroup.LimitedSwap
	}
	older := pod.Settings(pod.UID)
	older.Minor = min(older.Minor, 37)
	for _, s := range []cgroup.Settings{other, older} {
		if earlier, err := cgroup.ContainerValues(pod.Object, container, cgroup.Actuated, s); err == nil {
			wants = facts.MergeFileValues(wants, earlier)
		}
	}
	return wants
}

// tooFewHugePages reports a huge page limit below the request, at which a program gets SIGBUS. A higher one does no harm, and
// containerd sets none on containers.
func tooFewHugePages(pod *facts.Pod) []check.Finding {
	if pod.GroupsErr != nil || pod.Ended() {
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
			// The limit is enough if it is "max", or covers one of the accepted values.
			enough := slices.ContainsFunc(want.Accept, func(v cgroup.Value) bool {
				requested, err := strconv.ParseUint(v.Text, 10, 64)
				return err != nil || errLimit != nil || limit >= requested
			})
			if !enough {
				out = append(out, diagnosis.CompareFile(pod.Node, report.MemoryFilesDifferFromSpec, pod.Subject(container), who, g, want)...)
			} else if container == "" && want.Accept[0].Text != "0" { // a higher limit on a pod that requests huge pages is only noted
				out = append(out, downgradeToInfo(diagnosis.CompareFile(pod.Node, report.MemoryFilesDifferFromSpec, pod.Subject(""), who, g, want))...)
			}
		}
	}
	compare("", "the pod's cgroup", pod.Groups.Pod, pod.PodWants())
	for _, container := range pod.Containers() {
		if g, exists := pod.ContainerGroup(container.Name); exists {
			compare(container.Name, "container "+container.Name, g, cgroup.HugePageValues(container.Resources.Requests))
		}
	}
	return out
}

// nodeMemoryFilesDiffer compares memory.max of kubepods with the node's capacity minus its reservations.
func nodeMemoryFilesDiffer(n *facts.Node) []check.Finding {
	return diagnosis.KubepodsDiffer(n, report.MemoryFilesDifferFromSpec, "memory.max")
}
