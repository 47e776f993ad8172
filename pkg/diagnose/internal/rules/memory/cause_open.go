package memory

import (
	"fmt"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file explains a kill that no setting and no measured growth explains. A higher demand, a spike and a leak remain. One of them is
// named only with evidence of its own.

// unknownDemandCause is the cause if no other applies. A raise is the best first try for all that remain.
func unknownDemandCause(exhausted exhaustedLimit) cause {
	why := cause{fixes: exhausted.raiseLimitFixes(exhausted.estimatedNeed(), exhausted.settingAlternatives()...)}
	if !exhausted.killed || exhausted.podLevel {
		return why
	}
	why.weighRemainingCauses(exhausted)
	if others, ok := exhausted.describeLargestPrograms(); ok {
		why.text = others
		why.namesPrograms = true
		why.undetermined = false
		why.confidence = report.Likely
	}
	if hint, ok := exhausted.largeAddressSpaceHint(); ok && why.text != "" {
		why.text += ". " + hint
	}
	servedBeforeKill := exhausted.runDuration > 0 && !exhausted.runsToCompletion() && !exhausted.killedBeforeReady()
	noLeak := exhausted.staysFlat() || exhausted.usageShape.Kind == report.ShapeSpike || exhausted.usageShape.Kind == report.ShapeLevel
	if servedBeforeKill && !noLeak && !why.undetermined {
		why.fixes[0].Warn(report.CautionNote, "If usage keeps growing afterwards, it is a leak, which no limit fixes.")
	}
	if goLimit, ok := exhausted.suggestedGoMemLimit(); ok {
		why.fixes = append(why.fixes, check.Instead(fmt.Sprintf("If the live heap is smaller than the limit, %s alone is enough.", goLimit)))
	}
	return why
}

// weighRemainingCauses sets the text and confidence of the cause from how the killed run behaved, with the strongest evidence first.
func (why *cause) weighRemainingCauses(exhausted exhaustedLimit) {
	subject := exhausted.programName()
	_, hasDominantProgram := exhausted.dominantGroup()
	if hasDominantProgram {
		subject = "The " + subject + " process" // a bare name, such as node, can be misread
	}
	needsMore := fmt.Sprintf("%s most likely needs more than %s", subject, memsize.FormatSize(exhausted.limit))
	// The size is that of a limit that sufficed until it was cut, of healthy replicas, or of what was in swap.
	sizeIsKnown := why.fixes[0].Intent != nil && !why.fixes[0].Guessed
	why.confidence = report.Likely
	switch {
	case hasDominantProgram && exhausted.Pod.VirtualMachine() != "" && strings.HasPrefix(exhausted.programName(), "qemu"):
		why.text = "The limit is the guest's memory plus a fixed overhead, and QEMU most likely needs more overhead"
	case exhausted.describeUsageShape(needsMore) != "":
		why.text = exhausted.describeUsageShape(needsMore)
		why.because = exhausted.usageShape.Because
	case exhausted.killedBeforeReady():
		// A pod that was never ready also fits a leak, or load that arrives at once.
		why.text = needsMore + " at startup: it never became ready"
	case exhausted.fitsSpike():
		why.text = fmt.Sprintf("Most likely a spike: between kills, usage is flat at %s", memsize.FormatSize(exhausted.trend.Now))
		why.because = exhausted.trend.Because
	case exhausted.mayHaveBeenStarting(): // a short run is hardly a leak
		why.text = needsMore
	case sizeIsKnown, exhausted.runsToCompletion(), exhausted.staysFlat():
		if hasDominantProgram {
			why.text = needsMore
		}
	default:
		leak, demand := exhausted.openCauses()
		why.text = check.Undetermined(leak, demand, "After a raise, only a leak keeps growing")
		why.because = exhausted.trend.Because
		why.confidence = report.Possible
		why.undetermined = true
	}
}

// staysFlat reports whether the current run excludes the steady growth that would explain the killed one. It has already lasted longer,
// or the sample would have shown the rate that reaches the limit in the time that is left. A calm sample excludes nothing if the usage is
// where a leak would have taken it.
func (e exhaustedLimit) staysFlat() bool {
	if !e.sampled || e.trend.Growing() || e.runDuration <= 0 {
		return false
	}
	left := e.runDuration - e.trend.Age
	if left <= 0 {
		return true
	}
	room := e.limit - min(e.limit, e.trend.Now)
	// The fluctuation that a sample ignores can also hide as much growth.
	wouldShow := float64(room)/left.Minutes() >= 2*float64(e.trend.SlowestPerMinute())
	ofLeak := float64(e.trend.Now) / float64(e.limit) / (e.trend.Age.Seconds() / e.runDuration.Seconds())
	fitsLeak := ofLeak >= 0.75 && ofLeak <= 1.5
	return wouldShow && !fitsLeak
}

// hasRoomNow reports whether the current run was sampled well below the limit.
func (e exhaustedLimit) hasRoomNow() bool { return e.sampled && e.trend.Now < e.limit/4*3 }

// fitsSpike reports whether a server stays well below the limit at which it was killed. A kill during what may have been its start counts
// only if the current run has got past that point.
func (e exhaustedLimit) fitsSpike() bool {
	isPastStart := !e.mayHaveBeenStarting() || e.trend.Age > e.runDuration
	return e.staysFlat() && e.hasRoomNow() && !e.runsToCompletion() && isPastStart
}

// openCauses returns a leak and its alternative, for a server of which neither is excluded.
func (e exhaustedLimit) openCauses() (leak, demand check.OpenCause) {
	const day = 24 * time.Hour
	leak = check.OpenCause{Name: "a leak", Fact: "growth was not sampled"}
	demand = check.OpenCause{Name: "a demand above " + memsize.FormatSize(e.limit)}
	if e.hasRoomNow() || e.runDuration >= day {
		demand.Name = "an occasional spike"
	}
	if e.runDuration >= day {
		leak.Name = "a slow leak"
	}
	if !e.sampled {
		return leak, demand
	}
	demand.Fact = fmt.Sprintf("%s now, after %s", memsize.FormatSize(e.trend.Now), check.Duration(e.trend.Age))
	leak.Fact = fmt.Sprintf("the sample misses growth below %s a minute", memsize.FormatSize(e.trend.SlowestPerMinute()))
	if e.trend.Growing() {
		leak.Fact = "usage grows " + formatGrowthRate(e.trend)
	}
	return leak, demand
}
