package scaledowntest

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The plugin's own verdict with the higher threshold is the judge of whether the threshold may be offered.
func TestThresholdIsOfferedOnlyIfItFreesTheNode(t *testing.T) {
	pods := map[string]func(*corev1.Pod){
		"a movable pod":   func(*corev1.Pod) {},
		"a node selector": func(pod *corev1.Pod) { pod.Spec.NodeSelector = map[string]string{"only": "here"} },
		"no controller":   func(pod *corev1.Pod) { pod.OwnerReferences = nil },
		"not safe":        func(pod *corev1.Pod) { pod.Annotations = map[string]string{autoscaler.SafeToEvict: "false"} },
	}
	offersThreshold := func(r report.Report) bool {
		return slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
			ofNode := f.Code == report.CANotUnderutilized && f.Subject.Name == "busy"
			return ofNode && slices.ContainsFunc(f.Remedies, func(fix report.Remedy) bool { return fix.Risk == report.ClusterSetting })
		})
	}
	freed := 0
	for name, edit := range pods {
		for _, otherCPUs := range []string{"100m", "3"} {
			for _, minimum := range []int{0, 2} {
				w := newWorld().node("", "other", inGroup("workers")).node("", "busy", inGroup("workers")).status(group("workers", 2, minimum)).
					pod("busy", "p", cpus("3100m"), edit).pod("other", "q", bare, cpus(otherCPUs))
				want := w.explainWith(t, "busy", "--scale-down-utilization-threshold=0.78").Consolidation.Verdict == report.FateDeleted
				if want {
					freed++
				}
				pool, err := diagnose.NodePool(w.open(t), "workers", diagnose.Options{})
				if err != nil {
					t.Fatal(err)
				}
				for _, r := range []report.Report{w.explainWith(t, "busy"), pool} {
					if got := offersThreshold(r); got != want {
						t.Errorf("%s, %s CPUs on the other node, minimum %d: the %s offers a threshold: %t, want %t", name, otherCPUs, minimum, r.Kind, got, want)
					}
				}
			}
		}
	}
	if freed != 1 {
		t.Errorf("the threshold frees the node in %d clusters, want 1", freed)
	}
}
