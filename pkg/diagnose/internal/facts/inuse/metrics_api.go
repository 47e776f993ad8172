package inuse

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// fromMetricsAPI is a container's usage as kubectl top shows it. The kubelet's own figures are newer, and take precedence.
func fromMetricsAPI(c *facts.Pod, k facts.Container, name corev1.ResourceName, means string) (resource.Quantity, report.Evidence, bool) {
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

func byMetricsAPI(c *facts.Pod, k facts.Container) (m Memory) {
	if amount, e, ok := fromMetricsAPI(c, k, corev1.ResourceMemory, workingSet); ok {
		m.take(&m.Total, uint64(amount.Value()), e)
	}
	return m.estimated(WorkingSet)
}

func cpuByMetricsAPI(c *facts.Pod, k facts.Container) (float64, report.Evidence, bool) {
	amount, e, ok := fromMetricsAPI(c, k, corev1.ResourceCPU, "the average between metrics-server's last two scrapes")
	return amount.AsApproximateFloat64(), e, ok
}
