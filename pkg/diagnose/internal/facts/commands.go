package facts

import corev1 "k8s.io/api/core/v1"

// ExecCommands are the probes and hooks for which the kubelet runs a command in a container, and so in its cgroup.
type ExecCommands struct {
	Liveness, Readiness, Startup bool
	PostStart, PreStop           bool
}

// ExecCommands returns which of the container's probes and hooks run a command.
func (c Container) ExecCommands() ExecCommands {
	commands := ExecCommands{Liveness: isExecProbe(c.LivenessProbe), Readiness: isExecProbe(c.ReadinessProbe), Startup: isExecProbe(c.StartupProbe)}
	if c.Lifecycle != nil {
		commands.PostStart = isExecHook(c.Lifecycle.PostStart)
		commands.PreStop = isExecHook(c.Lifecycle.PreStop)
	}
	return commands
}

// AnyBeforeStop reports whether a command runs while nothing asks the container to stop.
func (e ExecCommands) AnyBeforeStop() bool {
	return e.Liveness || e.Readiness || e.Startup || e.PostStart
}

func isExecProbe(probe *corev1.Probe) bool { return probe != nil && probe.Exec != nil }

func isExecHook(hook *corev1.LifecycleHandler) bool { return hook != nil && hook.Exec != nil }
