package plan

import (
	"encoding/json"
	"maps"
	"math"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// usage is one sample of what containers use, and what rules out lowering their requests.
type usage struct {
	source string
	used   map[kubeletstats.Cgroup]corev1.ResourceList
	// targets are the resources whose utilization a HorizontalPodAutoscaler holds: it would add replicas.
	targets map[scaled]bool
	ranges  map[string][]corev1.LimitRangeItem // by namespace

	err, targetsErr error
}

type scaled struct {
	workload string
	resource corev1.ResourceName
}

const autoscalers = "horizontalpodautoscalers"

// readUsage takes the Metrics API, or else the kubelets' summaries that a bundle has.
func readUsage(s *snapshot.Snapshot) usage {
	at := check.UTC(s.Manifest().CapturedAt)
	u := usage{source: "one sample of the Metrics API at " + at, targets: map[scaled]bool{}, ranges: map[string][]corev1.LimitRangeItem{}}
	var data []byte
	if data, u.err = s.CustomList(kubeletstats.PodMetrics); u.err == nil {
		u.used, u.err = kubeletstats.ParseMetrics(data)
	}
	if u.err != nil {
		u.source, u.used = "one sample of the kubelets' stats at "+at, map[kubeletstats.Cgroup]corev1.ResourceList{}
		for _, name := range s.NodeNames() {
			maps.Copy(u.used, summarized(s.Node(name)))
		}
	}
	if len(u.used) > 0 {
		u.err, u.targetsErr = nil, u.readTargets(s)
	}
	ranges, _ := s.LimitRanges()
	for _, r := range ranges {
		u.ranges[r.Namespace] = append(u.ranges[r.Namespace], r.Spec.Limits...)
	}
	return u
}

// summarized is empty where the node has no summary: its pods then count as not measured.
func summarized(n *snapshot.Node) map[kubeletstats.Cgroup]corev1.ResourceList {
	data, err := n.File("stats-summary.json")
	if err != nil {
		return nil
	}
	summary, _ := kubeletstats.ParseSummary(data)
	out := map[kubeletstats.Cgroup]corev1.ResourceList{}
	for _, pod := range summary.Pods {
		for _, c := range pod.Containers {
			used := corev1.ResourceList{}
			if c.CPU != nil && c.CPU.NanoCores != nil {
				used[corev1.ResourceCPU] = *resource.NewScaledQuantity(int64(min(*c.CPU.NanoCores, math.MaxInt64)), resource.Nano)
			}
			if c.Memory != nil && c.Memory.WorkingSet != nil {
				used[corev1.ResourceMemory] = *resource.NewQuantity(int64(min(*c.Memory.WorkingSet, math.MaxInt64)), resource.BinarySI)
			}
			out[kubeletstats.Cgroup{Namespace: pod.PodRef.Namespace, Pod: pod.PodRef.Name, Container: c.Name}] = used
		}
	}
	return out
}

func (u *usage) readTargets(s *snapshot.Snapshot) error {
	data, err := s.CustomList(autoscalers)
	if err != nil {
		return err
	}
	var list autoscalingv2.HorizontalPodAutoscalerList
	if err := json.Unmarshal(data, &list); err != nil {
		return err
	}
	for _, hpa := range list.Items {
		name := workloadName(workload.Ref{Kind: workload.Kind{Kind: hpa.Spec.ScaleTargetRef.Kind}, Namespace: hpa.Namespace, Name: hpa.Spec.ScaleTargetRef.Name})
		if len(hpa.Spec.Metrics) == 0 { // the default, and all that autoscaling/v1 has
			u.targets[scaled{name, corev1.ResourceCPU}] = true
		}
		for _, m := range hpa.Spec.Metrics {
			if r := m.Resource; r != nil && r.Target.AverageUtilization != nil {
				u.targets[scaled{name, r.Name}] = true
			}
			if r := m.ContainerResource; r != nil && r.Target.AverageUtilization != nil {
				u.targets[scaled{name, r.Name}] = true
			}
		}
	}
	return s.Partial("cluster/" + autoscalers + ".json")
}
