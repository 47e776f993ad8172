package memory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// exhaustedLimit is what is known about a container that filled a memory limit, or nearly has.
type exhaustedLimit struct {
	*profile.Profile
	limit uint64
	// podLevel: the limit is that of the pod, so the container need not be the one that filled it.
	podLevel bool
	// killed is false for a container that is only near the limit.
	killed bool
	// thrashing is set for a container that thrashes, so that its demand is unknown too.
	thrashing bool
	// usage is the memory usage by kind. Like processes, it comes from the kernel's report of the kill if there is one, so it is the same
	// while the container runs and while it is in back-off.
	usage     fill
	processes []profile.Process
	// kill is the kernel's report, if it has one.
	kill    profile.Kill
	swapped uint64
	// runDuration is how long the killed run lasted, 0 if unknown.
	runDuration time.Duration
	// trend is that of the current run, if sampled.
	trend   memcg.Trend
	sampled bool
	// usageShape is how usage developed in the killed run, if that run was recorded.
	usageShape lastrun.Shape
}

// cause is why a limit is full, with its fix.
type cause struct {
	reason report.Reason
	// text is the answer's Cause line.
	text, shortFix, arithmetic string
	// confidence is the highest confidence in the cause, whatever that in the kill. It is "" for a cause that was measured.
	confidence report.Confidence
	because    []report.Evidence
	fixes      []check.Remedy
	// recordingWouldShow is what a recorded run would reveal.
	recordingWouldShow string
	// fixNeedsRecording is set if the fix depends on a recorded run.
	fixNeedsRecording bool
	// assumesFlagUnset is set if the cause depends on a flag being absent.
	assumesFlagUnset bool
	// namesPrograms is set if the cause is that several programs share the limit.
	namesPrograms bool
	// undetermined is set if text only lists the causes that are not excluded.
	undetermined bool
}

// provenIf returns Proven if the evidence excludes every other cause, and otherwise Likely.
func provenIf(exclusive bool) report.Confidence {
	if exclusive {
		return report.Proven
	}
	return report.Likely
}

// Causes in order of rank: the first that applies is the answer. What was measured comes before what is inferred, and a setting
// that explains the usage before growth, which a cache or a heap also shows on the way to its ceiling.
var (
	// sharedCauses do not depend on which container's program is to blame.
	sharedCauses  = []func(exhaustedLimit) (cause, bool){kernelMemoryCause, memoryVolumeCause, pinnedPageCacheCause}
	programCauses = []func(exhaustedLimit) (cause, bool){
		execProbeCause, redisDataSetCause, sharedBuffersCause, oversizedCacheCause, measuredForkCopyCause, forkCopyCause, sparkOverheadCause, limitUnawareJVMCause, oversizedHeapCause, workersPerCPUCause,
		unboundedCacheCause, sizedByNodeCause, oversizedBufferPoolCause, sessionMemoryCause, sharedMemoryCause, recordedGrowthCause, unboundedGrowthCause, offHeapCause, defaultHeapCause, autoGoMemLimitCause, missingGoMemLimitCause, manyWorkersCause,
	}
)

// diagnose returns the cause of the full limit, with what it does not explain, and notes on memory settings that were ignored or not read.
func (e exhaustedLimit) diagnose() cause {
	why := e.firstCause()
	why.recordingWouldShow = e.whatRecordingWouldShow(why)
	e.weighEarlierRaise(&why)
	e.preferRestoredLimit(&why)
	e.addUnexplained(&why)
	if text, because, ok := memsize.DescribeIgnoredHeapFlag(e.Profile); ok && !e.podLevel {
		why.addSettingNote(text)
		why.because = append(slices.Clip(why.because), because)
	}
	source := e.SecretVariable()
	if why.assumesFlagUnset {
		source = cmp.Or(source, e.UnreadFlagSource())
	}
	if source != "" && !e.podLevel {
		why.addSettingNote(source + " may hold a memory setting, but was not read")
	}
	return why
}

// addSettingNote appends a sentence about a memory setting to the cause. If the cause has no other text, its confidence becomes Possible,
// because a setting alone does not show what filled the limit.
func (why *cause) addSettingNote(text string) {
	if why.text == "" {
		why.confidence = report.Possible
	} else {
		why.text += ". "
	}
	why.text += text
}

// firstCause returns the highest-ranked cause that applies, or else unknown demand. The causes that blame a program are tried only for a
// container's own limit.
func (e exhaustedLimit) firstCause() cause {
	ranked := slices.Concat(sharedCauses, []func(exhaustedLimit) (cause, bool){sharedMemoryCause})
	if !e.podLevel && e.limit > 0 {
		ranked = slices.Concat(sharedCauses, programCauses)
	}
	for _, find := range ranked {
		if found, ok := find(e); ok {
			return found
		}
	}
	return withUnmeasuredVolume(e, unknownDemandCause(e))
}

// maxFigures is the most figures that a finding may have.
const maxFigures = 4

// addTo adds the cause to a finding, below its first figure if that is a measurement.
func (why cause) addTo(f *check.Finding) {
	if why.reason != "" {
		f.Reason = why.reason
		f.ShortFix = why.shortFix
	}
	if why.reason != "" || why.text != "" {
		f.CapCause(cmp.Or(why.confidence, report.Proven))
	}
	if why.text != "" {
		at := 0
		if len(f.Figures) > 0 && f.Figures[0].Share != nil {
			at = 1
		}
		f.Figures = slices.Insert(f.Figures, at, report.FigureCause.Row(why.text))
		if len(f.Figures) > maxFigures {
			f.Figures = report.Figures(f.Figures).Top(maxFigures)
		}
	}
	f.Because = check.DedupeEvidence(append(f.Because, why.because...))
	f.Arithmetic = strings.Trim(why.arithmetic+"; "+f.Arithmetic, "; ")
	f.Remedies = why.fixes
	f.Undetermined = why.undetermined
	f.RunShows = why.recordingWouldShow
	f.RunDecides = why.fixNeedsRecording
}

// exhaustedLimitAtKill collects the facts about an OOM kill at a container's or a pod's limit.
func exhaustedLimitAtKill(pod *facts.Pod, v oomVerdict) exhaustedLimit {
	container := v.container
	exhausted := exhaustedLimit{Profile: profile.ForContainerName(pod, container.Name), limit: reachedLimitBytes(pod, v), killed: true, swapped: v.swappedBytes(), runDuration: killedRunDuration(pod, v)}
	exhausted.podLevel = v.limit == limitPod || len(memcg.ContainerLimits(container)) == 0
	exhausted.usage, _ = usageAtKill(pod, v)
	if kill, ok := exhausted.LastOOMKill(); ok {
		exhausted.kill = kill
		exhausted.processes = kill.Processes
	}
	exhausted.trend, exhausted.sampled = memcg.TrendOf(pod, container)
	exhausted = exhausted.withRecordedRun()
	if exhausted.Runtime.Name == "" { // the status may not show the kill yet
		exhausted.Profile = exhausted.dominantProfile()
	}
	return exhausted
}

// exhaustedLimitNow collects the facts about a running container near its limit. name is "" for a limit that several containers share.
func exhaustedLimitNow(pod *facts.Pod, name string, limit uint64) exhaustedLimit {
	exhausted := exhaustedLimit{Profile: profile.ForContainerName(pod, name), limit: limit}
	exhausted.podLevel = len(memcg.ContainerLimits(exhausted.Container)) == 0
	exhausted.processes = exhausted.Processes
	for _, f := range fillsOf(pod) {
		if f.subject == name && f.group != nil && f.shmem >= exhausted.usage.shmem {
			exhausted.usage = f
		}
	}
	exhausted.trend, exhausted.sampled = memcg.TrendOf(pod, exhausted.Container)
	return exhausted
}

// startupPeriod is how long a program without a probe is assumed to be starting.
const startupPeriod = lastrun.Startup

// killedBeforeReady reports whether the killed run never passed its readiness or startup probe, which shows a kill during startup.
func (e exhaustedLimit) killedBeforeReady() bool {
	container := e.Container
	probed := container.ReadinessProbe != nil || container.StartupProbe != nil
	if e.runDuration == 0 || !probed {
		return false
	}
	// The ContainersReady condition describes this container only if the pod has no other.
	if len(e.Pod.Object.Spec.Containers) != 1 || container.End() == nil {
		return false
	}
	return slices.ContainsFunc(e.Pod.Object.Status.Conditions, func(cond corev1.PodCondition) bool {
		unready := cond.Type == corev1.ContainersReady && cond.Status == corev1.ConditionFalse
		return unready && !cond.LastTransitionTime.IsZero() && !cond.LastTransitionTime.After(container.End().StartedAt.Time)
	})
}

// mayHaveBeenStarting reports whether the killed run may still have been starting. That is a reason for caution, not evidence of a start.
func (e exhaustedLimit) mayHaveBeenStarting() bool {
	return (e.runDuration > 0 && e.runDuration < startupPeriod) || e.killedBeforeReady()
}

// raiseLimitFixes returns the fix that sets a higher limit, followed by the alternatives in instead.
func (e exhaustedLimit) raiseLimitFixes(need memsize.Need, instead ...check.Remedy) []check.Remedy {
	r, ok := memsize.RaiseLimit(e.Pod, e.Container, e.podLevel, need)
	if !ok {
		r = check.Remedy{Summary: "Raise limits.memory or reduce memory usage."}
	}
	return append([]check.Remedy{r}, instead...)
}

// keepLimitAlternative returns the alternative to a higher limit. clause says what to do instead.
func (e exhaustedLimit) keepLimitAlternative(clause string) check.Remedy {
	return check.Instead(memsize.StayAtText(e.limit) + ", " + clause + ".")
}

// estimatedNeed estimates the memory that a container needs when its demand was not measured. If limit and swap together already require
// more than the next usual limit, they set the need. A container that is only near its limit needs headroom. Otherwise it returns the zero
// value, which means unknown.
func (e exhaustedLimit) estimatedNeed() memsize.Need {
	if held := e.limit + e.swapped; memsize.WithHeadroom(held) > memsize.NextLimitOnNode(e.Pod, e.limit) {
		return memsize.Need{Limit: memsize.WithHeadroom(held), Why: fmt.Sprintf("including swap, the container already used %s.", check.Bytes(held))}
	}
	if !e.killed && !e.thrashing {
		return memsize.HeadroomNeed(e.limit)
	}
	return memsize.Need{}
}

// trialRaiseFixes returns a fix that raises the limit once, to test whether growth levels off. ifBounded and ifLeak complete the advice for
// the two outcomes. It returns nil if no higher limit can be set.
func (e exhaustedLimit) trialRaiseFixes(ifBounded, ifLeak string) []check.Remedy {
	why := fmt.Sprintf("Do this once, as a test. If usage levels off, %s. If usage keeps growing, it is a leak that no limit fixes: %s.", ifBounded, ifLeak)
	r, ok := e.raiseLimitAndHeap(why)
	if !ok {
		r, ok = memsize.RaiseLimit(e.Pod, e.Container, e.podLevel, memsize.Need{Why: why})
	}
	if !ok {
		return nil
	}
	return []check.Remedy{r}
}

// runsToCompletion reports whether the container runs to completion, so that its growth ends with its input.
func (e exhaustedLimit) runsToCompletion() bool {
	policy := e.Pod.Object.Spec.RestartPolicy
	inBatchPod := policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure
	return !e.Container.Sidecar && (e.Container.Init || inBatchPod)
}
