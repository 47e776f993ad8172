package scaledowntest

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestDriftLoop(t *testing.T) {
	const loop = "drift-loop@a likely"
	// made is a node of some age that was marked after some time.
	made := func(ago, after time.Duration, reason string) func(*corev1.Node, *karpenter.NodeClaim) {
		return func(n *corev1.Node, c *karpenter.NodeClaim) {
			c.CreationTimestamp = metav1.NewTime(now.Add(-ago))
			with(karpenter.ConditionDrifted, "True", reason, "", ago-after)(n, c)
		}
	}
	of := func(edits ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
		w := newWorld().pool("a")
		for i, e := range edits {
			w.node("a", string(rune('x'+i)), e)
		}
		return w
	}
	checkRules(t, []ruleCase{
		{name: "an image that was released", world: of(made(48*time.Hour, 47*time.Hour, "AMIDrift"), made(24*time.Hour, 23*time.Hour, "AMIDrift"))},
		{name: "the successor too", world: of(made(4*time.Hour, time.Hour, "ImageDrift"), made(2*time.Hour, time.Hour, "ImageDrift")), want: []string{loop},
			has: details{Values: []string{"y-claim 1h", "ImageDrift", "x-claim"}, Commands: []string{"kubectl describe nodeclaims.karpenter.sh y-claim"}}},
		{name: "of the pool", pool: "a", world: of(made(4*time.Hour, time.Hour, "ImageDrift"), made(2*time.Hour, time.Hour, "ImageDrift")), want: []string{loop}},
		{name: "for another reason", world: of(made(4*time.Hour, time.Hour, "ImageDrift"), made(2*time.Hour, time.Hour, "SubnetDrift"))},
		{name: "after a longer time", world: of(made(9*time.Hour, time.Hour, "ImageDrift"), made(7*time.Hour, soonDrifted+time.Second, "ImageDrift"))},
		{name: "made together", world: of(made(2*time.Hour, time.Hour, "ImageDrift"), made(2*time.Hour, time.Hour, "ImageDrift"))},
		{name: "from birth", world: of(made(20*time.Minute, time.Minute, "ImageDrift")), want: []string{loop}, has: details{Values: []string{"1m"}}},
		{name: "from birth, and perhaps only while it starts", world: of(made(10*time.Minute, time.Minute, "ImageDrift"))},
		{name: "somebody has changed the pool", world: of(made(20*time.Minute, time.Minute, "NodePoolDrifted"))},
	}, report.DriftLoop)
}
