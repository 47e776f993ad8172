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
	p.Live = facts.IsActivePod(pod) && pod.DeletionTimestamp == nil
	p.Scheduled = pod.Spec.NodeName != ""
	p.Waiting = ""
	p.Initializing = false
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
	for _, container := range facts.ContainersOf(pod) {
		if p.Container(container.Name) == nil {
			p.Containers = append(p.Containers, Container{Name: container.Name, Init: container.Init && !container.Sidecar})
		}
		if container.Status != nil {
			l.updateByContainer(p, pod, container)
		}
		p.Container(container.Name).update(container)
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
		p.Job = by.Name
		p.Revision = l.job(by.Name).Revision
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
	for _, container := range facts.ContainersOf(pod) {
		spec := limitsOnly(container, container.Resources.Limits)
		old := spec
		if seen := p.Container(container.Name); seen != nil {
			old.MemoryLimit = seen.MemoryLimit
			old.MilliCPU = seen.MilliCPU
		} else if p.Resized && container.Running() && container.Status.Resources != nil {
			old = limitsOnly(container, container.Status.Resources.Limits)
		}
		before = append(before, old)
		differs = differs || old.MemoryLimit != spec.MemoryLimit || old.MilliCPU != spec.MilliCPU
	}
	if differs {
		p.Resized = true
		p.BeforeResize = before
	}
}

func limitsOnly(container facts.Container, limits corev1.ResourceList) Container {
	return Container{Name: container.Name, Init: container.Init && !container.Sidecar, MemoryLimit: memsize.Bytes(limits), MilliCPU: limits.Cpu().MilliValue()}
}

// isLongRunning reports whether the subject replaces pods that end, as a Deployment does. For a pod or a Job, the end is the result.
func (l *Log) isLongRunning() bool { return !l.Ref.IsPod() && !l.Rollout.Batch }

func (c *Container) update(container facts.Container) {
	c.MemoryLimit = memsize.Bytes(container.Resources.Limits)
	c.MilliCPU = container.Resources.Limits.Cpu().MilliValue()
	if container.Status == nil {
		return
	}
	c.Restarts = container.Status.RestartCount
	if running := container.Status.State.Running; running != nil {
		c.Started = running.StartedAt.UTC()
	} else if end := container.Status.State.Terminated; end != nil && end.ExitCode == 0 {
		c.Started = end.StartedAt.UTC()
		c.Finished = end.FinishedAt.UTC()
	}
}

func (l *Log) updateByContainer(p *Pod, pod *corev1.Pod, container facts.Container) {
	if !container.Init && (container.Running() || container.End() != nil) {
		p.Ran = true
	}
	initRuns := container.Init && !container.Sidecar
	probingStartup := container.StartupProbe != nil && container.Status.Started != nil && !*container.Status.Started
	if container.Running() && (initRuns || probingStartup) {
		p.Initializing = true
	}
	if w := container.Status.State.Waiting; w != nil && !slices.Contains([]string{"ContainerCreating", "PodInitializing", "CrashLoopBackOff"}, w.Reason) {
		p.Waiting = cmp.Or(p.Waiting, w.Reason)
	}
	for _, t := range []*corev1.ContainerStateTerminated{container.Status.LastTerminationState.Terminated, container.Status.State.Terminated} {
		if t == nil || !failed(pod, container, t) {
			continue
		}
		end := End{Container: container.Name, Reason: t.Reason, ExitCode: t.ExitCode, Started: t.StartedAt.UTC(), At: t.FinishedAt.UTC()}
		beforeResize := l.resizing && p.Live
		end.Earlier = beforeResize || (end.At.Before(l.Started) && l.mayBeFixed(p, pod, container, end))
		p.addEnd(end)
	}
	// The kubelet can remove a terminated container before its status was read. Then only the count shows the restart.
	seen := p.Container(container.Name)
	if restarted := !seen.Started.IsZero() && container.Status.RestartCount > seen.Restarts; restarted && container.End() == nil {
		p.addEnd(End{Container: container.Name, Started: seen.Started, At: l.Now, Earlier: l.resizing})
	}
}

func (p *Pod) addEnd(end End) {
	const maxFailures = 16
	same := func(e End) bool { return e.Container == end.Container && e.At.Equal(end.At) }
	counts := func(e End) bool { return !e.Earlier }
	full := len(p.Ends) >= maxFailures && (end.Earlier || slices.ContainsFunc(p.Ends, counts))
	if !full && !slices.ContainsFunc(p.Ends, same) {
		p.Ends = append(p.Ends, end)
	}
}

// failed distinguishes a failure from an exit that is expected or was caused from outside.
func failed(pod *corev1.Pod, container facts.Container, t *corev1.ContainerStateTerminated) bool {
	stoppedFromOutside := pod.DeletionTimestamp != nil || container.Sidecar || pod.Status.Reason != ""
	stopped := t == container.Status.State.Terminated && stoppedFromOutside
	switch {
	case t.Reason == facts.ReasonOOMKilled:
		return true
	case stopped, facts.TerminatedByNodeRestart(t):
		return false
	}
	mustKeepRunning := !container.Init && pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	return t.ExitCode != 0 || mustKeepRunning
}

// mayBeFixed reports whether a failure from before the watch can have been fixed since, without a new pod. An OOM kill under the
// present spec counts until the container has outlived it, as after a change of a ConfigMap.
func (l *Log) mayBeFixed(p *Pod, pod *corev1.Pod, container facts.Container, end End) bool {
	switch {
	case l.ranAgain(p.Job):
		return true
	case pod.Status.Phase == corev1.PodFailed:
		return l.isLongRunning()
	case p.Resized, pod.DeletionTimestamp != nil:
		return true
	case !container.Running():
		return !end.OOM() && container.Status.State.Terminated != nil && container.Status.State.Terminated.ExitCode == 0
	}
	uptime := l.Started.Sub(container.Status.State.Running.StartedAt.Time)
	if end.OOM() {
		return uptime > max(2*end.Lasted(), time.Minute)
	}
	return container.Status.RestartCount < 2 || uptime > 2*end.Lasted() // it may have waited for a dependency
}
