package memory

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestOOMReason(t *testing.T) {
	for name, c := range map[string]struct {
		on   func(testing.TB) *bundletest.Bundle
		edit func(*corev1.Pod)
		code report.Code
		want report.Reason
	}{
		"container limit": {bundletest.OOMPod, nil, report.ContainerMemoryLimitOOM, "ContainerLimit"},
		"pod limit":       {bundletest.PodLimitPod, nil, report.PodMemoryLimitOOM, "PodLimit"},
		"LimitRange default": {bundletest.OOMPod, func(p *corev1.Pod) {
			p.Annotations = map[string]string{"kubernetes.io/limit-ranger": "LimitRanger plugin set: memory limit for container app"}
		}, report.ContainerMemoryLimitOOM, "LimitRangeDefault"},
	} {
		t.Run(name, func(t *testing.T) {
			b := c.on(t)
			if c.edit != nil {
				c.edit(b.Pod())
			}
			for _, f := range findings(b, false) {
				if f.Code == c.code {
					if f.Reason != c.want {
						t.Errorf("reason %q, want %q", f.Reason, c.want)
					}
					return
				}
			}
			t.Errorf("no finding %s", c.code)
		})
	}
}
