package diagnose

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/memory"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/units"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// specRules are the rules that need only a pod's spec.
var specRules = slices.Concat(memory.SpecRules, placement.SpecRules, units.PodRules)

// Manifests returns a report for each selected workload that the input has only as a manifest, most severe first. Of differing bare pods
// with one name, it has those that [Pod] does not report.
func Manifests(s *snapshot.Snapshot, sel workload.Selection, o Options) []report.Report {
	pods, _ := manifestPods(s)
	var out []report.Report
	reported := map[report.Subject]bool{}
	for _, pod := range pods {
		switch subject := manifestSubject(pod.Pod); {
		case !selectsManifest(sel, pod.Pod):
			continue
		case pod.isTemplate:
			out = append(out, manifestReport(s, pod, o))
		case pod.file != "" && !reported[subject]:
			reported[subject] = true
			out = append(out, barePodReports(s, pod.Pod, o)[1:]...)
		}
	}
	out = withoutSoundTemplates(out)
	if len(sel.Workloads) == 0 {
		for i := range out {
			out[i] = withUnreadWorkloads(s, out[i])
		}
	}
	slices.SortStableFunc(out, mostSevereFirst)
	return out
}

// withoutSoundTemplates drops the reports that say "no mistake" of a workload that has one in another of its templates.
func withoutSoundTemplates(reports []report.Report) []report.Report {
	subjectOf := func(r report.Report) report.Subject {
		return report.Subject{Kind: r.Findings[0].Subject.Kind, Namespace: r.Metadata.Namespace, Name: r.Metadata.Name, File: r.Metadata.File}
	}
	isSound := func(r report.Report) bool { return r.Spec != nil && r.Spec.Sound }
	hasMistake := map[report.Subject]bool{}
	for _, r := range reports {
		if !isSound(r) && len(r.Findings) > 0 {
			hasMistake[subjectOf(r)] = true
		}
	}
	return slices.DeleteFunc(reports, func(r report.Report) bool { return isSound(r) && hasMistake[subjectOf(r)] })
}

// withUnreadWorkloads makes the report of a selected manifest incomplete if a workload or NodePool of the input could not be decoded,
// because the selection may include that one too.
func withUnreadWorkloads(s *snapshot.Snapshot, r report.Report) report.Report {
	type key struct{}
	r.Incomplete = slices.Concat(r.Incomplete, s.Derived(key{}, func() []report.FailedRead { return unreadWorkloads(s) }))
	return r
}

func unreadWorkloads(s *snapshot.Snapshot) (reads []report.FailedRead) {
	for _, read := range s.FailedReads() {
		resource, _, _ := strings.Cut(path.Base(read.Path), ".")
		_, isWorkload := workload.Selectable(resource)
		if read.Reason == snapshot.ReasonUnreadable && (isWorkload || read.Path == podsFile) {
			reads = append(reads, toReportedRead(read))
		}
	}
	for _, read := range s.FailedParses() {
		if purposeOf(read) == forPools { // explain -f would otherwise have led with a mistake in that NodePool
			reads = append(reads, toReportedRead(read))
		}
	}
	_, errs := manifestPods(s)
	return append(reads, invalidTemplates(errs)...)
}

// invalidTemplates returns the errors of [manifestPods] that are about a quantity. Another error may only mean that a custom resource has a
// template of its own form.
func invalidTemplates(errs []error) (reads []report.FailedRead) {
	for _, err := range errs {
		if !errors.Is(err, intake.ErrNotAQuantity) {
			continue
		}
		gap := snapshot.Gap{Reason: snapshot.ReasonUnreadable, Detail: err.Error()}
		reads = append(reads, toReportedRead(snapshot.FailedRead{Gap: gap, Request: "read manifests"}))
	}
	return reads
}

// selectsManifest reports whether a selection includes the pod or pod template of a manifest. A manifest without a namespace matches any
// namespace, as with kubectl apply -n.
func selectsManifest(sel workload.Selection, pod *corev1.Pod) bool {
	subject := manifestSubject(pod)
	inNamespace := sel.Namespace == "" || cmp.Or(pod.Namespace, sel.Namespace) == sel.Namespace
	hasName := len(sel.Workloads) == 0 || slices.ContainsFunc(sel.Workloads, func(ref workload.Ref) bool {
		return strings.EqualFold(ref.Kind.Kind, subject.Kind) && ref.Name == subject.Name
	})
	hasLabels := sel.Labels == nil || sel.Labels.Matches(labels.Set(pod.Labels))
	return inNamespace && hasName && hasLabels && sel.FieldsAllow(pod.Namespace)
}

// manifestSubject returns the report subject for a pod from a manifest: the workload if the pod stands for its template, or else the pod.
func manifestSubject(pod *corev1.Pod) report.Subject {
	subject := report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Name == pod.Name {
		subject.Kind = owner.Kind
	}
	return subject
}

var specGap = gap.FromText(podsFile, "the input has only manifests", coverage.SpecUnchecked, "run the command against the cluster")

func hasLivePods(s *snapshot.Snapshot) bool {
	pods, _ := s.Pods()
	return slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return !snapshot.HasOnlySpec(&pod) })
}

// scanManifests adds to the scan a result for each selected pod or workload that exists only as a manifest.
// It reports whether the input has any manifests, selected or not.
func (s *scanner) scanManifests() bool {
	templates, errs := manifestPods(s.snap)
	s.invalid = append(s.invalid, invalidTemplates(errs)...)
	s.out.NotRead = UnreadFiles(s.snap)
	for _, err := range errs {
		s.gaps.AddText("manifests", err.Error(), "the checks of that workload", "")
		s.out.Pods.AtLeast = true
	}
	notes := coverage.NoteCounts{}
	for i := range templates {
		pod := templates[i].Pod
		if selectsManifest(*s.scope.Pods, pod) {
			s.out.Manifests++
			subject := manifestSubject(pod)
			r := withFile(judgeManifest(templates[i].snap, pod, s.options, false), templates[i].file)
			notes.Add(subject, r.Spec.Notes)
			s.results = append(s.results, scan.Judged{Report: r, Of: subject, Owner: s.ownerOf(pod.Labels, pod.Namespace)})
		}
	}
	s.specNotes = notes.Summary()
	if len(templates) > 0 && !hasLivePods(s.snap) {
		s.gaps.Add(specGap)
	}
	return len(templates)+len(errs) > 0
}
