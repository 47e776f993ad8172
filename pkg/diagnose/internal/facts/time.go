package facts

import (
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NoClockGap is the gap of an input that does not say when it was saved.
func NoClockGap() report.Gap {
	return report.Gap{Wanted: "bundle.json", Reason: "kubectl's output has no capture time", Fix: "--at",
		Costs: "ages: the newest timestamp in the objects is used as the current time"}
}

// setClock defaults n.At to the snapshot's time, and records a gap if that is only inferred from the objects' timestamps.
func (n *Node) setClock() {
	now, recorded := n.Snap.Now()
	if n.At.IsZero() {
		n.At = now
	}
	if n.NoClock = !recorded && n.At.Equal(now); n.NoClock && !now.IsZero() {
		n.Gaps.Add(NoClockGap())
	}
}

// Clocks formats times of day, with dates if any is on another day than the snapshot.
func (n *Node) Clocks(times []time.Time) string {
	dates := times[0].Before(n.At.Truncate(24*time.Hour)) || n.At.Before(times[0])
	var words []string
	date, last := "", ""
	for _, t := range times {
		word := t.UTC().Format("15:04")
		if day := t.UTC().Format(time.DateOnly); dates && day != date {
			date, last = day, ""
			word = day + " " + word
		}
		if !strings.HasSuffix(word, last) || last == "" {
			words = append(words, word)
		}
		last = t.UTC().Format("15:04")
	}
	return strings.Join(words, "  ") + " UTC"
}
