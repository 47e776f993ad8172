package prometheus

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// StepSummary sums up the steps in which throttling or waiting reached a threshold.
type StepSummary struct {
	Duration time.Duration
	// Worst is the step with the most throttled periods, or seconds of waiting, per second.
	Worst Share
	// Total is the sum of the steps that reached the threshold.
	Total Share
}

// Episode returns the throttling of a container in each step, or of the pod's cgroup if container is "". isEpisode says whether it lasted
// longer than a start explains. The history has no throttled time, so only frequent throttling counts.
func (h *History) Episode(pod types.NamespacedName, container string) (shares []Share, summary StepSummary, isEpisode bool) {
	shares = WithoutStartup(h.Throttled(pod, container))
	summary = h.Summarize(shares, EpisodeShare)
	return shares, summary, summary.Duration >= MinEpisode
}

// Summarize sums up the steps whose ratio is at least minRatio. Gaps in the history do not count.
func (h *History) Summarize(shares []Share, minRatio float64) StepSummary {
	var s StepSummary
	qualifies := func(i int) bool {
		if i < 0 || i >= len(shares) {
			return false
		}
		scraped := shares[i].Whole > 0 && shares[i].Until.Sub(shares[i].From) <= h.Silence()
		return scraped && shares[i].Ratio() >= minRatio
	}
	for i, share := range shares {
		if !qualifies(i) {
			continue
		}
		// Throttling or waiting may cover only part of its first or last step. The neighboring step gives an estimate.
		fraction := 1.0
		switch {
		case qualifies(i-1) && !qualifies(i+1):
			fraction = min(1, share.Ratio()/shares[i-1].Ratio())
		case qualifies(i+1) && !qualifies(i-1):
			fraction = min(1, share.Ratio()/shares[i+1].Ratio())
		}
		s.Duration += time.Duration(fraction * float64(share.Until.Sub(share.From)))
		s.Total.Part += share.Part
		s.Total.Whole += share.Whole
		if s.Worst.From.IsZero() || share.perSecond() > s.Worst.perSecond() {
			s.Worst = share
		}
		if s.Total.From.IsZero() {
			s.Total.From = share.From
		}
		s.Total.Until = share.Until
	}
	return s
}

func (s Share) perSecond() float64 { return s.Part / max(s.Until.Sub(s.From).Seconds(), 1) }

// WithoutStartup drops the steps of container startup, unless the throttling continues after it.
func WithoutStartup(shares []Share) []Share {
	var out []Share
	continues := false // whether the first step after this startup is throttled; walking backward finds that step first
	for _, s := range slices.Backward(shares) {
		if !s.Starting || continues {
			out = append(out, s)
		}
		if !s.Starting {
			continues = s.Ratio() >= EpisodeShare
		}
	}
	slices.Reverse(out)
	return out
}
