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

// peak is the most that the pod's cgroup has held, as the kubelet tells it. It outlives the containers, whose own counters end
// with them.
func peak(c *facts.Pod) (uint64, report.Evidence, bool) {
	g, told := inuse.Counters(c, "")
	peak, whole := kubeletstats.Whole(g.Peak)
	return peak, report.Evidence{Source: facts.CadvisorSource, Field: kubeletstats.Peak, Value: fmt.Sprint(peak), Means: "peak memory usage of the pod's cgroup"}, told && whole && peak > 0
}

// atLimit of a limit is a peak that has met it: pages are charged in batches.
const atLimit = 0.99

// peakAtLimit says whether the pod has met its limit. Page cache does so too, without a kill.
func peakAtLimit(c *facts.Pod) (report.Evidence, bool) {
	peak, e, ok := peak(c)
	limit, limited := c.MemoryLimit()
	return e, ok && limited && limit > 0 && float64(peak) >= atLimit*float64(limit)
}

// peakBelowLimit says that all of the pod never held as much as one container may, so that this one did not meet its limit. A
// cgroup that was made anew with the node's restart, or a limit that was raised in place, would look the same.
func peakBelowLimit(c *facts.Pod, k facts.Container) (report.Figure, report.Evidence, bool) {
	peak, e, ok := peak(c)
	own := memcg.OwnLimits(k)
	if !ok || len(own) == 0 || float64(peak) >= nearLimit*float64(slices.Min(own)) {
		return report.Figure{}, e, false
	}
	return report.Figure{Name: "peak", Text: memsize.PartOf(peak, slices.Min(own)) + ", so the container's limit is an unlikely cause"}, e, true
}

// endedAtPeak says whether SIGKILL ended a container of a pod that has met its limit, and nothing else tells of that end.
func endedAtPeak(c *facts.Pod, k facts.Container, end *corev1.ContainerStateTerminated) bool {
	e := oomOf(c)
	if _, counted := e.Slice.InTree("oom_kill"); counted || end.ExitCode != exits.SIGKILL || end.Reason != "Error" || e.wouldTell(end) || maybeStopped(c, k) {
		return false
	}
	_, met := peakAtLimit(c)
	_, found := whoKilled(c, k, end)
	_, short := nodeShort(c, end)
	return met && !found && !short && !killedByOOMD(c, k, end)
}

// limitFromPeak takes the limit from the peak, where no counter of kills was read.
func limitFromPeak(c *facts.Pod, v *oomVerdict) bool {
	e, met := peakAtLimit(c)
	if !met {
		return false
	}
	v.limit, v.confidence, v.why = limitPod, report.Likely, "peak usage equals the pod's limit"
	if len(memcg.OwnLimits(v.container)) > 0 && c.Object.Spec.Resources == nil {
		v.limit = limitContainer // the pod's is the sum of such limits
	}
	v.because = append(v.because, e)
	return true
}
