package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topologymanager"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// Placed words the CPUs that a pod has or would get, and why.
type Placed struct {
	Pod   *corev1.Pod
	Rules alloc.Rules
	// Containers is not empty.
	Containers []report.WhatIfContainer
	// Decision is nil if the managers align nothing of the pod, or were not replayed.
	Decision *report.Decision
}

// Main returns the container that an answer is about: the largest app container, preferably one with exclusive CPUs.
func (p Placed) Main() report.WhatIfContainer { return p.ByImportance()[0] }

// ByImportance returns the containers, starting with [Placed.Main].
func (p Placed) ByImportance() []report.WhatIfContainer {
	last := map[bool]int{true: 1}
	requests := map[string]int64{}
	for _, container := range facts.ContainersOf(p.Pod) {
		requests[container.Name] = container.Resources.Requests.Cpu().MilliValue()
	}
	return slices.SortedStableFunc(slices.Values(p.Containers), func(left, right report.WhatIfContainer) int {
		return cmp.Or(last[left.Init]-last[right.Init], last[!left.Exclusive]-last[!right.Exclusive], cmp.Compare(requests[right.Name], requests[left.Name]))
	})
}

// policyRules say what each policy of the Topology Manager does.
var policyRules = map[string]string{
	topologymanager.None:           "topologyManagerPolicy none aligns nothing",
	topologymanager.BestEffort:     "best-effort prefers the fewest NUMA nodes",
	topologymanager.Restricted:     "restricted needs the fewest NUMA nodes",
	topologymanager.SingleNUMANode: "single-numa-node needs one NUMA node",
}

// optionRules say what the policy options in a decision do.
var optionRules = map[string]string{
	cpumanager.DistributeAcrossNUMA:        "spreads them evenly",
	cpumanager.DistributeAcrossCores:       "spreads them over cores",
	cpumanager.PreferAlignUncoreCache:      "packs them into caches",
	cpumanager.AlignBySocket:               "takes a socket as aligned",
	topologymanager.PreferClosestNUMANodes: "breaks a tie by distance",
	topologymanager.NUMAAllocationStrategy: "breaks a tie by usage",
}

// Cause says why the main container's CPUs are exclusive or shared, and what the Topology Manager requires. It can be empty.
func (p Placed) Cause() string {
	main := p.Main()
	var parts []string
	if cpus, _ := alloc.GuaranteedCPUs(p.Pod, main.Name, p.Rules); main.Exclusive && cpus > 0 {
		parts = append(parts, "Guaranteed with "+check.Plural(cpus, "whole CPU"))
	} else if main.SharedBecause != "" {
		parts = append(parts, p.whyShared(main))
	}
	if p.Decision == nil {
		return strings.Join(parts, "; ")
	}
	onlyOptionsDecide := p.Decision.TopologyPolicy == topologymanager.None && len(p.Decision.Options) > 0
	if len(p.Decision.Choices[0].Sets) > 1 && !onlyOptionsDecide {
		rule := policyRules[p.Decision.TopologyPolicy]
		if p.Decision.Choices[0].Container == "" {
			rule += " for the whole pod"
		} else if len(p.Decision.Choices) > 1 {
			rule += " for each container"
		}
		parts = append(parts, rule)
	}
	for _, option := range p.Decision.Options {
		parts = append(parts, option+" "+optionRules[option])
	}
	return strings.Join(parts, "; ")
}

// SharedCPUsAdvice says that shared CPUs are no fault, and lists all that the main container lacks for exclusive ones. A request
// for those must be a multiple of cpuStep.
func (p Placed) SharedCPUsAdvice(cpuStep int) []check.Remedy {
	main := p.Main()
	var steps []string
	caveat := ""
	if main.SharedBecause == string(alloc.PolicyNone) {
		caveat = "That can need a drain and new checkpoints: placement NODE --set shows the steps."
		steps = append(steps, "set cpuManagerPolicy: static and reservedSystemCPUs on the kubelet")
	}
	byContainers := *p.Pod
	if _, why := alloc.GuaranteedCPUs(p.Pod, main.Name, p.Rules); why != "" && !main.PodPool && p.Pod.Spec.Resources != nil {
		byContainers.Spec.Resources = nil
		steps = append(steps, "remove the pod-level resources")
	}
	if main.PodPool {
		steps = append(steps, "give "+main.Name+" CPU and memory requests with equal limits")
	} else if offenders := alloc.QOSOffenders(&byContainers, p.Rules); len(offenders) > 0 {
		steps = append(steps, "make the pod Guaranteed with equal requests and limits for "+offendersText(offenders))
	}
	for _, container := range facts.ContainersOf(p.Pod) {
		request := container.Resources.Requests.Cpu()
		qualifies := !request.IsZero() && alloc.IsWhole(*request) && request.Value()%int64(cpuStep) == 0
		if container.Name == main.Name && !qualifies {
			steps = append(steps, "request "+WholeCPUsText(cpuStep))
		}
	}
	if len(steps) == 0 {
		return nil
	}
	return []check.Remedy{SharedCPUsAreFine(), check.Instead(check.Sentences("For exclusive CPUs, "+strings.Join(steps, ", and ")+".", caveat))}
}

// SharedCPUsAreFine is the action for a container that has no exclusive CPUs, and was not asked to have them.
func SharedCPUsAreFine() check.Remedy { return check.NoChange("Shared CPUs suit most workloads.") }

// PinningFix returns the remedy whose commands give a pod exclusive CPUs without a change of its kubelet. Every command offers this one.
func PinningFix(remedies []check.Remedy) (check.Remedy, bool) {
	i := slices.IndexFunc(remedies, func(r check.Remedy) bool { return !check.IsAdvice(r) })
	if i < 0 || !remedies[i].Steps.Runnable() || check.ChangesKubelet(remedies[i]) || check.Failed(remedies[i]) {
		return check.Remedy{}, false
	}
	return remedies[i], true
}

// WholeCPUsText names the requests that get exclusive CPUs, which are the multiples of step.
func WholeCPUsText(step int) string {
	if step > 1 {
		return fmt.Sprintf("whole cores (a multiple of %d CPUs)", step)
	}
	return "a whole number of CPUs"
}

func (p Placed) whyShared(container report.WhatIfContainer) string {
	why := alloc.NoExclusive(container.SharedBecause)
	text := WhyShared(p.Pod, container.Name, p.Rules, why)
	if offenders := alloc.QOSOffenders(p.Pod, p.Rules); why == alloc.NotGuaranteed && len(offenders) > 0 {
		return text + ", because of " + offendersText(offenders)
	}
	return text
}

// WhyShared words the condition for exclusive CPUs that a container does not meet. It returns "" for an unknown one.
func WhyShared(pod *corev1.Pod, name string, rules alloc.Rules, why alloc.NoExclusive) string {
	var requests corev1.ResourceList
	for _, container := range facts.ContainersOf(pod) {
		if container.Name == name {
			requests = container.Resources.Requests
		}
	}
	switch why {
	case alloc.PolicyNone:
		return "the kubelet's CPU Manager policy is none"
	case alloc.NotGuaranteed:
		return "the pod is " + string(alloc.QOSClass(pod, rules)) + ", not Guaranteed"
	case alloc.Fractional:
		return fmt.Sprintf("it requests %s, which is not a whole number of CPUs", requests.Cpu())
	case alloc.Uncountable:
		return fmt.Sprintf("it requests %s CPUs, which overflows int64 in millicores and fails the kubelet's integer check", requests.Cpu())
	case alloc.NoRequest:
		if request, ok := requests[corev1.ResourceCPU]; ok {
			return fmt.Sprintf("its CPU request is %s, not above zero", request.String())
		}
		return "it has no CPU request"
	case alloc.PodLevelResources:
		return "the pod has pod-level resources, and the PodLevelResourceManagers feature gate is off"
	case alloc.ContainerNotGuaranteed:
		return "the pod has pod-level resources, and the container does not set equal CPU and memory requests and limits"
	}
	return ""
}

// Detail says how a container's exclusive CPUs were taken, or why its CPUs are shared unless the cause says that. It can be empty.
func (p Placed) Detail(container report.WhatIfContainer) string {
	switch {
	case container.Exclusive && p.Decision != nil:
		if ofPod := compose.PicksText(p.Decision.Picks, ""); ofPod != "" {
			return "taken from the pod's " + ofPod
		}
		return compose.PicksText(p.Decision.Picks, container.Name)
	case container.Exclusive, container.SharedBecause == p.Main().SharedBecause:
		return ""
	case container.SharedBecause == string(alloc.ContainerNotGuaranteed):
		return "not Guaranteed by itself"
	case container.SharedBecause == string(alloc.Fractional):
		return "fractional request"
	}
	return p.whyShared(container)
}

// SharedCPUsText names the pool of a container without exclusive CPUs, as in "shares CPUs 0-7".
func SharedCPUsText(container report.WhatIfContainer) string {
	switch {
	case container.CPUs == nil:
		return "shares CPUs"
	case container.PodPool:
		return "shares the pod's CPUs " + *container.CPUs
	}
	return "shares CPUs " + *container.CPUs
}

// ShowDecision gives an answer the table of a decision, and takes off the screen the bars and amounts that the table repeats.
func ShowDecision(d *check.Draft, decision *report.Decision, container string) {
	if decision == nil {
		return
	}
	d.Table = compose.DecisionTable(decision, container)
	d.Figures = slices.Clone(d.Figures)
	for i, figure := range d.Figures {
		d.Figures[i].Wide = figure.Wide || figure.Kind == FigureSupply
	}
}

// FigureSupply is the kind of a figure that says what NUMA nodes have free.
const FigureSupply report.FigureKind = "supply"
