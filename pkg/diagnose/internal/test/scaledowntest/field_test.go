package scaledowntest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func patchOf(r report.Report) (patches string) {
	if r.Answer.Fix != nil {
		for _, e := range r.Answer.Fix.Edits {
			patches += string(e.Patch)
		}
	}
	return patches
}

func figureOf(r report.Report, name string) string {
	if i := slices.IndexFunc(r.Answer.Figures, func(f report.Figure) bool { return f.Name == name }); i >= 0 {
		return r.Answer.Figures[i].Text
	}
	return ""
}

// waitingFor adds a Pending pod that Karpenter has nominated three NodeClaims for.
func (w *world) waitingFor(cpu string) *world {
	w.pod("", "big", cpus(cpu), phase(corev1.PodPending))
	for i := range 3 {
		w.event("Pod", "big", "Nominated", fmt.Sprintf("Pod should schedule on: nodeclaim/a-0000%d", i), minutes(5+10*i))
		w.Events[len(w.Events)-1].InvolvedObject.Namespace = "shop"
	}
	return w
}

func TestLoopOfEmptyNodes(t *testing.T) {
	smaller := steady(2).cycling("", "Empty").waitingFor("4050m")
	smaller.Claims[0].Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4100m")}
	for name, c := range map[string]struct {
		world      *world
		key, patch string
	}{
		// Each node is removed after 6 minutes, and the next is launched 4 minutes later.
		"the timer is shorter than the pause": {steady(2).cycling("", "Empty"), "ShortTimer", `{"spec":{"disruption":{"consolidateAfter":"10m"}}}`},
		"the timer has been raised":           {steady(2, consolidateAfter(minutes(10))).cycling("", "Empty"), "ShortTimer", ""},
		"a pod stays Pending":                 {steady(2).cycling("", "Empty").waitingFor("3"), "PendingPod", ""},
		"the Node is smaller than its claim":  {smaller, "SmallerNode", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.world.explainPool(t)
			if lead := r.Findings[r.LeadIndex()]; lead.Code != report.HighTurnover || lead.Reason != "Empty" || lead.Key != c.key || patchOf(r) != c.patch {
				t.Errorf("got %s %s %s with the patch %q", lead.Code, lead.Reason, lead.Key, patchOf(r))
			}
			if scaledown.HasDisruptiveTurnover(c.world.read(t).Cluster, "a") {
				t.Error("fixes are withheld, although no pod is evicted")
			}
		})
	}
}

func TestEveryReasonInTheMetricsIsARemoval(t *testing.T) {
	for label, want := range map[string]report.Reason{"Underutilized": "Underutilized", "system_status": "Interrupted", "ready": "Unhealthy", "of_a_later_version": "Deleted"} {
		if got := steady(2).counted(2, 30, label, 30).explainPool(t).Pool.Turnover; !got.High || got.Nodes[want] != 30 || got.Launched != 30 {
			t.Errorf("%s: %+v", label, got)
		}
	}
}

func TestOnlySpotInterruptionsGetSpotAdvice(t *testing.T) {
	for label, want := range map[string]bool{"spot_interrupted": true, "system_status": false} {
		if fix := steady(2).counted(2, 30, label, 30).explainPool(t).Answer.Fix; strings.Contains(fix.Summary, "spot") != want {
			t.Errorf("%s: %s", label, fix.Summary)
		}
	}
}

// flapping has a scale-up of a group from 2 to 3 every 12 minutes, and the removal of a node 10 minutes after each.
func (w *world) flapping(group string, times int) *world {
	first := len(w.Events)
	for i := range times {
		w.event("Pod", fmt.Sprint("job-", i), "TriggeredScaleUp", "pod triggered scale-up: [{"+group+" 2->3 (max: 9)}]", minutes(4+12*i))
		if i > 0 {
			w.event("Node", fmt.Sprint("ip-10-0-0-", i), "ScaleDown", "marked the node as toBeDeleted/unschedulable", minutes(4+12*i-10))
		}
	}
	for i := range w.Events[first:] {
		w.Events[first+i].Source.Component = autoscaler.EventSource
	}
	return w
}

func TestTurnoverOfNodeGroups(t *testing.T) {
	cluster := func(wait string) *world {
		w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler", "--scale-down-unneeded-time="+wait).status(group("a", 3, 1), group("b", 1, 1))
		d := newDeployment("cluster-autoscaler")
		d.Spec.Template.Spec = w.Pods[0].Spec
		w.Deployments = append(w.Deployments, d)
		for _, name := range []string{"n0", "n1", "n2"} {
			w.node("", name, inGroup("a")).pod(name, "web-"+name, cpus("3"))
		}
		return w.node("", "other", inGroup("b"))
	}
	r := cluster("2m").flapping("a", 5).explainPool(t)
	if got := r.Pool.Turnover; r.Answer.Code != report.HighTurnover || !got.NodeGroup || got.Nodes["ScaleDown"] != 4 || got.Launched != 5 {
		t.Fatalf("%s: %+v", r.Answer.Code, got)
	}
	if !strings.Contains(patchOf(r), "--scale-down-unneeded-time=10m") {
		t.Errorf("patch %s", patchOf(r))
	}
	if e := r.Answer.Fix.Edits[0]; e.AsMerge != nil || !strings.Contains(r.Answer.Fix.Undo.Command, "--scale-down-unneeded-time=2m") {
		t.Errorf("the collected containers stand for the real ones: %s, undo %+v", e.AsMerge, r.Answer.Fix.Undo)
	}
	raised := cluster("10m").flapping("a", 5)
	if r := raised.explainPool(t); !strings.Contains(patchOf(r), "--scale-down-unneeded-time=30m") {
		t.Errorf("the loop ran with this timer, and the patch is %q", patchOf(r))
	}
	raised.Pods[0].CreationTimestamp = metav1.NewTime(now.Add(-time.Minute))
	if r := raised.explainPool(t); patchOf(r) != "" {
		t.Errorf("the timer is raised again: %s", patchOf(r))
	}
	for name, w := range map[string]*world{"two loops": cluster("2m").flapping("a", 3), "another group": cluster("2m").flapping("b", 5)} {
		if r := w.explainPool(t); len(codesOf(r.Findings, report.HighTurnover)) > 0 {
			t.Errorf("%s: %+v", name, r.Pool.Turnover)
		}
	}
}

func TestDisruptedInWindow(t *testing.T) {
	freeze := func(reasons ...karpenter.Reason) *world {
		return budgeted(5, window("20%", "", 0), window("0", "30 8 * * *", 4*time.Hour, reasons...))
	}
	for name, c := range map[string]struct {
		world  *world
		reason report.Reason
		patch  string
	}{
		"a reason that is not listed": {freeze(karpenter.Underutilized).lived(0, "", 10, "Drifted"), "ReasonNotListed", `["Underutilized","Drifted"]`},
		"only an empty node":          {freeze(karpenter.Underutilized).lived(0, "", 10, "Empty"), "ReasonNotListed", ""},
		"an interruption":             {freeze().lived(0, "", 10, "SpotInterrupted"), "NotBudgeted", ""},
		"before the window":           {world: freeze(karpenter.Underutilized).lived(0, "", 40, "Empty")},
		"the budget has changed":      {world: freeze(karpenter.Empty).lived(0, "", 10, "Empty")},
	} {
		t.Run(name, func(t *testing.T) {
			r := must[report.Report](t)(diagnose.Budgets(c.world.open(t), "a", diagnose.Options{}))
			if found := r.Answer.Code == report.DisruptedInWindow; found != (c.reason != "") || len(r.Budgets[0].Disruptions) != 1 {
				t.Fatalf("%s, disruptions %+v", r.Answer.Code, r.Budgets[0].Disruptions)
			}
			if c.reason != "" && (r.Answer.Reason != c.reason || !strings.Contains(patchOf(r), c.patch) || (c.patch == "") != (patchOf(r) == "")) {
				t.Errorf("%s with the patch %s", r.Answer.Reason, patchOf(r))
			}
			noteData(t, r.Findings, report.DisruptedInWindow)
		})
	}
}

// Two groups of two nodes of one kind cannot be told apart, but their nodes are simulated.
func TestUnmatchedNodes(t *testing.T) {
	w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler").status(group("a", 2, 1), group("b", 2, 1))
	for i := range 4 {
		w.node("", fmt.Sprint("ip-", i))
	}
	r := w.explainPool(t)
	if r.Answer.Code != report.ShrinkBlockerUnknown || r.Answer.Reason != "NodesNotMatched" || slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Confidence == report.Proven }) {
		t.Errorf("%s %s: %v", r.Answer.Code, r.Answer.Reason, spelled(r.Findings))
	}
	if plan := must[report.Report](t)(diagnose.Plan(w.open(t), diagnose.PlanOptions{}, diagnose.Options{})).Plan; plan.Now.Nodes != 4 || plan.Settled.Nodes != 2 {
		t.Errorf("%+v settles at %+v", plan.Now, plan.Settled)
	}
}

func TestUnmatchedNodesOfGroupsAtTheirMinimum(t *testing.T) {
	w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler").status(group("a", 2, 2), group("b", 2, 2))
	for i := range 4 {
		w.node("", fmt.Sprint("ip-", i))
	}
	if a := must[report.Report](t)(diagnose.Node(w.open(t), "ip-0", diagnose.Options{})).Answer; a.Code != report.CAMinSize || a.Confidence == report.Proven {
		t.Errorf("%s, %s", a.Code, a.Confidence)
	}
}

func TestScanListsAWastefulPool(t *testing.T) {
	for busy, want := range map[int]bool{0: true, 30: false} {
		w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler", "--v=4").status(group("a", busy+3, 1))
		d := newDeployment("cluster-autoscaler")
		d.Spec.Template.Spec = w.Pods[0].Spec
		w.Deployments = append(w.Deployments, d)
		for i := range busy + 3 {
			name := fmt.Sprint("n", i)
			requests := "3900m"
			if i < 3 { // above the threshold, although the pods of one node fit on the other two
				requests = "1100m"
				w.pod(name, name+"-1", cpus(requests))
			}
			w.node("", name, inGroup("a")).pod(name, name+"-0", cpus(requests))
		}
		if frees := fixCheck(w.explainPool(t)).Frees; len(frees) != 1 {
			t.Fatalf("%d busy nodes: the pool's fix frees %v", busy, frees)
		}
		rows := must[report.Report](t)(diagnose.Scan(w.open(t), diagnose.Scope{Nodes: true}, diagnose.Options{})).Scan.Rows
		if got := slices.ContainsFunc(rows, func(r report.ScanRow) bool { return r.Subject.Name == "a" && r.Severity == report.Info }); got != want {
			t.Errorf("%d busy nodes: %+v", busy, rows)
		}
	}
}

func TestPlanDeletesADeadNode(t *testing.T) {
	for age, steps := range map[time.Duration]int{3 * time.Hour: 1, 10 * time.Minute: 0} {
		w := steady(2, byPolicy(karpenter.WhenEmpty), func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "1"}} })
		w.node("a", "dead", func(n *corev1.Node, _ *karpenter.NodeClaim) {
			n.Labels["eks-node-viewer/instance-price"] = "0.2"
			n.Status.Conditions[0].Status = corev1.ConditionUnknown
			n.Status.Conditions[0].LastTransitionTime = metav1.NewTime(now.Add(-age))
		})
		plan := must[report.Report](t)(diagnose.Plan(w.open(t), diagnose.PlanOptions{}, diagnose.Options{})).Plan
		deletes := slices.DeleteFunc(plan.Steps, func(s report.PlanStep) bool { return s.Edits[0].Type != change.TypeDelete })
		if len(deletes) != steps || (steps > 0 && deletes[0].Edits[0].Name != "dead-claim") {
			t.Errorf("unreachable for %s: %+v", age, deletes)
		}
	}
}

func TestFewWorkloadsAreNamed(t *testing.T) {
	explain := func(usage string) report.Report {
		w := newWorld().pool("a", byPolicy(karpenter.WhenEmpty)).node("a", "n").pod("n", "model-0", ownedBy("StatefulSet", "model"), func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Requests["nvidia.com/gpu"] = resource.MustParse("1")
		})
		w.files["cluster/pods.metrics.k8s.io.json"] = `{"items":[{"metadata":{"namespace":"shop","name":"model-0"},"containers":[{"name":"app","usage":{"cpu":"` + usage + `","memory":"1Mi"}}]}]}`
		return must[report.Report](t)(diagnose.Node(w.open(t), "n", diagnose.Options{}))
	}
	if r := explain("1m"); !strings.Contains(figureOf(r, "runs"), "shop/model") || !strings.Contains(figureOf(r, "runs"), "nvidia.com/gpu") || figureOf(r, "idle") == "" {
		t.Errorf("%+v", r.Answer.Figures)
	}
	if r := explain("400m"); figureOf(r, "idle") != "" {
		t.Errorf("%+v", r.Answer.Figures)
	}
}

// scratchUsers are nodes that each run a StatefulSet with an emptyDir.
func scratchUsers(nodes int) *world {
	w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler", "--v=4").status(group("a", nodes, 1))
	d := newDeployment("cluster-autoscaler")
	d.Spec.Template.Spec = w.Pods[0].Spec
	w.Deployments = append(w.Deployments, d)
	for i := range nodes {
		name := fmt.Sprint("n", i)
		w.node("", name, inGroup("a")).pod(name, name+"-0", volume(corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}), ownedBy("StatefulSet", name))
		w.Pods[len(w.Pods)-1].Spec.Volumes[0].Name = "scratch"
	}
	return w
}

func TestOneSwitchForManyWorkloads(t *testing.T) {
	for nodes, want := range map[int]bool{6: true, 3: false} {
		r := scratchUsers(nodes).explainPool(t)
		if got := strings.Contains(patchOf(r), "--skip-nodes-with-local-storage=false"); got != want || len(fixCheck(r).Frees) == 0 {
			t.Errorf("%d workloads: %s frees %v", nodes, patchOf(r), fixCheck(r).Frees)
		}
	}
}

func TestNoEditOfAnAddon(t *testing.T) {
	w := twoWorkers(1).pod("n", "dns-1-x", volume(corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}), ownedBy("ReplicaSet", "dns-1"),
		func(p *corev1.Pod) { p.Labels["pod-template-hash"] = "1" })
	w.Deployments = append(w.Deployments, newDeployment("dns"))
	edits := func() (n int) {
		for _, f := range must[report.Report](t)(diagnose.Node(w.open(t), "n", diagnose.Options{})).Findings {
			for _, r := range f.Remedies {
				n += len(r.Edits)
			}
		}
		for _, step := range w.plan(t).Plan.Steps {
			n += len(slices.DeleteFunc(step.Edits, func(e change.Edit) bool { return !strings.HasPrefix(e.Name, "dns") }))
		}
		return n
	}
	if edits() == 0 {
		t.Error("an ordinary Deployment has no fix")
	}
	w.Deployments[0].Labels = map[string]string{"addonmanager.kubernetes.io/mode": "Reconcile"}
	if edits() > 0 {
		t.Error("the add-on is edited")
	}
}
