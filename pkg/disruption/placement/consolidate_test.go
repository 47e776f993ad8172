package placement

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// priced is a world of two on-demand m5.xlarge at $0.20, beside which an m5.large costs $0.10. q fills its node.
type priced struct {
	*world
	types disruption.InstanceTypes
}

func newPriced() *priced {
	world := &priced{newWorld(), disruption.InstanceTypes{}}
	world.minor = "1.15.0"
	for i := range world.nodes {
		n := &world.nodes[i]
		n.Labels[corev1.LabelInstanceTypeStable] = "m5.xlarge"
		n.Labels[karpenter.CapacityTypeLabel] = onDemand
		n.Status.Capacity = n.Status.Allocatable.DeepCopy()
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	}
	world.offer("m5.xlarge", onDemand, 0.2)
	world.offer("m5.large", onDemand, 0.1)
	request(&world.pods[1], "cpu", "4")
	return world
}

func (p *priced) offer(name, capacityType string, price float64) {
	if p.types[name] == nil {
		p.types[name] = disruption.Offerings{}
	}
	p.types[name][disruption.Offering{Zone: "a", CapacityType: capacityType}] = price
}

func (p *priced) require(key string, operator corev1.NodeSelectorOperator, values ...string) *karpenter.Requirement {
	all := &p.pool.Spec.Template.Spec.Requirements
	*all = append(*all, karpenter.Requirement{Key: key, Operator: operator, Values: values})
	return &(*all)[len(*all)-1]
}

func (p *priced) planner(t *testing.T) *Planner {
	t.Helper()
	c := p.cluster(t)
	c.Types = p.types
	return New(c, p.known)
}

func spellVerdict(v *Verdict) string {
	out := []string{string(v.Decision) + string(v.Why)}
	if r := v.Replacement; r != nil {
		out = append(out, fmt.Sprintf("by %s %s, estimated %v", r.CapacityType, r.InstanceType, r.Estimated))
	}
	if v.Priced {
		out = append(out, fmt.Sprintf("saves %.2f", v.Saving))
	}
	if n := v.Need; n != nil && v.Decision == Needed {
		out = append(out, fmt.Sprintf("%s: %s %s, preferred %v", n.Pod.Name, n.Constraint.Kind, n.Constraint.Key, n.Constraint.Preferred))
		for _, pool := range n.Pools {
			out = append(out, fmt.Sprintf("%s: %s %s", pool.NodePool, pool.Kind, pool.Key))
		}
	}
	for _, d := range v.Doubts {
		out = append(out, string(d.Why))
	}
	for _, b := range v.Blockers {
		out = append(out, "blocked by "+string(b.Check))
	}
	return strings.Join(out, "; ")
}

func TestConsolidate(t *testing.T) {
	const (
		replaced = "Replace; by on-demand m5.large, estimated true; saves 0.10"
		forCPU   = "; p: Resources cpu, preferred false"
	)
	apart := func(world *priced) {
		request(&world.pods[1], "cpu", "1")
		delete(world.types, "m5.large")
		world.pods[0].Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{
			{Weight: 1, PodAffinityTerm: corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}}}}
	}
	limited := func(world *priced) {
		world.pool.Spec.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("5")}
	}
	spot := func(world *priced) {
		world.nodes[0].Labels[karpenter.CapacityTypeLabel] = spotCapacity
		world.offer("m5.xlarge", spotCapacity, 0.08)
		world.offer("m5.large", spotCapacity, 0.04)
	}
	for _, c := range []struct {
		name string
		edit func(*priced)
		want string
	}{
		{"a smaller type of the family", func(*priced) {}, replaced},
		{"room elsewhere", func(world *priced) { request(&world.pods[1], "cpu", "3") }, "Delete; saves 0.20"},
		{"too large for it", func(world *priced) { request(&world.pods[0], "cpu", "2001m") }, "NeededNoCheaper" + forCPU},
		{"a floor on its CPUs", func(world *priced) { world.require("karpenter.k8s.aws/instance-cpu", corev1.NodeSelectorOpGt, "2") }, "NeededNoCheaper" + forCPU},
		{"not available", func(world *priced) {
			world.known.Available = map[string]map[disruption.Offering]bool{"m5.large": {{Zone: "a", CapacityType: onDemand}: false}}
		}, "NeededNoCheaper" + forCPU},
		{"minValues", func(world *priced) {
			world.require(corev1.LabelInstanceTypeStable, corev1.NodeSelectorOpExists).MinValues = new(2)
		}, "NeededTooFewValues" + forCPU},
		{"a limit that counts whole nodes", limited, "NeededNoPlace" + forCPU + "; pool: Limits cpu"},
		{"a preference, which a new node can satisfy", apart, "NeededNoCheaper; p: PodAntiAffinity kubernetes.io/hostname, preferred true"},
		{"a preference that no new node can satisfy", func(world *priced) { apart(world); limited(world) }, "Delete; saves 0.20"},
		{"a preference that is ignored", func(world *priced) { apart(world); world.known.IgnorePreferences = true }, "Delete; saves 0.20"},
		{"spot", spot, "NeededSpotToSpotOff" + forCPU},
		{"spot with the gate", func(world *priced) { spot(world); world.known.SpotToSpot = true }, "NeededTooFewSpot" + forCPU},
		{"what holds behind a blocker", func(world *priced) {
			world.pods[0].Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
		}, replaced + "; blocked by PodDoNotDisrupt"},

		{"no prices", func(world *priced) { world.types = nil }, "Undecided; " + string(DoubtPrices)},
		{"no prices, and room elsewhere", func(world *priced) { world.types = nil; request(&world.pods[1], "cpu", "3") }, "Delete"},
		{"a cheaper type of unknown size", func(world *priced) { delete(world.types, "m5.large"); world.offer("c5.large", onDemand, 0.05) }, "Undecided; " + string(DoubtSizes)},
		{"one of unknown size beside a known one", func(world *priced) { world.offer("c5.large", onDemand, 0.05) }, replaced},
		{"its size in the metrics", func(world *priced) {
			world.offer("c5.large", onDemand, 0.05)
			world.known.Sizes = map[string]disruption.InstanceSize{"c5.large": {Cores: 2, MemoryBytes: 4 << 30}}
		}, "Replace; by on-demand c5.large, estimated true; saves 0.15"},
		{"a label that its name does not tell", func(world *priced) {
			world.require("karpenter.k8s.aws/instance-local-nvme", corev1.NodeSelectorOpDoesNotExist)
		}, "Undecided; " + string(DoubtTypeLabels)},
		{"a reservation", func(world *priced) { world.offer("m5.large", reserved, 0) }, "Undecided; " + string(DoubtReserved)},
		{"PDBs that were not read", func(world *priced) { world.known.PDBsUnknown = true }, "Undecided; " + string(DoubtPDBs)},
		{"devices", func(world *priced) { world.pods[0].Spec.ResourceClaims = []corev1.PodResourceClaim{{}} }, "Undecided; " + string(DoubtDevices)},
	} {
		t.Run(c.name, func(t *testing.T) {
			world := newPriced()
			c.edit(world)
			p := world.planner(t)
			if got := spellVerdict(p.Consolidate(p.cluster.Nodes[0])); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestSettle(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(*priced)
		want string
	}{
		{"a replacement", func(*priced) {}, "2 nodes, 6 CPUs, $0.30 []"},
		{"two into a smaller one", func(world *priced) { request(&world.pods[1], "cpu", "1") }, "1 nodes, 2 CPUs, $0.10 []"},
		{"a budget of none", func(world *priced) { world.pool.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "0"}} }, "2 nodes, 8 CPUs, $0.40 []"},
		{"a pending pod", func(world *priced) {
			world.pods = append(world.pods, newPod("r", ""))
			request(&world.pods[2], "cpu", "4")
		}, "3 nodes, 10 CPUs, $0.50 []"},
		{"a node that is being deleted", func(world *priced) { world.claims[0].DeletionTimestamp = &metav1.Time{Time: now} }, "2 nodes, 6 CPUs, $0.30 []"},
		{"a drain that is stuck", func(world *priced) {
			world.claims[0].DeletionTimestamp = &metav1.Time{Time: now}
			world.pods[0].Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
		}, "2 nodes, 8 CPUs, $0.40 []"},
		{"no prices", func(world *priced) { world.types = nil }, "2 nodes, 8 CPUs, $0.00 [" + string(DoubtPrices) + "]"},
		{"no PDBs", func(world *priced) { world.known.PDBsUnknown = true }, "2 nodes, 8 CPUs, $0.40 [" + string(DoubtPDBs) + "]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			world := newPriced()
			c.edit(world)
			p := world.planner(t)
			s := p.Settle()
			var doubts []DoubtReason
			for _, d := range s.Doubts {
				doubts = append(doubts, d.Why)
			}
			size := s.Pools[0].Settled
			if got := fmt.Sprintf("%d nodes, %v CPUs, $%.2f %v", size.Nodes, size.Cores, size.Cost, doubts); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			if again := p.Settle(); !reflect.DeepEqual(again.Pools, s.Pools) {
				t.Errorf("the planner was changed: %+v, then %+v", s.Pools, again.Pools)
			}
		})
	}
}

// The work is counted, not timed, so that a busy machine does not fail the test.
func TestSettleLargeCluster(t *testing.T) {
	problem := sprawling(300)
	s := New(problem.cluster, problem.known).Settle()
	size := s.Pools[0]
	// 9,000 pods request 4,585 CPUs, which no fewer than 144 nodes of 32 hold.
	if s.Bounded || len(s.Doubts) > 0 || size.Settled.Cores < 4585 || size.Settled.Cost > 0.55*size.Now.Cost || s.Effort > 20_000_000 {
		t.Errorf("%+v, bounded %v, doubts %v, effort %d", size, s.Bounded, s.Doubts, s.Effort)
	}
}
