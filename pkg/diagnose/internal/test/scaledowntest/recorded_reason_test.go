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

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func withSystemNode(w *world, cpu string) *world {
	return w.node("", "system", func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Spec.Taints = []corev1.Taint{{Key: "CriticalAddonsOnly", Effect: corev1.TaintEffectNoSchedule}}
		n.Status.Allocatable[corev1.ResourceCPU] = resource.MustParse(cpu)
		n.Status.Capacity = n.Status.Allocatable
	})
}

// weighted has a node of 8 CPUs whose pods need 3. The NodePool with the higher weight allows only the given instance type.
func weighted(preferredType string) *world {
	only := func(weight int32, types ...string) func(*karpenter.NodePool) {
		return func(p *karpenter.NodePool) {
			p.Spec.Weight = &weight
			p.Spec.Template.Spec.Requirements = []karpenter.Requirement{{
				Key: corev1.LabelInstanceTypeStable, Operator: corev1.NodeSelectorOpIn, Values: types}}
		}
	}
	w := newWorld().pool("first", only(50, preferredType)).pool("second", only(10, "m5.xlarge", "m5.2xlarge"))
	w.node("second", "x", func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Labels[corev1.LabelInstanceTypeStable] = "m5.2xlarge"
		n.Status.Allocatable[corev1.ResourceCPU] = resource.MustParse("8")
		n.Status.Capacity = n.Status.Allocatable
	})
	for name, hourly := range map[string]float64{"c5.large": 0.1, "m5.large": 0.1, "m5.xlarge": 0.2, "m5.2xlarge": 0.4, "r5.2xlarge": 0.5} {
		w.files[scaledown.MetricsFile] += fmt.Sprintf(
			"karpenter_cloudprovider_instance_type_offering_price_estimate{instance_type=%q,zone=\"zone-a\",capacity_type=\"on-demand\"} %v\n", name, hourly)
	}
	for name, cores := range map[string]int{"c5.large": 2, "r5.2xlarge": 8} {
		w.files[scaledown.MetricsFile] += fmt.Sprintf("%s{instance_type=%q} %d\n%s{instance_type=%[2]q} 8e9\n", price.TypeCores, name, cores, price.TypeMemory)
	}
	return w.pod("x", "p", cpus("1500m")).pod("x", "q", cpus("1500m"))
}

func TestWeightOfAnotherNodePoolKeepsANode(t *testing.T) {
	for preferredType, want := range map[string]struct {
		code   report.Code
		edited string
	}{
		"m5.large":   {report.NeedsSeveralReplacements, "first"}, // a larger size of its family will do
		"c5.large":   {report.NeedsSeveralReplacements, "second"},
		"r5.2xlarge": {report.NoCheaperReplacement, "second"},
	} {
		w := withSystemNode(weighted(preferredType), "16")
		r := w.explain(t, "x")
		if a := r.Answer; a.Code != want.code || a.Reason != "NodePoolWeight" || !slices.Equal(fixCheck(r).Frees, []string{"x"}) || a.Fix.Edits[0].Name != want.edited {
			t.Errorf("%s: %+v, fix %+v", preferredType, a, a.Fix)
		}
		if steps := forecastOf(t, w).Steps; len(steps) != 1 || *steps[0].Saves.HourlyCost != 0.2 || r.Consolidation.Constraint != "" {
			t.Errorf("%s: steps %+v, verdict %+v", preferredType, steps, r.Consolidation)
		}
	}
}

func TestTaintIsAReasonOnlyIfATolerationHelps(t *testing.T) {
	for cpu, want := range map[string]report.Reason{"500m": "NoOtherNode", "4": "UntoleratedTaint"} {
		w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler").status(group("a", 1, 0)).node("", "x", inGroup("a")).pod("x", "p")
		if a := withSystemNode(w, cpu).explain(t, "x").Answer; a.Reason != want {
			t.Errorf("a tainted node with %s CPUs: %+v", cpu, a)
		}
	}
}

func TestRemainingReasonLeads(t *testing.T) {
	limited := func(p *karpenter.NodePool) {
		p.Spec.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("5")}
	}
	apart := func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
			{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels}}}}}
	}
	// y has 3500m free, and there is no cheaper instance type.
	antiAffinity := func(further string) *world {
		w := twoSizes("1", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "1"}} })
		w.Pods = nil
		w.files[scaledown.MetricsFile], _, _ = strings.Cut(w.files[scaledown.MetricsFile], "\n")
		w.files[scaledown.MetricsFile] += "\n"
		return w.pod("x", "p", cpus("2500m"), apart).pod("y", "q", cpus("500m"), apart).
			pod("x", "r", ownedBy("StatefulSet", "db"), cpus(further), func(p *corev1.Pod) { p.Labels = nil })
	}
	for name, c := range map[string]struct {
		world  *world
		code   report.Code
		action report.Action
	}{
		"only a limit":                {twoSizes("1", limited), report.PodsFitNowhere, report.ActionFix},
		"a limit and nothing cheaper": {twoSizes("3", limited), report.NoCheaperReplacement, report.ActionOK},
		"only anti-affinity":          {antiAffinity("500m"), report.AntiAffinityFloor, report.ActionFix},
		"anti-affinity and no room":   {antiAffinity("1400m"), report.NoCheaperReplacement, report.ActionOK},
	} {
		if a := c.world.explain(t, "x").Answer; a.Code != c.code || a.Action != c.action {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

// Before 1.4, Karpenter keeps planning a pod that it cannot evict from a deleted node.
func TestNominationNamesItsPod(t *testing.T) {
	deleted := func(_ *corev1.Node, claim *karpenter.NodeClaim) {
		claim.DeletionTimestamp = new(metav1.NewTime(now.Add(-time.Hour)))
	}
	for version, want := range map[string]string{"1.1.1": "shop/p", "1.14.0": ""} {
		rules, _, _ := karpenter.RulesFor(version)
		w := newWorld().pool("a").node("a", "x").node("a", "y", deleted).pod("y", "p", protected("true"))
		w.event("Node", "x", "DisruptionBlocked", karpenter.BlockedEvent(karpenter.Nominated, rules), time.Second)
		found := codesOf(read(w.open(t), now, &gap.Log{}, diagnose.RemovalOptions{KarpenterVersion: version}).Node("x"), report.NodeNominated)
		if len(found) != 1 || found[0].Key != want {
			t.Errorf("%s: %+v", version, found)
		}
	}
}

func TestEventAloneShowsKarpentersVerdict(t *testing.T) {
	w := &world{Nodes: []corev1.Node{{Name: "x"}}}
	w.event("Node", "x", "Unconsolidatable", "Can't remove without creating 2 candidates", time.Minute)
	if a := w.explain(t, "x").Answer; a.Code != report.NeedsSeveralReplacements || a.Action != report.ActionNext {
		t.Errorf("%+v", a)
	}
}
