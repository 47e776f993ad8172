package plan

import (
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// usage is one sample of what containers use, and their history if there is one.
type usage struct {
	source  string // of the sample
	sample  capacity.Usage
	history *prometheus.History
	// historyPods are the pods that the history has data for, by namespace.
	historyPods map[string][]types.NamespacedName

	err, historyErr error
}

// readUsage reads container usage from the Metrics API, or else from the kubelet summaries in a bundle, and the peaks from Prometheus if
// there are any.
func readUsage(c *scaledown.Cluster, o Options) usage {
	s := c.Snap
	now, _ := s.Now()
	at := check.UTC(now)
	u := usage{source: "one sample of the Metrics API at " + at, historyPods: map[string][]types.NamespacedName{}}
	sample := scaledown.UsageOf(c)
	u.sample = sample.Usage
	u.err = sample.Err
	if sample.FromKubelets {
		u.source = "one sample of the kubelets' stats at " + at
	}
	u.history, u.historyErr = prometheus.ReadPeaks(s.File, o.Since, o.Until)
	if u.history != nil {
		for _, pod := range u.history.Pods() {
			u.historyPods[pod.Namespace] = append(u.historyPods[pod.Namespace], pod)
		}
	}
	if len(u.sample)+len(u.historyPods) > 0 {
		u.err = nil
	}
	return u
}

// peak is the most that any replica of a workload used, those that are gone included.
type peak struct {
	prometheus.Usage
	// coversDay is set if the history is complete and covers a day, so that it includes nightly jobs.
	coversDay bool
}

type peakKey struct {
	container string
	resource  corev1.ResourceName
}

// day allows for the steps at both ends of a window, which do not count as covered.
const day = 23 * time.Hour

// peaks returns the historical CPU and memory peaks of each container, over all past and present replicas of the pod's workload.
func (u *usage) peaks(pod *corev1.Pod) map[peakKey]peak {
	if len(u.historyPods[pod.Namespace]) == 0 {
		return nil
	}
	pods := u.replicasInHistory(pod)
	out := map[peakKey]peak{}
	for _, container := range longRunningContainers(pod) {
		if used, ok := u.history.CPUUsage(pods, container); ok {
			out[peakKey{container, corev1.ResourceCPU}] = peak{used, used.Covered >= day && !u.history.Partial}
		}
		if used, ok := u.history.MemoryUsage(pods, container); ok {
			out[peakKey{container, corev1.ResourceMemory}] = peak{used, used.Covered >= day && !u.history.Partial}
		}
	}
	return out
}

// replicasInHistory returns the pod, followed by the pods in the history whose names match those of its workload's replicas.
func (u *usage) replicasInHistory(pod *corev1.Pod) []types.NamespacedName {
	pods := []types.NamespacedName{{Namespace: pod.Namespace, Name: pod.Name}}
	if ref, owned := workload.Of(&pod.ObjectMeta); owned {
		if names, err := regexp.Compile("^(?:" + workload.PodNames(ref) + ")$"); err == nil {
			prefix := ref.Name[:min(len(ref.Name), 40)] // pod names truncate a longer workload name
			for _, other := range u.historyPods[pod.Namespace] {
				if strings.HasPrefix(other.Name, prefix) && names.MatchString(other.Name) {
					pods = append(pods, other)
				}
			}
		}
	}
	return pods
}

// describeBasis names the measurement behind a peak: "one sample", or "peak of" and the duration covered.
func (u *usage) describeBasis(p peak) string {
	if !p.coversDay {
		return "one sample"
	}
	if length := u.history.Until.Sub(u.history.From); p.Covered >= length-3*u.history.Step {
		p.Covered = length // the steps at the ends of the window do not count as covered, so round up to the whole window
	}
	return "peak of " + check.Duration(p.Covered)
}

// describeHistory returns a phrase with the source and time range of the usage history.
func (u *usage) describeHistory() string {
	return "peaks in Prometheus from " + check.UTC(u.history.From) + " to " + check.UTC(u.history.Until)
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
