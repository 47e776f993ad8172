package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(sharedPool, report.SharedNotGuaranteed, report.SharedFractionalCPU, report.SharedNoLimit, report.SharedPodLevel, report.SharedPolicyNone)
	podRule(sidecarBreaksGuaranteed, report.SidecarBreaksGuaranteed)
}

// sharedPool reports why a container has no exclusive CPUs: the first condition of the CPU Manager's static policy that it fails (kubelet,
// guaranteedCPUs).
func sharedPool(pod *podView) []check.Finding {
	static, known := pod.StaticCPU()
	if !facts.IsActivePod(pod.Object) || !known || pod.Node.Name == "" {
		return nil
	}
	var out []check.Finding
	for _, container := range pod.Containers() {
		if _, owns := pod.OwnedCPUs(pod.UID, container.Name); owns || container.Finished() {
			continue
		}
		if findings, handled := pod.sharedPoolUnderOtherAllocator(container, static); handled {
			out = append(out, findings...)
			continue
		}
		code, text, because := pod.sharedPoolReason(container, kubelet.SharedBecause(pod.Object, container.Name, pod.Rules, static))
		if code == "" {
			continue // the container qualifies for exclusive CPUs, so the replay explains why it has none
		}
		pool, poolEvidence := pod.sharedPoolOf(container)
		summary := fmt.Sprintf("Container %s has no exclusive CPUs: %s", container.Name, text)
		if pool != "" {
			summary += "; it runs on CPUs " + pool
		}
		f := check.NewFinding(code, report.Proven, pod.Subject(container.Name), summary+".", append(because, poolEvidence...)...)
		f.Harm = container.Resources.Requests.Cpu().AsApproximateFloat64()
		if _, inPodPool := pod.AssignedCPUs(pod.UID, container.Name); inPodPool {
			f.Summary += " Only containers of this pod share them."
		} else {
			pod.addExclusiveCPUsFix(&f, container)
		}
		out = append(out, f)
	}
	return out
}

// addExclusiveCPUsFix adds to f the fix that would give the container exclusive CPUs, if it seems meant to have them: it requests at least
// one CPU with an equal limit, and its pod is Guaranteed, or would be except for its memory.
func (p *podView) addExclusiveCPUsFix(f *check.Finding, container facts.Container) {
	request := container.Resources.Requests.Cpu()
	limit := container.Resources.Limits.Cpu()
	guaranteed := alloc.QOSClass(p.Object, p.Rules) == corev1.PodQOSGuaranteed
	belowOneCPU := request.MilliValue() < 1000 && p.Object.Spec.Resources == nil // with pod-level resources, the container may have no request
	if !container.Init && request.Cmp(*limit) < 0 && f.Code == report.SharedNotGuaranteed {
		f.Remedies = p.burstableAlternative(container)
		return
	}
	if container.Init || belowOneCPU || request.Cmp(*limit) != 0 {
		return
	}
	switch f.Code {
	case report.SharedFractionalCPU:
		if guaranteed && request.MilliValue() > 0 {
			f.Headline = fmt.Sprintf("no exclusive CPUs: requests.cpu %s is not an integer", request)
			f.Remedies = []check.Remedy{p.wholeCPUsFix(container)}
		}
	case report.SharedPolicyNone:
		if cpus, _ := alloc.GuaranteedCPUs(p.Object, container.Name, p.Rules); cpus > 0 {
			f.Headline = "no exclusive CPUs: cpuManagerPolicy is none"
			f.Remedies = []check.Remedy{{Summary: forExclusiveCPUs + "set cpuManagerPolicy: static on the kubelet, with reserved CPUs.",
				Steps: p.thenRecreate(p.staticCPUPolicy())}}
		}
	case report.SharedNotGuaranteed:
		offenders := alloc.QOSOffenders(p.Object, p.Rules)
		if isOffender := slices.ContainsFunc(offenders, func(o alloc.Offender) bool { return o.Container == container.Name }); isOffender && alloc.IsWhole(*request) {
			f.Headline = "no exclusive CPUs: " + notGuaranteedBecause(container)
			f.Figures = diagnosis.OffenderFigures(offenders)
			f.Remedies = p.pinByQoSFixes(offenders)
		}
	case report.SharedPodLevel, report.SharedNoLimit:
		if p.Object.Spec.Resources == nil {
			return
		}
		f.Headline = "no exclusive CPUs: resources are set on the pod, not the container"
		f.Remedies = []check.Remedy{{Summary: forExclusiveCPUs + "set equal requests and limits with whole CPUs on the container, and remove the pod-level resources.", Effect: "Newer kubelets support both together with the PodLevelResourceManagers feature gate."}}
	}
}

const forExclusiveCPUs = "For exclusive CPUs, "

func (p *podView) pinByQoSFixes(offenders []alloc.Offender) []check.Remedy {
	fixes := p.guaranteedQoSFixes(offenders)
	fixes[0].Summary = forExclusiveCPUs + strings.ToLower(fixes[0].Summary[:1]) + fixes[0].Summary[1:]
	return fixes
}

// burstableAlternative returns the command that pins a container whose request is below a limit of whole CPUs. That is no fault, so the
// command is only an alternative.
func (p *podView) burstableAlternative(container facts.Container) []check.Remedy {
	if !alloc.IsWhole(*container.Resources.Limits.Cpu()) || p.Object.Spec.Resources != nil {
		return nil
	}
	fixes := p.pinByQoSFixes(alloc.QOSOffenders(p.Object, p.Rules))
	if len(fixes[0].Steps) == 0 {
		return nil
	}
	fixes[0].Alternative = true
	return []check.Remedy{diagnosis.SharedCPUsAreFine(), fixes[0]}
}

// staticCPUPolicy enables the static policy, which needs reserved CPUs. It never reserves less than the node does now.
func (p *podView) staticCPUPolicy() change.Steps {
	settings := map[string]any{"cpuManagerPolicy": "static"}
	reserved, _ := p.Config.Reservation(corev1.ResourceList{corev1.ResourceCPU: {}}, p.Rules.Minor)
	if amount := reserved[corev1.ResourceCPU].Quantity; p.Config.ReservedSystemCPUs.IsEmpty() && amount.Value() <= 1 {
		settings["reservedSystemCPUs"], _ = p.managers.CoreToReserve()
	}
	return change.KubeletConfig(p.Node.Name, settings)
}

// sharedPoolReason returns the finding code, the explanation and the evidence for why a container has no exclusive CPUs. The code is empty
// if why is not a known reason.
func (p *podView) sharedPoolReason(container facts.Container, why alloc.NoExclusive) (report.Code, string, []report.Evidence) {
	requests := p.PodField(container.Field("spec")+".resources.requests.cpu", check.QuantityOrNone(container.Resources.Requests, corev1.ResourceCPU), "")
	text := diagnosis.WhyShared(p.Object, container.Name, p.Rules, why)
	switch why {
	case alloc.PolicyNone:
		because := p.ConfigEvidence("cpuManagerPolicy", p.Config.CPUManagerPolicy, "no container on the node gets exclusive CPUs")
		if p.ConfigErr != nil {
			state, _ := p.CPUState()
			because = p.FileEvidence(facts.CPUStatePath, "policyName", state.PolicyName, "no container on the node gets exclusive CPUs")
		}
		return report.SharedPolicyNone, text, []report.Evidence{because}
	case alloc.NotGuaranteed:
		because := []report.Evidence{p.PodField("status.qosClass", string(alloc.QOSClass(p.Object, p.Rules)), "")}
		offenders, offenderEvidence := p.describeQoSOffenders()
		if offenders != "" {
			text += " (" + offenders + ")"
		}
		because = append(because, offenderEvidence...)
		return report.SharedNotGuaranteed, text, because
	case alloc.Fractional, alloc.Uncountable:
		return report.SharedFractionalCPU, text, []report.Evidence{requests}
	case alloc.NoRequest:
		return report.SharedNoLimit, text, []report.Evidence{requests}
	case alloc.PodLevelResources:
		return report.SharedPodLevel, text, []report.Evidence{p.PodField("spec.resources", podLevelText(p.Object), "")}
	case alloc.ContainerNotGuaranteed:
		return report.SharedPodLevel, text, []report.Evidence{p.PodField("spec.resources", podLevelText(p.Object), ""), requests}
	default:
		return "", "", nil
	}
}

// sharedPoolOf returns the CPUs of a container in the shared pool, from its cgroup or else from the checkpoint's default set.
func (p *podView) sharedPoolOf(container facts.Container) (string, []report.Evidence) {
	if live, file, ok := p.LiveCPUs(container.Name); ok {
		return live, []report.Evidence{p.FileEvidence(file, "", live, "the cgroup's cpuset")}
	}
	if podPool, ok := p.AssignedCPUs(p.UID, container.Name); ok {
		return podPool.String(), p.OwnershipEvidence(container.Name)
	}
	if state, ok := p.CPUCheckpoint(); ok && state.PolicyName == "static" {
		return state.Default.String(), []report.Evidence{p.FileEvidence(facts.CPUStatePath, "defaultCpuSet", state.Default.String(), "the shared pool")}
	}
	return "", nil
}

// sidecarBreaksGuaranteed reports a container that would have exclusive CPUs if another container did not keep its pod from being
// Guaranteed. Init containers count for the QoS class.
func sidecarBreaksGuaranteed(pod *podView) []check.Finding {
	if static, known := pod.StaticCPU(); !facts.IsActivePod(pod.Object) || !static || !known {
		return nil
	}
	return pod.notGuaranteedFindings()
}

// notGuaranteedFindings reports each container that would get exclusive CPUs if other containers did not keep the pod from being
// Guaranteed. It needs only the pod's spec.
func (p *podView) notGuaranteedFindings() []check.Finding {
	if alloc.QOSClass(p.Object, p.Rules) == corev1.PodQOSGuaranteed || p.Object.Spec.Resources != nil {
		return nil
	}
	offenders := alloc.QOSOffenders(p.Object, p.Rules)
	isOffender := func(name string) bool {
		return slices.ContainsFunc(offenders, func(o alloc.Offender) bool { return o.Container == name })
	}
	var affected []string
	for _, container := range p.Containers() {
		cpu := container.Resources.Requests.Cpu()
		if !container.Init && len(container.Resources.Claims) == 0 && !isOffender(container.Name) && cpu.Sign() > 0 && alloc.IsWhole(*cpu) {
			affected = append(affected, container.Name)
		}
	}
	if len(affected) == 0 {
		return nil
	}
	var out []check.Finding
	for _, name := range affected {
		f := check.NewFinding(report.SidecarBreaksGuaranteed, report.Proven, p.Subject(name), "")
		parts, because := p.describeQoSOffenders()
		f.Because = append(f.Because, because...)
		f.Summary = fmt.Sprintf("Container %s requests whole CPUs with equal requests and limits, but gets no exclusive CPUs: the pod is %s because of %s.",
			name, alloc.QOSClass(p.Object, p.Rules), parts)
		first := offenders[0]
		f.Headline = "no exclusive CPUs: the pod is not Guaranteed because of " + cmp.Or(first.Container, "its pod-level resources")
		f.Figures = diagnosis.OffenderFigures(offenders)
		f.Remedies = p.guaranteedQoSFixes(offenders)
		if first.Limit != nil && !first.Limit.IsZero() {
			f.ShortFix = "raise requests to the limits"
		}
		out = append(out, f)
	}
	return out
}

// partialCoreIndex returns the index of a container whose CPU limit full-pcpus-only rejects in a Guaranteed pod, or -1.
func (p *podView) partialCoreIndex(containers []facts.Container) int {
	return slices.IndexFunc(containers, func(container facts.Container) bool {
		limit := container.Resources.Limits.Cpu()
		return alloc.IsWhole(*limit) && limit.Value()%int64(p.managers.CPUStep()) != 0
	})
}

// describeQoSOffenders returns text and evidence for the requests and limits that keep the pod from being Guaranteed. It lists only the
// first few, because a pod may have hundreds of containers.
func (p *podView) describeQoSOffenders() (string, []report.Evidence) {
	const maxListed = 6
	all := alloc.QOSOffenders(p.Object, p.Rules)
	var parts []string
	var because []report.Evidence
	for _, o := range all[:min(maxListed, len(all))] {
		parts = append(parts, offenderText(o))
		because = append(because, p.offenderEvidence(o))
	}
	if more := len(all) - maxListed; more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, "; "), because
}

// offenderText describes a request and limit that keep the pod from being Guaranteed.
func offenderText(o alloc.Offender) string {
	kind := "container"
	if o.Init {
		kind = "init container"
	}
	if o.Container == "" {
		return fmt.Sprintf("the pod-level resources (%s: %s)", o.Resource, diagnosis.RequestAndLimit(o))
	}
	return fmt.Sprintf("%s %s (%s: %s)", kind, o.Container, o.Resource, diagnosis.RequestAndLimit(o))
}

// offenderEvidence returns the evidence for a request and limit that keep the pod from being Guaranteed.
func (p *podView) offenderEvidence(o alloc.Offender) report.Evidence {
	field := fmt.Sprintf("spec.containers[%s].resources %s", o.Container, o.Resource)
	switch {
	case o.Container == "":
		field = fmt.Sprintf("spec.resources %s", o.Resource)
	case o.Init:
		field = fmt.Sprintf("spec.initContainers[%s].resources %s", o.Container, o.Resource)
	}
	return p.PodField(field, diagnosis.RequestAndLimit(o), "Guaranteed needs both, equal and not zero")
}

func podLevelText(pod *corev1.Pod) string {
	if pod.Spec.Resources == nil {
		return "none"
	}
	r := pod.Spec.Resources
	return fmt.Sprintf("requests cpu %s memory %s, limits cpu %s memory %s",
		check.QuantityOrNone(r.Requests, corev1.ResourceCPU), check.QuantityOrNone(r.Requests, corev1.ResourceMemory),
		check.QuantityOrNone(r.Limits, corev1.ResourceCPU), check.QuantityOrNone(r.Limits, corev1.ResourceMemory))
}

// notGuaranteedBecause names what keeps a container out of the Guaranteed class.
func notGuaranteedBecause(container facts.Container) string {
	for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU} {
		if limit := container.Resources.Limits[name]; limit.IsZero() {
			return "limits." + string(name) + " is not set"
		}
	}
	return "requests and limits differ"
}
