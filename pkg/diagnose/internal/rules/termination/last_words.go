package termination

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

var exhaustedResources = signatures.Load("program-resources")

// failedByItself reports whether a container's exit was neither a success nor a kill.
func failedByItself(end *corev1.ContainerStateTerminated) bool {
	return end != nil && end.ExitCode != 0 && !wasKilled(end)
}

func wasKilled(end *corev1.ContainerStateTerminated) bool {
	return end.ExitCode == exits.SIGKILL || end.Reason == facts.ReasonOOMKilled
}

// exhaustedInMessage finds the line of a termination message that names an exhausted resource.
func exhaustedInMessage(end *corev1.ContainerStateTerminated) (m signatures.Match, line string, ok bool) {
	if !failedByItself(end) || end.Message == "" {
		return m, "", false
	}
	m, ok = exhaustedResources.Match(end.Message)
	if !ok {
		return m, "", false
	}
	for line := range strings.Lines(end.Message) {
		if exhaustedResources.Is(line, m.Reason) {
			return m, strings.TrimSpace(line), true
		}
	}
	return signatures.Match{}, "", false
}

// resourceError is a program's own message that a resource ran out.
type resourceError struct {
	signatures.Match
	line     string
	log      profile.Log
	evidence report.Evidence
}

// exitResourceError finds the error that explains a container's last exit, in its termination message or at the end of that run's log.
func exitResourceError(pod *facts.Pod, container facts.Container) (resourceError, bool) {
	end := container.End()
	if !failedByItself(end) {
		return resourceError{}, false
	}
	log := profile.Of(pod, container).LastLog()
	if m, line, ok := exhaustedInMessage(end); ok {
		evidence := pod.PodField(container.EndField()+".message", check.Clip(line), "the termination message")
		evidence.At = end.FinishedAt
		return resourceError{m, line, log, evidence}, true
	}
	// A fatal error of a runtime or the GPU is followed by a stack trace. A general message may have been handled, unless it is nearly the last.
	const (
		maxTraceLines = 200
		maxPlainLines = 20
	)
	return resourceErrorIn(log, func(m program.Match) bool {
		lines := maxPlainLines
		if m.Signature().Runtime != "" || m.Reason == program.GPUOutOfMemory {
			lines = maxTraceLines
		}
		stopped := end.ExitCode == exits.SIGTERM || killedForTimeout(log, m)
		return !stopped && m.FromEnd <= lines && loggedWithin(m, time.Minute, end.FinishedAt.Time)
	})
}

// killedForTimeout reports whether the "worker killed" log message m follows a gunicorn worker timeout. In that case gunicorn killed the
// worker, not the kernel.
func killedForTimeout(log profile.Log, m program.Match) bool {
	timeout, logged := log.Find(program.WorkerTimeout)
	if logged != profile.Set || m.Reason != program.WorkerKilled {
		return false
	}
	return loggedWithin(timeout, time.Minute, m.Last)
}

// loggedWithin reports whether a line was logged at most d before t, or has no timestamp.
func loggedWithin(m program.Match, d time.Duration, t time.Time) bool {
	return m.Last.IsZero() || t.Sub(m.Last) <= d
}

// killedChildReasons are a server's reports of a child that was killed.
var killedChildReasons = []program.Reason{program.WorkerKilled, program.PostgresBackendKilled, program.RedisSaveKilled}

// survivableErrors are the failures that end only one thread or query.
var survivableErrors = []program.Reason{program.JVMHeapFull, program.JVMMetaspaceFull, program.JVMDirectMemoryFull, program.SharedMemoryFull}

// runningResourceError finds a recent error in the log of a container that keeps running. Clients also log the errors of their servers, so the
// message must be one of the container's own runtime.
func runningResourceError(pod *facts.Pod, container facts.Container) (resourceError, bool) {
	const recent = time.Hour
	if !container.Running() || !profile.HasCurrentLog(pod, container) {
		return resourceError{}, false
	}
	p := profile.Of(pod, container)
	// Where the kernel's count of OOM kills was read, other rules report them, and a count of zero excludes them.
	oomCountRead := isOOMKillCountRead(pod, container)
	log := p.CurrentLog()
	return resourceErrorIn(log, func(m program.Match) bool {
		ownRuntime := isFromOwnRuntime(m, p, container)
		lostChild := !oomCountRead && slices.Contains(killedChildReasons, m.Reason) && !killedForTimeout(log, m)
		survived := lostChild || slices.Contains(survivableErrors, m.Reason)
		return survived && ownRuntime && loggedWithin(m, recent, pod.At)
	})
}

// isOOMKillCountRead reports whether the memory events of the container's cgroup, which count its OOM kills, could be read.
func isOOMKillCountRead(pod *facts.Pod, container facts.Container) bool {
	group, found := pod.ContainerGroup(container.Name)
	if !found {
		return false
	}
	_, err := group.MemoryEvents()
	return err == nil
}

// isFromOwnRuntime reports whether a log message can come from the container's own runtime, and not from a server that it calls.
func isFromOwnRuntime(m program.Match, p *profile.Profile, container facts.Container) bool {
	sourceRuntime := m.Signature().Runtime
	if m.Reason == program.SharedMemoryFull && m.Numbers["bytes"] > 0 { // PostgreSQL's form of the message includes a size
		sourceRuntime = program.PostgreSQL
	}
	postgresImage := p.DetectedBy == profile.Unknown && strings.Contains(container.Image, "postgres")
	return sourceRuntime == "" || sourceRuntime == p.Runtime.Name || postgresImage
}

// resourceErrorIn returns the first log match that reports an exhausted resource and that accept approves.
func resourceErrorIn(log profile.Log, accept func(program.Match) bool) (resourceError, bool) {
	for _, m := range log.Matches {
		text := m.Signature().Text
		if match, ok := exhaustedResources.Match(text); ok && accept(m) {
			return resourceError{match, text, log, log.Evidence(m, "the container's log")}, true
		}
	}
	return resourceError{}, false
}
