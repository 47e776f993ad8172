package cputime

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Waited is how a container's runs spent their time, by the totals of the pod's cgroup.
type Waited struct {
	// Share is the part of the time in which a thread waited for a CPU that others used. Used is in CPUs.
	Share, Used float64
	RunTime     time.Duration
	Evidence    []report.Evidence
	Arithmetic  string
}

// CPUStarvedAcrossRuns reports whether a container that has restarted spent most of its runs waiting for a CPU, and not for its quota. It
// reads the pod's cgroup, which outlives the runs, so the answer is the same in back-off as while the container runs.
func CPUStarvedAcrossRuns(pod *facts.Pod, container facts.Container) (Waited, bool) {
	if pod.GroupsErr != nil || pod.Ended() || container.End() == nil {
		return Waited{}, false
	}
	runSeconds, known := totalRunSeconds(pod, container)
	used, hasUsage := podCounterWithoutOthers(pod, container, usageUsec)
	waited, hasPressure := podCounterWithoutOthers(pod, container, waitedUsec)
	if !known || !hasUsage || !hasPressure {
		return Waited{}, false
	}
	podCgroup := pod.Groups.Pod
	var throttled uint64
	if limited := !container.Resources.Limits.Cpu().IsZero() || PodAndAncestorLevels(pod)[0].HasQuota(); limited {
		// PSI also counts throttling, so the pod's throttled time is subtracted below. The container's own throttling counters are
		// lost at each restart. Usage above half of its limit is therefore taken as a sign that the limit caused the waiting.
		stat, _ := podCgroup.CPUStat()
		throttled, _ = stat.ThrottledUsec()
		limit := container.Resources.Limits.Cpu().AsApproximateFloat64()
		if nearLimit := limit > 0 && float64(used)/1e6/runSeconds > limit/2; nearLimit {
			return Waited{}, false
		}
	}
	waitedForOthersUsec := waited - min(waited, throttled)
	w := Waited{
		Share:   min(float64(waitedForOthersUsec)/1e6/runSeconds, 1),
		Used:    float64(used) / 1e6 / runSeconds,
		RunTime: time.Duration(min(runSeconds, 1e9)) * time.Second,
	}
	w.Evidence = []report.Evidence{
		pod.FileEvidence(podCgroup.File("cpu.pressure"), "some total", fmt.Sprint(waited), fmt.Sprintf("µs in which the pod waited for a CPU, without its other containers, in about %s of runs", w.RunTime)),
		pod.FileEvidence(podCgroup.File("cpu.stat"), "usage_usec", fmt.Sprint(used), "µs of CPU that it used in that time"),
	}
	w.Arithmetic = fmt.Sprintf("(%d µs waited − %d µs throttled) / %.0f s of runs = %.0f%%", waited, throttled, runSeconds, 100*w.Share)
	// A program with more threads than CPUs waits for its own threads, but then its usage is high too. So it must wait more than it runs.
	return w, IsStarved(w.Share, w.Used) && w.Used < w.Share
}

// WaitingShare is the share of the time from which waiting for a CPU is worth a finding.
const WaitingShare = 0.1

// IsStarved reports whether a container waits for a CPU so long that this can explain a failed probe. waitShare is a fraction of the time.
// A container with little work cannot wait most of the time, so a shorter wait also counts if it exceeds usedCPUs.
func IsStarved(waitShare, usedCPUs float64) bool {
	const (
		mostOfTheTime = 0.5
		often         = 0.25
	)
	return waitShare >= mostOfTheTime || (waitShare >= often && waitShare > usedCPUs)
}

// AlwaysRunnable is the share of the time from which a thread that runs or waits has no idle time.
const AlwaysRunnable = 0.95

// HasHeadroom reports whether a container uses clearly less than the CPUs that it is entitled to, and has idle time.
func HasHeadroom(waitShare, usedCPUs, entitledCPUs float64) bool {
	const maxUsedFraction = 0.8
	return usedCPUs+waitShare < AlwaysRunnable && usedCPUs < maxUsedFraction*entitledCPUs
}

// waitedUsec returns the total time in which a thread of the cgroup waited for a CPU, from cpu.pressure.
func waitedUsec(g cgroup.Group) (uint64, bool) {
	p, err := g.Pressure("cpu")
	if err != nil || p.Some == nil {
		return 0, false
	}
	return min(p.Some.Total, 1<<62), true
}
