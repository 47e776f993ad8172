package scaledowntest

import (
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

// edited is a node x of pool a.
func edited(edit ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
	return newWorld().pool("a").node("a", "x", edit...)
}

// with sets a condition of the NodeClaim.
func with(kind string, status metav1.ConditionStatus, reason, message string, ago time.Duration) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(_ *corev1.Node, c *karpenter.NodeClaim) {
		condition := metav1.Condition{Type: kind, Status: status, Reason: reason, Message: message, LastTransitionTime: metav1.NewTime(now.Add(-ago))}
		for i := range c.Status.Conditions {
			if c.Status.Conditions[i].Type == kind {
				c.Status.Conditions[i] = condition
				return
			}
		}
		c.Status.Conditions = append(c.Status.Conditions, condition)
	}
}

// uninitialized is a node that is registered, and not more.
func uninitialized(n *corev1.Node, c *karpenter.NodeClaim) {
	n.Labels = without(n.Labels, karpenter.InitializedLabel)
	with(karpenter.ConditionInitialized, metav1.ConditionUnknown, "StartupTaintsExist", "StartupTaint \"agent\" still exists", 50*time.Minute)(n, c)
}

func without(labels map[string]string, key string) map[string]string {
	out := map[string]string{}
	for k, v := range labels {
		if k != key {
			out[k] = v
		}
	}
	return out
}

func TestNodeDoNotDisrupt(t *testing.T) {
	const kept = "node-do-not-disrupt@x proven"
	annotated := func(value string) func(*corev1.Node, *karpenter.NodeClaim) {
		return func(n *corev1.Node, _ *karpenter.NodeClaim) {
			n.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: value}
		}
	}
	onClaim := func(_ *corev1.Node, c *karpenter.NodeClaim) {
		c.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
	}
	checkRules(t, []ruleCase{
		{name: "true", world: edited(annotated("true")), want: []string{kept},
			has:    details{Values: []string{"karpenter.sh/do-not-disrupt", "api:nodes/x"}, Commands: []string{"kubectl annotate nodes x karpenter.sh/do-not-disrupt-"}},
			hasNot: details{Commands: []string{"template"}}, wording: bundletest.InSummary},
		{name: "none", world: edited()},
		{name: "True", world: edited(annotated("True"))},
		{name: "a duration", world: edited(annotated("1h"))},
		{name: "on the NodeClaim alone", world: edited(onClaim)},
		{name: "on the NodeClaim of a node that has not registered", world: edited(onClaim, func(n *corev1.Node, c *karpenter.NodeClaim) {
			n.Labels = without(n.Labels, karpenter.RegisteredLabel)
		}), want: []string{kept}, has: details{Values: []string{"api:nodeclaims.karpenter.sh/x-claim"}, Commands: []string{"kubectl annotate nodeclaims.karpenter.sh x-claim"}}},
		{name: "from the pool's template", world: edited(annotated("true")).edit(func(p *karpenter.NodePool) {
			p.Spec.Template.Metadata.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
		}), want: []string{kept},
			has: details{Reasons: []report.Reason{"NodePoolTemplate"}, Values: []string{"NodePoolDrifted"}, Cautions: []report.CautionKind{report.CautionRestart}}},
		{name: "in the template alone", world: edited().edit(func(p *karpenter.NodePool) {
			p.Spec.Template.Metadata.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
		})},
		{name: "of nobody", world: newWorld().pool("a").node("", "x", annotated("true"))},
		{name: "Karpenter's word", world: edited(annotated("true")).event("Node", "x", "DisruptionBlocked", `Disruption is blocked through the "karpenter.sh/do-not-disrupt" annotation`, time.Minute), want: []string{kept},
			has: details{Values: []string{"1m"}}},
		{name: "its word in 1.0", world: edited(annotated("true")).event("Node", "x", "DisruptionBlocked", `Cannot disrupt Node: disruption is blocked through the "karpenter.sh/do-not-disrupt" annotation`, time.Minute), version: "1.0.8", want: []string{kept},
			has: details{Values: []string{"1m"}}},
	}, report.NodeDoNotDisrupt)
}

func TestNodeNominated(t *testing.T) {
	const possible, likely = "node-nominated@x possible", "node-nominated@x likely"
	nominated := func(w *world, message string, ago time.Duration) *world {
		w.event("Pod", "waiting", "Nominated", message, ago)
		w.Events[len(w.Events)-1].InvolvedObject.Namespace = "shop"
		return w
	}
	const onX = "Pod should schedule on: nodeclaim/x-claim, node/x"
	const blocked = "Node is nominated for a pending pod"
	checkRules(t, []ruleCase{
		{name: "a pod", world: nominated(edited(), onX, 19*time.Second), want: []string{likely},
			has: details{Values: []string{"1", "2026-07-14T09:00:01Z"}, Arithmetic: []string{"× 10s 10s = 20s"}}, wording: bundletest.InSummary},
		{name: "it has passed this second", world: nominated(edited(), onX, 20*time.Second)},
		{name: "later than the moment", world: nominated(edited(), onX, -time.Second)},
		{name: "onto another", world: nominated(edited(), "Pod should schedule on: nodeclaim/y-claim, node/xy", time.Second)},
		{name: "onto a NodeClaim without a node", world: nominated(edited(), "Pod should schedule on: nodeclaim/x-claim", time.Second)},
		{name: "the same pod twice", world: nominated(nominated(edited(), onX, 15*time.Second), onX, 5*time.Second), want: []string{likely},
			has: details{Values: []string{"1", "2026-07-14T09:00:15Z"}}, wording: bundletest.InSummary},
		{name: "two pods", world: nominated(edited(), onX, 15*time.Second).event("Pod", "other", "Nominated", onX, 5*time.Second), want: []string{likely},
			has: details{Values: []string{"2", "api:events/default/other.1"}}, wording: bundletest.InSummary},
		{name: "again and again, for a pod that does not start", world: nominated(edited().pod("", "waiting"), onX, time.Second), want: []string{likely},
			has: details{Reasons: []report.Reason{"PodStaysPending"}, Values: []string{"shop/waiting", "1h"}, Commands: []string{"kubectl -n shop describe pod waiting"}}},
		{name: "an event of something else", world: edited().event("Node", "x", "Nominated", onX, time.Second)},
		{name: "Karpenter's word alone", world: edited().event("Node", "x", "DisruptionBlocked", blocked, 19*time.Second), want: []string{possible},
			has: details{Values: []string{"2026-07-14T09:00:01Z"}}, wording: bundletest.InSummary},
		{name: "its word of before", world: edited().event("Node", "x", "DisruptionBlocked", blocked, 20*time.Second)},
		{name: "it has said something else since", world: edited().event("Node", "x", "DisruptionBlocked", blocked, 19*time.Second).event("Node", "x", "Unconsolidatable", "Can't replace with a cheaper node", 5*time.Second)},
		{name: "its word in 1.0", world: edited().event("Node", "x", "DisruptionBlocked", "Cannot disrupt Node: state node is nominated for a pending pod", time.Second), version: "1.0.8", want: []string{possible}},
		{name: "going", world: nominated(edited(with(karpenter.ConditionDisruptionReason, "True", "Empty", "", time.Minute)), onX, time.Second)},
		{name: "of nobody", world: nominated(newWorld().pool("a").node("", "x"), onX, time.Second)},
	}, report.NodeNominated)
}

func TestNodeClaimNotInitialized(t *testing.T) {
	const held, likely = "nodeclaim-not-initialized@x proven", "nodeclaim-not-initialized@x likely"
	startup := corev1.Taint{Key: "agent", Value: "1", Effect: corev1.TaintEffectNoSchedule}
	left := func(n *corev1.Node, c *karpenter.NodeClaim) {
		n.Spec.Taints, c.Spec.StartupTaints = append(n.Spec.Taints, startup), append(c.Spec.StartupTaints, startup)
	}
	notReady := func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Status.Conditions[0].Status = corev1.ConditionFalse }
	silent := func(n *corev1.Node, c *karpenter.NodeClaim) {
		uninitialized(n, c)
		with(karpenter.ConditionInitialized, metav1.ConditionUnknown, "AwaitingReconciliation", "", time.Minute)(n, c)
	}
	checkRules(t, []ruleCase{
		{name: "a startup taint", world: edited(uninitialized, left), want: []string{held},
			has:     details{Reasons: []report.Reason{"StartupTaintsExist"}, Values: []string{"2026-07-14T08:10:00Z 50m", "startup 1:NoSchedule", "Unknown StartupTaintsExist StartupTaint"}, Evidence: []string{"status.conditions[Initialized]"}, Commands: []string{"kubectl taint nodes x agent:NoSchedule-"}},
			wording: bundletest.InSummary},
		{name: "initialized", world: edited()},
		{name: "a startup taint that came back later", world: edited(left)},
		{name: "another effect is another taint", world: edited(uninitialized, left, func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Spec.Taints[0].Effect = corev1.TaintEffectNoExecute }), want: []string{held},
			hasNot: details{Commands: []string{"kubectl taint"}}},
		{name: "not ready", world: edited(uninitialized, notReady), want: []string{held},
			has: details{Values: []string{"Ready False"}, Commands: []string{"kubectl describe nodes x"}}, hasNot: details{Edits: []string{"NodeClaim x-claim delete"}}},
		{name: "not registered", world: edited(uninitialized, func(n *corev1.Node, _ *karpenter.NodeClaim) { delete(n.Labels, karpenter.RegisteredLabel) }), want: []string{held},
			has: details{Values: []string{"api:nodes/x"}, Evidence: []string{"metadata.labels[karpenter.sh/registered]"}}, wording: bundletest.InEvidence | bundletest.InSummary},
		{name: "by what Karpenter says", world: edited(uninitialized), want: []string{held}, has: details{Values: []string{"StartupTaint"}}, wording: bundletest.InSummary},
		{name: "by nothing that shows", world: edited(silent), want: []string{likely}, wording: bundletest.InSummary},
		{name: "no node", world: func() *world {
			w := edited(uninitialized, with(karpenter.ConditionRegistered, metav1.ConditionUnknown, "NodeNotFound", "", 50*time.Minute))
			w.Nodes = []corev1.Node{}
			return w
		}(), node: "x-claim", want: []string{"nodeclaim-not-initialized@x-claim proven"},
			has: details{Reasons: []report.Reason{"NodeNotFound"}, Evidence: []string{"status.nodeName=x"}}, wording: bundletest.InEvidence | bundletest.InSummary},
		{name: "its node is gone", world: func() *world { w := edited(); w.Nodes = []corev1.Node{}; return w }(), node: "x-claim", want: []string{"nodeclaim-not-initialized@x-claim proven"},
			has:    details{Reasons: []report.Reason{"NodeDeleted"}, Values: []string{"x-claim", "2026-07-14T08:00:00Z"}, Edits: []string{"NodeClaim x-claim delete"}},
			hasNot: details{Reasons: []report.Reason{"NodeNotFound"}}, wording: bundletest.InSummary},
		{name: "nodes that nobody collected", world: func() *world { w := edited(uninitialized); w.Nodes = nil; return w }(), node: "x-claim"},
		{name: "in the pool's report", world: func() *world { w := edited(uninitialized); w.Nodes = []corev1.Node{}; return w }(), pool: "a", want: []string{"nodeclaim-not-initialized@x-claim proven"}},
		{name: "in the pool's report, nodes that nobody collected", world: func() *world { w := edited(uninitialized); w.Nodes = nil; return w }(), pool: "a", gap: "cluster/nodes.json"},
		{name: "deleted", world: edited(uninitialized, deleted(time.Minute))},
		{name: "of nobody", world: newWorld().pool("a").node("", "x")},
		{name: "Karpenter's word", world: edited(uninitialized, left).event("Node", "x", "DisruptionBlocked", "Node isn't initialized", time.Minute), want: []string{held},
			has: details{Reasons: []report.Reason{"StartupTaintsExist"}, Values: []string{"1m"}}},
		{name: "its word in 1.0", world: edited(uninitialized, left).event("Node", "x", "DisruptionBlocked", "Cannot disrupt Node: state node isn't initialized", time.Minute), version: "1.0.8", want: []string{held},
			has: details{Reasons: []report.Reason{"StartupTaintsExist"}, Values: []string{"1m"}}},
	}, report.NodeClaimNotInitialized)
}

func TestNodePoolNotFound(t *testing.T) {
	const gone, likely = "nodepool-not-found@x proven", "nodepool-not-found@x likely"
	const says = "NodePool not found (NodePool=a)"
	unlabelled := func(n *corev1.Node, c *karpenter.NodeClaim) {
		n.Labels = without(n.Labels, karpenter.NodePoolLabel)
	}
	poolless := func() *world { w := edited(); w.Pools = w.Pools[:0]; return w }
	checkRules(t, []ruleCase{
		{name: "it is there", world: edited()},
		{name: "deleted", world: poolless(), want: []string{gone},
			has:     details{Reasons: []report.Reason{"NodePoolDeleted"}, Values: []string{"api:nodepools.karpenter.sh"}, Commands: []string{"kubectl delete nodeclaims.karpenter.sh x-claim"}},
			wording: bundletest.InSummary},
		{name: "deleted, with all that it owns", world: func() *world {
			w := poolless()
			w.Claims[0].OwnerReferences = []metav1.OwnerReference{{APIVersion: "karpenter.sh/v1", Kind: "NodePool", Name: "a", UID: "pool-a"}}
			return w
		}(), want: []string{gone},
			has:     details{Reasons: []report.Reason{"NodePoolDeleted"}, Evidence: []string{"metadata.ownerReferences"}, Edits: []string{"NodeClaim x-claim delete"}},
			wording: bundletest.InRemedies | bundletest.InSummary},
		{name: "pools that nobody collected", world: func() *world { w := edited(); w.Pools = nil; return w }(), gap: "cluster/nodepools.karpenter.sh.json"},
		{name: "deleted, and Karpenter's word", world: poolless().event("Node", "x", "DisruptionBlocked", says, time.Hour), want: []string{gone},
			has: details{Reasons: []report.Reason{"NodePoolDeleted"}, Values: []string{"1h"}}},
		{name: "no label", world: edited(unlabelled), want: []string{gone},
			has: details{Reasons: []report.Reason{"LabelMissing"}, Values: []string{"karpenter.sh/nodepool"}, Commands: []string{"kubectl label --overwrite nodes x karpenter.sh/nodepool=a"}}},
		{name: "its types cannot be listed", world: edited().event("Node", "x", "DisruptionBlocked", says, 5*time.Minute), want: []string{likely},
			has: details{Reasons: []report.Reason{"InstanceTypesUnavailable"}}},
		{name: "and its pool says why", world: edited().edit(func(p *karpenter.NodePool) {
			p.Status.Conditions = []metav1.Condition{{Type: "NodeClassReady", Status: "False", Reason: "NotFound", Message: "no such class"}, {Type: "ValidationSucceeded", Status: "True"}}
		}).event("Node", "x", "DisruptionBlocked", says, time.Minute), want: []string{likely},
			has:    details{Reasons: []report.Reason{"InstanceTypesUnavailable"}, Evidence: []string{"status.conditions[NodeClassReady]"}},
			hasNot: details{Parts: []string{"ValidationSucceeded"}}, wording: bundletest.InEvidence},
		{name: "too long ago", world: edited().event("Node", "x", "DisruptionBlocked", says, 5*time.Minute+time.Second)},
		{name: "another pool's", world: edited().event("Node", "x", "DisruptionBlocked", "NodePool not found (NodePool=ab)", time.Minute)},
		{name: "it has said something else since", world: edited().event("Node", "x", "DisruptionBlocked", says, 2*time.Minute).event("Node", "x", "DisruptionBlocked", "Node is nominated for a pending pod", time.Minute)},
		{name: "going", world: func() *world { w := edited(deleted(time.Minute)); w.Pools = w.Pools[:0]; return w }()},
		{name: "of nobody", world: newWorld().pool("a").node("", "x")},
	}, report.NodePoolNotFound)
}

func TestNodePoolLimitReached(t *testing.T) {
	const reached = "nodepool-limit-reached@a proven"
	use := func(limits, used map[string]string) *world {
		return edited().edit(func(p *karpenter.NodePool) {
			p.Spec.Limits, p.Status.Resources = corev1.ResourceList{}, corev1.ResourceList{}
			for k, v := range limits {
				p.Spec.Limits[corev1.ResourceName(k)] = resource.MustParse(v)
			}
			for k, v := range used {
				p.Status.Resources[corev1.ResourceName(k)] = resource.MustParse(v)
			}
		})
	}
	two := int64(2)
	counted := func(limit string) *world {
		return use(map[string]string{"nodes": limit}, nil).edit(func(p *karpenter.NodePool) { p.Status.Nodes = &two })
	}
	cases := []ruleCase{
		{name: "all of it", world: use(map[string]string{"cpu": "8"}, map[string]string{"cpu": "8000m"}), want: []string{reached},
			has:     details{Values: []string{"spec.limits cpu 8 8", "cpu 8 8 0"}, Evidence: []string{"status.resources.cpu", "spec.limits.cpu"}, Edits: []string{"limits.cpu=12"}},
			wording: bundletest.InSummary},
		{name: "more than it", world: use(map[string]string{"cpu": "8"}, map[string]string{"cpu": "9"}), want: []string{reached}, has: details{Values: []string{"cpu 9 8", "0"}},
			wording: bundletest.InArithmetic | bundletest.InSummary},
		{name: "a limit of 0 is not raised", world: use(map[string]string{"cpu": "0"}, map[string]string{"cpu": "8"}), want: []string{reached},
			hasNot: details{Commands: []string{"kubectl"}}, wording: bundletest.InArithmetic | bundletest.InSummary},
		{name: "a thousandth less", world: use(map[string]string{"cpu": "8"}, map[string]string{"cpu": "7999m"})},
		{name: "no limit", world: use(nil, map[string]string{"cpu": "8"})},
		{name: "one of two", world: use(map[string]string{"cpu": "8", "memory": "32Gi"}, map[string]string{"cpu": "4", "memory": "32Gi"}), want: []string{reached},
			has: details{Values: []string{"32Gi 32Gi"}}, hasNot: details{Parts: []string{"cpu"}}},
		{name: "both", world: use(map[string]string{"memory": "32Gi", "cpu": "8"}, map[string]string{"cpu": "8", "memory": "33Gi"}), want: []string{reached},
			has: details{Values: []string{"cpu 8 8 33Gi 32Gi", "0"}}, wording: bundletest.InArithmetic},
		{name: "a status that does not tell it", world: use(map[string]string{"cpu": "8"}, nil), gap: "status.resources of NodePool a"},
		{name: "nodes", world: counted("2"), want: []string{reached}, has: details{Values: []string{"2 2"}, Edits: []string{"limits.nodes=3"}}},
		{name: "one node less", world: counted("3")},
	}
	checkRules(t, cases, report.NodePoolLimitReached)
	for i := range cases {
		cases[i].pool = "a"
	}
	t.Run("pool", func(t *testing.T) { checkRules(t, cases, report.NodePoolLimitReached) })
}

func TestKarpenterUnsynced(t *testing.T) {
	const unsynced = "karpenter-unsynced@y-claim proven"
	launching := func(ago time.Duration, edit ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
		w := edited().pool("b").node("b", "y", append(edit, func(_ *corev1.Node, c *karpenter.NodeClaim) {
			c.Status.ProviderID, c.CreationTimestamp = "", metav1.NewTime(now.Add(-ago))
		})...)
		w.Nodes = w.Nodes[:1]
		return w
	}
	failed := with(karpenter.ConditionLaunched, "Unknown", "LaunchFailed", "no capacity", 3*time.Minute)
	cases := []ruleCase{
		{name: "a minute", world: launching(time.Minute), want: []string{unsynced},
			has: details{Values: []string{"y-claim", "2026-07-14T08:59:00Z 1m"}, Commands: []string{"kubectl delete nodeclaims.karpenter.sh y-claim"}}},
		{name: "a second less", world: launching(59 * time.Second)},
		{name: "asked before", world: launching(time.Minute), at: now.Add(-time.Second)},
		{name: "an instance", world: edited()},
		{name: "what its launch says", world: launching(time.Hour, failed), want: []string{unsynced},
			has: details{Values: []string{"Unknown LaunchFailed"}, Evidence: []string{"status.conditions[Launched]"}}},
		{name: "two", world: func() *world {
			w := launching(time.Hour)
			c := w.Claims[1]
			c.Name, c.CreationTimestamp = "z-claim", metav1.NewTime(now.Add(-2*time.Hour))
			w.Claims = append(w.Claims, c)
			return w
		}(), want: []string{"karpenter-unsynced@z-claim proven"}, has: details{Values: []string{"y-claim z-claim", "2026-07-14T07:00:00Z"}}, wording: bundletest.InSummary},
		{name: "and its metrics", world: func() *world {
			w := launching(time.Hour)
			w.files[scaledown.MetricsFile] = "karpenter_cluster_state_synced 0\n"
			return w
		}(), want: []string{unsynced}, has: details{Evidence: []string{"karpenter_cluster_state_synced"}}},
		{name: "NodeClaims that nobody collected", world: func() *world { w := launching(time.Hour); w.Claims = nil; return w }()},
	}
	checkRules(t, cases, report.KarpenterUnsynced)
	for i := range cases {
		cases[i].pool = "a" // another pool than that of the launch
	}
	t.Run("pool", func(t *testing.T) { checkRules(t, cases, report.KarpenterUnsynced) })
	found, _ := ruleCase{world: newWorld().pool("a").node("", "x").node("b", "y", func(_ *corev1.Node, c *karpenter.NodeClaim) { c.Status.ProviderID = "" })}.answer(t, report.KarpenterUnsynced)
	if len(found) > 0 {
		t.Errorf("of a node that is not Karpenter's: %+v", found)
	}
}
