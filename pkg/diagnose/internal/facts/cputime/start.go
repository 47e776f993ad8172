package cputime

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// busyShare is the share of time that a container must run or wait for a CPU to count as CPU-bound.
const busyShare = 0.5

// Busy is a container that was CPU-bound.
type Busy struct {
	// Text says how that was measured, as a clause about the container.
	Text     string
	Evidence []report.Evidence
}

// CPUBound reports, with evidence, whether a container spends at least half of its time on a CPU or waiting for one. The pod's cgroup
// outlives the runs, so the answer is the same in back-off as while the container runs.
func CPUBound(pod *facts.Pod, container facts.Container) (Busy, bool) {
	if b, busy := busyInRecordedRun(pod, container); busy {
		return b, true
	}
	if pod.GroupsErr != nil || container.Status == nil {
		return Busy{}, false
	}
	if b, ok := busyInAllRuns(pod, container); ok {
		return b, true
	}
	for _, own := range Containers(pod) {
		level := own.OwnLevel()
		if own.Name != container.Name || level.RateErr != nil {
			continue
		}
		if b, busy := busyBetweenReadings(pod, level); busy {
			return b, true
		}
	}
	return Busy{}, false
}

// busyBetweenReadings reports whether a container's cgroup was CPU-bound between its two readings: it was throttled continuously, or ran or
// waited for a CPU at least half of the time.
func busyBetweenReadings(pod *facts.Pod, level *Level) (Busy, bool) {
	m := level.Measure()
	sustained := m.Reason() == check.ReasonSustainedThrottling && !m.Intermittent()
	if m.Sampled() && m.Conclusive() && sustained {
		return Busy{"is throttled in " + check.Percent(level.Rate.Ratio) + " of CFS periods", level.Evidence()}, true
	}
	waited, _ := pod.GrowthOf(level.Group, facts.PressureSome)
	if share := level.Rate.UsedCPUs + waited.Share(); share >= busyShare {
		return Busy{busyText("runs or waits", share), level.Evidence()}, true
	}
	return Busy{}, false
}

// busyText formats a clause such as "runs or waits for a CPU 80% of the time".
func busyText(verb string, share float64) string {
	return fmt.Sprintf("%s for a CPU %.0f%% of the time", verb, 100*min(share, 1))
}

// busyInAllRuns reports whether a container was CPU-bound on average over all its runs, according to the pod's cgroup.
func busyInAllRuns(pod *facts.Pod, container facts.Container) (Busy, bool) {
	runSeconds, known := totalRunSeconds(pod, container)
	busy, ok := podCounterWithoutOthers(pod, container, busyUsec)
	share := float64(busy) / 1e6 / runSeconds
	if !known || !ok || share < busyShare {
		return Busy{}, false
	}
	meaning := fmt.Sprintf("µs that the pod ran or waited for a CPU, without its other containers, in about %s of runs", time.Duration(min(runSeconds, 1e9))*time.Second)
	return Busy{busyText("ran or waited", share), []report.Evidence{pod.FileEvidence(pod.Groups.Pod.File("cpu.stat"), "usage_usec + time waited", fmt.Sprint(busy), meaning)}}, true
}

// totalRunSeconds estimates how long a container has run across all restarts, assuming that every earlier run was as long as the last one.
func totalRunSeconds(pod *facts.Pod, container facts.Container) (float64, bool) {
	if len(pod.Object.Spec.InitContainers) > 0 && !container.Init && container.Status.RestartCount < 2 {
		return 0, false // init containers may account for the pod's CPU time
	}
	endedRuns := float64(container.Status.RestartCount)
	seconds := 0.0
	if container.Running() {
		seconds = pod.Snap.Manifest().CapturedAt.Sub(container.Status.State.Running.StartedAt.Time).Seconds()
	} else {
		endedRuns++ // RestartCount does not include the run that ended last
	}
	if end := container.End(); end != nil && end.StartedAt.Unix() > 0 {
		seconds += endedRuns * end.FinishedAt.Sub(end.StartedAt.Time).Seconds()
	} else if endedRuns > 0 { // their length is unknown
		return 0, false
	}
	return seconds, seconds >= 1
}

// podCounterWithoutOthers estimates a container's counter across restarts: the value of the pod's cgroup minus those of the other running
// containers.
func podCounterWithoutOthers(pod *facts.Pod, container facts.Container, counter func(cgroup.Group) (uint64, bool)) (uint64, bool) {
	total, ok := counter(pod.Groups.Pod)
	for _, other := range Containers(pod) {
		if otherValue, known := counter(other.OwnLevel().Group); other.Name != container.Name {
			total -= min(total, otherValue)
			ok = ok && known
		}
	}
	return total, ok
}

// busyUsec returns a lower bound of the time that a cgroup has run or waited for a CPU since it was created, in microseconds.
func busyUsec(g cgroup.Group) (uint64, bool) {
	stat, err := g.CPUStat()
	used, ok := stat.UsageUsec()
	waited, _ := stat.ThrottledUsec()
	if p, err := g.Pressure("cpu"); err == nil && p.Some != nil {
		waited = max(waited, p.Some.Total) // PSI includes throttling, so the two are not added
	}
	return min(used, 1<<62) + min(waited, 1<<62), err == nil && ok
}
