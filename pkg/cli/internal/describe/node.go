package describe

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

const date = `(\w{3}, [0-9]{2} \w{3} [0-9]{4} [0-9:]{8} [+-][0-9]{4})`

var nodeCondition = lazyregexp.New(`^(\S+)\s+(True|False|Unknown)\s+` + date + `\s+` + date + `\s*(\S*)\s*(.*)$`)

// parseNode builds a Node from kubectl describe node output, and records when its lease was last renewed.
func (o *object) parseNode() *corev1.Node {
	top := o.top
	info := o.top.subsection("System Info")
	node := &corev1.Node{
		ObjectMeta: o.parseObjectMeta(),
		Spec:       corev1.NodeSpec{Unschedulable: top.value("Unschedulable") == "true", ProviderID: top.value("ProviderID"), PodCIDR: top.value("PodCIDR")},
		Status: corev1.NodeStatus{
			Capacity: o.parseResourceList(top.subsection("Capacity")), Allocatable: o.parseResourceList(top.subsection("Allocatable")),
			NodeInfo: corev1.NodeSystemInfo{
				KernelVersion: info.value("Kernel Version"), OSImage: info.value("OS Image"), OperatingSystem: info.value("Operating System"),
				Architecture: info.value("Architecture"), ContainerRuntimeVersion: info.value("Container Runtime Version"),
				KubeletVersion: info.value("Kubelet Version"), BootID: info.value("Boot ID"),
			},
		},
	}
	o.leaseRenewed = o.parseTime(top.subsection("Lease").value("RenewTime")).Time
	for _, text := range top.valueLines("Taints") {
		rest, effect, _ := strings.Cut(text, ":")
		key, value, _ := strings.Cut(rest, "=")
		node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffect(effect)})
	}
	for _, b := range top.subsection("Addresses") {
		node.Status.Addresses = append(node.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeAddressType(b.key), Address: b.value})
	}
	for _, row := range top.valueLines("Conditions") {
		m := nodeCondition().FindStringSubmatch(row)
		switch {
		case m != nil:
			node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{
				Type: corev1.NodeConditionType(m[1]), Status: corev1.ConditionStatus(m[2]),
				LastHeartbeatTime: o.parseTime(m[3]), LastTransitionTime: o.parseTime(m[4]), Reason: m[5], Message: m[6],
			})
		case !strings.HasPrefix(row, "Type") && !strings.HasPrefix(row, "----"):
			o.skipInvalid("the condition", row)
		}
	}
	return node
}
