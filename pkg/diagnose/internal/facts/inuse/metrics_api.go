package inuse

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// usageFromMetricsAPI returns a container's usage as kubectl top shows it. It returns false if the kubelet has statistics for the pod,
// because those are newer.
func usageFromMetricsAPI(c *facts.Pod, k facts.Container, name corev1.ResourceName, means string) (resource.Quantity, report.Evidence, bool) {
	stats, _ := c.Stats()
	if _, reported := stats.Pod(c.UID); reported {
		return resource.Quantity{}, report.Evidence{}, false
	}
	usage, err := c.PodMetrics()
	if c.GroupsErr != nil {
		c.Gaps.AddError(facts.PodMetricsFile, err, "CPU and memory usage", "list "+kubeletstats.PodMetrics)
	}
	amount, ok := usage[kubeletstats.Cgroup{Namespace: c.Object.Namespace, Pod: c.Object.Name, Container: k.Name}][name]
	return amount, report.Evidence{
		Source: fmt.Sprintf("api:%s/%s/%s", kubeletstats.PodMetrics, c.Object.Namespace, c.Object.Name),
		Field:  fmt.Sprintf("containers[%s].usage.%s", k.Name, name), Value: amount.String(), Means: means,
	}, ok && amount.Sign() >= 0
}

func memoryFromMetricsAPI(c *facts.Pod, k facts.Container) (m Memory) {
	if amount, e, ok := usageFromMetricsAPI(c, k, corev1.ResourceMemory, workingSet); ok {
		m.setAmount(&m.Total, uint64(amount.Value()), e)
	}
	return m.withEstimatedUnreclaimable(WorkingSet)
}

func cpuFromMetricsAPI(c *facts.Pod, k facts.Container) (float64, report.Evidence, bool) {
	amount, e, ok := usageFromMetricsAPI(c, k, corev1.ResourceCPU, "the average between metrics-server's last two scrapes")
	return amount.AsApproximateFloat64(), e, ok
}
