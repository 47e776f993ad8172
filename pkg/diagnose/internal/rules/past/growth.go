package past

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(growingMemory, report.MemoryGrows) }

// growth is the steady rise of a running container's memory.
type growth struct {
	prometheus.Rise
	metric string
	// isAnon is set if anonymous memory rises, and isCache if it is known not to.
	isAnon, isCache bool
	// limit is 0 if there is none.
	limit float64
}

// fatalLimit returns the limit at which the growth would cause an OOM kill, or 0.
func (g growth) fatalLimit() float64 {
	if g.isCache {
		return 0
	}
	return g.limit
}

// growingMemory reports containers whose memory still rises at the end of the history. The finding of an OOM kill names a leak itself.
func growingMemory(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		g, grows := pod.growthOf(container.Name)
		if grows && !g.MayBeDailyLoad(g.fatalLimit()) && !pod.wasKilledByLeak(container.Name) {
			out = append(out, pod.growthFinding(container.Name, g))
		}
	}
	return out
}

func (p *Pod) wasKilledByLeak(container string) bool {
	isKill := func(t prometheus.Termination) bool { return t.IsOOMKill && t.Reached != prometheus.NoLimitReached }
	return slices.ContainsFunc(p.terminations(container), isKill) && p.measureDemand(container).leakPerHour > 0
}

// growthOf returns the rise of the working set in the run that lasts until the end of the history, which is what the review sees too. If
// page cache shrinks to make room, only anonymous memory shows the rise.
func (p *Pod) growthOf(container string) (g growth, grows bool) {
	riseOf := func(metric string) (rise prometheus.Rise, isMeasured, rises bool) {
		lives := p.History.Lives(metric, p.name, container)
		if len(lives) == 0 {
			return rise, false, false
		}
		rise, rises = prometheus.RiseOf(lives[len(lives)-1].Points)
		return rise, true, rises
	}
	ofAnon, hasAnon, anonRises := riseOf(prometheus.Anon)
	g = growth{metric: prometheus.WorkingSet, isAnon: anonRises, isCache: hasAnon && !anonRises}
	g.Rise, _, grows = riseOf(g.metric)
	if !grows && anonRises {
		g.metric = prometheus.Anon
		g.Rise = ofAnon
		grows = true
	}
	var hasLimit bool
	g.limit, hasLimit = p.History.Limit(string(corev1.ResourceMemory), p.name, container, p.History.Until)
	if !hasLimit {
		g.limit = p.specLimit(container, corev1.ResourceMemory)
	}
	hasEnded := p.History.Until.Sub(g.Until) > p.History.Silence() || (p.Ended() && !p.IsRangeOver())
	return g, grows && !hasEnded
}

func (p *Pod) growthFinding(container string, g growth) check.Finding {
	size := func(bytes float64) uint64 { return uint64(min(max(bytes, 0), 1<<60)) }
	length := g.Until.Sub(g.From)
	rate := memsize.FormatSize(size(24*g.PerHour)) + " a day"
	if length < 24*time.Hour {
		rate = memsize.FormatSize(size(g.PerHour)) + " an hour"
	}
	kind := "anonymous RSS"
	cause := "A leak or an unbounded cache"
	confidence := report.Likely
	if g.metric == prometheus.WorkingSet {
		kind = "working set"
	}
	if !g.isAnon {
		confidence = report.Possible
	}
	next := "Find what grows, with a heap profiler. A higher limit or a restart only delays an OOM kill."
	outlook := "it has no memory limit"
	switch {
	case g.isCache:
		cause = "Page cache or a tmpfs volume, because anonymous memory does not grow"
		next = "Check whether files in a memory-backed volume grow. The kernel reclaims page cache, but not those."
		outlook = "anonymous memory does not"
	case g.limit > 0:
		outlook = "at this rate, it reaches its limit in " + check.Duration(g.TimeTo(g.limit).Round(time.Minute))
	}
	f := check.NewFinding(report.MemoryGrows, confidence, p.Subject(container),
		fmt.Sprintf("The memory of container %s has grown steadily by %s since %s or earlier; %s.", container, rate, p.formatTime(g.From), outlook),
		report.Evidence{Source: metricSource(g.metric), Field: "memory", Value: check.BytesWithExact(size(g.Last)), Means: "its last usage", At: metav1.NewTime(g.Until)})
	f.Headline = "memory grows by " + rate + "; " + outlook
	measured := " now (" + kind + ")"
	if p.IsRangeOver() {
		measured = " at " + p.formatTime(g.Until) + " (" + kind + ")"
	}
	usage := report.Figure{Name: "memory", Label: screen.Memory, Text: memsize.FormatSize(size(g.Last)) + measured}
	if g.limit > 0 {
		usage.Share = new(min(g.Last/g.limit, 1))
		usage.Text = memsize.FormatPartOf(size(g.Last), size(g.limit)) + measured
		f.Harm = *usage.Share
	}
	f.Figures = []report.Figure{usage, {Name: "cause", Kind: report.FigureCause, Label: screen.Cause, Text: cause + ": usage has risen for about " + check.Duration(length.Round(time.Hour))}}
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: next, Short: findTheLeak}}
	if limit := g.fatalLimit(); limit > 0 && g.TimeTo(limit) <= prometheus.GrowthHorizon {
		f.Episode = episodeBetween(g.From, g.Until, report.SpanGrowing)
		f.Episode.FullAt = metav1.NewTime(g.Until.Add(g.TimeTo(limit)).Truncate(time.Second))
		f.Explains = []report.Code{report.MemoryNearLimit}
	} else {
		f.Severity = report.Info
	}
	return f
}
