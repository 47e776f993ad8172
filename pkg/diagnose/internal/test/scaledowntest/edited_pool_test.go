package scaledowntest

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Every edit of a NodePool makes it not Ready for a few seconds. Neither that state nor the event that it causes is a lasting cause.
func TestEditedPool(t *testing.T) {
	const (
		eventAge  = 2 * time.Minute
		otherPool = "incompatible requirements, key karpenter.sh/nodepool, karpenter.sh/nodepool In [a] not in karpenter.sh/nodepool In [b]"
		limitsOf  = "all available instance types exceed limits for nodepool (NodePool="
		yes       = metav1.ConditionTrue
		no        = metav1.ConditionFalse
		na        = metav1.ConditionUnknown
	)
	for _, c := range []struct {
		name         string
		ready, class metav1.ConditionStatus
		readyAge     time.Duration
		failures     string // of the event; empty for none
		fitsNowhere  bool
	}{
		{"being confirmed", na, yes, time.Second, "", false},
		{"never confirmed", na, na, time.Hour, "", true},
		{"a broken NodeClass", no, no, time.Second, "", true},
		{"ready a second after the event", yes, yes, eventAge - time.Second, otherPool, false},
		{"ready just before the event", yes, yes, eventAge + 3*time.Second, otherPool, false},
		{"edited again", yes, yes, time.Second, otherPool, false},
		{"the limits of another pool", yes, yes, eventAge, limitsOf + "b)", false},
		{"ready long before the event", yes, yes, time.Hour, otherPool, true},
		{"its own limits", yes, yes, eventAge, otherPool + "; " + limitsOf + "a)", true},
		{"named by an older release", yes, yes, eventAge, `incompatible with nodepool "a", did not tolerate a=b:NoSchedule`, true},
		{"no instance type", yes, yes, eventAge, otherPool + "; no instance type has enough resources", true},
		{"an unknown failure", yes, yes, eventAge, "something new", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			conditions := func(p *karpenter.NodePool) {
				p.Status.Conditions = []metav1.Condition{{Type: "ValidationSucceeded", Status: yes}, {Type: "NodeClassReady", Status: c.class},
					{Type: "Ready", Status: c.ready, LastTransitionTime: metav1.NewTime(now.Add(-c.readyAge))}}
			}
			inPool := func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{karpenter.NodePoolLabel: "a"} }
			w := newWorld().pool("a", conditions).pool("b").node("a", "x", quietFor(time.Hour)).pod("x", "p", inPool)
			if c.failures != "" {
				w.event("Node", "x", "Unconsolidatable", "Not all pods would schedule, shop/p => "+c.failures, eventAge)
			}
			found := explainX(t, w).Findings
			if got := slices.ContainsFunc(found, func(f report.Finding) bool { return f.Code == report.PodsFitNowhere }); got != c.fitsNowhere {
				t.Errorf("%v, want pods-fit-nowhere: %v", spelled(found), c.fitsNowhere)
			}
		})
	}
}
