package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
)

// usage is one sample of what containers use, and their history if there is one.
type usage struct {
	source string // of the sample
	sample capacity.Usage
	sizer  *sizes.Sizer
	// err says why there is neither.
	err error
}

// readUsage reads container usage from the Metrics API, or else from the kubelets' summaries, and the history if there is one.
func readUsage(c *scaledown.Cluster, o Options) usage {
	now, _ := c.Snap.Now()
	at := check.UTC(now)
	sample := scaledown.UsageOf(c)
	u := usage{source: "one sample of the Metrics API at " + at, sample: sample.Usage, sizer: sizes.For(c.Snap, o.Since, o.Until)}
	if sample.FromKubelets {
		u.source = "one sample of the kubelets' stats at " + at
	}
	if len(u.sample) == 0 && u.sizer.History == nil {
		u.err = sample.Err
	}
	return u
}

type peakKey struct {
	container string
	resource  corev1.ResourceName
}

// peaks returns the most that each container used in any past or present replica of the pod's workload, in cores or bytes.
func (u *usage) peaks(pod *corev1.Pod) map[peakKey]float64 {
	record := u.sizer.RecordOf(pod)
	if record == nil {
		return nil
	}
	out := map[peakKey]float64{}
	for _, container := range record.Containers {
		if milliCPU := container.MilliCPU.Measured(); len(milliCPU) > 0 {
			out[peakKey{container.Name, corev1.ResourceCPU}] = float64(slices.Max(milliCPU)) / 1000
		}
		if mebibytes := container.MemoryMiB.Measured(); len(mebibytes) > 0 {
			out[peakKey{container.Name, corev1.ResourceMemory}] = float64(slices.Max(mebibytes)) * (1 << 20)
		}
	}
	return out
}

// describeHistory returns a phrase with the source and time range of the usage history.
func (u *usage) describeHistory() string {
	return "peaks in Prometheus from " + check.UTC(u.sizer.History.DataFrom()) + " to " + check.UTC(u.sizer.History.Until)
}

// longRunningContainers returns the names of a pod's containers and sidecars.
func longRunningContainers(pod *corev1.Pod) (names []string) {
	for i := range pod.Spec.Containers {
		names = append(names, pod.Spec.Containers[i].Name)
	}
	for i := range pod.Spec.InitContainers {
		if c := &pod.Spec.InitContainers[i]; c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			names = append(names, c.Name)
		}
	}
	return names
}

// averageLoad returns the average usage per pod, as an HPA computes it: over only the pods for which used has a measurement.
func averageLoad(pods []*corev1.Pod, used func(*corev1.Pod, string, corev1.ResourceName) (float64, bool)) facts.Load {
	return facts.Load{Replicas: len(pods), PerPod: func(container string, r corev1.ResourceName) (float64, bool) {
		var sum, count float64
		for _, pod := range pods {
			names := []string{container}
			if container == "" { // the whole pod
				names = longRunningContainers(pod)
			}
			if own, measured := sumUsage(names, func(name string) (float64, bool) { return used(pod, name, r) }); measured {
				sum += own
				count++
			}
		}
		return sum / max(count, 1), count > 0
	}}
}

// sumUsage adds up the usage of the containers. measured is true only if there are containers and each has a measurement.
func sumUsage(containers []string, used func(string) (float64, bool)) (sum float64, measured bool) {
	for _, name := range containers {
		own, measured := used(name)
		if !measured {
			return 0, false
		}
		sum += own
	}
	return sum, len(containers) > 0
}
