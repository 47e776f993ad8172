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
	// Workload may be an Argo Rollout, for which the pod itself has none.
	Workload *facts.Workload
	Failure  Failure
	// Fields are sorted by how much they bear on the failure, and leave out later raises. If there are none, a value changed that was not
	// read.
	Fields []facts.Difference
	// ToPresent are the fields in which the workload's present template differs from the baseline.
	ToPresent []facts.Difference
	// Configs are the ConfigMaps and Secrets that some of the Fields stand for. A return to the baseline's template does not restore them.
	Configs []Config
	// Chart is set if the version of the Helm chart differs.
	Chart *Chart
	// Writer is the field manager of Fields, or "".
	Writer string
	// Older is how the baseline's pods fare.
	Older Fare
	// Began is set if none of those pods is left, and the OOM kills began with the change.
	Began bool
	// RaiseFailed is set if the limit was raised after the change, and the failing pod has that raise.
	RaiseFailed bool
	// IsRollback is set if the change returned to an earlier template. If it has Configs, those stayed as they were before the return.
	IsRollback bool
	// Reversible is set if the baseline's pods are well or the failures began with the change, the change is no rollback, and a return
	// would give the failing pod the baseline's limit.
	Reversible bool
	// Old is set if the change is neither recent nor followed by failures since, and none of the baseline's pods is well.
	Old bool
	// MayBeReversible is set if a return is possible, but no pod shows whether the baseline worked.
	MayBeReversible bool
	// beforeRaise is the pod's revision without later raises.
	beforeRaise facts.Revision
	// rollouts counts the changes since the baseline, without restarts and later raises.
	rollouts int
}

// Before returns the [Last] change, if it may have begun the failure. One that is not recent counts only while the baseline has well pods,
// or if the failures fill the time since.
func Before(pod *facts.Pod, failure Failure) (Change, bool) {
	if c, found := Last(pod, failure); found && !c.Old {
		return c, true
	}
	return Change{}, false
}

// Last returns the change that preceded a pod's failure, whatever its age. There is none for a first revision, for a failure that the older
// pods share or that is known to have begun much later, or for a restart.
//
// The baseline is the newest older revision with well pods, or else with Ready ones, or else the previous one that is more than a restart
// or a raise.
func Last(pod *facts.Pod, failure Failure) (Change, bool) {
	h := historyOfPod(pod)
	own := h.indexOf(pod.Object)
	if own < 0 || h.Revisions[own].CompletedJobs() > 0 || h.isOvertaken(own, failure) {
		return Change{}, false
	}
	if c, found := h.configBeforeRollback(pod, own, failure); found {
		return c, true
	}
	fares := make([]Fare, len(h.Revisions))
	for i := own + 1; i < len(fares); i++ {
		fares[i] = h.fareOf(h.Revisions[i], h.since(i-1), failure, pod.At)
	}
	first, raisedAt := h.beforeRaises(own, failure, fares)
	differs := func(i int) bool { return i > first && !isRestart(h.Revisions[i], h.Revisions[first]) }
	base := Baseline(h.Revisions,
		func(i int) bool { return i > first && fares[i].Well > 0 },
		func(i int) bool { return i > first && (fares[i].ready > 0 || fares[i].Partial) },
		differs)
	if base < 0 || fares[base].shared || !differs(base) {
		return Change{}, false
	}
	c := Change{From: h.Revisions[base], To: h.Revisions[own], Workload: h.Workload, Failure: failure, Older: fares[base],
		RaiseFailed: !raisedAt.IsZero(), beforeRaise: h.Revisions[first]}
	c.At, c.rollouts = h.rolloutsBetween(base, first)
	c.Old = c.Older.Well == 0 && !h.isCurrent(c.Step, raisedAt, failure.Container, pod.At)
	if (c.Old && !c.RaiseFailed && h.hasLaterOnset(own, failure, pod.At)) || h.returnsFromFailedRaise(c.Step, failure.Container, failure.Resource) {
		return Change{}, false
	}
	latest, _ := h.Latest()
	c.Fields = failure.byRelevance(Differences(c.From, c.beforeRaise))
	c.ToPresent = failure.byRelevance(Differences(c.From, latest))
	if c.RaiseFailed && c.cutWasTakenBack() {
		return Change{}, false
	}
	c.Configs = configsOf(c.Fields, c.beforeRaise)
	c.Chart = ChartBetween(c.From, c.beforeRaise)
	c.Writer = h.Writer(c.To, c.Fields)
	if c.RaiseFailed && slices.ContainsFunc(c.Fields, isAmount) { // the raise may have taken over the field
		c.Writer = ""
	}
	c.IsRollback = h.isRollback(c, base)
	c.Began = c.Older == Fare{} && !c.Old && !c.IsRollback && h.killsBeganWith(c, base, pod.At)
	_, isUndone := Undone(pod, failure)
	isBelowTemplate := failure.limitIn(&pod.Object.Spec) < failure.limitIn(h.Workload.Spec)
	canReturn := !c.IsRollback && !isUndone && !isBelowTemplate && !h.limitComesFromElsewhere(pod, c.Step, failure)
	c.Reversible = canReturn && (c.Older.Well > 0 || c.Began)
	c.MayBeReversible = canReturn && !c.Reversible && c.Older == Fare{}
	return c, true
}

// CutLimits returns the limits that the change lowered or added, and that the template still has.
func (c Change) CutLimits() []facts.Difference {
	return slices.DeleteFunc(slices.Clone(c.Fields), func(d facts.Difference) bool { return !d.Limit || !isCut(d) || !slices.Contains(c.ToPresent, d) })
}

// OnlyOfAmounts reports whether a return to the baseline would change nothing but requests and limits.
func (c Change) OnlyOfAmounts() bool {
	return len(c.ToPresent) > 0 && !slices.ContainsFunc(c.ToPresent, func(d facts.Difference) bool { return !isAmount(d) })
}

// isRollback reports whether a change returned to a template from before its baseline, which is at index base. Without well pods of the
// baseline, it is enough that the changed fields have their earlier values.
func (h History) isRollback(c Change, base int) bool {
	if c.beforeRaise.Reused {
		return c.beforeRaise.Created.Before(c.From.Created)
	}
	fields := Fields(c.From, c.beforeRaise)
	return c.Older.Well == 0 && len(fields) > 0 && slices.ContainsFunc(h.Revisions[base+1:], func(earlier facts.Revision) bool {
		return !slices.ContainsFunc(Fields(earlier, c.beforeRaise), func(d facts.Difference) bool {
			return slices.ContainsFunc(fields, func(other facts.Difference) bool { return other.Container == d.Container && other.Field == d.Field })
		})
	})
}

// Undone returns the earlier revision to which the workload has gone back from that of a failing pod, if its pods are well.
func Undone(pod *facts.Pod, failure Failure) (facts.Revision, bool) {
	h := historyOfPod(pod)
	own := h.indexOf(pod.Object)
	if own < 0 || h.Workload.IsArgoRollout() { // its controller removes the pods that are left over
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
	if !wentBack || isRestart(step.From, step.To) || step.To.CompletedJobs() > 0 || h.limitComesFromElsewhere(pod, step, failure) {
		return facts.Revision{}, false
	}
	return step.From, h.fareOf(step.From, step.At, failure, pod.At).Well > 0
}

// CuredBy returns the Job that has succeeded with a changed template of a CronJob since the Job of a pod, or nil. It also returns nil if
// the CronJob has the pod's template again.
func CuredBy(pod *facts.Pod) *batchv1.Job {
	h := historyOfPod(pod)
	own := h.indexOf(pod.Object)
	if own <= 0 || len(h.Revisions[own].Jobs) == 0 {
		return nil
	}
	if present := h.indexOfPresent(); present >= own {
		return nil
	}
	for _, newer := range h.Revisions[:own] {
		for _, job := range newer.Jobs {
			if job.Status.CompletionTime != nil && job.CreationTimestamp.After(h.Revisions[own].Created) {
				return job
			}
		}
	}
	return nil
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
		if !isRestart(h.Revisions[i+1], h.Revisions[i]) {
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

func isAmount(d facts.Difference) bool { return d.Kind == facts.ResourcesDifference }

// byRelevance sorts fields: the failing container's first, among them the limit that it lacks, and requests last.
func (f Failure) byRelevance(fields []facts.Difference) []facts.Difference {
	rank := func(d facts.Difference) (rank int) {
		mayBeLacking := f.Resource == "" && d.Limit && isCut(d)
		if d.Container != f.Container && d.Field != "container "+f.Container && !mayBeLacking {
			rank = 10
		}
		switch {
		case isAmount(d) && !d.Limit:
			return rank + 3
		case d.Kind == facts.ImageDifference:
			return rank
		case isAmount(d) && cmp.Or(f.Resource, d.Resource) == d.Resource:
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
	fields := WithPodAmounts(c.Fields, c.From.Spec, c.beforeRaise.Spec)
	for i, d := range fields {
		if j := slices.IndexFunc(c.Configs, func(config Config) bool { return config.Marker == d }); j >= 0 {
			fields[i] = facts.Difference{Kind: d.Kind, Field: c.Configs[j].describe()}
		} else if c.Chart != nil && d.Field == labelField+chartLabel {
			fields[i] = facts.Difference{Kind: d.Kind, Field: "chart " + c.Chart.Old + " → " + c.Chart.New}
		}
	}
	return Applied(when, c.Writer, cmp.Or(Describe(fields, severalContainers), UnreadValue))
}
