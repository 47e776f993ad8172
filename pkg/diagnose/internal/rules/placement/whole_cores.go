package placement

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// roundedToCores returns the container's CPU request rounded up to whole cores, and whether the request leaves a core partly used.
func (p *podView) roundedToCores(container string) (cpus int64, partial bool) {
	topo, err := p.Topology()
	spec, found := p.ContainerNamed(container)
	if err != nil || !found || topo.CPUsPerCore() < 2 {
		return 0, false
	}
	threads := int64(topo.CPUsPerCore())
	requested := spec.Resources.Requests.Cpu().Value()
	cpus = (requested + threads - 1) / threads * threads
	return cpus, cpus != requested
}

// requestCPUsFix returns the fix that sets a container's CPU request and limit, which have to stay equal. why follows the instruction.
func (p *podView) requestCPUsFix(container string, cpus int64, why string) check.Remedy {
	summary := func(cpus int) string { return fmt.Sprintf("Request %d CPUs, which fill whole cores. %s", cpus, why) }
	topo, _ := p.Topology() // cpus was rounded with it
	r := p.roundCPUsFix(container, int(cpus), topo.CPUsPerCore(), summary)
	r.Short = "request whole cores"
	return r
}

// roundCPUsFix raises a container's CPUs to roundedUp. It takes one step less if only that leaves room for all wanted replicas.
func (p *podView) roundCPUsFix(container string, roundedUp, step int, summary func(cpus int) string) check.Remedy {
	more := fix.Recreate(p.Pod, container, summary(roundedUp), cpuAmount(roundedUp), cpuAmount(roundedUp))
	hasRoom, _ := fix.RoomForReplicas(more)
	roundedDown := roundedUp - step
	if hasRoom == facts.Yes || roundedDown <= 0 {
		return more
	}
	obstacle := "not all replicas would start"
	if hasRoom == facts.Unknown {
		obstacle = "not all replicas fit on the nodes that were read"
	}
	fewer := p.shrinkFix(container, roundedDown, fmt.Sprintf("%s With %d, %s.", summary(roundedDown), roundedUp, obstacle))
	if answer, _ := fix.RoomForReplicas(fewer); answer != facts.Yes {
		return more
	}
	fewer.Check = &report.Check{Outcome: report.NotChecked, NeedsAllNodes: hasRoom == facts.Unknown}
	return fewer
}

func (p *podView) shrinkFix(container string, cpus int, summary string) check.Remedy {
	r := fix.Shrink(p.Pod, container, summary, cpuAmount(cpus))
	r.Warn(report.CautionSideEffect, "The container then has less CPU than now.")
	return r
}

// wholeCoreFixes returns the fixes that give a container whole cores. It offers full-pcpus-only only once all requests fill whole cores,
// because that option rejects any other request.
func (p *podView) wholeCoreFixes(container string) []check.Remedy {
	if cpus, partial := p.roundedToCores(container); partial {
		return []check.Remedy{p.requestCPUsFix(container, cpus, "Any other number leaves a thread to other pods.")}
	}
	if p.ConfigErr == nil && p.Config.CPUManagerPolicyOptions[cpumanager.FullPCPUsOnly] == "true" {
		return []check.Remedy{fix.Restart(p.Pod, "Recreate the pod. full-pcpus-only=true is set, but applies only to pods admitted since.")}
	}
	hasPartialCore := func(pinned kubelet.Pinned) bool {
		_, partial := p.roundedToCores(pinned.Name)
		return partial
	}
	if slices.ContainsFunc(kubelet.PinnedContainers(p.Pod), hasPartialCore) {
		return []check.Remedy{{Summary: "Request whole cores in each container of the pod, and recreate it.", Short: "request whole cores"}}
	}
	return []check.Remedy{{Summary: "Set the CPU Manager option full-pcpus-only=true, so that the recreated pod gets whole cores.",
		Steps:    p.setKubeletField("true", "cpuManagerPolicyOptions", cpumanager.FullPCPUsOnly),
		Cautions: report.Warn(report.CautionSideEffect, "With full-pcpus-only, a request that is not a multiple of the threads per core is rejected.")}}
}

// sharedCacheFixes returns the fixes that place a container's CPUs on one uncore (L3) cache, depending on the kubelet's version and CPU
// Manager options.
func (p *podView) sharedCacheFixes(container string) []check.Remedy {
	options := p.Config.CPUManagerPolicyOptions
	static := p.ConfigErr == nil && p.Config.CPUManagerPolicy == "static"
	conflicts := options[cpumanager.DistributeAcrossNUMA] == "true" || options[cpumanager.DistributeAcrossCores] == "true"
	cpus, partial := p.roundedToCores(container)
	ignoresRequest := partial && p.Rules.UncoreWholeCores // this kubelet aligns only requests for whole cores to a cache
	recreate := []check.Remedy{fix.Restart(p.Pod, "Recreate the pod when more CPUs are free. The kubelet can assign a whole cache only if one is free.")}
	switch {
	case !static, conflicts: // the option that prefers one cache cannot be set
		return recreate
	case options[preferUncore] == "true" && ignoresRequest:
		return []check.Remedy{p.requestCPUsFix(container, cpus, "Before kubelet 1.34, "+preferUncore+" ignores an odd number.")}
	case !cpumanager.HasOption(preferUncore, p.Rules):
		return []check.Remedy{{Summary: "Upgrade the kubelet to 1.34 or later, and set the CPU Manager option " + preferUncore + "=true.",
			Steps: nodefix.UpgradeKubelet(p.Node.Name, "cpuManagerPolicyOptions."+preferUncore)}}
	case options[preferUncore] != "true" && ignoresRequest:
		return []check.Remedy{p.requestCPUsFix(container, cpus, "Before kubelet 1.34, only such a request can be aligned to a cache. Then run this again.")}
	case options[preferUncore] != "true":
		return []check.Remedy{{
			Summary: "Set the kubelet's CPU Manager option " + preferUncore + "=true, then recreate the pod.",
			Steps:   p.setKubeletField("true", "cpuManagerPolicyOptions", preferUncore),
			Effect:  "New pods get whole caches where possible. This is a preference, not a guarantee.",
		}}
	}
	return recreate
}

// mostCPUsWith returns the largest request, up to limit, with which the recreated pod reaches a goal or cannot be simulated. It returns 0
// if there is none.
func (p *podView) mostCPUsWith(goal kubelet.Outcome, container string, limit int) int {
	const maxTries = 128
	step := p.managers.CPUStep()
	resized := p.Object.DeepCopy()
	for cpus, tries := limit/step*step, 0; cpus > 0 && tries < maxTries; cpus, tries = cpus-step, tries+1 {
		kubelet.ApplyAllocatedResources(facts.ResourcesIn(&resized.Spec, container), cpuAmount(cpus))
		if outcome := recreationOutcome(p.managers, resized); outcome >= goal || outcome == kubelet.NotSimulated {
			return cpus
		}
	}
	return 0
}

func cpuAmount(cpus int) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(int64(cpus), resource.DecimalSI)}
}

// wholeCPUsFix rounds a fractional request up to whole CPUs or cores, or else down to a size that the node admits.
func (p *podView) wholeCPUsFix(container facts.Container) check.Remedy {
	step := p.managers.CPUStep()
	roundedUp := (int(container.Resources.Requests.Cpu().Value()) + step - 1) / step * step
	cpus := p.mostCPUsWith(kubelet.Unaligned, container.Name, roundedUp)
	summary := forExclusiveCPUs + "request " + diagnosis.WholeCPUsText(step) + "."
	switch cpus {
	case 0:
		return check.Remedy{Summary: summary + " This node has no room for that, so move the pod or its neighbors first."}
	case roundedUp:
		return p.roundCPUsFix(container.Name, cpus, step, func(int) string { return summary })
	}
	return p.shrinkFix(container.Name, cpus, fmt.Sprintf("%s This node admits at most %d.", summary, cpus))
}
