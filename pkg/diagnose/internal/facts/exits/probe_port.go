package exits

import (
	"fmt"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// undeclaredPortAdvice returns advice for a probe whose connection was refused on a port that the pod does not declare, and otherwise "".
// Declaring ports is optional, so this is not a proven cause.
func (p ProbeFailure) undeclaredPortAdvice() string {
	if p.Pod == nil || p.Probe == nil || !p.connectionRefused() {
		return ""
	}
	var port int32 // stays 0 for a named port, which the kubelet resolves among the declared ones
	switch {
	case p.Probe.GRPC != nil:
		port = p.Probe.GRPC.Port
	case p.Probe.HTTPGet != nil:
		port = p.Probe.HTTPGet.Port.IntVal
	case p.Probe.TCPSocket != nil:
		port = p.Probe.TCPSocket.Port.IntVal
	}
	var declared []string
	for _, container := range facts.ContainersOf(p.Pod) {
		for _, containerPort := range container.Ports {
			if containerPort.ContainerPort == port {
				return ""
			}
			declared = append(declared, strconv.Itoa(int(containerPort.ContainerPort)))
		}
	}
	if port == 0 || len(declared) == 0 {
		return ""
	}
	return fmt.Sprintf("Check the probe's port: it cannot connect to %d, and the pod declares %s. If the port is correct, check the log for a failed startup.",
		port, check.Truncate(check.Join(declared), 60))
}

// ShortFix returns a few words of advice for the failing probe, or "" if its last failure suggests none.
func (p ProbeFailure) ShortFix() string {
	if p.undeclaredPortAdvice() != "" {
		return "check the probe's port"
	}
	if p.UnhealthyEvent == nil {
		return ""
	}
	m, _ := probeResults.Match(p.UnhealthyEvent.Message)
	return m.ShortFix
}
