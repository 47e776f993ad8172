package kubelet

import (
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func devicesFamily() bundletest.Family {
	gpus := func(all, healthy string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Object().Status.Capacity["nvidia.com/gpu"] = resource.MustParse(all)
			b.Object().Status.Allocatable["nvidia.com/gpu"] = resource.MustParse(healthy)
			plugin := *b.Pod().DeepCopy()
			plugin.Namespace = "kube-system"
			plugin.Name = "nvidia-device-plugin-x"
			plugin.UID = "plugin"
			b.Pods = append(b.Pods, plugin)
		}
	}
	recorded := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	return bundletest.Family{Name: "devices", Codes: []report.Code{report.DevicesUnhealthy}, Cases: []bundletest.RuleCase{
		{Name: "no devices", On: recorded, Node: true},
		{Name: "all are healthy", On: recorded, Node: true, Edit: gpus("3", "3")},
		{Name: "one is not", On: recorded, Node: true, Edit: gpus("3", "2"), Want: []string{"devices-unhealthy@ proven"}, Text: []string{"1 of 3 nvidia.com/gpu", "logs nvidia-device-plugin-x"}},
	}}
}
