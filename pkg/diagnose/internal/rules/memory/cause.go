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
	// stalled is set for one that thrashes, so that its demand is unknown too.
	stalled bool
	// fill and processes are from the kill, where the kernel logged it. They are the same while running and in back-off.
	fill      fill
	processes []profile.Process
	// kill is the kernel's report, if it has one.
	kill    profile.Kill
	swapped uint64
	// life is how long the killed run lasted, 0 if unknown.
	life time.Duration
	// trend is that of the current run, if sampled.
	trend   memcg.Trend
	sampled bool
	// shape is that of the killed run, if it was recorded.
	shape lastrun.Shape
}

// cause is why a limit is full, with its fix.
type cause struct {
	reason report.Reason
	// text is the answer's Cause line.
	text, shortFix, arithmetic string
	// confidence is the highest confidence in the cause, whatever that in the kill. It is "" for a cause that was measured.
	confidence report.Confidence
	because    []report.Evidence
	remedies   []check.Remedy
	// runShows is what a recorded run would settle.
	runShows string
	// runDecides is set if the fix depends on that.
	runDecides bool
	// flagUnseen is set if the cause rests on the absence of a flag.
	flagUnseen bool
}

// provenIf is the confidence in a cause that the evidence fits, and for which it may exclude the others.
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
	sharedCauses  = []func(exhaustedLimit) (cause, bool){kernelMemory, memoryVolume, pinnedCache}
	programCauses = []func(exhaustedLimit) (cause, bool){
		execCopy, savedDataSet, sharedBuffers, cacheTooLarge, measuredForkCopy, forkCopy, sparkOverhead, jvmIgnoresLimit, heapTooLarge, workersPerCPU,
		unboundedCache, sizedByNode, poolTooLarge, sessionMemory, sharedMemory, recordedGrowth, unboundedGrowth, offHeap, heapNotSeen, ownSoftLimit, goIgnoresLimit, manyWorkers,
	}
)

func (e exhaustedLimit) cause() cause {
	why := e.firstCause()
	why.runShows = e.runShows(why)
	if text, because, ok := memsize.DescribeIgnoredHeapFlag(e.Profile); ok && !e.podLevel {
		why.remark(text)
		why.because = append(slices.Clip(why.because), because)
	}
	source := e.SecretVariable()
	if why.flagUnseen {
		source = cmp.Or(source, e.UnreadFlagSource())
	}
	if source != "" && !e.podLevel {
		why.remark(source + " may hold a memory setting, but was not read")
	}
	return why
}

// remark adds a sentence about a setting, which by itself says nothing of what filled the limit.
func (why *cause) remark(text string) {
	if why.text == "" {
		why.confidence = report.Possible
	} else {
		why.text += ". "
	}
	why.text += text
}

func (e exhaustedLimit) firstCause() cause {
	ranked := slices.Concat(sharedCauses, []func(exhaustedLimit) (cause, bool){sharedMemory})
	if !e.podLevel && e.limit > 0 {
		ranked = slices.Concat(sharedCauses, programCauses)
	}
	for _, find := range ranked {
		if found, ok := find(e); ok {
			return found
		}
	}
	return unknownDemand(e)
}

// maxFigures is the most figures that a finding may have.
const maxFigures = 4

// describe adds the cause to a finding, below its first figure if that is a measurement.
func (why cause) describe(f *check.Finding) {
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
	f.Remedies = why.remedies
	f.RunShows = why.runShows
	f.RunDecides = why.runDecides
}

// fullAtKill describes a kill at a container's or a pod's limit.
func fullAtKill(pod *facts.Pod, v oomVerdict) exhaustedLimit {
	container := v.container
	exhausted := exhaustedLimit{Profile: profile.ForContainerName(pod, container.Name), limit: metLimit(pod, v), killed: true, swapped: v.swapped(), life: lifeOf(pod, v)}
	exhausted.podLevel = v.limit == limitPod || len(memcg.ContainerLimits(container)) == 0
	exhausted.fill, _ = fillOf(pod, v)
	if kill, ok := exhausted.LastOOMKill(); ok {
		exhausted.kill = kill
		exhausted.processes = kill.Processes
	}
	exhausted.trend, exhausted.sampled = memcg.TrendOf(pod, container)
	exhausted = exhausted.withRun()
	if exhausted.Runtime.Name == "" { // the status may not show the kill yet
		exhausted.Profile = exhausted.program()
	}
	return exhausted
}

// fullNow describes a running container. name is "" for a limit that several share.
func fullNow(pod *facts.Pod, name string, limit uint64) exhaustedLimit {
	exhausted := exhaustedLimit{Profile: profile.ForContainerName(pod, name), limit: limit}
	exhausted.podLevel = len(memcg.ContainerLimits(exhausted.Container)) == 0
	exhausted.processes = exhausted.Processes
	for _, f := range fillsOf(pod) {
		if f.subject == name && f.group != nil && f.shmem >= exhausted.fill.shmem {
			exhausted.fill = f
		}
	}
	exhausted.trend, exhausted.sampled = memcg.TrendOf(pod, exhausted.Container)
	return exhausted
}

// startup is how long a program without a probe is assumed to be starting.
const startup = lastrun.Startup

// neverReady is the evidence of a kill during startup: the killed run never passed its readiness or startup probe.
func (e exhaustedLimit) neverReady() bool {
	container := e.Container
	probed := container.ReadinessProbe != nil || container.StartupProbe != nil
	if e.life == 0 || !probed {
		return false
	}
	if len(e.Pod.Object.Spec.Containers) != 1 || container.End() == nil {
		return false
	}
	return slices.ContainsFunc(e.Pod.Object.Status.Conditions, func(cond corev1.PodCondition) bool {
		unready := cond.Type == corev1.ContainersReady && cond.Status == corev1.ConditionFalse
		return unready && !cond.LastTransitionTime.IsZero() && !cond.LastTransitionTime.After(container.End().StartedAt.Time)
	})
}

// shortRun reports whether the killed run may still have been starting. That is a reason for caution, not evidence of a start.
func (e exhaustedLimit) shortRun() bool { return (e.life > 0 && e.life < startup) || e.neverReady() }

// raise is the fix that sets a higher limit, with its alternatives.
func (e exhaustedLimit) raise(need memsize.Need, instead ...check.Remedy) []check.Remedy {
	r, ok := memsize.RaiseLimit(e.Pod, e.Container, e.podLevel, need)
	if !ok {
		r = check.Remedy{Summary: "Raise limits.memory or reduce memory usage."}
	}
	return append([]check.Remedy{r}, instead...)
}

// toStay is the alternative to a higher limit.
func (e exhaustedLimit) toStay(clause string) check.Remedy {
	return check.Instead(memsize.StayAtText(e.limit) + ", " + clause + ".")
}

// more is the need of a container whose demand is unknown.
func (e exhaustedLimit) more() memsize.Need {
	if held := e.limit + e.swapped; memsize.WithHeadroom(held) > memsize.NextLimitOnNode(e.Pod, e.limit) {
		return memsize.Need{Limit: memsize.WithHeadroom(held), Why: fmt.Sprintf("including swap, the container already used %s.", check.Bytes(held))}
	}
	if !e.killed && !e.stalled {
		return memsize.HeadroomNeed(e.limit)
	}
	return memsize.Need{}
}

// experiment is one raise that distinguishes bounded from unbounded growth. It is empty if no higher limit can be set.
func (e exhaustedLimit) experiment(bounded, find string) []check.Remedy {
	why := fmt.Sprintf("Do this once, as a test. If usage levels off, %s. If usage keeps growing, it is a leak that no limit fixes: %s.", bounded, find)
	r, ok := e.raiseWithHeap(why)
	if !ok {
		r, ok = memsize.RaiseLimit(e.Pod, e.Container, e.podLevel, memsize.Need{Why: why})
	}
	if !ok {
		return nil
	}
	return []check.Remedy{r}
}

// unknownDemand is what remains: the program needs more than the limit, and nothing shows how much.
func unknownDemand(exhausted exhaustedLimit) cause {
	why := cause{remedies: exhausted.raise(exhausted.more(), exhausted.settingInstead()...)}
	if !exhausted.killed {
		return why
	}
	subject := exhausted.name()
	_, named := exhausted.holder()
	if named {
		subject = "The " + subject + " process" // a bare name, such as node, can be misread
	}
	needs := fmt.Sprintf("%s most likely needs more than %s", subject, memsize.FormatSize(exhausted.limit))
	flat := exhausted.sampled && !exhausted.trend.Growing() && exhausted.trend.Now < exhausted.limit/4*3
	switch {
	case exhausted.podLevel:
		return why
	case named && exhausted.Pod.VirtualMachine() != "" && strings.HasPrefix(exhausted.name(), "qemu"):
		why.text = "The limit is the guest's memory plus a fixed overhead, and QEMU most likely needs more overhead"
		why.confidence = report.Likely
	case exhausted.byShape(needs) != "":
		why.text = exhausted.byShape(needs)
		why.because = exhausted.shape.Because
		why.confidence = report.Likely
	case exhausted.neverReady():
		// A pod that was never ready also fits a leak, or load that arrives at once.
		why.text = needs + " at startup: it never became ready"
		why.confidence = report.Likely
	case flat && exhausted.mayBeSpike():
		why.text = fmt.Sprintf("Most likely a spike: between kills, usage is flat at %s", memsize.FormatSize(exhausted.trend.Now))
		why.because = exhausted.trend.Because
		why.confidence = report.Likely
	case exhausted.life >= 24*time.Hour && !exhausted.finishes():
		why.text = "An occasional spike or a slow leak"
		why.confidence = report.Possible
	case exhausted.shortRun():
		why.text = needs + " as it starts"
		why.confidence = report.Likely
	case named:
		why.text = needs
		why.confidence = report.Likely
	}
	if others, ok := exhausted.severalHolders(); ok {
		why.text = others
		why.confidence = report.Likely
	}
	if hint, ok := exhausted.reservedByNode(); ok && why.text != "" {
		why.text += ". " + hint
	}
	servedBeforeKill := exhausted.life > 0 && !exhausted.finishes() && !exhausted.neverReady()
	if noLeak := flat || exhausted.shape.Kind == report.ShapeSpike || exhausted.shape.Kind == report.ShapeLevel; servedBeforeKill && !noLeak {
		why.remedies[0].Warn(report.CautionNote, "If usage keeps growing afterwards, it is a leak, which no limit fixes.")
	}
	if goLimit, ok := exhausted.goLimit(); ok {
		why.remedies = append(why.remedies, check.Instead(fmt.Sprintf("If the live heap is smaller than the limit, %s alone is enough.", goLimit)))
	}
	return why
}

// finishes reports whether the container runs to completion, so that its growth ends with its input.
func (e exhaustedLimit) finishes() bool {
	policy := e.Pod.Object.Spec.RestartPolicy
	inBatchPod := policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure
	return !e.Container.Sidecar && (e.Container.Init || inBatchPod)
}

// mayBeSpike reports whether a server was killed within its first hour, but not while it was starting.
func (e exhaustedLimit) mayBeSpike() bool {
	if e.life <= 0 || e.life >= time.Hour || e.finishes() {
		return false
	}
	return !e.shortRun() || e.trend.Age > e.life
}
