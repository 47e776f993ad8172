package scaledowntest

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// unsettled is a wasteful NodePool with few protected pods, in which some nodes are cordoned or wait for consolidateAfter.
func unsettled(seed uint64) *world {
	r := rand.New(rand.NewPCG(seed, 5))
	w := wasteful(r, true, 3+r.IntN(4))
	w.Pools[0].Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Duration: 15 * time.Minute, Set: true, Text: "15m"}
	if r.IntN(4) == 0 {
		inBlockingWindow(w)
		w.Pools[0].Spec.Disruption.Budgets[1].Reasons = []karpenter.Reason{karpenter.Underutilized}
	}
	if r.IntN(2) == 0 {
		w.Pods = slices.DeleteFunc(w.Pods, func(p corev1.Pod) bool { return p.Spec.NodeName == "n1" })
	}
	unprotected := map[string]bool{}
	for i := range w.Nodes {
		unprotected[w.Nodes[i].Name] = r.IntN(3) > 0
		switch status := &w.Claims[i].Status; r.IntN(5) {
		case 0:
			cordon(&w.Nodes[i])
			unprotected[w.Nodes[i].Name] = true // otherwise the answer is about its drain
		case 1, 2:
			status.LastPodEventTime = metav1.NewTime(now.Add(-11 * time.Minute))
			status.Conditions = slices.DeleteFunc(status.Conditions, func(c metav1.Condition) bool { return c.Type == karpenter.ConditionConsolidatable })
		}
	}
	for i := range w.Pods {
		if unprotected[w.Pods[i].Spec.NodeName] {
			w.Pods[i].Annotations = nil
		}
	}
	if r.IntN(2) == 0 { // beside it, no fix saves enough to be a step of the pool's plan
		w.pool("gpu").node("gpu", "g", func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels["eks-node-viewer/instance-price"] = "30" })
		w.pod("g", "train", cpus("4"), func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{karpenter.NodePoolLabel: "gpu"} })
	}
	return w
}

func cordon(n *corev1.Node) {
	n.Spec.Unschedulable = true
	n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule, TimeAdded: new(metav1.NewTime(now.Add(-time.Hour)))}}
}

// effective is when a checked fix takes effect.
func effective(c report.Check) time.Time {
	if c.From != nil {
		return c.From.Time
	}
	return now
}

// Every node that the pool's fix frees has a fix of its own, or waits for its place in the forecast.
// A node's fix removes it in the forecast, or says that it may stay.
func TestSweepNodeFixesAgreeWithThePool(t *testing.T) {
	cordoned := 0
	mayStay := 0
	for seed := range uint64(150) {
		w := unsettled(seed)
		s := w.open(t)
		ofPool := fixCheck(must[report.Report](t)(diagnose.NodePool(s, "a", diagnose.Options{}))).Frees
		for _, n := range w.Nodes {
			r := must[report.Report](t)(diagnose.Node(s, n.Name, diagnose.Options{}))
			c := fixCheck(r)
			if !slices.Contains(c.Frees, n.Name) {
				// A fix that ends a wait early frees nodes that go anyway, or others in their place.
				replacedByOthers := r.Consolidation.StaysInForecast && r.Consolidation.Verdict == report.FateBlocked
				waits := r.Answer.Action == report.ActionWait && (r.Consolidation.Step != nil || replacedByOthers)
				if slices.Contains(ofPool, n.Name) && !waits {
					t.Errorf("seed %d: the pool's fix frees %s, and its answer %s does not", seed, n.Name, r.Answer.Code)
				}
				continue
			}
			after, err := w.read(t, effective(c)).After(r.Answer.Fix.Edits)
			if err != nil {
				t.Fatal(err)
			}
			if removed := after.SettlementAfterTimers().Removed(n.Name); removed == c.MayStay {
				t.Errorf("seed %d: the forecast removes %s: %v, but the check is %+v", seed, n.Name, removed, c)
			}
			if n.Spec.Unschedulable {
				cordoned++
			}
			if c.MayStay {
				mayStay++
			}
		}
	}
	if cordoned < 10 || mayStay < 10 {
		t.Errorf("only %d cordoned nodes have a fix, and %d nodes may stay", cordoned, mayStay)
	}
}

func TestCordonLeadsUnlessAFixFreesTheNode(t *testing.T) {
	for name, c := range map[string]struct {
		requests    string
		annotations map[string]string
		want        report.Code
	}{
		"the budget keeps it": {"1", nil, report.BudgetZeroAlways},
		"it is needed":        {"3", nil, report.NodeCordoned},
		"kured reboots it":    {"1", map[string]string{"weave.works/kured-reboot-in-progress": "true"}, report.NodeCordoned},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld().pool("a", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "0"}} })
			w.node("a", "n0").pod("n0", "web-0", cpus(c.requests)).node("a", "n1").pod("n1", "web-1", cpus(c.requests))
			cordon(&w.Nodes[0])
			w.Nodes[0].Annotations = c.annotations
			if got := must[report.Report](t)(diagnose.Node(w.open(t), "n0", diagnose.Options{})).Answer.Code; got != c.want {
				t.Errorf("the answer is %s, want %s", got, c.want)
			}
		})
	}
}

// The saving in a pool's answer is the difference between the forecasts with and without its fix, after the running timers.
func TestSweepPoolFixSavesWhatItSays(t *testing.T) {
	cost := func(forecast *scaledown.Settlement) (sum float64) {
		for _, pool := range forecast.Pools {
			sum += pool.Settled.Cost
		}
		return sum
	}
	claims := 0
	for seed := range uint64(400) {
		w := unsettled(seed)
		r := must[report.Report](t)(diagnose.NodePool(w.open(t), "a", diagnose.Options{}))
		if claimed := fixCheck(r).HourlySaving; claimed != nil {
			claims++
			before := w.read(t, effective(fixCheck(r))).Cluster
			after := must[*scaledown.Cluster](t)(before.After(r.Answer.Fix.Edits))
			saved := cost(before.SettlementAfterTimers()) - cost(after.SettlementAfterTimers())
			if shortensTimer := strings.Contains(r.Answer.Fix.Command, "consolidateAfter"); shortensTimer { // it saves only while timers run
				saved = cost(before.Settlement()) - cost(after.Settlement())
			}
			if math.Abs(saved-*claimed) > 1e-3 {
				t.Errorf("seed %d: the fix saves %v, and claims %v: %s", seed, saved, *claimed, r.Answer.Fix.Summary)
			}
		}
	}
	if claims < 100 {
		t.Errorf("only %d fixes claim a saving", claims)
	}
}
