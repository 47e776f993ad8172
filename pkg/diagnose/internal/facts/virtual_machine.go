package facts

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// VirtualMachine returns the name of the KubeVirt VM that the pod runs, or "" if it runs none.
func (p *Pod) VirtualMachine() string {
	if o := metav1.GetControllerOfNoCopy(p.Object); o != nil && o.Kind == "VirtualMachineInstance" {
		return o.Name
	}
	return ""
}
