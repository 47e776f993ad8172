package disruption

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// ill is a healthy node with a condition that has lasted for a time.
func ill(condition, status, reason string, since time.Duration, pods ...*corev1.Pod) *Node {
	n := healthy("n", pods...)
	n.Node.CreationTimestamp = before(5 * time.Hour)
	n.Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeConditionType(condition), Status: corev1.ConditionStatus(status), Reason: reason, LastTransitionTime: before(since)}}
	return n
}

func TestRepairPlans(t *testing.T) {
	rebooted := func(n *Node) {
		n.NodeClaim.Status.Conditions = append(n.NodeClaim.Status.Conditions, metav1.Condition{Type: karpenter.ConditionRebooting, Status: metav1.ConditionFalse, LastTransitionTime: before(5 * time.Minute)})
	}
	const gpu = "AcceleratedHardwareReady"
	tests := []struct {
		name   string
		node   *Node
		change func(*Node)
		in     time.Duration // until the repair is due, below 0 where it is
		drain  time.Duration
		reboot bool
	}{
		{"not ready", ill("Ready", "False", "", 10*time.Minute), nil, 20 * time.Minute, 10 * time.Minute, false},
		{"for long", ill("Ready", "Unknown", "", 2*time.Hour), nil, -90 * time.Minute, 10 * time.Minute, false},
		{"a GPU that a reboot mends", ill(gpu, "False", "NvidiaXID48Error", 10*time.Minute), nil, 0, 5 * time.Minute, true},
		{"a dead GPU", ill(gpu, "False", "XID79", 9*time.Minute), nil, time.Minute, 5 * time.Minute, false},
		{"another error of a GPU", ill(gpu, "False", "XID13", 9*time.Minute), nil, 21 * time.Minute, 10 * time.Minute, false},
		{"the NodeClaim gives less time", ill("Ready", "False", "", 0), func(n *Node) {
			n.NodeClaim.Spec.TerminationGracePeriod = &metav1.Duration{Duration: time.Minute}
		}, 30 * time.Minute, time.Minute, false},
		{"a transition before the node", ill("Ready", "False", "", 9*time.Hour), nil, -4*time.Hour - 30*time.Minute, 10 * time.Minute, false},
		{"rebooted since", ill("Ready", "False", "", time.Hour), rebooted, 25 * time.Minute, 10 * time.Minute, false},
		{"two conditions, one of which needs another node", ill(gpu, "False", "XID48", time.Hour), func(n *Node) {
			n.Node.Status.Conditions = append(n.Node.Status.Conditions, corev1.NodeCondition{Type: "KernelReady", Status: "False", LastTransitionTime: before(31 * time.Minute)})
		}, -50 * time.Minute, 5 * time.Minute, false},
		{"the other one later", ill(gpu, "False", "XID48", time.Hour), func(n *Node) {
			n.Node.Status.Conditions = append(n.Node.Status.Conditions, corev1.NodeCondition{Type: "KernelReady", Status: "False", LastTransitionTime: before(29 * time.Minute)})
		}, -50 * time.Minute, 5 * time.Minute, true},
	}
	for _, tt := range tests {
		if tt.change != nil {
			tt.change(tt.node)
		}
		c := clusterOf(t, []*Node{tt.node})
		c.RepairPolicies = AWSMethodPolicies(true)
		plan, ok := c.RepairPlanOf(tt.node, now)
		if !ok || plan.At.Sub(now) != tt.in || plan.Drain == nil || *plan.Drain != tt.drain || plan.Reboot != tt.reboot {
			t.Errorf("%s: %v, in %v, drain %v, reboot %v; want in %v, drain %v, reboot %v", tt.name, ok, plan.At.Sub(now), plan.Drain, plan.Reboot, tt.in, tt.drain, tt.reboot)
		}
	}
	for name, n := range map[string]*Node{"ready": ill("Ready", "True", "", time.Hour), "pressure": ill("DiskPressure", "True", "", time.Hour), "no node": {NodeClaim: healthy("n").NodeClaim}} {
		c := clusterOf(t, []*Node{n})
		c.RepairPolicies = AWSMethodPolicies(false)
		if plan, ok := c.RepairPlanOf(n, now); ok {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

func TestRepairMethod(t *testing.T) {
	long := func(pods ...*corev1.Pod) *Node { return ill("Ready", "False", "", time.Hour, pods...) }
	note := func(key string) func(*Node) {
		return func(n *Node) { n.Node.Annotations = map[string]string{key: "true"} }
	}
	fresh := func(n *Node) { delete(n.Node.Labels, karpenter.InitializedLabel) }
	nominated := func(n *Node) { n.Nominated = true }
	tests := []struct {
		name    string
		node    *Node
		changes []func(*Node)
		endless bool
		want    []Check
	}{
		{"due", long(), nil, false, nil},
		{"not yet", ill("Ready", "False", "", time.Minute), nil, false, []Check{CheckNotUnhealthy}},
		{"do-not-repair", long(), []func(*Node){note(karpenter.DoNotRepairAnnotation)}, false, []Check{CheckDoNotRepair}},
		{"do-not-disrupt does not hold it", long(), []func(*Node){note(karpenter.DoNotDisruptAnnotation)}, false, nil},
		{"pods do not hold it", long(pod("a"), pod("b", annotated(karpenter.DoNotDisruptAnnotation, "true"))), nil, false, nil},
		{"pods do where the drain has no end", long(pod("a")), nil, true, []Check{CheckEndlessDrain}},
		{"the NodeClaim ends it", long(pod("a")), []func(*Node){func(n *Node) { n.NodeClaim.Spec.TerminationGracePeriod = &metav1.Duration{} }}, true, nil},
		{"never initialized, and wanted by a pod", long(), []func(*Node){fresh, nominated}, false, nil},
		{"wanted by a pod", long(), []func(*Node){nominated}, false, []Check{CheckNominated}},
		{"not registered", long(), []func(*Node){fresh, func(n *Node) { delete(n.Node.Labels, karpenter.RegisteredLabel) }}, false, []Check{CheckNotInitialized}},
		{"rebooting", long(), []func(*Node){func(n *Node) { n.set(karpenter.ConditionRebooting, before(0)) }}, false, []Check{CheckRebooting}},
	}
	for _, tt := range tests {
		for _, change := range tt.changes {
			change(tt.node)
		}
		c := clusterOf(t, []*Node{tt.node}, pdbFor("a", 0))
		c.Rules = rulesOf(t, "1.15")
		c.RepairPolicies = AWSMethodPolicies(false)
		if tt.endless {
			for i := range c.RepairPolicies {
				c.RepairPolicies[i].Drain = nil
			}
		}
		var got []Check
		if candidate, blocker := c.Candidate(tt.node, RepairMethod.Class, now); blocker != nil {
			got = []Check{blocker.Check}
		} else {
			got = checksOf(c.Filter(RepairMethod, candidate))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
