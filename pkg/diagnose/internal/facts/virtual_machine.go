package facts

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// VirtualMachine names the KubeVirt VM that the pod runs, "" for none.
func (c *Pod) VirtualMachine() string {
	if o := metav1.GetControllerOfNoCopy(c.Object); o != nil && o.Kind == "VirtualMachineInstance" {
		return o.Name
	}
	return ""
}
