package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
)

// Errors of the container runtime and of the network plugin.
var (
	RuntimeErrors = signatures.Load("runtime")
	NetworkErrors = signatures.Load("network")

	runtimeInterrupted = signatures.Load("runtime-interrupted")
	runtimeResources   = signatures.Load("runtime-resources")
)

// RuntimeCause returns why the runtime cannot create or start a pod's container or sandbox, judging by its error message. If the message
// only says that the runtime stopped responding, it searches the pod's other events for the cause.
func RuntimeCause(pod *facts.Pod, message string) (Cause, bool) {
	if cause, ok := Recognize(pod.Node, message, RuntimeErrors); ok {
		return refineRuntimeCause(pod, cause), true
	}
	interrupted, ok := Recognize(pod.Node, message, runtimeInterrupted)
	if !ok {
		return Recognize(pod.Node, message, runtimeResources)
	}
	for _, e := range slices.Backward(pod.PodEvents("Failed", "FailedCreatePodSandBox", "FailedKillPod", "FailedSync")) {
		if cause, ok := Recognize(pod.Node, e.Message, RuntimeErrors); ok {
			return cause, true
		}
	}
	return interrupted, true
}

// refineRuntimeCause returns the cause of a runtime error with a more specific headline or fix, if the pod's spec or the kubelet's
// configuration gives one.
func refineRuntimeCause(pod *facts.Pod, cause Cause) Cause {
	switch cause.Reason {
	case "CPUQuotaRejected":
		return explainRejectedQuota(pod, cause)
	case "CPUPeriodRejected":
		if period := pod.Config.CPUCFSQuotaPeriod; pod.ConfigErr == nil && period != 0 && period != 100*time.Millisecond {
			cause.Headline = fmt.Sprintf("the kernel rejects the kubelet's cpuCFSQuotaPeriod of %s", period)
			cause.ShortFix = "reset cpuCFSQuotaPeriod"
			cause.Remedy = check.Remedy{Summary: "Reset cpuCFSQuotaPeriod to 100ms, update runc on the node, or remove limits.cpu.", Steps: nodefix.SetKubelet(pod.Node.Name, "cpuCFSQuotaPeriod")}
			cause.Alternatives = nil
		}
	case "RuntimeBusy", "RuntimeTimeout":
		if relabelsVolumes(pod) {
			cause.Remedy = check.Remedy{Summary: "CRI-O relabels every file of the pod's volume for SELinux first, which is slow with many files. Set seLinuxOptions.type: spc_t in the pod's securityContext to skip that. If the volume has few files, restart the runtime."}
		}
	}
	return cause
}

// relabelsVolumes reports whether the runtime is CRI-O and the pod has a volume that can hold many files.
func relabelsVolumes(pod *facts.Pod) bool {
	return pod.Node.Object != nil && strings.HasPrefix(pod.Node.Object.Status.NodeInfo.ContainerRuntimeVersion, "cri-o:") &&
		slices.ContainsFunc(pod.Object.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil || v.NFS != nil })
}

// explainRejectedQuota returns a more specific cause for a CFS quota that the kernel rejected: a CPU limit that is written like a byte
// size, or one that is below 1 ms per period. If there is neither, and systemd rounds none of the limits, the quota of a cgroup above the
// pod must be the cause. It then returns cause with a fix for that.
func explainRejectedQuota(pod *facts.Pod, cause Cause) Cause {
	const (
		implausibleCPUs     = 1000 * 1000
		minMilliCPU         = 10 // 1 ms of the default period of 100 ms
		systemdStepMilliCPU = 10 // systemd rounds a quota to whole percents of a CPU
	)
	roundedBySystemd := false
	for _, container := range pod.Containers() {
		roundedBySystemd = roundedBySystemd || container.Resources.Limits.Cpu().MilliValue()%systemdStepMilliCPU != 0
		switch limit := container.Resources.Limits.Cpu(); {
		case container.Running() || container.Finished(): // its quota was accepted
			continue
		case limit.Value() >= implausibleCPUs:
			return Cause{Reason: "CPULimitInBytes", ShortFix: "correct limits.cpu", Headline: fmt.Sprintf("the kernel rejects a CPU limit of %s, which is %d CPUs", limit, limit.Value()),
				Remedy: check.Remedy{Summary: "Write limits.cpu of " + container.Name + " in CPUs, or in millicores with the suffix m: M and Mi are for bytes."}}
		case limit.Sign() > 0 && limit.MilliValue() < minMilliCPU:
			return Cause{Reason: "CPULimitTooSmall", ShortFix: "raise limits.cpu", Headline: fmt.Sprintf("the kernel rejects a CPU limit of %s: the minimum quota is 1 ms", limit),
				Remedy: check.Remedy{Summary: "Give " + container.Name + " a CPU limit of 10m or more, or none."}}
		}
	}
	if !roundedBySystemd {
		cause.Remedy = check.Remedy{Summary: "Lower or remove limits.cpu, or give more CPUs to the container that the node itself runs in. If the limit was raised in place, recreate the pod."}
	}
	return cause
}
