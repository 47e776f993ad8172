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
func (u full) withRun() full {
	r, ok := lastrun.OfLastTermination(u.Pod, u.Container)
	if !ok || u.life == 0 {
		return u
	}
	u.shape, u.trend, u.sampled = r.Shape(), memcg.Trend{}, false
	if seen := profile.ProcessesIn(r); !u.kill.Complete && len(seen) > len(u.processes) {
		u.processes = seen
	}
	return u
}

// runShows is what a recorded run would settle of a cause or its fix, "" for nothing.
func (u full) runShows(why cause) string {
	hasHeapFlags := u.Runtime.Name == program.JVM || u.Runtime.Name == program.NodeJS
	switch {
	case !u.killed || u.podLevel:
		return ""
	case hasHeapFlags && !u.CommandLineKnown():
		return "its command line"
	case why.reason == "" && why.shortFix == "", why.reason == reasonUnboundedGrowth, why.reason == reasonGoIgnoresLimit && why.confidence == report.Possible:
		return "how its memory grows"
	}
	return ""
}

// recordedGrowth: the killed run grew at one rate long after its start. A cache that fills shows the same, until a higher limit lets it
// level off.
func recordedGrowth(u full) (cause, bool) {
	if u.shape.Kind != report.ShapeGrowth || u.finishes() {
		return cause{}, false
	}
	tool := cmp.Or(u.Runtime.Profiler, "a heap profiler")
	why := cause{reason: reasonUnboundedGrowth, shortFix: "raise the limit as a test", confidence: report.Likely, because: u.shape.Because,
		text:       fmt.Sprintf("%s: usage grew steadily, by %s, until the kill", u.leakOrCache(), memsize.FormatRate(u.shape.PerSecond)),
		arithmetic: fmt.Sprintf("from %d bytes in %.1f s = %.0f bytes/s", u.shape.From, u.shape.Over.Seconds(), u.shape.PerSecond),
		remedies:   append(u.experiment("it was a cache", "find it with "+tool), findGrowth(tool))}
	if _, sized := u.sizing(); sized {
		why.remedies = append(why.remedies, u.settingInstead()...)
	}
	return why, true
}

// byShape says what the recorded run shows of an unknown demand, "" for nothing. needs is the clause that it needs more than the limit.
func (u full) byShape(needs string) string {
	switch s := u.shape; s.Kind {
	case report.ShapeSpike:
		if s.Unsampled {
			return fmt.Sprintf("Most likely a spike: usage was %s at the last sample, and the rise to the limit was not sampled", memsize.FormatSize(s.From))
		}
		return fmt.Sprintf("A spike: usage was flat at %s, and then reached the limit within %s", memsize.FormatSize(s.From), check.Duration(s.Over))
	case report.ShapeLevel:
		return fmt.Sprintf("%s: it stayed at the limit for %s before the kill", needs, check.Duration(s.Over))
	case report.ShapeStartup:
		if !u.finishes() {
			return needs + " at startup: usage rose from the start until the kill"
		}
	}
	return ""
}
