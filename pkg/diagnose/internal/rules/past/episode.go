package past

import (
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file says when a problem happened, and whether it has stopped or was resolved.

// Findings returns what the history alone shows of the pod.
func (p *Pod) Findings() []check.Finding {
	findings := check.Apply(PodRules, p)
	for i := range findings {
		findings[i].Phase = p.phaseOf(findings[i])
	}
	return findings
}

func (p *Pod) phaseOf(f check.Finding) report.Phase {
	last := lastOccurrence(f)
	switch {
	case p.IsRangeOver():
		return report.PhaseOver
	case f.Code == report.MemoryGrows:
		return report.PhaseComing
	case last.IsZero():
		return report.PhaseNow
	case f.Code.Has(report.Throttling) && p.History.Ended(last), f.Category() == report.CategoryEvicted, p.At.Sub(last) > report.CurrentFor:
		return report.PhaseOver
	}
	return report.PhaseNow
}

// lastOccurrence returns the zero time for a finding without a timeline.
func lastOccurrence(f check.Finding) time.Time {
	if f.Episode != nil {
		return f.Episode.Last.Time
	}
	if f.Course != nil {
		for _, span := range slices.Backward(f.Course.Spans) {
			if span.What != report.SpanUnknown {
				return span.To.Time
			}
		}
	}
	return time.Time{}
}

func episodeBetween(from, until time.Time, what report.SpanKind) *report.Episode {
	span := report.Span{From: metav1.NewTime(from), To: metav1.NewTime(until), What: what}
	return &report.Episode{First: span.From, Last: span.To, Spans: []report.Span{span}}
}

// episodeOfKills takes the count, because one termination can stand for several.
func episodeOfKills(kills []prometheus.Termination, count int) *report.Episode {
	var times []time.Time
	for _, kill := range kills {
		times = append(times, kill.At)
	}
	episode := report.EpisodeAt(report.SpanKilled, times...)
	episode.Count = count
	return &episode
}

// noChangeIfRolledBack returns a "no change is needed" fix if the pod's Deployment has returned to a template that is older than the pod.
func (p *Pod) noChangeIfRolledBack() (check.Remedy, bool) {
	if p.successor == nil || strings.HasPrefix(p.name.Name, p.successor.GenerateName) {
		return check.Remedy{}, false
	}
	var set *appsv1.ReplicaSet
	if controller := metav1.GetControllerOfNoCopy(p.successor); controller != nil {
		set = facts.FindNamed(p.Snap.ReplicaSets, p.name.Namespace, controller.Name)
	}
	if set == nil || !facts.IsReusedSet(&set.ObjectMeta) || !set.CreationTimestamp.Time.Before(p.History.First(p.name)) {
		return check.Remedy{}, false
	}
	return check.NoChange("No change is needed: the revision of this pod has been rolled back."), true
}
