package placement

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/alloc/history"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topologymanager"
	"github.com/noderes/kubectl-noderes/pkg/alloc/trace"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Decision returns how the kubelet placed an active pod. If the state at its admission cannot be rebuilt, the decision has only the present
// state. It is nil if the managers align nothing of the pod, or cannot be replayed.
func Decision(of *facts.Pod) *report.Decision {
	pod := podOf(of)
	input, err := pod.managers.ReplayInput()
	if err != nil || !facts.IsActivePod(pod.Object) || waiting(pod.Object) {
		return nil
	}
	replay, step, holds := pod.pastStep()
	switch {
	case step.Verdict == history.Follows, step.Verdict == history.FollowsListed:
		if decision := pod.managers.Decision(pod.Object, step.Trace, report.BasisAdmission); pod.explainsDevices(decision) {
			return decision
		}
	case !holds && !managers.RequestsExtendedResources(pod.Object):
		return nil
	case !holds:
		if decision := pod.deviceDecision(input, replay.Steps); pod.explainsDevices(decision) {
			return decision
		}
	}
	return pod.presentState(input)
}

// deviceDecision replays a pod that needs only devices, after the pods that came before it. Under policy none, the device plugin decides.
func (p *podView) deviceDecision(input managers.ReplayInput, steps []history.Step) *report.Decision {
	withHints, _ := p.host.devicesThen(input)
	own := slices.IndexFunc(steps, func(step history.Step) bool { return string(step.Pod.UID) == p.UID })
	if withHints == nil || own < 0 || p.Config.TopologyManagerPolicy == topologymanager.None {
		return nil
	}
	earlier := map[string]bool{}
	for _, step := range steps[:own] {
		earlier[string(step.Pod.UID)] = true
	}
	replay, err := managers.ReplayInput{Config: input.Config}.SimulateAdmission(withHints(steps[own].Pod.Pod, earlier, nil))
	if err != nil || !replay.Result.Admit {
		return nil
	}
	return p.managers.Decision(p.Object, &replay.Trace, report.BasisAdmission)
}

// explainsDevices reports whether there is a decision, and the pod's devices are on the NUMA nodes that it chose.
func (p *podView) explainsDevices(decision *report.Decision) bool {
	if decision == nil {
		return false
	}
	for _, choice := range decision.Choices {
		for _, set := range choice.Sets {
			if set.Outcome == trace.Chosen && slices.ContainsFunc(p.devicesOutside(choice.Container, set.NUMANodes), func(d managers.Device) bool { return !d.DRA }) {
				return false
			}
		}
	}
	return true
}

// presentState returns the pod's needs beside what is free now, starting with the NUMA nodes that it uses.
func (p *podView) presentState(input managers.ReplayInput) *report.Decision {
	kubelet, err := input.Start()
	if err != nil {
		return nil
	}
	record := kubelet.Needs(p.managers.WithDeviceHints(managers.KubeletPod(p.Object), func(string, string) bool { return true }))
	decision := p.managers.Decision(p.Object, record, report.BasisPresent)
	if decision == nil {
		return nil
	}
	for _, choice := range decision.Choices {
		used := p.usedNUMANodes(choice.Container)
		for i, set := range choice.Sets {
			if slices.Contains(used, set.NUMANodes[0]) {
				choice.Sets[i].Outcome = trace.Used
			}
		}
		slices.SortStableFunc(choice.Sets, func(left, right trace.NUMASet) int {
			return trueLast[right.Outcome.Won()] - trueLast[left.Outcome.Won()]
		})
	}
	return decision
}

// usedNUMANodes returns the NUMA nodes of the CPUs, memory and devices of a container, or for "" of the whole pod.
func (p *podView) usedNUMANodes(name string) []int {
	used := p.deviceNUMANodes(name)
	for _, container := range p.Containers() {
		if name != "" && container.Name != name {
			continue
		}
		cpus, _ := p.AssignedCPUs(p.UID, container.Name)
		used = append(used, p.NUMANodesOf(cpus)...)
		for _, block := range p.MemoryBlocks(p.UID, container.Name) {
			used = append(used, block.NUMANodes...)
		}
	}
	return used
}
