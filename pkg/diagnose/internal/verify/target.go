package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Target is what a placement fix promises of each pod. Pinned can name a container, as in pinned=app.
type Target string

// Targets, each of which implies the first.
const (
	Admitted Target = "admitted"
	Pinned   Target = "pinned"
	Aligned  Target = "aligned"
)

// Reasons of a verdict about a target.
const (
	TargetReached   report.Reason = "TargetReached"
	NotPinned       report.Reason = "NotPinned"
	PlacementUnread report.Reason = "PlacementUnread"
)

func (t Target) split() (kind Target, container string) {
	name, container, _ := strings.Cut(string(t), "=")
	return Target(name), container
}

func (t Target) needsNode() bool { return t != "" && t != Admitted }

// validate returns an error unless the target is empty or applies to these pods.
func (t Target) validate(pods []corev1.Pod) error {
	kind, container := t.split()
	switch {
	case slices.Contains([]Target{"", Admitted, Pinned, Aligned}, t):
		return nil
	case kind != Pinned || container == "":
		return fmt.Errorf("--target=%q must be admitted, pinned, pinned=CONTAINER or aligned for a pod or a workload", t)
	case len(pods) > 0 && !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return facts.HasContainer(&pod, container) }):
		return fmt.Errorf("--target: the pod has no container %q", container)
	}
	return nil
}

// isContradictedBy reports whether a problem of a running pod shows that the target is not reached.
func (t Target) isContradictedBy(f check.Finding) bool {
	kind, _ := t.split()
	if f.Code.Group() != report.GroupPlacement || kind == Admitted {
		return false
	}
	losesCPUs := f.Code == report.CPUSetDrift || f.Code == report.SidecarBreaksGuaranteed
	return losesCPUs || (kind == Aligned && f.Code.Has(report.Alignment))
}

// onlyTarget reports whether the watch ends with the rollout, and measures no usage.
func (l *Log) onlyTarget() bool { return l.Target != "" && l.For == 0 }

// counts reports whether a finding keeps a pod from being fixed. The other problems are only listed.
func (l *Log) counts(f check.Finding) bool {
	if l.onlyTarget() || (l.Target != "" && f.Code.Group() == report.GroupPlacement) {
		return IsProblem(f) && l.Target.isContradictedBy(f)
	}
	return IsProblem(f) && !l.isEarlierEviction(f)
}

// judgeTarget ends the watch once all pods are Ready. Their nodes are read after that, for [Verdict.ApplyFindings].
func (v *Verdict) judgeTarget() {
	l := v.log
	v.Needed = 0
	serves := func(p *Pod) bool { return p.Live && (p.Ready || l.Rollout.Batch) }
	if !l.Rollout.Done || !slices.ContainsFunc(l.podsByRevision(true), serves) {
		v.judgeRollout()
		v.endIfPodsVanish()
		return
	}
	v.State = report.StateFixed
	v.Reason = TargetReached
	v.Final = true
}

// placed is what the nodes showed of the new pods.
type placed struct {
	// cpus describes the exclusive CPUs of the first pod that has some.
	cpus       string
	because    []report.Evidence
	confidence report.Confidence
	// pods were examined, and pinned of them have exclusive CPUs.
	pods, pinned int
}

func (p *placed) add(pod *facts.Pod, containers []kubelet.Pinned) {
	p.pods++
	if len(containers) == 0 {
		return
	}
	p.pinned++
	var cpus cpuset.Set
	for _, container := range containers {
		cpus = cpus.Union(container.CPUs)
		p.because = append(p.because, container.Because...)
		if container.Confidence != report.Proven {
			p.confidence = container.Confidence
		}
	}
	text := fmt.Sprintf("exclusive %s %s", check.Noun(cpus.Size(), "CPU"), cpus)
	if nodes := pod.NUMANodesOf(cpus); len(nodes) > 0 {
		text += " on NUMA " + facts.FormatIDList(nodes)
	}
	p.cpus = cmp.Or(p.cpus, text)
}

func (p *placed) text() string {
	if p.pinned > 1 {
		return fmt.Sprintf("%s, and %s pinned", p.cpus, check.Plural(p.pinned-1, "more pod"))
	}
	return p.cpus
}

// checkPlacement records a pod's exclusive CPUs, and reports whether they fail the verdict. What was not read keeps it open.
func (v *Verdict) checkPlacement(pod *facts.Pod, p *Pod) bool {
	kind, container := v.log.Target.split()
	isAsked := func(name string) bool { return container == "" || name == container }
	pinned := slices.DeleteFunc(kubelet.PinnedContainers(pod), func(other kubelet.Pinned) bool { return !isAsked(other.Name) })
	v.placed.add(pod, pinned)
	if !v.log.Target.needsNode() {
		return false
	}
	hasDevices := kubelet.RequestsExtendedResources(pod.Object) || len(pod.Object.Spec.ResourceClaims) > 0
	if len(pinned) == 0 && (kind == Pinned || !hasDevices) && sharesCPUs(pod, isAsked) {
		v.fail(NotPinned, p, p.Container(container))
		v.State = report.StateFailing // no earlier placement is known, so it is not worse
		return true
	}
	unread := len(pinned) == 0 && (kind == Pinned || !sharesCPUs(pod, isAsked))
	if kind == Aligned {
		_, err := pod.Topology()
		unread = unread || err != nil || len(kubelet.UnreadAllocations(pod)) > 0
	}
	if unread && v.State == report.StateFixed {
		v.State = report.StateTooEarly
		v.Reason = PlacementUnread
		v.Pod = p
	}
	return false
}

// sharesCPUs reports whether the data show that the containers in question, for which no exclusive CPUs were found, have none.
func sharesCPUs(pod *facts.Pod, isAsked func(container string) bool) bool {
	if _, read := pod.CPUCheckpoint(); read {
		return true
	}
	static, known := pod.StaticCPU()
	return len(pod.Object.Spec.ResourceClaims) == 0 && !slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
		return isAsked(container.Name) && kubelet.SharedBecause(pod.Object, container.Name, pod.Rules, static || !known) == ""
	})
}

// notPinnedFinding has the command that gives the pod exclusive CPUs, or else leads to placement, which lists all that the pod lacks.
func (v *Verdict) notPinnedFinding(pod *facts.Pod, findings []check.Finding) check.Finding {
	f := v.newFinding(report.SharedFractionalCPU, report.Proven)
	if alloc.QOSClass(pod.Object, pod.Rules) != corev1.PodQOSGuaranteed {
		f.Code = report.SharedNotGuaranteed
	}
	f.Remedies = []check.Remedy{check.Next("See what it needs for exclusive CPUs.", change.Plugin("placement", "pod/"+v.Pod.Name, "-n", v.log.Ref.Namespace))}
	if i := slices.IndexFunc(findings, func(other check.Finding) bool {
		return other.Code.Has(report.Unpinned) && cmp.Or(f.Subject.Container, other.Subject.Container) == other.Subject.Container
	}); i >= 0 {
		f.Code = findings[i].Code
		f.Figures = []report.Figure{report.FigureCause.Row(check.HeadlineOf(findings[i]))}
		f.Because = slices.Concat(findings[i].Because, f.Because)
		if pin, ok := diagnosis.PinningFix(findings[i].Remedies); ok {
			pin.Alternative = false
			f.Remedies = []check.Remedy{pin}
		}
	}
	f.Severity = report.Warning
	f.Role = report.RoleCause
	return f
}

// targetConclusion says of how many pods the target is known.
func (v *Verdict) targetConclusion() string {
	kind, _ := v.log.Target.split()
	switch wanted := int(v.log.Rollout.Wanted); {
	case kind != Admitted && v.placed.pods < wanted:
		return fmt.Sprintf("The %d pods that were read are %s, of %d.", v.placed.pods, kind, wanted)
	case wanted > 1:
		return fmt.Sprintf("All %d pods are %s.", wanted, kind)
	}
	return fmt.Sprintf("The pod is %s.", kind)
}

func (v *Verdict) targetConfidence() report.Confidence {
	if v.log.Target != Admitted && v.placed.pods < int(v.log.Rollout.Wanted) {
		return report.Likely
	}
	return cmp.Or(v.placed.confidence, report.Proven)
}

// placedFigure names the exclusive CPUs, unless the headline does.
func (v *Verdict) placedFigure() []report.Figure {
	if v.placed.cpus == "" || v.Reason == TargetReached {
		return nil
	}
	return []report.Figure{{Name: "CPUs", Label: screen.CPU, Text: v.placed.text()}}
}

// MarkShown marks the findings whose CPUs the verdict names.
func MarkShown(findings []check.Finding) {
	for i, f := range findings {
		findings[i].Repeats = f.Repeats || f.Code == report.ExclusiveCPUs
	}
}
