package watch

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// update records the status of a pod.
func (l *Log) update(p *Pod, pod *corev1.Pod) {
	p.Live, p.Scheduled = facts.IsActivePod(pod) && pod.DeletionTimestamp == nil, pod.Spec.NodeName != ""
	p.Waiting, p.Initializing = "", false
	p.WasLive = p.WasLive || p.Live
	l.updateRevision(p, pod)
	p.updateResize(pod)
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && p.Live {
			p.Ready = c.Status == corev1.ConditionTrue
			p.WasReady = p.WasReady || p.Ready
		} else if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			p.Waiting = c.Reason
		}
	}
	for _, k := range facts.ContainersOf(pod) {
		if p.Container(k.Name) == nil {
			p.Containers = append(p.Containers, Container{Name: k.Name, Init: k.Init && !k.Sidecar})
		}
		if k.Status != nil {
			l.updateByContainer(p, pod, k)
		}
		p.Container(k.Name).update(k)
	}
	// A pod that is deleted, preempted or lost with its node has not failed by itself.
	if reason := pod.Status.Reason; pod.Status.Phase == corev1.PodFailed && reason != "" && !slices.Contains([]string{"Terminated", "NodeShutdown", "Preempting", "NodeLost"}, reason) {
		if !slices.ContainsFunc(p.Ends, func(e End) bool { return e.Container == "" }) {
			p.Ends = append(p.Ends, End{Reason: reason, At: l.Now, Earlier: l.Now.Equal(l.Started) && (l.isLongRunning() || l.ranAgain(p.Job))})
		}
	}
}

// updateRevision assigns a pod to the template that it runs with, where its labels do not.
func (l *Log) updateRevision(p *Pod, pod *corev1.Pod) {
	if by := metav1.GetControllerOfNoCopy(pod); by != nil && l.job(by.Name) != nil {
		p.Job, p.Revision = by.Name, l.job(by.Name).Revision
	}
	// The rollback of a DaemonSet is a new generation, which the pods that already have its template do not get.
	if l.Ref.Kind.Kind == workload.DaemonSet.Kind && p.Live && l.Rollout.Done {
		p.Revision = l.Rollout.Revision
	}
}

// updateResize records the limits that an in-place resize replaces: those of an earlier reading, or those that the kubelet still reports.
func (p *Pod) updateResize(pod *corev1.Pod) {
	p.Resized = p.Resized || facts.WasResized(pod)
	var before []Container
	differs := false
	for _, k := range facts.ContainersOf(pod) {
		spec := limitsOnly(k, k.Resources.Limits)
		old := spec
		if seen := p.Container(k.Name); seen != nil {
			old.MemoryLimit, old.MilliCPU = seen.MemoryLimit, seen.MilliCPU
		} else if p.Resized && k.Running() && k.Status.Resources != nil {
			old = limitsOnly(k, k.Status.Resources.Limits)
		}
		before = append(before, old)
		differs = differs || old.MemoryLimit != spec.MemoryLimit || old.MilliCPU != spec.MilliCPU
	}
	if differs {
		p.Resized, p.BeforeResize = true, before
	}
}

func limitsOnly(k facts.Container, limits corev1.ResourceList) Container {
	return Container{Name: k.Name, Init: k.Init && !k.Sidecar, MemoryLimit: memsize.Bytes(limits), MilliCPU: limits.Cpu().MilliValue()}
}

// isLongRunning reports whether the subject replaces pods that end, as a Deployment does. For a pod or a Job, the end is the result.
func (l *Log) isLongRunning() bool { return !l.Ref.IsPod() && !l.Rollout.Batch }

func (c *Container) update(k facts.Container) {
	c.MemoryLimit, c.MilliCPU = memsize.Bytes(k.Resources.Limits), k.Resources.Limits.Cpu().MilliValue()
	if k.Status == nil {
		return
	}
	c.Restarts = k.Status.RestartCount
	if running := k.Status.State.Running; running != nil {
		c.Started = running.StartedAt.UTC()
	} else if end := k.Status.State.Terminated; end != nil && end.ExitCode == 0 {
		c.Started, c.Finished = end.StartedAt.UTC(), end.FinishedAt.UTC()
	}
}

func (l *Log) updateByContainer(p *Pod, pod *corev1.Pod, k facts.Container) {
	if !k.Init && (k.Running() || k.End() != nil) {
		p.Ran = true
	}
	initRuns := k.Init && !k.Sidecar
	probingStartup := k.StartupProbe != nil && k.Status.Started != nil && !*k.Status.Started
	if k.Running() && (initRuns || probingStartup) {
		p.Initializing = true
	}
	if w := k.Status.State.Waiting; w != nil && !slices.Contains([]string{"ContainerCreating", "PodInitializing", "CrashLoopBackOff"}, w.Reason) {
		p.Waiting = cmp.Or(p.Waiting, w.Reason)
	}
	for _, t := range []*corev1.ContainerStateTerminated{k.Status.LastTerminationState.Terminated, k.Status.State.Terminated} {
		if t == nil || !failed(pod, k, t) {
			continue
		}
		end := End{Container: k.Name, Reason: t.Reason, ExitCode: t.ExitCode, Started: t.StartedAt.UTC(), At: t.FinishedAt.UTC()}
		beforeResize := l.resizing && p.Live
		end.Earlier = beforeResize || (end.At.Before(l.Started) && l.mayBeFixed(p, pod, k, end))
		p.addEnd(end)
	}
	// The kubelet can remove a terminated container before its status was read. Then only the count shows the restart.
	seen := p.Container(k.Name)
	if restarted := !seen.Started.IsZero() && k.Status.RestartCount > seen.Restarts; restarted && k.End() == nil {
		p.addEnd(End{Container: k.Name, Started: seen.Started, At: l.Now, Earlier: l.resizing})
	}
}

func (p *Pod) addEnd(end End) {
	const maxEnds = 16
	same := func(e End) bool { return e.Container == end.Container && e.At.Equal(end.At) }
	counts := func(e End) bool { return !e.Earlier }
	full := len(p.Ends) >= maxEnds && (end.Earlier || slices.ContainsFunc(p.Ends, counts))
	if !full && !slices.ContainsFunc(p.Ends, same) {
		p.Ends = append(p.Ends, end)
	}
}

// failed distinguishes a failure from an exit that is expected or was caused from outside.
func failed(pod *corev1.Pod, k facts.Container, t *corev1.ContainerStateTerminated) bool {
	stoppedFromOutside := pod.DeletionTimestamp != nil || k.Sidecar || pod.Status.Reason != ""
	stopped := t == k.Status.State.Terminated && stoppedFromOutside
	switch {
	case t.Reason == facts.ReasonOOMKilled:
		return true
	case stopped, facts.TerminatedByNodeRestart(t):
		return false
	}
	mustKeepRunning := !k.Init && pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	return t.ExitCode != 0 || mustKeepRunning
}

// mayBeFixed reports whether a failure from before the watch can have been fixed since, without a new pod. An OOM kill under the
// present spec counts until the container has outlived it, as after a change of a ConfigMap.
func (l *Log) mayBeFixed(p *Pod, pod *corev1.Pod, k facts.Container, end End) bool {
	switch {
	case l.ranAgain(p.Job):
		return true
	case pod.Status.Phase == corev1.PodFailed:
		return l.isLongRunning()
	case p.Resized, pod.DeletionTimestamp != nil:
		return true
	case !k.Running():
		return !end.OOM() && k.Status.State.Terminated != nil && k.Status.State.Terminated.ExitCode == 0
	}
	uptime := l.Started.Sub(k.Status.State.Running.StartedAt.Time)
	if end.OOM() {
		return uptime > max(2*end.Lasted(), time.Minute)
	}
	return k.Status.RestartCount < 2 || uptime > 2*end.Lasted() // it may have waited for a dependency
}
