package scaledowntest

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

func memory(amount string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Containers[0].Resources.Requests[corev1.ResourceMemory] = resource.MustParse(amount)
	}
}

func daemon(p *corev1.Pod) {
	p.OwnerReferences[0].Kind, p.OwnerReferences[0].Name = "DaemonSet", "agent"
}

func sized(instanceType, mem string) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Labels[corev1.LabelInstanceTypeStable] = instanceType
		n.Status.Allocatable[corev1.ResourceMemory] = resource.MustParse(mem)
	}
}

func TestCapacityFacts(t *testing.T) {
	three := func() *world {
		return newWorld().pool("a").node("a", "n1").node("a", "n2").node("a", "n3").node("", "other").pod("other", "elsewhere", memory("15Gi"))
	}
	edit := func(w *world, edit func(*world)) *world { edit(w); return w }
	for _, c := range []struct {
		name   string
		world  *world
		want   string
		values []string
		gap    string
	}{
		{name: "memory decides", world: three().pod("n1", "p", memory("10Gi")).pod("n2", "q", memory("6Gi")).pod("n3", "r", memory("512Mi")), want: "3 nodes, 3 pods, needs 2: 2 requests memory",
			values: []string{"16.5Gi 3 16Gi 2 32Gi"}},
		{name: "what DaemonSets leave", world: three().pod("n1", "p", memory("10Gi")).pod("n2", "q", memory("5Gi")).pod("n1", "d1", memory("2Gi"), daemon).pod("n2", "d2", memory("2Gi"), daemon).pod("n3", "d3", memory("2Gi"), daemon),
			want: "3 nodes, 2 pods, needs 2: 2 requests memory", values: []string{"15Gi 2 14Gi 2 28Gi 14Gi", "nodes/n1"}},
		{name: "mixed sizes", world: newWorld().pool("a").node("a", "n1", sized("big", "32Gi")).node("a", "n2").pod("n1", "p", memory("20Gi")).pod("n2", "q", memory("15Gi")),
			want: "2 nodes, 2 pods, needs 2: 2 requests memory", values: []string{"32Gi 2 48Gi", "big m-4x"}},
		{name: "one that leaves", world: edit(three().pod("n1", "p", memory("10Gi")).pod("n2", "q", memory("10Gi")), func(w *world) {
			w.Nodes[0].Spec.Taints = []corev1.Taint{{Key: karpenter.DisruptedTaint, Effect: corev1.TaintEffectNoSchedule}}
		}), want: "2 nodes and 1 leaving, 1 pods, needs 1: 1 requests cpu"},
		{name: "nothing to move", world: three(), want: "3 nodes, 0 pods, needs 0"},
		{name: "anti-affinity of a Deployment", world: three().pod("n1", "p", apart).pod("n2", "q", apart).pod("n3", "r", apart), want: "3 nodes, 3 pods, needs 3: 3 anti-affinity Deployment shop/web",
			values: []string{"3 1 2 2 3 3", "kubernetes.io/hostname app=web"}},
		{name: "large pods", world: three().pod("n1", "p", memory("9Gi")).pod("n2", "q", memory("9Gi")).pod("n3", "r", memory("9Gi")), want: "3 nodes, 3 pods, needs 3: 3 large pods memory, 2 requests memory",
			values: []string{"3 9Gi 2 2 3 3"}},
		{name: "two zones", world: edit(three(), func(w *world) { w.Nodes[2].Labels[corev1.LabelTopologyZone] = "zone-b" }).
			pod("n1", "p", in("zone-a")).pod("n3", "q", in("zone-b")).pod("n3", "r", in("zone-b")), want: "3 nodes, 3 pods, needs 2: 2 node selection topology.kubernetes.io/zone",
			values: []string{"1 zone-a 1 + 1 zone-b 2 2"}},
		{name: "pending pods", world: three().pod("n1", "p").pod("", "q"), want: "3 nodes, 1 pods, needs 1: 1 requests cpu", gap: "placement of pending pods"},
		{name: "pods not collected", world: edit(three(), func(w *world) { w.Pods = nil }), want: "none", gap: "cluster/pods.json"},
		{name: "a part of the pods", world: edit(three(), func(w *world) { w.files["gaps.json"] = `[{"path":"cluster/pods.json","reason":"Refused"}]` }), want: "none", gap: "cluster/pods.json"},
		{name: "nodes not collected", world: edit(three(), func(w *world) { w.Nodes = nil }), want: "none", gap: "cluster/nodes.json"},
		{name: "NodeClaims not collected", world: edit(three(), func(w *world) { w.Claims = nil }), want: "none", gap: "cluster/nodeclaims.karpenter.sh.json"},
	} {
		t.Run(c.name, func(t *testing.T) {
			gaps := &gap.Log{}
			answer, _ := read(c.world.open(t), now, gaps, diagnose.RemovalOptions{}).NodePool("a")
			got := "none"
			for _, f := range answer.Capacity {
				got = fmt.Sprintf("%d nodes", f.Nodes)
				if f.Leaving > 0 {
					got += fmt.Sprintf(" and %d leaving", f.Leaving)
				}
				got += fmt.Sprintf(", %d pods, needs %d", f.Pods, f.Needed)
				for i, fl := range f.Floors {
					got += fmt.Sprintf("%s%d %s %s", []string{": ", ", "}[min(i, 1)], fl.Nodes, fl.By, fl.Of)
				}
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if text := fmt.Sprintf("%+v", answer.Capacity); !hasValues(strings.ReplaceAll(text, ":", " "), c.values...) {
				t.Errorf("%q\nnot all of\n%q", text, c.values)
			}
			if text := fmt.Sprintf("%+v", gaps.List()); !strings.Contains(text, c.gap) || c.gap == "" && (strings.Contains(text, "cluster/pods") || strings.Contains(text, "pending pods")) {
				t.Errorf("gaps %s, want %q", text, c.gap)
			}
		})
	}
}

// apart is one of a Deployment whose pods take no node twice.
func apart(p *corev1.Pod) {
	p.Labels["pod-template-hash"], p.OwnerReferences[0].Name = "5d4f", "web-5d4f"
	p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{antiAffinity(corev1.LabelHostname)}}}
}

func antiAffinity(key string) corev1.PodAffinityTerm {
	return corev1.PodAffinityTerm{TopologyKey: key, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}
}

func in(zone string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{corev1.LabelTopologyZone: zone} }
}
