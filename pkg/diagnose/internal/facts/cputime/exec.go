package cputime

import (
	"errors"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
)

var errExecStarting = errors.New("runc was starting a command from outside, such as kubectl exec, and used the container's quota")

// discardThrottlingByExec removes the counters of a container whose quota is used by the start of a command from outside. The runtime
// goes on with such a start after its client has left, so it may be that of the plugin's previous run.
func discardThrottlingByExec(pod *facts.Pod, container Container) {
	if !measureCgroups(pod, container).IsThrottled() || !isQuotaUsedByExec(pod, container) {
		return
	}
	for _, level := range LevelsEnforcingLimit(pod, container) {
		level.Rate = cgroup.Throttle{}
		level.Lifetime = cgroup.Throttle{}
		level.RateErr = errExecStarting
	}
	recordRateGap(pod.Node, container.OwnLevel())
}

// isQuotaUsedByExec reports whether runc is starting a command that the pod does not ask for, while the container's own threads are not
// known to account for most of its CPU time.
func isQuotaUsedByExec(pod *facts.Pod, container Container) bool {
	// The cost of probes and hooks is a part of the container's load.
	if container.ExecCommands().AnyBeforeStop() {
		return false
	}
	observed := profile.OfProcesses(pod, container.Container)
	starting := map[int]bool{}
	for _, process := range observed.Processes {
		if strings.HasPrefix(process.Name, "runc:[") {
			starting[process.PID] = true
		}
	}
	// With no other process, runc is starting the container itself.
	if len(starting) == 0 || len(starting) == len(observed.Processes) {
		return false
	}
	activity, _ := observed.ThreadActivity()
	var ownTime time.Duration
	for _, thread := range activity.Threads {
		if !starting[thread.PID] {
			ownTime += thread.Ran
		}
	}
	return ownTime == 0 || uint64(ownTime.Microseconds()) < container.OwnLevel().Rate.UsageUsec/2
}
