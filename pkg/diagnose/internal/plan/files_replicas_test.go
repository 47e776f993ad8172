package plan

import (
	"encoding/json"
	"fmt"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func TestFilesFollowTheHPA(t *testing.T) {
	requesting := func(cpu, memory string) *Files {
		workload := Workload{Ref: workload.Ref{Kind: workload.StatefulSet, Namespace: "ns", Name: "a"}}
		requests := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(memory)}
		if cpu != "" {
			requests[corev1.ResourceCPU] = resource.MustParse(cpu)
		}
		workload.Template.Spec.Containers = []corev1.Container{{Name: "c", Resources: corev1.ResourceRequirements{Requests: requests}}}
		return &Files{Workloads: []Workload{workload}}
	}
	scaled := func(spec string, used ...string) *cluster {
		return idle(open, used...).withMemory().hpa(`"minReplicas":2,"maxReplicas":10,` + spec)
	}
	busy := []string{"600m", "600m", "600m"}
	onCPU := `"metrics":[` + target("cpu", 60) + `]`
	lowerTarget := &Files{HPAs: make([]autoscalingv2.HorizontalPodAutoscaler, 1)}
	if err := json.Unmarshal([]byte(scaled(`"metrics":[` + target("cpu", 10) + `]`).lists["horizontalpodautoscalers"][0]), &lowerTarget.HPAs[0]); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name    string
		cluster *cluster
		files   *Files
		want    string // replicas, nodes, severity, risk
	}{
		{"1800m at 60% of 500m", scaled(onCPU, busy...), requesting("500m", "6Gi"), "6 6 warning LowerRequests"},
		{"within the tolerance", scaled(onCPU, busy...), requesting("950m", "6Gi"), "3 3  LowerRequests"},
		{"maxReplicas", scaled(onCPU, busy...), requesting("100m", "6Gi"), "10 10 warning LowerRequests"},
		{"minReplicas", scaled(onCPU, busy...), requesting("4", "6Gi"), "2 2 info PodsMove"},
		{"another metric may need the replicas", scaled(`"metrics":[{"type":"External"},`+target("cpu", 60)+`]`, busy...), requesting("4", "6Gi"), "3 3  PodsMove"},
		{"scaling up is disabled", scaled(onCPU+`,"behavior":{"scaleUp":{"selectPolicy":"Disabled"}}`, busy...), requesting("500m", "6Gi"), "3 3  LowerRequests"},
		{"memory above its target", scaled(`"metrics":[`+target("memory", 50)+`]`, busy...), requesting("3", "1536Mi"), "10 10 warning LowerRequests"},
		{"no request to scale by", scaled(onCPU, busy...), requesting("", "6Gi"), "3 3 warning LowerRequests"},
		{"no usage", scaled(onCPU), requesting("500m", "6Gi"), "unknown 3 warning LowerRequests"},
		{"only the HPA", scaled(onCPU, busy...), lowerTarget, "6 6 warning PodsMove"},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := mustMake(t, c.cluster.read(t), Options{Files: c.files})
			var replicas any = "unknown"
			if after := plan.Applied.Replicas[0].After; after != nil {
				replicas = *after
			}
			step := plan.Steps[0]
			if got := fmt.Sprintf("%v %d %s %s", replicas, step.After.Nodes, plan.Severity, step.Risk); got != c.want || len(step.Warnings) != 1 {
				t.Errorf("got %s, want %s; %v", got, c.want, step.Cautions)
			}
		})
	}
}

func TestAllowingSpotWarns(t *testing.T) {
	allowing := func(types string) string {
		return `,"requirements":[{"key":"karpenter.sh/capacity-type","operator":"In","values":[` + types + `]}]`
	}
	const (
		onDemand = `"on-demand"`
		both     = `"on-demand","spot"`
	)
	for _, c := range []struct {
		was, now string
		want     report.Risk
	}{{allowing(onDemand), allowing(both), report.Interruptions}, {allowing(onDemand), "", report.Interruptions}, {allowing(both), allowing(both), report.PodsMove}, {allowing(both), allowing(onDemand), report.PodsMove}} {
		cluster := newCluster(open, 1).pods("StatefulSet", "a", "1", false, 0)
		cluster.lists["nodepools.karpenter.sh"][0] = poolJSON(open, c.was)
		pool, err := karpenter.DecodeNodePool([]byte(poolJSON(open, c.now)))
		if err != nil {
			t.Fatal(err)
		}
		plan := mustMake(t, cluster.read(t), Options{Files: &Files{NodePools: []karpenter.NodePool{pool}}})
		if step := plan.Steps[0]; step.Risk != c.want || step.Warnings.Has(report.CautionAvailability) != (c.want == report.Interruptions) {
			t.Errorf("from %s to %s: %+v", c.was, c.now, step)
		}
	}
}
