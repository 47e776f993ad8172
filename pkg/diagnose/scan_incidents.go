package diagnose

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/past"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file finds the incidents of a scan's period. It counts them over all pods of a workload, and explains the pod that had each last.

// scanPeriod returns the incidents of the selected workloads, or nil without a period.
func (s *scanner) scanPeriod() (found []scan.Incident) {
	if s.out.Period == nil {
		return nil
	}
	if s.scope.Pods == nil {
		s.notePeriodGaps(nil)
		return nil
	}
	histories := s.options.History.byWorkload()
	present := map[workload.Subject][]corev1.Pod{}
	pods, _ := s.snap.Pods()
	for i := range pods {
		if subject := histories.Of(nameOf(&pods[i])); histories.parts[subject] != nil {
			present[subject] = append(present[subject], pods[i])
		}
	}
	for _, subject := range slices.SortedFunc(maps.Keys(histories.parts), workload.Subject.Compare) {
		if podLabels, isSelected := s.selectedLabels(subject, present[subject]); isSelected {
			recalled := recalledWorkload{s, subject, s.ownerOf(podLabels, subject.Namespace), histories.parts[subject]}
			found = append(found, recalled.incidents(present[subject])...)
		}
	}
	s.notePeriodGaps(s.unconfirmedWorkloads(pods))
	return found
}

// selectedLabels returns the labels of a workload's pods, and whether the scan selects it. Without a pod, its template stands in.
func (s *scanner) selectedLabels(subject workload.Subject, present []corev1.Pod) (podLabels labels.Set, isSelected bool) {
	if len(present) > 0 {
		i := slices.IndexFunc(present, func(pod corev1.Pod) bool { return s.inScope(&pod) })
		return present[max(i, 0)].Labels, i >= 0
	}
	if kind, isBuiltIn := workload.Selectable(subject.Kind); isBuiltIn {
		if stored := facts.FindWorkload(s.snap, workload.Ref{Kind: kind, Namespace: subject.Namespace, Name: subject.Name}); stored != nil && stored.Template != nil {
			podLabels = stored.Template.Labels
		}
	}
	return podLabels, s.inScope(&corev1.Pod{Namespace: subject.Namespace, Labels: podLabels})
}

// unconfirmedWorkloads returns the selected workloads whose past is not known. A history that no scan has searched has only some.
func (s *scanner) unconfirmedWorkloads(pods []corev1.Pod) (subjects []workload.Subject) {
	if scanned := s.options.History.scanned; scanned != nil {
		return slices.DeleteFunc(slices.Clone(scanned.Unconfirmed), func(subject workload.Subject) bool { return !s.scope.Pods.HasNamespace(subject.Namespace) })
	}
	histories := s.options.History.byWorkload()
	for i := range pods {
		if subject := histories.Of(nameOf(&pods[i])); s.inScope(&pods[i]) && histories.parts[subject] == nil {
			subjects = append(subjects, subject)
		}
	}
	slices.SortFunc(subjects, workload.Subject.Compare)
	return slices.Compact(subjects)
}

// recalledWorkload is a workload with its history.
type recalledWorkload struct {
	*scanner
	subject workload.Subject
	owner   string
	history *prometheus.History
}

// tally is an incident whose pods are being counted.
type tally struct {
	scan.Incident
	// newest is the pod that had it last, with its own episode.
	newest        *corev1.Pod
	newestEpisode report.Episode
	isDeleted     bool
}

func (t *tally) add(pod *corev1.Pod, isDeleted bool, episode report.Episode) {
	t.Episode = t.Episode.With(episode)
	t.Judged.Pods++
	if cmp.Or(episode.Last.Compare(t.newestEpisode.Last.Time), t.newestEpisode.FullAt.Compare(episode.FullAt.Time)) >= 0 {
		t.newest = pod
		t.newestEpisode = episode
		t.isDeleted = isDeleted
	}
}

func (w recalledWorkload) incidents(present []corev1.Pod) (found []scan.Incident) {
	var tallies []*tally
	pods := slices.Concat(present, past.DeletedPods(w.history, present))
	for i := range pods {
		for _, f := range w.problemsOf(&pods[i]) {
			cause, _ := scan.CauseOf(scan.SubjectOf(w.subject), f)
			known := slices.IndexFunc(tallies, func(t *tally) bool { return t.Cause == cause })
			if known < 0 {
				known = len(tallies)
				tallies = append(tallies, &tally{Cause: cause, Severity: f.Severity})
			}
			tallies[known].add(&pods[i], i >= len(present), *f.Episode)
		}
	}
	for _, t := range tallies {
		if w.explain(t) {
			found = append(found, t.Incident)
		}
	}
	return found
}

// problemsOf returns the findings of the history that count for an incident. Each has an episode.
func (w recalledWorkload) problemsOf(pod *corev1.Pod) (problems []report.Finding) {
	node := w.cachedHost(pod.Spec.NodeName).Node
	for _, f := range past.NewPod(facts.NewPodWithoutCgroups(node, pod), w.history).Findings() {
		if f.Episode != nil && f.Category() != report.CategoryEvicted {
			problems = append(problems, f.Finding)
		}
	}
	if times := w.evictionsOf(node, pod); len(times) > 0 {
		f := check.NewFinding(report.WorkloadEvicted, report.Likely, report.Subject{}, "")
		f.Episode = new(report.EpisodeAt(report.SpanRemoved, times...))
		problems = append(problems, f.Finding)
	}
	return problems
}

// evictionsOf returns when the kubelet or a preemption removed the pods of this name. No PodDisruptionBudget limits those removals.
func (w recalledWorkload) evictionsOf(node *facts.Node, pod *corev1.Pod) (times []time.Time) {
	isForced := func(r removals.Record) bool {
		return r.Subject.Name == pod.Name && r.Subject.Namespace == pod.Namespace && r.CauseInfo().Forced && r.CauseInfo().Evicts
	}
	for _, r := range w.options.removalHistory(node).Select(isForced) {
		times = append(times, r.At.Time)
	}
	// An evicted pod can remain for long, so its status has the better time. One that had it from the start was evicted earlier.
	if end, wasEvicted := w.history.Evicted(nameOf(pod)); wasEvicted && len(times) <= 1 {
		return slices.DeleteFunc([]time.Time{end.At}, func(time.Time) bool { return !end.After.After(w.history.From) })
	}
	return times
}

// explain gives an incident the report of its newest pod. It returns false if that report lacks the problem.
func (w recalledWorkload) explain(t *tally) bool {
	var r report.Report
	if t.isDeleted {
		r = explainByHistory(w.snap, w.options, t.newest)
	} else {
		r = w.cachedHost(t.newest.Spec.NodeName).podReport(t.newest, w.options)
	}
	r.Workload = t.Cause.Workload
	t.Finding = slices.IndexFunc(r.Findings, func(f report.Finding) bool {
		cause, _ := scan.CauseOf(r.Workload, f)
		return cause == t.Cause
	})
	if t.Finding < 0 {
		return false
	}
	if scanned := w.options.History.scanned; scanned != nil && slices.Contains(scanned.Gone, w.subject) {
		gone := check.FromReport(r.Findings[t.Finding : t.Finding+1])
		gone[0].Remedies = []check.Remedy{check.NoChange("No change is needed: " + check.SubjectText(r.Workload) + " no longer exists.")}
		gone, r.Answer = questionOf(w.snap, gone).Answer()
		r.Findings = check.Output(gone)
		t.Finding = 0
	}
	t.Judged = scan.Judged{Report: r, Of: r.Workload, Pods: t.Judged.Pods, Owner: w.owner}
	return true
}
