package scaledowntest

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// zoned adds a volume of a zone in shop, bound to a claim of the same name.
func (w *world) zoned(name, zone string) *world {
	v := corev1.PersistentVolume{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolume"}, ObjectMeta: metav1.ObjectMeta{Name: name}}
	v.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{zone}}}}}}}
	w.Volumes = append(w.Volumes, v)
	c := corev1.PersistentVolumeClaim{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}
	c.Spec.VolumeName = name
	w.Claimed = append(w.Claimed, c)
	return w
}

// local ties the last volume to a node.
func (w *world) local(node string) *world {
	e := &w.Volumes[len(w.Volumes)-1].Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0]
	e.Key, e.Values = corev1.LabelHostname, []string{node}
	return w
}

func claim(name string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}})
	}
}

// ephemeral is a volume whose claim is made for the pod, and named after it.
func ephemeral(p *corev1.Pod) {
	p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}})
}

func inZone(zone string) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels[corev1.LabelTopologyZone] = zone }
}

func tainted(key string) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Value: "db", Effect: corev1.TaintEffectNoSchedule})
	}
}

func limited(name corev1.ResourceName, amount string) func(*karpenter.NodePool) {
	return func(p *karpenter.NodePool) { p.Spec.Limits = corev1.ResourceList{name: resource.MustParse(amount)} }
}

// codesOf are those of a few codes only, on a node.
func codesOf(findings []report.Finding, codes ...report.Code) []report.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f report.Finding) bool { return !slices.Contains(codes, f.Code) })
}

func TestElsewhereRules(t *testing.T) {
	const noSchedule, noOther = "Not all pods would schedule, shop/p => unsatisfiable topology constraint", "Not all pods would schedule, shop/gone => exceeds node resources"
	// Three nodes of 4 CPUs in a pool that may have 8: the two that stay use them up.
	full := func(edit ...func(*karpenter.NodePool)) *world {
		return newWorld().pool("a", append([]func(*karpenter.NodePool){limited("cpu", "8")}, edit...)...).node("a", "n1").node("a", "n2").node("a", "n3").
			pod("n1", "p", cpus("2")).pod("n2", "q", cpus("3")).pod("n3", "r", cpus("2700m"))
	}
	zones := func() *world {
		return newWorld().pool("a").node("a", "n1").node("a", "n2").node("a", "n3", inZone("zone-b")).node("a", "n4", inZone("zone-b")).
			pod("n1", "p", cpus("2"), claim("vol")).pod("n2", "q", cpus("3")).zoned("vol", "zone-a")
	}
	edit := func(w *world, edits ...func(*world)) *world {
		for _, e := range edits {
			e(w)
		}
		return w
	}
	for _, c := range []struct {
		name        string
		world       *world
		want        []string
		has, hasNot details
		wording     bundletest.Wording
	}{
		{name: "no room, and a limit", world: full(), want: []string{"pods-fit-nowhere@n1 likely"},
			has: details{Reasons: []report.Reason{"LimitsExceeded"}, Values: []string{"shop/p 2 cpu 2 1300m", "cpu n3 4 2700m", "12 8", "spec.limits.cpu 12"}, Edits: []string{"limits.cpu=12"}}},
		{name: "room on one", world: edit(full(), func(w *world) { cpus("1")(&w.Pods[2]) })},
		{name: "a limit that leaves as much as it wants", world: full(limited("cpu", "10"))},
		{name: "a limit on the number of nodes", world: full(limited("nodes", "2")), want: []string{"pods-fit-nowhere@n1 likely"},
			has: details{Reasons: []report.Reason{"LimitsExceeded"}, Values: []string{"spec.limits.nodes"}}},
		{name: "another pool without a limit", world: full().pool("b")},
		{name: "another pool with a taint", world: full().pool("b", func(p *karpenter.NodePool) {
			p.Spec.Template.Spec.Taints = []corev1.Taint{{Key: "only", Value: "db", Effect: corev1.TaintEffectNoSchedule}}
		}), want: []string{"pods-fit-nowhere@n1 likely"}, has: details{Reasons: []report.Reason{"LimitsExceeded"}, Values: []string{"spec.limits.cpu"}}},
		{name: "another pool with a taint that new nodes lose", world: full().pool("b", func(p *karpenter.NodePool) {
			p.Spec.Template.Spec.StartupTaints = []corev1.Taint{{Key: "only", Effect: corev1.TaintEffectNoSchedule}}
		})},
		{name: "a static pool beside it", world: full().pool("b", func(p *karpenter.NodePool) { n := int64(3); p.Spec.Replicas = &n }), want: []string{"pods-fit-nowhere@n1 likely"},
			has: details{Reasons: []report.Reason{"LimitsExceeded"}, Values: []string{"spec.limits.cpu"}}},
		{name: "a node of a static pool", world: full(func(p *karpenter.NodePool) { n := int64(3); p.Spec.Replicas = &n })},
		{name: "a pool that is not ready", world: full(limited("cpu", "100"), func(p *karpenter.NodePool) {
			p.Status.Conditions = []metav1.Condition{{Type: "Ready", Status: metav1.ConditionFalse}}
		})}, // Karpenter then simulates nothing, which is a doubt
		{name: "pools that are not all known", world: edit(full(), func(w *world) { w.Pools = nil })},
		{name: "taints and labels", world: edit(newWorld().pool("a", limited("nodes", "3")).node("a", "n1").node("a", "n2", tainted("only")).node("a", "n3").node("", "n4").
			pod("n1", "p", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{karpenter.NodePoolLabel: "a"} }).pod("n3", "q", cpus("3500m"))),
			want: nil},
		{name: "taints and labels, and a limit", world: newWorld().pool("a", limited("nodes", "2")).node("a", "n1").node("a", "n2", tainted("only")).node("a", "n3").node("", "n4").
			pod("n1", "p", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{karpenter.NodePoolLabel: "a"} }).pod("n3", "q", cpus("3500m")),
			want: []string{"pods-fit-nowhere@n1 likely"},
			has:  details{Reasons: []report.Reason{"LimitsExceeded"}, Values: []string{"1 cpu 1 500m 1 karpenter.sh/nodepool 1"}}},
		{name: "said of a pod that is there", world: full(limited("cpu", "100")).event("Node", "n1", "Unconsolidatable", noSchedule, 5*time.Minute),
			want: []string{"pods-fit-nowhere@n1 likely"}, has: details{Reasons: []report.Reason{"InsufficientResource"}, Values: []string{"2026-07-14T08:55:00Z", "cpu 2 1300m"}}},
		{name: "said of drift", world: full(limited("cpu", "100")).event("NodeClaim", "n1-claim", "DisruptionBlocked", noSchedule, 2*time.Minute), want: []string{"pods-fit-nowhere@n1 likely"}},
		{name: "said too long ago", world: full(limited("cpu", "100")).event("Node", "n1", "Unconsolidatable", noSchedule, 21*time.Minute)},
		{name: "said of a pod that is gone", world: full(limited("cpu", "100")).event("Node", "n1", "Unconsolidatable", noOther, 5*time.Minute)},
		{name: "said, and there is room by now", world: edit(full(), func(w *world) { cpus("1")(&w.Pods[2]) }).event("Node", "n1", "Unconsolidatable", noSchedule, 5*time.Minute)},
		{name: "said, and a busy node would have room", world: edit(full(limited("cpu", "100")), func(w *world) {
			cpus("1")(&w.Pods[2])
			w.Claims[2].Status.LastPodEventTime = metav1.NewTime(now.Add(-10 * time.Second))
		}).event("Node", "n1", "Unconsolidatable", noSchedule, 5*time.Minute)},
		{name: "a volume's zone", world: zones(), want: []string{"volume-zone@n1 likely"}, has: details{Values: []string{"zone-a", "2", "cpu n2", "api:persistentvolumes/vol"}},
			wording: bundletest.InSummary},
		{name: "a volume's zone, of a pod that counts for nothing", world: edit(zones(), func(w *world) {
			w.Pods[0].Annotations = map[string]string{"controller.kubernetes.io/pod-deletion-cost": "-2147483648"}
		})},
		{name: "room in the zone", world: edit(zones(), func(w *world) { cpus("1")(&w.Pods[1]) })},
		{name: "no room outside either", world: zones().pod("n3", "s", cpus("3")).pod("n4", "t", cpus("3"))},
		{name: "a volume of both zones", world: edit(zones(), func(w *world) {
			e := &w.Volumes[0].Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0]
			e.Values = append(e.Values, "zone-b")
		})},
		{name: "a claim that is not known", world: edit(zones(), func(w *world) { w.Claimed = nil })},
		{name: "an ephemeral volume counts for Karpenter too", want: []string{"volume-zone@n1 likely"}, world: edit(zones(), func(w *world) {
			w.Pods[0].Spec.Volumes = nil
			ephemeral(&w.Pods[0])
			w.Claimed[0].Name = "p-data"
		})},
		{name: "a zone that no pool reaches", world: edit(zones(), func(w *world) {
			w.Pools[0].Spec.Template.Spec.Requirements = []karpenter.Requirement{{NodeSelectorRequirement: corev1.NodeSelectorRequirement{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{"zone-b"}}}}
		}), want: []string{"pods-fit-nowhere@n1 likely", "volume-zone@n1 likely"}, has: details{Reasons: []report.Reason{"VolumeZone"}}, wording: bundletest.InSummary},
		{name: "several new nodes", world: full(limited("cpu", "100")).event("Node", "n1", "Unconsolidatable", "Can't remove without creating 2 candidates", 5*time.Minute),
			want: []string{"needs-several-replacements@n1 likely"}, has: details{Values: []string{"2"}, Arithmetic: []string{"= 1300m < 2"}}, wording: bundletest.InSummary},
		{name: "several, as the pods prefer to be apart", world: full(limited("cpu", "100")).pod("n1", "q", softly, cpus("1400m")).pod("n1", "r", softly, cpus("1400m")).event("Node", "n1", "Unconsolidatable", "Can't remove without creating 2 candidates", 5*time.Minute),
			want: []string{"needs-several-replacements@n1 likely"},
			has:  details{Reasons: []report.Reason{"PreferredAntiAffinity"}, Values: []string{"kubernetes.io/hostname", "PREFERENCE_POLICY"}}},
		{name: "several, an hour ago", world: full(limited("cpu", "100")).event("Node", "n1", "Unconsolidatable", "Can't remove without creating 2 candidates", time.Hour)},
		{name: "several, and there is room by now", world: edit(full(), func(w *world) { cpus("1")(&w.Pods[2]) }).event("Node", "n1", "Unconsolidatable", "Can't remove without creating 2 candidates", 5*time.Minute)},
	} {
		t.Run(c.name, func(t *testing.T) {
			codes := []report.Code{report.PodsFitNowhere, report.VolumeZone, report.NeedsSeveralReplacements}
			got := codesOf(c.world.read(t).Node("n1"), codes...)
			if !slices.Equal(spelled(got), append([]string{}, c.want...)) && len(got)+len(c.want) > 0 {
				t.Errorf("got %v, want %v", spelled(got), c.want)
			}
			checkDetails(t, got, c.has, c.hasNot)
			bundletest.CheckWording(t, got, c.wording)
			noteData(t, got, codes...)
		})
	}
}

func TestNoRoomTogether(t *testing.T) {
	w := newWorld().pool("a").node("a", "n1").node("a", "n2").pod("n1", "p", cpus("1")).pod("n1", "p2", cpus("1500m")).pod("n2", "q", cpus("2"))
	got := codesOf(w.read(t).Node("n1"), report.ShrinkBlockerUnknown, report.PodsFitNowhere)
	if want := []string{"shrink-blocker-unknown@n1 likely"}; !slices.Equal(spelled(got), want) {
		t.Fatalf("got %v, want %v", spelled(got), want)
	}
	w.Pools[0].Spec.Limits = corev1.ResourceList{"cpu": resource.MustParse("4")}
	full := codesOf(w.read(t).Node("n1"), report.ShrinkBlockerUnknown, report.PodsFitNowhere)
	if want := []string{"pods-fit-nowhere@n1 likely"}; !slices.Equal(spelled(full), want) {
		t.Errorf("a limit: got %v, want %v", spelled(full), want)
	}
	checkDetails(t, full, values("cpu 1 500m", "spec.limits.cpu 8"), details{})
	// One of the pods may get a node of its own.
	w.Pools[0].Spec.Limits = corev1.ResourceList{"cpu": resource.MustParse("5200m")}
	if got, want := spelled(codesOf(w.read(t).Node("n1"), report.ShrinkBlockerUnknown, report.PodsFitNowhere)), []string{"shrink-blocker-unknown@n1 likely"}; !slices.Equal(got, want) {
		t.Errorf("a limit that leaves room for one: got %v, want %v", got, want)
	}
	checkDetails(t, got, details{Values: []string{"shop/p"}, Arithmetic: []string{"3500m = 500m < 1"}}, details{})
}

// hasValues reports whether text has the figures and names of each entry.
func hasValues(text string, entries ...string) bool {
	return !slices.ContainsFunc(entries, func(entry string) bool { return !bundletest.HasValues(text, entry) })
}

func TestThousandths(t *testing.T) {
	for _, c := range []struct {
		name   corev1.ResourceName
		amount int64
		want   string
	}{{"cpu", 1300, "1300m"}, {"cpu", -50, "-50m"}, {"cpu", 9000, "9"}, {"memory", 2 << 30 * 1000, "2Gi"}, {"memory", -1024 * 1000, "-1Ki"}, {"memory", 1500, "1.5"}, {"example.com/gpu", 2000, "2"}} {
		if got := scaledown.FormatMilli(c.name, c.amount); got != c.want {
			t.Errorf("%s %d: got %s, want %s", c.name, c.amount, got, c.want)
		}
	}
}

// softly is a small pod that prefers to be on a node of its own.
func softly(p *corev1.Pod) {
	p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m")}
	p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: corev1.LabelHostname, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway,
		LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels}}}
}
