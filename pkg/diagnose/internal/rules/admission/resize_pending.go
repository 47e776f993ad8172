package admission

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// resizeDeferred reports a resize that waits for capacity.
func (p *podView) resizeDeferred(cond corev1.PodCondition, rule resizeRule) check.Finding {
	changes := p.resizeChanges()
	f := check.NewFinding(report.ResizePending, report.Proven, p.Subject(changes.container()),
		fmt.Sprintf("The resize %sis pending (%s): %s.", changes.text(), cmp.Or(cond.Reason, "no reason given"), strings.TrimSuffix(rule.why, ".")))
	if kept := changes.kept(); kept != "" {
		f.Summary += " Until the kubelet accepts it, the pod keeps its allocated resources: " + kept + "."
	}
	f.Because = append(f.Because, p.conditionEvidence(cond, "the kubelet's message"))
	f.Because = append(f.Because, p.generationEvidence(cond)...)
	f.Because = append(f.Because, changes.evidence(p)...)
	f.Because = append(f.Because, rule.evidence...)
	f.Arithmetic = rule.arithmetic
	f.Reason = corev1.PodReasonDeferred
	f.Key = rule.key
	f.Headline = "resize pending: " + rule.headline
	f.Figures = changes.figures()
	f.Remedies = rule.remedies
	return f
}

// oldResizeStatus converts status.resize, which kubelets before 1.33 set, into the condition that later ones set. The message is derived
// from the node's allocatable resources.
func (p *podView) oldResizeStatus() (corev1.PodCondition, bool) {
	status := p.Object.Status.Resize //nolint:staticcheck // older kubelets set only this deprecated field
	cond := corev1.PodCondition{Type: "resize", Status: corev1.ConditionTrue, Reason: string(status)}
	if status != corev1.PodResizeStatusInfeasible && status != corev1.PodResizeStatusDeferred {
		return cond, false
	}
	if p.Node.Object == nil {
		return cond, true
	}
	requests := p.managers.CountedRequests(podWithoutStatus(p.Object))
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		requested := check.CountedAmount(name, requests[name])
		allocatable := check.CountedAmount(name, p.Node.Object.Status.Allocatable[name])
		used := p.host.requestedByOthers(name, p.Object)
		if requested > allocatable || (status == corev1.PodResizeStatusDeferred && requested > allocatable-used) {
			cond.Message = fmt.Sprintf("Node didn't have enough resource: %s, requested: %d, used: %d, capacity: %d", name, requested, used, allocatable)
			return cond, true
		}
	}
	cond.Message = "kubelets before 1.33 report no reason"
	if static, _ := p.StaticCPU(); static && status == corev1.PodResizeStatusInfeasible && alloc.QOSClass(p.Object, p.Rules) == corev1.PodQOSGuaranteed {
		cond.Message = "Resize is infeasible for Guaranteed Pods alongside CPU Manager static policy"
	}
	return cond, true
}

// podWithoutStatus returns a copy of pod without its status, so that only the resources in its spec count.
func podWithoutStatus(pod *corev1.Pod) *corev1.Pod {
	p := pod.DeepCopy()
	p.Status = corev1.PodStatus{}
	return p
}

// resizeInProgress reports a resize that the kubelet has accepted, but has not yet applied to the cgroups or has failed to apply. It names
// the files that still differ.
func (p *podView) resizeInProgress(cond corev1.PodCondition) check.Finding {
	outdated := p.outdatedFiles()
	subject := soleContainerOf(outdated)
	f := check.NewFinding(report.ResizePending, report.Proven, p.Subject(subject), "")
	f.Reason = "InProgress"
	switch {
	case cond.Reason == corev1.PodReasonError:
		f.Summary = "The kubelet accepted the resize but failed to apply it: " + strings.TrimSuffix(check.Clip(cond.Message), ".") + ". The kubelet retries"
		f.Reason = corev1.PodReasonError
		if resizeErrors.Is(cond.Message, limitBelowUsage) {
			f.Reason = limitBelowUsage
		}
		f.Remedies = resizeErrorFixes(f.Reason)
	case len(outdated) == 0 && p.GroupsErr != nil:
		f.Summary = "The resize is in progress; the cgroups were not read, so its progress is unknown"
		f.Cap(report.Likely)
	case len(outdated) == 0:
		f.Summary = "The resize is applied in every cgroup file that was read; only the runtime's status update or a container restart is outstanding"
	default:
		f.Summary = "The resize is in progress"
	}
	if len(outdated) > 0 {
		var parts []string
		for _, file := range outdated {
			parts = append(parts, fmt.Sprintf("%s of %s is %q and should be %s", file.file, file.owner, file.actual, file.expected))
		}
		f.Summary += "; not yet applied: " + strings.Join(parts, ", ")
	}
	f.Summary += "."
	f.Because = append(f.Because, p.conditionEvidence(cond, "granted"))
	f.Because = append(f.Because, p.generationEvidence(cond)...)
	p.addOutdatedFileEvidence(&f, outdated)
	f.Headline = "the resize was accepted and is still in progress"
	if cond.Reason == corev1.PodReasonError {
		f.Headline = "the resize was accepted, but applying it fails"
		f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(cond.Message))}
	}
	p.explainStuckOldResize(&f, cond, outdated)
	if len(f.Remedies) == 0 {
		f.Remedies = []check.Remedy{{Action: report.ActionWait, Summary: "The resize is under way. The kubelet resizes memory before CPU, the pod's cgroup first when growing and the containers first when shrinking."}}
	}
	return f
}

// addOutdatedFileEvidence adds to f the content of each outdated file, and the calculation of the value that it should have.
func (p *podView) addOutdatedFileEvidence(f *check.Finding, outdated []outdatedFile) {
	for _, file := range outdated {
		f.Because = append(f.Because, p.FileEvidence(file.group.File(file.file), "", file.actual, file.owner+" should have "+file.expected))
		if file.arithmetic != "" {
			if f.Arithmetic != "" {
				f.Arithmetic += "; "
			}
			f.Arithmetic += file.arithmetic
		}
	}
}

// explainStuckOldResize adds to f why a kubelet before 1.33 does not complete a resize, unless f already has a fix. The condition type
// "resize" marks such a kubelet: it stands for the deprecated field status.resize.
func (p *podView) explainStuckOldResize(f *check.Finding, cond corev1.PodCondition, outdated []outdatedFile) {
	if container, currentLimit, ok := p.pendingMemoryDecrease(); ok && cond.Type == "resize" && len(f.Remedies) == 0 {
		f.Cap(report.Likely)
		f.Headline = fmt.Sprintf("%s keeps its %s memory limit: usage is above the new limit", container.Name, currentLimit.String())
		f.Summary += fmt.Sprintf(" The kubelet does not lower a memory limit below current usage: the limit of container %s is still %s, and the desired limit is %s.", container.Name, currentLimit.String(), container.Resources.Limits.Memory().String())
		f.Because = append(f.Because, p.PodField(container.Field("status")+".resources.limits[memory]", currentLimit.String(), "the current limit"))
		f.Reason = limitBelowUsage
		f.Remedies = resizeErrorFixes(limitBelowUsage)
	}
	if cond.Type == "resize" && len(f.Remedies) == 0 && len(outdated) == 0 {
		f.Headline = "the resize was accepted, but the kubelet does not complete it"
		f.Summary += " Before 1.33, a resize can stay in progress forever if only requests change or a limit is missing, because the runtime does not report requests."
		f.Remedies = []check.Remedy{{Summary: "Recreate the pod with the new resources. Before 1.33, a resize can get stuck if only requests change or a limit is missing."}, check.Instead("To resize in place, upgrade the kubelet.").With(nodefix.UpgradeKubelet(p.Node.Name))}
	}
}

// soleContainerOf returns the container that all the files belong to, or "" if they do not belong to a single container.
func soleContainerOf(outdated []outdatedFile) string {
	var subject string
	for i, file := range outdated {
		subject = file.container
		if i > 0 && outdated[0].container != file.container {
			subject = ""
			break
		}
	}
	return subject
}

// pendingMemoryDecrease returns a container whose current memory limit is still above the one in its spec.
func (p *podView) pendingMemoryDecrease() (container facts.Container, current resource.Quantity, ok bool) {
	for _, containerFacts := range p.Containers() {
		if containerFacts.Status == nil || containerFacts.Status.Resources == nil {
			continue
		}
		current := containerFacts.Status.Resources.Limits.Memory()
		desired := containerFacts.Resources.Limits.Memory()
		if !desired.IsZero() && current.Cmp(*desired) > 0 {
			return containerFacts, *current, true
		}
	}
	return facts.Container{}, resource.Quantity{}, false
}

const limitBelowUsage report.Reason = "MemoryLimitBelowUsage"

var resizeErrors = signatures.Load("resize-errors")

func resizeErrorFixes(reason report.Reason) []check.Remedy {
	if reason == limitBelowUsage {
		return []check.Remedy{{
			Summary: "Set a limit above the container's memory usage.",
			Effect:  "The kubelet does not set a limit below memory.current, which includes page cache. Cache alone can block the resize.",
		}, check.Instead("To get the lower limit, recreate the pod.")}
	}
	return []check.Remedy{{Action: report.ActionNext, Summary: "Look for the failed write in the kubelet and runtime logs."}, check.Instead("Recreate the pod with the new resources.")}
}

// outdatedFile is a cgroup file whose value does not match the allocated resources.
type outdatedFile struct {
	group            cgroup.Group
	owner            string
	container        string
	file             string
	actual, expected string
	arithmetic       string
}

// outdatedFiles returns the cgroup files whose values do not match the allocated resources.
func (p *podView) outdatedFiles() []outdatedFile {
	if p.GroupsErr != nil {
		return nil
	}
	var out []outdatedFile
	collect := func(g cgroup.Group, owner, container string, files func(cgroup.Settings) []cgroup.FileValues) {
		var expected []cgroup.FileValues
		for _, s := range p.QuotaViews() {
			expected = facts.MergeFileValues(expected, files(s))
		}
		for _, want := range expected {
			if !slices.Contains([]string{"cpu.max", "cpu.weight", "memory.max"}, want.File) {
				continue
			}
			actual, err := g.Text(want.File)
			if _, ok := want.Accepts(actual); err != nil || ok || len(want.Accept) == 0 {
				continue
			}
			out = append(out, outdatedFile{group: g, owner: owner, container: container, file: want.File, actual: actual, expected: diagnosis.FormatAcceptedValues(want.Accept), arithmetic: want.Accept[0].Arithmetic})
		}
	}
	view := cgroup.Allocated
	collect(p.Groups.Pod, "the pod's cgroup", "", func(s cgroup.Settings) []cgroup.FileValues { return cgroup.PodValues(p.Object, view, s) })
	for _, container := range p.Containers() {
		if g, ok := p.ContainerGroup(container.Name); ok {
			collect(g, "container "+container.Name, container.Name, func(s cgroup.Settings) []cgroup.FileValues {
				values, _ := cgroup.ContainerValues(p.Object, container.Name, view, s)
				return values
			})
		}
	}
	return out
}

// resizeNotObserved reports a spec whose requests differ from the allocated ones, if no condition shows that the kubelet has seen the
// change.
func (p *podView) resizeNotObserved() []check.Finding {
	var changes resizeChanges
	for _, ch := range p.resizeChanges() {
		if ch.list == "requests" { // the limits in the status come from the runtime, not from the kubelet's allocation
			changes = append(changes, ch)
		}
	}
	if len(changes) == 0 {
		return nil
	}
	f := check.NewFinding(report.ResizePending, report.Likely, p.Subject(changes.container()),
		fmt.Sprintf("The resize %sis not accepted, and no condition gives a reason. The kubelet has not processed it yet, or its InPlacePodVerticalScaling feature gate is off.", changes.text()))
	f.Reason = "NotObserved"
	f.Because = changes.evidence(p)
	if seen := p.Object.Status.ObservedGeneration; seen != 0 && seen < p.Object.Generation {
		f.Because = append(f.Because, p.PodField("status.observedGeneration", fmt.Sprint(seen), fmt.Sprintf("the spec is at generation %d", p.Object.Generation)))
	}
	f.Remedies = []check.Remedy{{Action: report.ActionWait, Summary: "The kubelet usually answers within a minute. If it does not, check that the kubelet responds."}}
	return []check.Finding{f}
}
