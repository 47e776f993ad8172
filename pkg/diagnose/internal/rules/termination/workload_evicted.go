package termination

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func init() { podRule(workloadEvicted, report.WorkloadEvicted) }

// workloadEvicted reports what removed earlier pods of the workload, as far as events show.
func workloadEvicted(pod *facts.Pod) []check.Finding {
	if !hasEarlierPods(pod) {
		return nil
	}
	log := logOf(pod.Node)
	all := earlierPods(pod, log.PodRemovalsOfWorkload(log.WorkloadOf(pod.Object)))
	from := pod.At.Add(-removals.EventTTL)
	when := "in the last hour"
	if len(all) > 0 && all[0].At.Time.Before(from) { // this API server keeps events for longer
		when = "since " + pod.Clocks([]time.Time{all[0].At.Time})
	}
	return removedPods(pod, all, from, pod.At, when)
}

// WithHistory replaces the finding of [workloadEvicted] by one for the time range of a history.
func WithHistory(pod *facts.Pod, findings []check.Finding, h *removals.History) []check.Finding {
	if h == nil || !hasEarlierPods(pod) {
		return findings
	}
	subject := logOf(pod.Node).WorkloadOf(pod.Object)
	when := "since " + pod.Clocks([]time.Time{h.From})
	if pod.At.Sub(h.Until) > removals.EventTTL {
		when = "until " + pod.Clocks([]time.Time{h.Until})
	}
	found := removedPods(pod, earlierPods(pod, h.Select(func(r removals.Record) bool { return r.Workload == subject })), h.From, h.Until, when)
	if len(found) == 0 {
		return findings
	}
	return append(slices.DeleteFunc(findings, func(f check.Finding) bool { return f.OfWorkload }), found...)
}

func hasEarlierPods(pod *facts.Pod) bool {
	return !pod.WithoutEvents && pod.Object.DeletionTimestamp == nil && metav1.GetControllerOfNoCopy(pod.Object) != nil
}

// earlierPods leaves out the pod itself, and the removals that are the normal life of its kind of workload.
func earlierPods(pod *facts.Pod, all []removals.Record) []removals.Record {
	return slices.DeleteFunc(slices.Clone(all), func(r removals.Record) bool {
		itself := r.Subject.Name == pod.Object.Name && (r.UID == pod.Object.UID || (r.UID == "" && !r.At.Before(&pod.Object.CreationTimestamp)))
		switch r.Controller.Kind {
		case workload.DaemonSet.Kind: // its pods go with their nodes
			return itself || !slices.Contains([]report.Reason{trace.Preempted, trace.NodePressure, trace.Resized, trace.DeletedByOwner}, r.Cause)
		case workload.Job.Kind: // its pods end, and are deleted later
			return itself || (r.Own == nil && !r.DeletedByController())
		}
		return itself || r.Unconfirmed
	})
}

func removedPods(pod *facts.Pod, all []removals.Record, from, until time.Time, when string) []check.Finding {
	if len(all) == 0 {
		return nil
	}
	// What the workload's own controller does is no disruption. History cannot tell its scale-in from any other deletion.
	disruptions := slices.DeleteFunc(slices.Clone(all), func(r removals.Record) bool {
		return r.DeletedByController() || (r.FromHistory && r.Actor == "" && r.Cause == trace.Unknown)
	})
	groups := byCause(disruptions)
	if len(groups) == 0 {
		groups = byCause(all)
	}
	main := representative(groups[0])
	headline := fmt.Sprintf("%d of its pods %s removed %s", len(all), check.Verb(len(all), "was", "were"), when)
	if by := remover(main); by != "" && len(groups[0]) == len(all) {
		headline = fmt.Sprintf("%s removed %d of its pods %s", by, len(all), when)
	}
	f := removalFinding(report.WorkloadEvicted, pod.Subject(""), main, fmt.Sprintf("%s %s: %s. At %s, pod %s was %s.",
		main.Workload.Kind, main.Workload.Name, headline, check.UTC(main.At.Time), main.Subject.Name, summaryOf(main)))
	f.Reason = main.Cause
	f.Key = main.Workload.Name
	f.Headline = check.Headline(headline)
	f.Harm = float64(len(all))
	recurs := keepsBeingEvicted(pod, main.Workload, disruptions)
	f.Figures = rows(pod.Node, all)
	f.Remedies = prevention(pod.Node, main, recurs)
	if i := slices.IndexFunc(all, func(r removals.Record) bool { return r.Unread != "" }); i >= 0 {
		f.Figures = append(f.Figures[max(0, len(f.Figures)+1-report.MaxFigures):], missingFigure(all[i])...)
	}
	f.OfWorkload = true
	attach(&f, all, from, until)
	if !slices.ContainsFunc(all, isEviction) {
		f.State = "removed"
	}
	if len(disruptions) == 0 {
		f.Role = report.RoleContext
	}
	if !recurs {
		f.Severity = report.Info
	} else if pod.Node.Object != nil && main.Actor == trace.Karpenter && pod.Node.Object.Labels[karpenter.NodePoolLabel] != "" {
		f.Remedies[0].Alternative = !f.Remedies[0].NoChange
		f.Remedies = slices.Insert(f.Remedies, 0, check.Remedy{Summary: "Find out why the NodePool replaces its nodes, and how to slow that down.", Short: "explain the NodePool",
			Steps: change.Plugin("explain", "nodepool", pod.Node.Object.Labels[karpenter.NodePoolLabel])})
	}
	return []check.Finding{f}
}

// remover is the subject of a headline, or "" if that would claim too much.
func remover(r removals.Record) string {
	switch {
	case r.Confidence != report.Proven && r.Own == nil:
		return ""
	case r.Cause == trace.Rollout:
		return "a rollout"
	case r.Cause == trace.Preempted:
		return "preemption"
	case r.Cause == trace.ScaledIn && r.Actor != trace.HPA:
		return "a scale-in"
	}
	return actorOf(r)
}

func isEviction(r removals.Record) bool {
	p, _ := phraseOf(r)
	return slices.Contains([]string{"evicted", "preempted", "drained"}, p.verb)
}

// removalFinding is proven if the pod's own event names the actor, even if the cause is inferred.
func removalFinding(code report.Code, subject report.Subject, r removals.Record, summary string) check.Finding {
	f := check.NewFinding(code, report.Proven, subject, summary, slices.Clone(r.Because)...)
	if r.Own == nil {
		f.Cap(r.Confidence)
	} else if r.Confidence != report.Proven {
		f.CapCause(r.Confidence)
	}
	return f
}

// keepsBeingEvicted reports whether evictions have hit each replica twice, and outlast a rollout of nodes, which hits each once.
func keepsBeingEvicted(pod *facts.Pod, of report.Subject, all []removals.Record) bool {
	// Before an HPA's last change, the workload had another number of replicas.
	hpa := facts.HPAOf(pod.Snap, objectref.Object{Kind: of.Kind, Namespace: of.Namespace, Name: of.Name})
	all = slices.DeleteFunc(slices.Clone(all), func(r removals.Record) bool {
		rescaled := hpa != nil && hpa.Status.LastScaleTime != nil && hpa.Status.LastScaleTime.After(r.At.Time)
		// A controller's events are rate limited, so a pod without an event of its own may have gone in a rollout before its node did.
		inferred := r.Own == nil && r.Confidence != report.Proven
		return rescaled || inferred || r.FromHistory || (r.Actor == "" && r.Cause == trace.Unknown)
	})
	replicas, known := pod.Replicas()
	if !known || len(all) < max(turnover.MinLoops, 2*replicas) {
		return false
	}
	return latest(all).At.Sub(all[0].At.Time) >= passing.Rollout
}
