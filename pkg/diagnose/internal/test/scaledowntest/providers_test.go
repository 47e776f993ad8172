package scaledowntest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

type nodeEdit = func(*corev1.Node, *karpenter.NodeClaim)

// twoWorkers has the node n, and another one that a pod without a controller keeps.
func twoWorkers(least int, edit ...nodeEdit) *world {
	edit = append([]nodeEdit{inGroup("workers")}, edit...)
	return newWorld().node("", "other", edit...).node("", "n", edit...).status(group("workers", 2, least)).pod("other", "q", bare)
}

func ofGKE(n *corev1.Node, _ *karpenter.NodeClaim) {
	n.Spec.ProviderID = "gce://p/workers/" + n.Name
	n.Labels["cloud.google.com/gke-nodepool"] = "workers"
}

func (w *world) explainWith(t *testing.T, node string, args ...string) report.Report {
	t.Helper()
	r, err := diagnose.Node(w.open(t), node, diagnose.Options{Shrink: diagnose.RemovalOptions{AutoscalerArgs: args}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Advice names a setting in the way of the provider, and never one that the provider lacks.
func TestAdviceFollowsTheProvider(t *testing.T) {
	busy := cpus("2500m")
	optimized := func(p *corev1.Pod) { p.Spec.SchedulerName = "gke.io/optimize-utilization-scheduler" }
	spot := func(group string) *world {
		return newWorld().pool("a", func(p *karpenter.NodePool) { p.Spec.Template.Spec.NodeClassRef.Group = group }).node("a", "n").pod("n", "p").
			event("Node", "n", "Unconsolidatable", spotDisabled, 5*time.Minute)
	}
	for _, c := range []struct {
		name       string
		world      *world
		code       report.Code
		confidence report.Confidence
		has, lacks string
	}{
		{"self-managed", twoWorkers(0).autoscaler("v1.36.1", "ca").pod("n", "p", busy), report.CANotUnderutilized, report.Likely, "--scale-down-utilization-threshold=0.7", "az aks"},
		{"self-managed on AKS", twoWorkers(0, onAKS).autoscaler("v1.36.1", "ca").pod("n", "p", busy), report.CANotUnderutilized, report.Likely, "--scale-down-utilization-threshold=0.7", "az aks"},
		{"AKS", twoWorkers(0, onAKS).pod("n", "p", busy), report.CANotUnderutilized, report.Likely, "scale-down-utilization-threshold=0.7 with az aks update", "--scale-down"},
		{"GKE", twoWorkers(0, ofGKE).pod("n", "p", busy), report.CANotUnderutilized, report.Likely, "optimize-utilization", "--scale-down"},
		{"GKE, optimized already", twoWorkers(0, ofGKE).pod("n", "p", busy, optimized), report.CANotUnderutilized, report.Possible, "request less", "optimize-utilization"},
		{"the minimum on AKS", twoWorkers(2, onAKS).pod("n", "p", small), report.CAMinSize, report.Proven, "--min-count 1 --max-count 9", "--nodes"},
		{"Karpenter's gate", spot("karpenter.k8s.aws"), report.SpotToSpotBarred, report.Likely, "Enable the SpotToSpotConsolidation", "auto-provisioning"},
		{"no gate on AKS", spot("karpenter.azure.com"), report.SpotToSpotBarred, report.Likely, "AKS node auto-provisioning", "Enable"},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := c.world.explainWith(t, "n").Findings
			i := slices.IndexFunc(found, func(f report.Finding) bool { return f.Code == c.code })
			if i < 0 {
				t.Fatalf("no %s in %q", c.code, spelled(found))
			}
			var advice string
			for _, r := range found[i].Remedies {
				advice += r.Summary
			}
			if found[i].Confidence != c.confidence || !strings.Contains(advice, c.has) || strings.Contains(advice, c.lacks) {
				t.Errorf("%s: %s\nwant %s with %q and without %q", found[i].Confidence, advice, c.confidence, c.has, c.lacks)
			}
		})
	}
}

func TestControllersAndLimitsOfTheAutoscaler(t *testing.T) {
	owned := func(apiVersion, kind, list, items string) *world {
		w := twoWorkers(0).pod("n", "p", ownedBy(kind, "c"), func(p *corev1.Pod) { p.OwnerReferences[0].APIVersion = apiVersion })
		w.files["cluster/"+list+".json"] = `{"kind":"List","apiVersion":"v1","items":[` + items + `]}`
		return w
	}
	const oneReplica = `{"apiVersion":"v1","kind":"ReplicationController","metadata":{"namespace":"shop","name":"c"},"spec":{"replicas":1}}`
	withGPUs := twoWorkers(0, func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Labels["kubernetes.azure.com/accelerator"] = "t4"
		n.Status.Allocatable["nvidia.com/gpu"] = resource.MustParse("2")
	})
	for _, c := range []struct {
		name   string
		world  *world
		args   []string
		code   report.Code
		reason report.Reason
		edits  int
	}{
		{"a ReplicationController", owned("v1", "ReplicationController", "replicationcontrollers", oneReplica), nil, report.ProbablyRemovable, "", 0},
		{"one that is gone", owned("v1", "ReplicationController", "replicationcontrollers", ""), nil, report.CAPodWithoutController, "ControllerNotFound", 0},
		{"one with too few replicas", owned("v1", "ReplicationController", "replicationcontrollers", oneReplica), []string{"--min-replica-count=2"}, report.CAMinSize, "MinReplicasReached", 0},
		{"the pod of another group's Job is not deleted", owned("batch.volcano.sh/v1alpha1", "Job", "jobs", ""), nil, report.CAPodWithoutController, "ControllerNotFound", 0},
		{"3 of 4 GPUs must stay", withGPUs, []string{"--gpu-total=t4:3:8", "--gpu-total=a100:0:8"}, report.CAMinSize, "MinimalResourceLimitExceeded", 0},
		{"2 must stay", withGPUs, []string{"--gpu-total=t4:2:8", "--gpu-total=a100:4:8"}, report.ProbablyRemovable, "", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := c.world.explainWith(t, "n", c.args...).Answer
			edits := 0
			if a.Fix != nil {
				edits = len(a.Fix.Edits)
			}
			if a.Code != c.code || a.Reason != c.reason || edits != c.edits {
				t.Errorf("%s %s with %d edits, want %s %s with %d", a.Code, a.Reason, edits, c.code, c.reason, c.edits)
			}
		})
	}
}

// The autoscaler holds an unready pod for its PodDisruptionBudget even if the eviction API would accept it.
func TestUnreadyPodIsReleasedAlone(t *testing.T) {
	crashing := func(p *corev1.Pod) { p.Status.Conditions[0].Status = corev1.ConditionFalse }
	for healthy, frees := range map[int32]bool{1: true, 0: false} {
		w := twoWorkers(0).pod("n", "p", small, ofDeployment, crashing).withTemplate(nil).budgetOf("shop", "web", 0)
		w.PDBs[0].Status.CurrentHealthy = healthy
		w.PDBs[0].Status.ExpectedPods = 2
		fix := w.explainWith(t, "n").Answer.Fix
		annotates := fix != nil && len(fix.Edits) == 1 && fix.Edits[0].Kind == "Pod" && fix.Check != nil && slices.Contains(fix.Check.Frees, "n")
		if annotates != frees {
			t.Errorf("with %d healthy of 1 required: %+v", healthy, fix)
		}
	}
}

// Uncordoning works against the removal of a node that only a blocker keeps.
func TestBlockerLeadsOnCordonedNode(t *testing.T) {
	for want, pod := range map[report.Code]func(*corev1.Pod){report.CALocalStorage: volume(emptyDir), report.NodeCordoned: cpus("2500m")} {
		w := twoWorkers(0).autoscaler("v1.36.1", "ca").pod("n", "p", pod)
		w.Nodes[1].Spec.Unschedulable = true
		if got := w.explainWith(t, "n").Answer.Code; got != want {
			t.Errorf("%s leads, want %s", got, want)
		}
	}
}

// A drain that failed for a PodDisruptionBudget is no further blocker.
func TestFixLiftsRejectedEviction(t *testing.T) {
	w := twoWorkers(0).pod("n", "p", annotated("cluster-autoscaler.kubernetes.io/safe-to-evict", "true"), ofDeployment).withTemplate(nil).budgetOf("shop", "web", 0).
		event("Node", "n", "ScaleDownFailed", "failed to drain and delete node: failed to evict pod shop/p within allowed timeout (last error: it would violate the pod's disruption budget)", time.Hour)
	w.Events[0].Source.Component = "cluster-autoscaler"
	w.Pods[0].Labels = nil // the budget must not guard the pod without a controller
	r := w.explainWith(t, "n")
	if fix := r.Answer.Fix; len(codesOf(r.Findings, report.CARemovalFailed)) == 0 || fix == nil || fix.Check == nil || !slices.Contains(fix.Check.Frees, "n") {
		t.Errorf("%q: no fix frees the node: %+v", spelled(r.Findings), fix)
	}
}

func TestInvalidFlagValueIsNotQuoted(t *testing.T) {
	r := twoWorkers(0).autoscaler("v1.36.1", "ca", "--scale-down-unneeded-time=h0u1s2h3", "--cores-total=99:h0u1s2h3").explainWith(t, "n")
	if text, _ := json.Marshal(r); strings.Contains(string(text), "h0u1s2h3") || !strings.Contains(string(text), "--cores-total") {
		t.Errorf("want the flags without their values: %s", text)
	}
}

// The printed file is accepted once it is filled in, and a line that stays empty costs only its own nodes their price.
func TestPriceFile(t *testing.T) {
	large := func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Labels[corev1.LabelInstanceTypeStable] = "m-8x"
		n.Labels["kubernetes.azure.com/scalesetpriority"] = "spot"
	}
	s := newWorld().node("", "big", inGroup("workers"), large).node("", "n", inGroup("workers")).status(group("workers", 2, 0)).
		pod("big", "q", bare).pod("n", "p", annotated("cluster-autoscaler.kubernetes.io/safe-to-evict", "true")).open(t)
	planWith := func(file string) report.Report {
		t.Helper()
		var m price.Metrics
		var err error
		if file != "" {
			m, err = price.ReadCatalog(file)
		}
		r, planErr := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{Shrink: diagnose.RemovalOptions{Prices: m.Types, Rates: m.Rates}})
		if err != nil || planErr != nil {
			t.Fatal(err, planErr)
		}
		return r
	}
	blank := planWith("")
	if now := blank.Plan.Now; now.HourlyCost != nil || now.PricedCost != nil {
		t.Errorf("a cost without prices: %+v", now)
	}
	fill := strings.NewReplacer("m-4x,*,on-demand,", "m-4x,*,on-demand,0.2")
	partly := planWith(fill.Replace(blank.PriceFile))
	if now := partly.Plan.Now; now.HourlyCost != nil || now.PricedCost == nil || *now.PricedCost != 0.2 || now.Unpriced != 1 {
		t.Errorf("one price of two: %+v\n%s", now, blank.PriceFile)
	}
	if again, err := price.ReadCatalog(partly.PriceFile); err != nil || again.Types["m-4x"][disruption.Offering{Zone: "*", CapacityType: "on-demand"}] != 0.2 {
		t.Errorf("the known price is not filled in: %v\n%s", err, partly.PriceFile)
	}
	fill = strings.NewReplacer("per-cpu,*,spot,", "per-cpu,*,spot,0.01", "per-gib,*,spot,", "per-gib,*,spot,0.001")
	whole := planWith(fill.Replace(partly.PriceFile))
	if now := whole.Plan.Now; now.HourlyCost == nil || *now.HourlyCost != 0.256 || whole.PriceFile != "" {
		t.Errorf("%+v, want 0.2 + 4 x 0.01 + 16 x 0.001 and no file", now)
	}
}
