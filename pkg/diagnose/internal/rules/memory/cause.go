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

// full is what is known about a container that filled a memory limit, or nearly has.
type full struct {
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
	sharedCauses  = []func(full) (cause, bool){kernelMemory, memoryVolume, pinnedCache}
	programCauses = []func(full) (cause, bool){
		execCopy, savedDataSet, sharedBuffers, cacheTooLarge, measuredForkCopy, forkCopy, sparkOverhead, jvmIgnoresLimit, heapTooLarge, workersPerCPU,
		unboundedCache, sizedByNode, poolTooLarge, sessionMemory, sharedMemory, recordedGrowth, unboundedGrowth, offHeap, heapNotSeen, ownSoftLimit, goIgnoresLimit, manyWorkers,
	}
)

func (u full) cause() cause {
	why := u.firstCause()
	why.runShows = u.runShows(why)
	if text, because, ok := memsize.DescribeIgnoredHeapFlag(u.Profile); ok && !u.podLevel {
		why.remark(text)
		why.because = append(slices.Clip(why.because), because)
	}
	source := u.SecretVariable()
	if why.flagUnseen {
		source = cmp.Or(source, u.UnreadFlagSource())
	}
	if source != "" && !u.podLevel {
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

func (u full) firstCause() cause {
	ranked := slices.Concat(sharedCauses, []func(full) (cause, bool){sharedMemory})
	if !u.podLevel && u.limit > 0 {
		ranked = slices.Concat(sharedCauses, programCauses)
	}
	for _, find := range ranked {
		if found, ok := find(u); ok {
			return found
		}
	}
	return unknownDemand(u)
}

// maxFigures is the most figures that a finding may have.
const maxFigures = 4

// describe adds the cause to a finding, below its first figure if that is a measurement.
func (why cause) describe(f *check.Finding) {
	if why.reason != "" {
		f.Reason, f.ShortFix = why.reason, why.shortFix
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
	f.Remedies, f.RunShows, f.RunDecides = why.remedies, why.runShows, why.runDecides
}

// fullAtKill describes a kill at a container's or a pod's limit.
func fullAtKill(c *facts.Pod, v oomVerdict) full {
	k := v.container
	u := full{Profile: profile.ForContainerName(c, k.Name), limit: metLimit(c, v), killed: true, swapped: v.swapped(), life: lifeOf(c, v)}
	u.podLevel = v.limit == limitPod || len(memcg.ContainerLimits(k)) == 0
	u.fill, _ = fillOf(c, v)
	if kill, ok := u.LastOOMKill(); ok {
		u.kill, u.processes = kill, kill.Processes
	}
	u.trend, u.sampled = memcg.TrendOf(c, k)
	if u = u.withRun(); u.Runtime.Name == "" { // the status may not show the kill yet
		u.Profile = u.program()
	}
	return u
}

// fullNow describes a running container. name is "" for a limit that several share.
func fullNow(c *facts.Pod, name string, limit uint64) full {
	u := full{Profile: profile.ForContainerName(c, name), limit: limit}
	u.podLevel, u.processes = len(memcg.ContainerLimits(u.Container)) == 0, u.Processes
	for _, f := range fillsOf(c) {
		if f.subject == name && f.group != nil && f.shmem >= u.fill.shmem {
			u.fill = f
		}
	}
	u.trend, u.sampled = memcg.TrendOf(c, u.Container)
	return u
}

// startup is how long a program without a probe is assumed to be starting.
const startup = lastrun.Startup

// neverReady is the evidence of a kill during startup: the killed run never passed its readiness or startup probe.
func (u full) neverReady() bool {
	k := u.Container
	probed := k.ReadinessProbe != nil || k.StartupProbe != nil
	if u.life == 0 || !probed {
		return false
	}
	if len(u.Pod.Object.Spec.Containers) != 1 || k.End() == nil {
		return false
	}
	return slices.ContainsFunc(u.Pod.Object.Status.Conditions, func(cond corev1.PodCondition) bool {
		unready := cond.Type == corev1.ContainersReady && cond.Status == corev1.ConditionFalse
		return unready && !cond.LastTransitionTime.IsZero() && !cond.LastTransitionTime.After(k.End().StartedAt.Time)
	})
}

// shortRun reports whether the killed run may still have been starting. That is a reason for caution, not evidence of a start.
func (u full) shortRun() bool { return (u.life > 0 && u.life < startup) || u.neverReady() }

// raise is the fix that sets a higher limit, with its alternatives.
func (u full) raise(need memsize.Need, instead ...check.Remedy) []check.Remedy {
	r, ok := memsize.RaiseLimit(u.Pod, u.Container, u.podLevel, need)
	if !ok {
		r = check.Remedy{Summary: "Raise limits.memory or reduce memory usage."}
	}
	return append([]check.Remedy{r}, instead...)
}

// toStay is the alternative to a higher limit.
func (u full) toStay(clause string) check.Remedy {
	return check.Instead(memsize.StayAtText(u.limit) + ", " + clause + ".")
}

// more is the need of a container whose demand is unknown.
func (u full) more() memsize.Need {
	if held := u.limit + u.swapped; memsize.WithHeadroom(held) > memsize.NextLimitOnNode(u.Pod, u.limit) {
		return memsize.Need{Limit: memsize.WithHeadroom(held), Why: fmt.Sprintf("including swap, the container already used %s.", check.Bytes(held))}
	}
	if !u.killed && !u.stalled {
		return memsize.HeadroomNeed(u.limit)
	}
	return memsize.Need{}
}

// experiment is one raise that distinguishes bounded from unbounded growth. It is empty if no higher limit can be set.
func (u full) experiment(bounded, find string) []check.Remedy {
	why := fmt.Sprintf("Do this once, as a test. If usage levels off, %s. If usage keeps growing, it is a leak that no limit fixes: %s.", bounded, find)
	r, ok := u.raiseWithHeap(why)
	if !ok {
		r, ok = memsize.RaiseLimit(u.Pod, u.Container, u.podLevel, memsize.Need{Why: why})
	}
	if !ok {
		return nil
	}
	return []check.Remedy{r}
}

// unknownDemand is what remains: the program needs more than the limit, and nothing shows how much.
func unknownDemand(u full) cause {
	why := cause{remedies: u.raise(u.more(), u.settingInstead()...)}
	if !u.killed {
		return why
	}
	subject := u.name()
	_, named := u.holder()
	if named {
		subject = "The " + subject + " process" // a bare name, such as node, can be misread
	}
	needs := fmt.Sprintf("%s most likely needs more than %s", subject, memsize.FormatSize(u.limit))
	flat := u.sampled && !u.trend.Growing() && u.trend.Now < u.limit/4*3
	switch {
	case u.podLevel:
		return why
	case named && u.Pod.VirtualMachine() != "" && strings.HasPrefix(u.name(), "qemu"):
		why.text, why.confidence = "The limit is the guest's memory plus a fixed overhead, and QEMU most likely needs more overhead", report.Likely
	case u.byShape(needs) != "":
		why.text, why.because, why.confidence = u.byShape(needs), u.shape.Because, report.Likely
	case u.neverReady():
		// A pod that was never ready also fits a leak, or load that arrives at once.
		why.text, why.confidence = needs+" at startup: it never became ready", report.Likely
	case flat && u.mayBeSpike():
		why.text, why.because = fmt.Sprintf("Most likely a spike: between kills, usage is flat at %s", memsize.FormatSize(u.trend.Now)), u.trend.Because
		why.confidence = report.Likely
	case u.life >= 24*time.Hour && !u.finishes():
		why.text, why.confidence = "An occasional spike or a slow leak", report.Possible
	case u.shortRun():
		why.text, why.confidence = needs+": it was killed soon after it started", report.Likely
	case named:
		why.text, why.confidence = needs, report.Likely
	}
	if others, ok := u.severalHolders(); ok {
		why.text, why.confidence = others, report.Likely
	}
	if hint, ok := u.reservedByNode(); ok && why.text != "" {
		why.text += ". " + hint
	}
	servedBeforeKill := u.life > 0 && !u.finishes() && !u.neverReady()
	if noLeak := flat || u.shape.Kind == report.ShapeSpike || u.shape.Kind == report.ShapeLevel; servedBeforeKill && !noLeak {
		why.remedies[0].Warn(report.CautionNote, "If usage keeps growing afterwards, it is a leak, which no limit fixes.")
	}
	if goLimit, ok := u.goLimit(); ok {
		why.remedies = append(why.remedies, check.Instead(fmt.Sprintf("If the live heap is smaller than the limit, %s alone is enough.", goLimit)))
	}
	return why
}

// finishes reports whether the container runs to completion, so that its growth ends with its input.
func (u full) finishes() bool {
	policy := u.Pod.Object.Spec.RestartPolicy
	inBatchPod := policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure
	return !u.Container.Sidecar && (u.Container.Init || inBatchPod)
}

// mayBeSpike reports whether a server was killed within its first hour, but not while it was starting.
func (u full) mayBeSpike() bool {
	if u.life <= 0 || u.life >= time.Hour || u.finishes() {
		return false
	}
	return !u.shortRun() || u.trend.Age > u.life
}
