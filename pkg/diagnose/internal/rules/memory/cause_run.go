package memory

import (
	"cmp"
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withRun adds the recording of a run that was killed as the last one was. It replaces the trend of the current run, which is a
// measurement after the event and depends on the moment.
func (e exhaustedLimit) withRun() exhaustedLimit {
	r, ok := lastrun.OfLastTermination(e.Pod, e.Container)
	if !ok || e.life == 0 {
		return e
	}
	e.shape = r.Shape()
	e.trend = memcg.Trend{}
	e.sampled = false
	if seen := profile.ProcessesIn(r); !e.kill.Complete && len(seen) > len(e.processes) {
		e.processes = seen
	}
	return e
}

// runShows is what a recorded run would settle of a cause or its fix, "" for nothing.
func (e exhaustedLimit) runShows(why cause) string {
	hasHeapFlags := e.Runtime.Name == program.JVM || e.Runtime.Name == program.NodeJS
	switch {
	case !e.killed || e.podLevel:
		return ""
	case hasHeapFlags && !e.CommandLineKnown():
		return "its command line"
	case why.reason == "" && why.shortFix == "", why.reason == reasonUnboundedGrowth, why.reason == reasonGoIgnoresLimit && why.confidence == report.Possible:
		return "how its memory grows"
	}
	return ""
}

// recordedGrowth: the killed run grew at one rate long after its start. A cache that fills shows the same, until a higher limit lets it
// level off.
func recordedGrowth(exhausted exhaustedLimit) (cause, bool) {
	if exhausted.shape.Kind != report.ShapeGrowth || exhausted.finishes() {
		return cause{}, false
	}
	tool := cmp.Or(exhausted.Runtime.Profiler, "a heap profiler")
	why := cause{reason: reasonUnboundedGrowth, shortFix: "raise the limit as a test", confidence: report.Likely, because: exhausted.shape.Because,
		text:       fmt.Sprintf("%s: usage grew steadily, by %s, until the kill", exhausted.leakOrCache(), memsize.FormatRate(exhausted.shape.PerSecond)),
		arithmetic: fmt.Sprintf("from %d bytes in %.1f s = %.0f bytes/s", exhausted.shape.From, exhausted.shape.Over.Seconds(), exhausted.shape.PerSecond),
		remedies:   append(exhausted.experiment("it was a cache", "find it with "+tool), findGrowth(tool))}
	if _, sized := exhausted.sizing(); sized {
		why.remedies = append(why.remedies, exhausted.settingInstead()...)
	}
	return why, true
}

// byShape says what the recorded run shows of an unknown demand, "" for nothing. needs is the clause that it needs more than the limit.
func (e exhaustedLimit) byShape(needs string) string {
	switch s := e.shape; s.Kind {
	case report.ShapeSpike:
		if s.Unsampled {
			return fmt.Sprintf("Most likely a spike: usage was %s at the last sample, and the rise to the limit was not sampled", memsize.FormatSize(s.From))
		}
		return fmt.Sprintf("A spike: usage was flat at %s, and then reached the limit within %s", memsize.FormatSize(s.From), check.Duration(s.Over))
	case report.ShapeLevel:
		return fmt.Sprintf("%s: it stayed at the limit for %s before the kill", needs, check.Duration(s.Over))
	case report.ShapeStartup:
		if !e.finishes() {
			return needs + " at startup: usage rose from the start until the kill"
		}
	}
	return ""
}
