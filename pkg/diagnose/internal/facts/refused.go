package facts

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RejectedByKubelet reports whether the kubelet rejected the pod at admission, by the status reason or the message's prefix.
func RejectedByKubelet(s corev1.PodStatus) bool {
	switch s.Reason {
	case "TopologyAffinityError", "SMTAlignmentError", "EmptyPodSharedPoolError", "UnexpectedAdmissionError", "NodeAffinity", "NodeName", "NodePorts", "TaintToleration", "UnexpectedPredicateFailureType", "PodOSNotSupported", "AppArmor", "NodeShutdown",
		"SysctlForbidden", "NoNewPrivs", "InvalidNodeInfo", "PodOSSelectorNodeLabelDoesNotMatch", "SupplementalGroupsPolicyNotSupported",
		"InitContainerRestartPolicyForbidden", "PodLevelResourcesNotSupported", "PerPodPIDLimitNotSupported", "SecurityProfileOCIUnsupported", "PodFeatureUnsupported", "SysctlUnsupported", "UnknownReason":
		return true
	}
	if isLegacyRejection := RejectionReason(s) != s.Reason; isLegacyRejection {
		return true
	}
	return strings.HasPrefix(s.Reason, "OutOf") || (s.Reason != "" && strings.HasPrefix(s.Message, "Pod was rejected"))
}

// RejectedForManagerShortage reports whether the CPU or Memory Manager rejected a pod for lack of resources. Before 1.38 the reason was
// UnexpectedAdmissionError. Since then it is OutOfcpu or OutOfmemory, and only the message distinguishes it from the fit check.
func RejectedForManagerShortage(s corev1.PodStatus) bool {
	if s.Reason != "UnexpectedAdmissionError" && !strings.HasPrefix(s.Reason, "OutOf") {
		return false
	}
	return slices.Contains([]report.Reason{InsufficientCPUs, cpuAllocationFailed}, ManagerErrorReason(s.Message)) || IsMemoryManagerError(s.Message)
}

// legacyReasons maps the reasons of kubelets before 1.20 and 1.2 to their current names.
var legacyReasons = map[string]string{
	"MatchNodeSelector": "NodeAffinity", "HostName": "NodeName", "PodFitsHostPorts": "NodePorts", "PodToleratesNodeTaints": "TaintToleration",
	"Topology Affinity Error": "TopologyAffinityError",
	"HostPortConflict":        "NodePorts", "NodeSelectorMismatching": "NodeAffinity", "InsufficientFreeCPU": "OutOfcpu", "InsufficientFreeMemory": "OutOfmemory",
}

// OutOfCapacity is kubelet 1.0's reason for too little CPU or memory, without saying which.
const OutOfCapacity = "OutOfcapacity"

// legacyMessages are the messages of kubelets up to 1.0, most of which give no reason.
var legacyMessages = map[string]string{
	"Pod cannot be started due to host port conflict": "NodePorts", "Pod cannot be started due to node selector mismatch": "NodeAffinity", "Pod cannot be started due to exceeded capacity": OutOfCapacity,
}

// RejectionReason returns status.reason, with the rejections of kubelets before 1.20 translated to their current names.
func RejectionReason(s corev1.PodStatus) string {
	return cmp.Or(legacyReasons[s.Reason], legacyMessages[strings.TrimSuffix(s.Message, ".")], s.Reason)
}

// Reasons of [ManagerErrorReason].
const (
	PreemptionFailed      report.Reason = "PreemptionFailed"
	InsufficientFreeCores report.Reason = "InsufficientFreeCores"
	InsufficientCPUs      report.Reason = "InsufficientCPUs"
	NUMAGroupConflict     report.Reason = "NUMAGroupConflict"
	InsufficientMemory    report.Reason = "InsufficientMemory"
	cpuAllocationFailed   report.Reason = "CPUAllocationFailed"
	memoryManagerError    report.Reason = "MemoryManagerError"
)

var managerErrors = signatures.Load("resource-managers")

// ManagerErrorReason classifies the message with which a kubelet resource manager rejected a pod. It returns "" for any other message.
func ManagerErrorReason(message string) report.Reason {
	m, _ := managerErrors.Match(message)
	return m.Reason
}

// IsMemoryManagerError reports whether the message of a pod's rejection comes from the Memory Manager.
func IsMemoryManagerError(message string) bool {
	return slices.Contains([]report.Reason{NUMAGroupConflict, InsufficientMemory, memoryManagerError}, ManagerErrorReason(message))
}

// AdmissionErrors are the rejections that the kubelet's "reason: message" fully explains.
var AdmissionErrors = signatures.Load("kubelet-admission")
