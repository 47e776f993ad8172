package memory

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// peak is the peak usage of the pod's cgroup, from the kubelet's metrics. Unlike a container's counters, it survives restarts.
func peak(c *facts.Pod) (uint64, report.Evidence, bool) {
	g, measured := inuse.CadvisorCounters(c, "")
	peak, whole := kubeletstats.Whole(g.Peak)
	return peak, report.Evidence{Source: facts.CadvisorSource, Field: kubeletstats.Peak, Value: fmt.Sprint(peak), Means: "peak memory usage of the pod's cgroup"}, measured && whole && peak > 0
}

// atLimit is the share of a limit from which a peak counts as reaching it, because pages are charged in batches.
const atLimit = 0.99

// peakAtLimit reports whether the pod has met its limit. Page cache does so too, without a kill.
func peakAtLimit(c *facts.Pod) (report.Evidence, bool) {
	peak, e, ok := peak(c)
	limit, limited := c.MemoryLimit()
	hasLimit := limited && limit > 0
	return e, ok && hasLimit && float64(peak) >= atLimit*float64(limit)
}

// peakBelowLimit reports that the whole pod never used as much as this container's limit. A cgroup that was recreated by a reboot,
// or a limit that was raised in place, would look the same.
func peakBelowLimit(c *facts.Pod, k facts.Container) (report.Figure, report.Evidence, bool) {
	peak, e, ok := peak(c)
	own := memcg.ContainerLimits(k)
	if !ok || len(own) == 0 || float64(peak) >= nearLimit*float64(slices.Min(own)) {
		return report.Figure{}, e, false
	}
	return report.Figure{Name: "peak", Text: memsize.FormatPartOf(peak, slices.Min(own)) + ", so the container's limit is an unlikely cause"}, e, true
}

// endedAtPeak reports whether a container exited by SIGKILL in a pod whose peak reached its limit, and nothing else explains it.
func endedAtPeak(c *facts.Pod, k facts.Container, end *corev1.ContainerStateTerminated) bool {
	e := oomOf(c)
	if _, counted := e.Slice.SubtreeCount("oom_kill"); counted || end.ExitCode != exits.SIGKILL || end.Reason != "Error" {
		return false
	}
	if e.logWouldShow(end) || maybeStopped(c, k) {
		return false
	}
	_, met := peakAtLimit(c)
	_, found := whoKilled(c, k, end)
	_, short := nodeShort(c, end)
	otherCause := found || short
	return met && !otherCause && !killedByOOMD(c, k, end)
}

// limitFromPeak takes the limit from the peak, where no counter of kills was read.
func limitFromPeak(c *facts.Pod, v *oomVerdict) bool {
	e, met := peakAtLimit(c)
	if !met {
		return false
	}
	v.limit, v.confidence, v.why = limitPod, report.Likely, "peak usage equals the pod's limit"
	if len(memcg.ContainerLimits(v.container)) > 0 && c.Object.Spec.Resources == nil {
		v.limit = limitContainer // the pod's is the sum of such limits
	}
	v.because = append(v.because, e)
	return true
}
