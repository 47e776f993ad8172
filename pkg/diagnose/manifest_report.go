package diagnose

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// manifestReport builds the report for a pod or template that exists only as a manifest, with the rules that need only its spec.
func manifestReport(input *snapshot.Snapshot, pod manifestPod, o Options) report.Report {
	if r, found := pastedCgroupReport(pod.snap, pod.Pod, o); found {
		return r
	}
	r := withFile(judgeManifest(pod.snap, pod.Pod, o, true), pod.file)
	r.Incomplete = readDependencies{onlyManifests: true}.appendRelevantReads(nil, input.FailedReads())
	return r
}

// judgeManifest is [manifestReport] with an optional explanation of the spec. A scan needs only its notes.
func judgeManifest(s *snapshot.Snapshot, pod *corev1.Pod, o Options, explain bool) report.Report {
	podFacts := facts.NewPod(facts.NewNode(s, "", o.At), pod)
	podFacts.Only = o.Container
	subject := manifestSubject(pod)
	created := coverage.AsCreated(podFacts)
	found := mistakesInSpec(podFacts, created)
	isProblem := func(f check.Finding) bool { return f.Severity != report.Info }
	if !slices.ContainsFunc(found, isProblem) {
		found = append(found, coverage.SpecOnly(podFacts))
	}
	for i := range found {
		found[i].Subject.Kind = subject.Kind
	}
	var spec *screen.Spec
	q := questionOf(s, found)
	q.Tiers = func(r check.Ranking) []check.Tier { return podTiers(r, false) }
	q.Describe = func(_ []check.Finding, _ int, d *check.Draft) {
		d.SubjectText = fragmentSubjectText(podFacts, d.Subject, d.SubjectText)
		d.Unread = coverage.SpecUnchecked
		if explain {
			spec = coverage.ExplainSpec(podFacts, d)
		}
		askForPod(podFacts, d)
	}
	findings, answer := q.Answer()
	for i := range findings {
		for j := range findings[i].Because {
			findings[i].Because[j].Source = "file:" + subject.Kind + "/" + subject.Name
		}
	}
	r := brief.Add(withoutPlaceholderNames(report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: pod.Name},
		ObservedAt: metav1.NewTime(podFacts.At),
		Answer:     answer,
		Findings:   check.Output(findings),
		Gaps:       []report.Gap{specGap},
		Spec:       spec,
	}))
	if !explain {
		r.Spec = &screen.Spec{Notes: coverage.SpecNotes(podFacts, created)}
	}
	return r
}

// mistakesInSpec returns the mistakes of a manifest. created is the pod that [coverage.AsCreated] has made of it.
func mistakesInSpec(manifest, created *facts.Pod) []check.Finding {
	found := check.Apply(specRules, created)
	if manifest.Only != "" {
		found = check.FilterByContainer(found, manifest.Only)
	}
	return slices.Concat(coverage.WithInvalidSpec(manifest, created, found), coverage.BlockingPDBs(manifest), coverage.HPALacksRequest(created, manifestSubject(manifest.Object)))
}

// SummarizeManifests returns the reports of manifests as a person reads them. A mistake is shown once for all workloads that share it, and
// the workloads without one become a single report with a table. omitted counts the workloads of the mistakes beyond maxMistakes.
func SummarizeManifests(reports []report.Report, maxMistakes int) (summary []report.Report, omitted int) {
	var sound []report.Report
	sharers := map[string][]string{}
	for _, r := range reports {
		if r.Spec != nil && r.Spec.Sound {
			sound = append(sound, r)
			continue
		}
		key := mistakeKey(r)
		switch others, known := sharers[key]; {
		case known && key != "":
			sharers[key] = append(others, manifestName(r))
		case len(summary) < maxMistakes:
			sharers[key] = nil
			summary = append(summary, r)
		default:
			omitted++
		}
	}
	for i, r := range summary {
		summary[i] = brief.WithSameMistake(r, sharers[mistakeKey(r)])
	}
	switch {
	case len(sound) <= 1:
		return append(summary, sound...), omitted
	case len(summary) > 0:
		return append(summary, overviewOf(sound, check.Plural(len(sound), "other workload"))), omitted
	}
	return []report.Report{overviewOf(sound, check.Plural(len(sound), "workload"))}, omitted
}

// mistakeKey is equal for manifests with the same mistakes in the same values. It is "" for a report that names no mistake.
func mistakeKey(r report.Report) (key string) {
	if r.Spec == nil {
		return ""
	}
	for _, f := range r.Findings {
		if f.Code.Has(report.Coverage) {
			continue
		}
		key += fmt.Sprintf("%q %q", f.Code, f.Reason)
		for _, evidence := range f.Because {
			_, field, _ := strings.Cut(evidence.Field, "]") // without the container
			key += fmt.Sprintf(" %q %q", field, evidence.Value)
		}
	}
	return key
}

func manifestName(r report.Report) string {
	name := r.Spec.Argument
	if r.Metadata.Namespace != "" {
		name += " -n " + r.Metadata.Namespace
	}
	if r.Metadata.File != "" {
		name += " of " + r.Metadata.File
	}
	return name
}

func overviewOf(sound []report.Report, subject string) report.Report {
	r := report.Report{APIVersion: report.APIVersion, Kind: report.PodReport, Metadata: report.Metadata{Name: subject}, Gaps: []report.Gap{specGap}, Incomplete: sound[0].Incomplete}
	findings, answer := check.Question{
		Run: func() []check.Finding { return []check.Finding{coverage.SoundSpecs()} },
		Describe: func(_ []check.Finding, _ int, d *check.Draft) {
			d.SubjectText = subject
			r.Spec = coverage.DescribeSoundSpecs(sound, d)
		},
	}.Answer()
	r.Findings = check.Output(findings)
	r.Answer = answer
	return brief.Add(r)
}
