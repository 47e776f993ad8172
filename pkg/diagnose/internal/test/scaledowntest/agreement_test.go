package scaledowntest

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// wasteful is pool "a" of either autoscaler, with one workload of one to three pods on each node. Some workloads block their node.
func wasteful(r *rand.Rand, byKarpenter bool, nodes int) *world {
	w := newWorld()
	if byKarpenter {
		w.pool("a", func(p *karpenter.NodePool) {
			d := p.Spec.Disruption
			d.Budgets = []karpenter.Budget{{Nodes: []string{"0", "1", "100%", "100%"}[r.IntN(4)]}}
			if r.IntN(3) == 0 {
				d.ConsolidationPolicy = karpenter.WhenEmpty
			}
		})
	} else {
		w.autoscaler("v1.36.1", "./cluster-autoscaler").status(group("a", nodes, 1))
	}
	for i := range nodes {
		name := fmt.Sprint("n", i)
		edits := []func(*corev1.Pod){cpus([]string{"300m", "600m", "1100m"}[r.IntN(3)]), ownedBy("StatefulSet", "app-"+name)}
		switch blocked := r.IntN(4) > 0; {
		case byKarpenter:
			w.node("a", name, func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels["eks-node-viewer/instance-price"] = "0.2" })
			if blocked {
				edits = append(edits, protected("true"))
			}
		case blocked && r.IntN(2) == 0:
			w.node("", name, inGroup("a"))
			edits = append(edits, annotateToo(autoscaler.SafeToEvict, "false"))
		case blocked:
			w.node("", name, inGroup("a"))
			edits = append(edits, func(p *corev1.Pod) {
				p.Spec.Volumes = []corev1.Volume{{Name: "tmp", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
			})
		default:
			w.node("", name, inGroup("a"))
		}
		for k := range 1 + r.IntN(3) {
			w.pod(name, fmt.Sprintf("app-%s-%d", name, k), append(edits, cpus([]string{"300m", "600m", "1100m"}[r.IntN(3)]))...)
		}
	}
	return w
}

func fixCheck(r report.Report) report.Check {
	if r.Answer == nil || r.Answer.Fix == nil || r.Answer.Fix.Check == nil {
		return report.Check{}
	}
	return *r.Answer.Fix.Check
}

// explain node, explain nodepool and plan know the same ways to free a node, for both autoscalers and at every size.
func TestSweepCommandsAgree(t *testing.T) {
	for _, byKarpenter := range []bool{true, false} {
		for _, size := range []struct{ nodes, clusters int }{{3, 12}, {9, 8}, {120, 2}} {
			t.Run(fmt.Sprintf("karpenter=%v/%d nodes", byKarpenter, size.nodes), func(t *testing.T) {
				planned := 0
				for seed := range size.clusters {
					if checkAgreement(t, seed, wasteful(rand.New(rand.NewPCG(uint64(seed), uint64(size.nodes))), byKarpenter, size.nodes)) {
						planned++
					}
				}
				if planned == 0 {
					t.Error("no pool's fix was a step of its plan")
				}
			})
		}
	}
}

// Beside expensive nodes, a whole node saves less than the minimum for a step.
func TestPlanFreesACheapNode(t *testing.T) {
	priced := func(hourly string) func(*corev1.Node, *karpenter.NodeClaim) {
		return func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels["eks-node-viewer/instance-price"] = hourly }
	}
	onGPU := func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{karpenter.NodePoolLabel: "gpu"} }
	w := newWorld().pool("a").pool("gpu").node("gpu", "g", priced("30")).pod("g", "train", cpus("4"), onGPU)
	for _, name := range []string{"n0", "n1"} {
		w.node("a", name, priced("0.2")).pod(name, "app-"+name+"-0", protected("true"), ownedBy("StatefulSet", "app-"+name))
	}
	s := w.open(t)
	if freed := fixCheck(must[report.Report](t)(diagnose.Node(s, "n0", diagnose.Options{}))).Frees; len(freed) != 1 {
		t.Fatalf("explain frees %v", freed)
	}
	if steps := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})).Plan.Steps; len(steps) != 1 || steps[0].After.Nodes != 2 {
		t.Errorf("want one step that leaves 2 nodes: %+v", steps)
	}
}

// checkAgreement reports whether the pool's fix is a step of the plan.
func checkAgreement(t *testing.T, seed int, w *world) bool {
	t.Helper()
	s := w.open(t)
	plan := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})).Plan
	pool := must[report.Report](t)(diagnose.NodePool(s, "a", diagnose.Options{}))
	ofPool := fixCheck(pool)
	isStep := ofPool.Reason == "PlanStep"
	if isStep && (len(plan.Steps) == 0 || !reflect.DeepEqual(targets(plan.Steps[0].Edits), targets(pool.Answer.Fix.Edits))) {
		t.Errorf("seed %d: the pool's fix %v is not the first of the %d steps", seed, targets(pool.Answer.Fix.Edits), len(plan.Steps))
	}
	if stays := plan.Settled.Nodes == plan.Now.Nodes; stays && len(plan.Steps) > 0 && !isStep {
		t.Errorf("seed %d: plan has a step, and the pool's answer is %s without it", seed, pool.Answer.Code)
	}
	asked := slices.Concat(ofPool.Frees[:min(len(ofPool.Frees), 2)], []string{"n0", "n1"})
	for _, name := range asked {
		ofNode := fixCheck(must[report.Report](t)(diagnose.Node(s, name, diagnose.Options{})))
		freed := slices.Contains(ofNode.Frees, name)
		if slices.Contains(ofPool.Frees, name) && !freed {
			t.Errorf("seed %d: the pool's fix frees %s, and the node's does not: %+v", seed, name, ofNode)
		}
		if freed && !ofNode.ShrinksAnyway && len(plan.Steps) == 0 {
			t.Errorf("seed %d: the fix of %s saves a node, and plan has no step: %+v", seed, name, ofNode)
		}
	}
	return isStep
}
