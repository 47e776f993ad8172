package fix

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// kubeVirtAdvice returns instructions for changing a KubeVirt pod's resources. KubeVirt derives those of the "compute" container from
// the guest, and those of other containers from its own configuration. A running VM instance is immutable, so it must be restarted.
func kubeVirtAdvice(machine string, want change.Resources, summary string) string {
	if want.Container != "compute" {
		return fmt.Sprintf("Set %s in supportContainerResources of the KubeVirt object, and restart machine %s. %s", want, machine, summary)
	}
	if _, memory := want.Own.Limits[corev1.ResourceMemory]; memory {
		return fmt.Sprintf("Give QEMU more headroom: in VirtualMachine %s set the memory limit further above domain.memory.guest, or raise additionalGuestMemoryOverheadRatio of the KubeVirt object. Then restart the machine.", machine)
	}
	return fmt.Sprintf("%s Make the change in the domain of VirtualMachine %s, to which KubeVirt adds its overhead, and restart the machine. The pod needs %s.", summary, machine, want)
}
