package nodefix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// DevicePluginLogFix returns a remedy that shows the log of a resource's device plugin, or lists the node's pods if the plugin is not
// found.
func DevicePluginLogFix(node string, pods []corev1.Pod, name corev1.ResourceName) check.Remedy {
	r := check.Remedy{Summary: "Check the device plugin's log for the unhealthy device. If it names none, restart the plugin."}
	if p := facts.DevicePlugin(pods, name); p != nil {
		r.Steps = change.Inspect(p.Namespace, "logs", p.Name, "--all-containers", "--tail=50")
	} else {
		r.Steps = change.Inspect("", "get", "pods", "-A", "--field-selector", "spec.nodeName="+node)
	}
	return r
}
