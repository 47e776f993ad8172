// Package past finds a pod's kills, restarts, throttling and CPU waiting in its Prometheus history. The findings share their codes with
// current ones, and are never proven, because nothing is recorded between two scrapes.
package past

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Pod is a pod with its history.
type Pod struct {
	*facts.Pod
	History *prometheus.History
	name    types.NamespacedName
	// successor is an existing pod of the same controller if this pod was deleted, else nil.
	successor *corev1.Pod
}

// NewPod joins a pod with a history, which may have no series for it.
func NewPod(pod *facts.Pod, h *prometheus.History) *Pod {
	return &Pod{Pod: pod, History: h, name: types.NamespacedName{Namespace: pod.Object.Namespace, Name: pod.Object.Name}}
}

// NewDeletedPod joins a deleted pod with its history, and finds its successor among the existing pods.
func NewDeletedPod(podFacts *facts.Pod, h *prometheus.History, existing []corev1.Pod) *Pod {
	p := NewPod(podFacts, h)
	if i := slices.IndexFunc(existing, func(pod corev1.Pod) bool {
		return pod.Namespace == p.name.Namespace && sameController(&pod, p.name.Name)
	}); i >= 0 {
		p.successor = &existing[i]
	}
	return p
}

// LastSeenFigure is the row that shows when a deleted pod was last seen.
func (p *Pod) LastSeenFigure() report.Figure {
	return report.Figure{Name: "pod", Label: screen.Pods, Text: "deleted; last seen at " + p.formatTime(p.History.Last(p.name))}
}

// noChangeIfSuccessorRaised returns a "no change is needed" fix if the pod that replaced this one has no limit for resource r, or one above
// limitReached.
func (p *Pod) noChangeIfSuccessorRaised(container string, r corev1.ResourceName, limitReached float64) (check.Remedy, bool) {
	if p.successor == nil {
		return check.Remedy{}, false
	}
	for _, spec := range slices.Concat(p.successor.Spec.InitContainers, p.successor.Spec.Containers) {
		if spec.Name != container {
			continue
		}
		limit, hasLimit := spec.Resources.Limits[r]
		switch {
		case !hasLimit || limit.IsZero():
			return check.Remedy{NoChange: true, Summary: fmt.Sprintf("No change is needed: newer pods have no %s limit.", r)}, true
		case limit.AsApproximateFloat64() > 1.01*limitReached: // a difference of up to 1% counts as the same limit
			return check.Remedy{NoChange: true, Summary: fmt.Sprintf("No change is needed if that is enough: newer pods have a %s limit of %s.", r, limit.String())}, true
		}
	}
	return check.Remedy{}, false
}

// metricSource is the evidence source for a metric.
func metricSource(metric string) string { return "prometheus:" + metric }

// timeRangeText describes the queried time range.
func (p *Pod) timeRangeText() string {
	if p.IsRangeOver() {
		return p.betweenText(p.History.From, p.History.Until)
	}
	return "since " + p.formatTime(p.History.From)
}

func (p *Pod) betweenText(from, until time.Time) string {
	return fmt.Sprintf("between %s and %s", strings.TrimSuffix(p.formatTime(from), " UTC"), p.formatTime(until))
}

// formatTime formats a time of day, with its date if it is not within the last 24 hours.
func (p *Pod) formatTime(t time.Time) string { return p.Clocks([]time.Time{t}) }

// IsRangeOver reports whether the queried time range ended so long ago that the current state says nothing about it.
func (p *Pod) IsRangeOver() bool { return p.At.Sub(p.History.Until) > p.History.Silence() }

// NoProblemFindings returns the finding that the history shows no kill, restart or throttling, or that it is too incomplete to rule them
// out. It returns nil if the history has no data about the pod.
func (p *Pod) NoProblemFindings() []check.Finding {
	if !p.History.Complete(p.name) {
		f := check.NewFinding(report.EvidenceMissing, report.Proven, p.Subject(""), "The history is incomplete: kills and restarts "+p.timeRangeText()+" cannot be ruled out.")
		f.Headline = "the history is incomplete"
		f.Reason = "PartialHistory"
		f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Run this again when the history store answers in full. -o wide has its warning and the time that the data cover."}}
		return []check.Finding{f}
	}
	if why := p.whyUnconfirmed(); why != "" {
		return []check.Finding{p.unconfirmedFinding(why)}
	}
	coveredCells := p.coveredCellCount()
	var ruledOut []string
	var because []report.Evidence
	if p.History.Tells(prometheus.Restarts, p.name) || p.History.Tells(prometheus.CPUSeconds, p.name) {
		ruledOut = append(ruledOut, "no OOM kill", "no restart")
		because = append(because, report.Evidence{Source: metricSource(prometheus.Restarts), Field: "restarts", Value: "none"})
	}
	if p.History.Tells(prometheus.Periods, p.name) {
		ruledOut = append(ruledOut, "almost no throttling")
		because = append(because, report.Evidence{Source: metricSource(prometheus.ThrottledPeriods), Field: "throttled", Value: "less than 10 minutes"})
	}
	if coveredCells == 0 || len(ruledOut) == 0 {
		return nil
	}
	text := check.Join(ruledOut)
	f := check.NewFinding(report.NothingHappened, report.Likely, p.Subject(""), fmt.Sprintf("%s of the pod %s recorded %s.", check.Capitalize(text), check.Verb(len(ruledOut), "is", "are"), p.timeRangeText()), because...)
	f.Headline = text + " " + p.timeRangeText()
	if coveredCells < timelineCells*9/10 {
		f.Cap(report.Possible)
		f.Summary = strings.TrimSuffix(f.Summary, ".") + fmt.Sprintf(", but the history covers only %d%% of that time.", 100*coveredCells/timelineCells)
	}
	return []check.Finding{f}
}

// coveredCellCount returns in how many of the timeline's cells the history has data about the pod.
func (p *Pod) coveredCellCount() int {
	coveredCells := 0
	for _, seen := range p.History.Seen(p.name, timelineCells) {
		if seen {
			coveredCells++
		}
	}
	return coveredCells
}
