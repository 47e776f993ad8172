package coverage

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	helper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const specProof = "pod spec; assumes the kubelet's defaults"

// ExplainSpec returns what a manifest alone shows. If no rule found a mistake, it also makes the draft say what the spec becomes.
func ExplainSpec(manifest *facts.Pod, d *check.Draft) *screen.Spec {
	pod, defaulted := withDefaults(manifest)
	qos := alloc.QOSClass(pod.Object, pod.Rules)
	spec := &screen.Spec{
		Argument: argumentOf(d.Subject), QOSClass: string(qos), RequestsNothing: qos == corev1.PodQOSBestEffort,
		CPU: requestAndLimit(pod, corev1.ResourceCPU), Memory: requestAndLimit(pod, corev1.ResourceMemory),
		Notes: specNotes(pod, qos, defaulted),
	}
	if d.Reason == check.ReasonNotChecked && IsExcerpt(manifest.Object) {
		explainExcerpt(manifest, spec, d)
	}
	if d.Reason != reasonSpecOnly || pod.Unseen(fragment.OtherContainers) {
		return spec
	}
	d.Figures = onlyInWide(d.Figures)
	d.Headline = spec.QOSClass + "; no mistake in the spec"
	explained := slices.DeleteFunc(slices.Clone(spec.Notes), func(note screen.SpecNote) bool { return note.Long == "" })
	maxLines := maxSpecLines - max(len(explained)-1, 0)
	if requests := requestsText(pod); requests != "" {
		const requestsLines = 3
		maxLines -= requestsLines
		d.Figures = append(d.Figures, report.Figure{Name: "requests", Label: screen.Requests, Text: requests})
	}
	d.Table = specTable(pod, maxLines)
	spec.Table = d.Table.First(maxLines)
	d.Proof = specProof
	spec.Sound = true
	spec.Next = screen.Row{Label: screen.Next, Text: "Only a running pod shows whether these sizes are enough.", Command: explainCommand(d.Subject)}
	if spec.RequestsNothing {
		spec.Next.Text = "Only a running pod shows what it should request."
	}
	return spec
}

// explainExcerpt shows what the amounts in a part of a spec become.
func explainExcerpt(excerpt *facts.Pod, spec *screen.Spec, d *check.Draft) {
	const linesOfNextAndMissing = 4
	table := specTable(excerpt, maxSpecLines-linesOfNextAndMissing)
	if len(table.Rows) == 0 {
		return
	}
	d.Figures = onlyInWide(d.Figures)
	d.Table = table
	d.Proof = specProof
	spec.Table = table.First(table.MaxLines)
}

func onlyInWide(figures []report.Figure) []report.Figure {
	figures = slices.Clone(figures)
	for i := range figures {
		figures[i].Wide = true
	}
	return figures
}

// SpecNotes returns the notes of a manifest, given also the pod that [AsCreated] has made of it.
func SpecNotes(manifest, created *facts.Pod) []screen.SpecNote {
	if manifest.Unseen(fragment.OtherContainers) { // what it lacks may only be left out
		return nil
	}
	return specNotes(created, alloc.QOSClass(created.Object, created.Rules), created != manifest)
}

// AsCreated returns the pod of a manifest with the defaults of the input's LimitRanges.
func AsCreated(manifest *facts.Pod) *facts.Pod {
	if ranges, _ := manifest.Snap.LimitRanges(); len(ranges) == 0 {
		return manifest
	}
	if pod, defaulted := withDefaults(manifest); defaulted {
		return pod
	}
	return manifest
}

// withDefaults returns the pod as the API server would store it, and reports whether the input's LimitRanges change it.
func withDefaults(pod *facts.Pod) (*facts.Pod, bool) {
	ranges := limitRangesOf(pod)
	admitted := pod.Object.DeepCopy()
	policy.ApplyDefaults(admitted, ranges)
	defaulted := facts.NewPod(pod.Node, kubelet.WithAPIDefaults(admitted, pod.Rules))
	defaulted.Only = pod.Only
	return defaulted, len(ranges) > 0 && !equality.Semantic.DeepEqual(admitted.Spec, pod.Object.Spec)
}

// limitRangesOf returns the input's LimitRanges for a pod. The snapshot has one without a namespace only if it is of the pod's folder.
func limitRangesOf(pod *facts.Pod) (ranges []corev1.LimitRange) {
	all, _ := pod.Snap.LimitRanges()
	for i := range all {
		if all[i].Namespace == pod.Object.Namespace {
			ranges = append(ranges, storedLimitRange(&all[i]))
		}
	}
	return ranges
}

// storedLimitRange returns a LimitRange with the defaults that the API server derives from its other fields.
func storedLimitRange(written *corev1.LimitRange) corev1.LimitRange {
	stored := *written.DeepCopy()
	for i := range stored.Spec.Limits {
		item := &stored.Spec.Limits[i]
		item.Default = facts.MergeResourceLists(item.Max, item.Default)
		item.DefaultRequest = facts.MergeResourceLists(facts.MergeResourceLists(item.Min, item.Default), item.DefaultRequest)
	}
	return stored
}

func argumentOf(subject report.Subject) string {
	if kind, builtIn := workload.Selectable(subject.Kind); builtIn {
		return workload.Ref{Kind: kind, Name: subject.Name}.Argument()
	}
	return strings.ToLower(subject.Kind) + "/" + subject.Name
}

// explainCommand returns the command that asks the cluster about a manifest's workload, or "" if it has no name.
func explainCommand(subject report.Subject) string {
	if fragment.IsUnknown(subject.Name) {
		return ""
	}
	command := change.Plugin("explain", argumentOf(subject))
	if subject.Namespace != "" && !fragment.IsUnknown(subject.Namespace) {
		command = command.Flags("-n", subject.Namespace)
	}
	return command.String()
}

// requestAndLimit formats the request that the scheduler counts for a pod, and the limit of its long-running containers.
func requestAndLimit(pod *facts.Pod, name corev1.ResourceName) string {
	request := helper.PodRequests(pod.Object, helper.PodResourcesOptions{})[name]
	var limit resource.Quantity
	if isLimited(pod, name) {
		limit = cgroup.SumOfLimits(pod.Object, helper.PodResourcesOptions{})[name]
	}
	return cmp.Or(formatAmount(name, request), "-") + "/" + cmp.Or(formatAmount(name, limit), "-")
}

// isLimited reports whether a limit applies to each long-running container.
func isLimited(pod *facts.Pod, name corev1.ResourceName) bool {
	ofPod := facts.PodLevelResources(&pod.Object.Spec).Limits[name]
	return !ofPod.IsZero() || !slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
		own := container.Resources.Limits[name]
		return keepsRunning(container) && own.IsZero()
	})
}

func keepsRunning(container facts.Container) bool { return !container.Init || container.Sidecar }

// formatAmount returns "" for zero. It rounds a size that has no short form, such as a sum of M and Mi.
func formatAmount(name corev1.ResourceName, amount resource.Quantity) string {
	switch text := amount.String(); {
	case amount.IsZero():
		return ""
	case name == corev1.ResourceMemory && amount.Sign() > 0 && len(text) > len("10240Mi"):
		return memsize.FormatSize(uint64(amount.Value()))
	default:
		return check.PlainAmount(name, text)
	}
}
