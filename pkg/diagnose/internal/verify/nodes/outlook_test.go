package nodes_test

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify/nodes"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestOnlyAChangeIsSimulated(t *testing.T) {
	w, err := nodes.New(report.Subject{Kind: "NodePool", Name: "np-ceil"}, "nodes=2", 0)
	if err != nil {
		t.Fatal(err)
	}
	for poll, simulates := range []bool{true, false, false, true, false} {
		s, err := demo.Open("karpenter")
		if err != nil {
			t.Fatal(err)
		}
		c := scaledown.Read(s, s.Manifest().CapturedAt.Add(time.Duration(poll)*10*time.Second), &gap.Log{}, scaledown.Options{})
		c.Nodes[0].Node.Status.Conditions[0].LastHeartbeatTime.Time = c.At
		if poll >= 3 {
			c.Karpenter.Pools["np-ceil"].Spec.Disruption.Budgets = nil
		}
		if err := w.Observe(answers.NewCluster(c)); err != nil {
			t.Fatal(err)
		}
		v := w.Judge()
		if effort := scaledown.EffortOf(c).Spent; (effort > 0) != simulates || (v.Reason == nodes.InProgress) != (poll >= 3) {
			t.Errorf("poll %d: %s, with an effort of %d", poll, v.Reason, effort)
		}
	}
}
