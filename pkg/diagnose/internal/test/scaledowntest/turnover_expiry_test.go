package scaledowntest

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Right after an expiration, the service that it evicted has no pod on any node.
func TestExpiryWhileTheServiceIsPending(t *testing.T) {
	pending := func(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodPending} }
	ofJob := func(p *corev1.Pod) {
		p.OwnerReferences[0].APIVersion = "batch/v1"
		p.OwnerReferences[0].Kind = "Job"
	}
	expired := func(after time.Duration, evicted string) *world {
		w := steady(1, expiring(after)).lived(0, "", 1, "Drained").event("Pod", evicted, "Evicted", "Evicted pod: Forceful Termination", minutes(1))
		e := &w.Events[len(w.Events)-1]
		e.Namespace = "shop"
		e.InvolvedObject.Namespace = "shop"
		e.Source.Component = "karpenter"
		w.Pods = nil
		return w
	}
	for name, c := range map[string]struct {
		*world
		high bool
	}{
		"a service":            {expired(2*time.Hour, "web-1-bbbbb").pod("", "web-1-new", pending), true},
		"a Job":                {expired(2*time.Hour, "web-1-bbbbb").pod("", "web-1-new", pending, ofJob), false},
		"a daily expiry":       {expired(24*time.Hour, "web-1-bbbbb").pod("", "web-1-new", pending), false},
		"another workload":     {expired(2*time.Hour, "batch-old").pod("", "web-1-new", pending), false},
		"it has left the pool": {expired(2*time.Hour, "web-1-bbbbb").node("", "other").pod("other", "web-1-new"), false},
	} {
		t.Run(name, func(t *testing.T) {
			a := c.explainPool(t).Answer
			if high := a.Code == report.HighTurnover && a.Reason == "Expired"; high != c.high {
				t.Errorf("got %s (%s), want high turnover: %t", a.Code, a.Reason, c.high)
			}
		})
	}
}
