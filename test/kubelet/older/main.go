// This command compares the replay of the kubelet's resource managers with those of kubelet 1.30 to 1.33, which have the same
// interfaces. -modfile picks the version. See package conformance.
package main

import (
	"runtime/debug"
	"strings"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/apis/core/v1/helper/qos"

	"github.com/noderes/kubectl-noderes/test/conformance"
)

func main() {
	klog.SetLogger(logr.Discard())
	conformance.Main(&conformance.Kubelet{
		Version:  linkedVersion(),
		Start:    start,
		SetGates: setGates,
		QOS:      func(pod *corev1.Pod) corev1.PodQOSClass { return qos.GetPodQOS(pod) },

		ReleasesInAnyOrder: linkedVersion() < "1.32",
	})
}

// linkedVersion is that of k8s.io/kubernetes, such as "1.31".
func linkedVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "k8s.io/kubernetes" {
				return module.Version[1:strings.LastIndex(module.Version, ".")]
			}
		}
	}
	panic("k8s.io/kubernetes is not in the build information")
}

// setGates resets gates by setting them again, because not all of these versions can reset one.
func setGates(gates map[string]bool) (reset func(), err error) {
	all := utilfeature.DefaultMutableFeatureGate
	before := map[string]bool{}
	for name := range gates {
		if _, known := all.GetAll()[featuregate.Feature(name)]; known {
			before[name] = all.Enabled(featuregate.Feature(name))
		}
	}
	reset = func() {
		if err := all.SetFromMap(before); err != nil {
			panic(err)
		}
	}
	return reset, all.SetFromMap(gates)
}
