package facts

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// VirtualMachine is the machine of KubeVirt that the pod runs, "" for none.
func (c *Pod) VirtualMachine() string {
	if o := metav1.GetControllerOfNoCopy(c.Object); o != nil && o.Kind == "VirtualMachineInstance" {
		return o.Name
	}
	return ""
}
