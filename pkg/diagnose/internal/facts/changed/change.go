package changed

import (
	"cmp"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Change is how the template of a failing pod differs from its baseline.
type Change struct {
	// Step has the baseline, the pod's revision, and the time of the first rollout between them.
	Step
	Workload *facts.Workload
	Failure  Failure
	// Fields are sorted by how much they bear on the failure. If there are none, a value changed that was not read.
	Fields []facts.Difference
	// ToPresent are the fields in which the workload's present template differs from the baseline.
	ToPresent []facts.Difference
	// Writer is the field manager of Fields, or "".
	Writer string
	// Older is how the baseline's pods fare.
	Older Fare
	// Reversible is set if those pods are well, and a return to their template would give the failing pod their limit.
	Reversible bool
	// rollouts counts the changes since the baseline, without restarts.
	rollouts int
}

// Before returns the change that preceded a pod's failure. There is none for a first revision, for a failure that the older pods share, or
// if only annotations differ. A change that is not recent counts only while the baseline's pods are well.
//
// The baseline is the newest older revision with well pods, or else with Ready ones, or else the previous one that is more than a restart.
func Before(pod *facts.Pod, failure Failure) (Change, bool) {
	h := historyOfPod(pod)
	own := h.indexOf(pod.Object)
	if own < 0 || h.Revisions[own].CompletedJobs() > 0 || h.isOvertaken(own, failure) {
		return Change{}, false
	}
	to := h.Revisions[own]
	older := h.Revisions[own+1:]
	fares := make([]Fare, len(older))
	for i := range older {
		fares[i] = h.fareOf(older[i], h.since(own+i), failure, pod.At)
	}
	differs := func(i int) bool { return !Between(older[i], to).OnlyMetadata() }
	i := Baseline(older, func(i int) bool { return fares[i].Well > 0 }, func(i int) bool { return fares[i].ready > 0 }, differs)
	if i < 0 || fares[i].shared || !differs(i) {
		return Change{}, false
	}
	c := Change{Step: Step{From: older[i], To: to}, Workload: h.Workload, Failure: failure, Older: fares[i]}
	c.At, c.rollouts = h.rolloutsBetween(own+1+i, own)
	if c.Older.Well == 0 && pod.At.Sub(c.At) >= Recent {
		return Change{}, false
	}
	latest, _ := h.Latest()
	c.Fields = failure.byRelevance(Fields(c.From, to))
	c.ToPresent = failure.byRelevance(Fields(c.From, latest))
	c.Writer = h.Writer(to, c.Fields)
	_, isUndone := Undone(pod, failure)
	isBelowTemplate := failure.limitIn(&pod.Object.Spec) < failure.limitIn(h.Workload.Spec)
	c.Reversible = c.Older.Well > 0 && !isUndone && !isBelowTemplate && !h.limitComesFromElsewhere(pod, c.Step, failure)
	return c, true
}

// Undone returns the earlier revision to which the workload has gone back from that of a failing pod, if its pods are well.
func Undone(pod *facts.Pod, failure Failure) (facts.Revision, bool) {
	h := historyOfPod(pod)
	own := h.indexOf(pod.Object)
	if own < 0 {
		return facts.Revision{}, false
	}
	present := h.indexOfPresent()
	if present < 0 || present == own {
		return facts.Revision{}, false
	}
	step := Step{From: h.Revisions[present], To: h.Revisions[own], At: h.since(own)}
	diff := Between(step.From, step.To)
	// Until the controller has reused a revision, only the fields that were read show a return to it.
	allFieldsWereRead := len(diff.Fields) == len(facts.PodSpecDifferences(step.From.Spec, step.To.Spec))
	ranEarlier := slices.ContainsFunc(step.From.Jobs, func(job *batchv1.Job) bool { return job.CreationTimestamp.Time.Before(step.At) })
	wentBack := (present < own && (step.From.Reused || ranEarlier)) || (present > own && allFieldsWereRead)
	if !wentBack || diff.OnlyMetadata() || step.To.CompletedJobs() > 0 || h.limitComesFromElsewhere(pod, step, failure) {
		return facts.Revision{}, false
	}
	return step.From, h.fareOf(step.From, step.At, failure, pod.At).Well > 0
}

// isOvertaken reports whether a newer revision has reverted the one at index own, or has pods that work.
func (h History) isOvertaken(own int, failure Failure) bool {
	works := func(pod *corev1.Pod) bool {
		hasFailure, _ := failure.In(pod)
		return facts.IsServing(pod) && hasFailure != facts.Yes
	}
	return slices.ContainsFunc(h.Revisions[:own], func(newer facts.Revision) bool {
		return newer.Reused || newer.CompletedJobs() > 0 || slices.ContainsFunc(h.podsOf(newer), works)
	})
}

// rolloutsBetween returns the time of the first rollout from the revision at index from to that at index to, and their number. It passes
// over restarts.
func (h History) rolloutsBetween(from, to int) (first time.Time, count int) {
	first = h.since(to)
	for i := to; i < from; i++ {
		if !Between(h.Revisions[i+1], h.Revisions[i]).OnlyMetadata() {
			first = h.since(i)
			count++
		}
	}
	return first, count
}

// limitComesFromElsewhere reports whether the failing pod's limit is below that of the well pods although their templates agree. A
// webhook, a LimitRange or a VPA has then set it.
func (h History) limitComesFromElsewhere(pod *facts.Pod, step Step, failure Failure) bool {
	own := failure.limitIn(&pod.Object.Spec)
	templatesAgree := facts.ContainerIn(step.From.Spec, failure.Container) != nil && failure.limitIn(step.From.Spec) == failure.limitIn(step.To.Spec)
	return templatesAgree && slices.ContainsFunc(h.podsOf(step.From), func(older *corev1.Pod) bool {
		limit := failure.limitIn(&older.Spec)
		return facts.IsServing(older) && own > 0 && (limit == 0 || limit > own)
	})
}

// limitIn returns the failing container's limit of the resource that it lacks, in thousandths, or 0 if it has none.
func (f Failure) limitIn(spec *corev1.PodSpec) int64 {
	limit := facts.EffectiveLimits(spec, f.Container)[f.Resource]
	return limit.MilliValue()
}

// byRelevance sorts fields: the failing container's first, among them the limit that it lacks, and requests last.
func (f Failure) byRelevance(fields []facts.Difference) []facts.Difference {
	rank := func(d facts.Difference) (rank int) {
		isAmount := d.Kind == facts.ResourcesDifference
		if d.Container != f.Container && d.Field != "container "+f.Container {
			rank = 10
		}
		switch {
		case isAmount && !d.Limit:
			return rank + 3
		case d.Kind == facts.ImageDifference:
			return rank
		case isAmount && d.Resource == f.Resource:
			return rank + 1
		}
		return rank + 2
	}
	slices.SortStableFunc(fields, func(left, right facts.Difference) int { return cmp.Compare(rank(left), rank(right)) })
	return fields
}

// Describe says when the change was applied, by which tool, and what it changed.
func (c Change) Describe(now time.Time) string {
	age := check.Duration(max(now.Sub(c.At), 0))
	when := age + " ago"
	if len(c.To.Jobs) > 0 { // a CronJob does not record when its template changed
		when = "since an earlier Job"
	} else if c.rollouts > 1 {
		when = "in the last " + age
	}
	severalContainers := len(c.To.Spec.InitContainers)+len(c.To.Spec.Containers) > 1
	description := Describe(WithPodAmounts(c.Fields, c.From.Spec, c.To.Spec), severalContainers)
	return Applied(when, c.Writer, cmp.Or(description, UnreadValue))
}
