package scaledowntest

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// controlled has a pod of Karpenter's controller with variables of its environment: names and values in turn.
func (w *world) controlled(env ...string) *world {
	return w.pod("elsewhere", "karpenter-0", func(p *corev1.Pod) {
		p.Labels = map[string]string{"app.kubernetes.io/name": "karpenter"}
		p.Spec.Containers[0].Name = "controller"
		for i := 0; i < len(env); i += 2 {
			p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: env[i], Value: env[i+1]})
		}
	})
}

// unhealthy is a node of AWS with a condition, since some time.
func unhealthy(kind, status, reason string, ago time.Duration) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(n *corev1.Node, c *karpenter.NodeClaim) {
		n.Spec.ProviderID = "aws:///zone-a/i-" + n.Name
		c.Status.ProviderID = n.Spec.ProviderID
		condition := corev1.NodeCondition{Type: corev1.NodeConditionType(kind), Status: corev1.ConditionStatus(status), Reason: reason, LastTransitionTime: metav1.NewTime(now.Add(-ago))}
		if kind == "Ready" {
			n.Status.Conditions = nil
		}
		n.Status.Conditions = append(n.Status.Conditions, condition)
	}
}

func TestRepairQueued(t *testing.T) {
	const (
		possible = "repair-queued@x possible"
		likely   = "repair-queued@x likely"
	)
	const (
		gates = "FEATURE_GATES"
		on    = "NodeRepair=true"
	)
	ready := func(ago time.Duration) func(*corev1.Node, *karpenter.NodeClaim) {
		return unhealthy("Ready", "False", "", ago)
	}
	noted := func(key string) func(*corev1.Node, *karpenter.NodeClaim) {
		return func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Annotations = map[string]string{key: "true"} }
	}
	repaired := func(edit ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
		return edited(edit...).controlled(gates, on)
	}
	budget := func(nodes string, reasons ...karpenter.Reason) func(*karpenter.NodePool) {
		return func(p *karpenter.NodePool) {
			p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: nodes, Reasons: reasons}}
		}
	}
	static := func(limit string) func(*karpenter.NodePool) {
		return func(p *karpenter.NodePool) {
			p.Spec.Replicas = new(int64(1))
			p.Spec.Limits = corev1.ResourceList{"nodes": resource.MustParse(limit)}
		}
	}
	crowd := func(n int) *world {
		w := repaired(ready(time.Minute)).event("Node", "x", "NodeRepairBlocked", `more than 20% of nodes in nodepool "a" are unhealthy`, time.Minute)
		for i := range n {
			w.node("a", fmt.Sprintf("ill%d", i), unhealthy("Ready", "Unknown", "", time.Minute))
		}
		return w
	}
	cases := []ruleCase{
		{name: "not ready", world: repaired(ready(10 * time.Minute)), want: []string{likely},
			has:     details{Values: []string{"Ready False 2026-07-14T08:50:00Z", "2026-07-14T09:20:00Z", "10m"}, Arithmetic: []string{"2026-07-14T08:50:00Z + 30m = 2026-07-14T09:20:00Z"}, Evidence: []string{"env.FEATURE_GATES"}},
			wording: bundletest.InSummary},
		{name: "for long", world: repaired(ready(40 * time.Minute)), want: []string{likely}, has: details{Values: []string{"2026-07-14T08:50:00Z", "2026-07-14T08:20:00Z"}}},
		{name: "a dead GPU", world: repaired(unhealthy("AcceleratedHardwareReady", "False", "NvidiaXID79Error", time.Minute)), want: []string{likely},
			has: details{Values: []string{"2026-07-14T09:09:00Z", "5m"}}},
		{name: "a GPU that a reboot mends, with its gate", world: edited(unhealthy("AcceleratedHardwareReady", "False", "NvidiaXID48Error", time.Minute)).controlled(gates, on, "AWS_FEATURE_GATES", "DRAEFA=true,RebootForRepair=true"),
			want: []string{likely}, has: details{Values: []string{"5m"}}, wording: bundletest.InSummary},
		{name: "without it", world: repaired(unhealthy("AcceleratedHardwareReady", "False", "NvidiaXID48Error", time.Minute)), want: []string{likely},
			wording: bundletest.InSummary},
		{name: "do-not-repair", world: repaired(ready(time.Hour), noted(karpenter.DoNotRepairAnnotation)).event("Node", "x", "DisruptionBlocked", karpenter.DoNotRepair, time.Minute), want: []string{likely},
			has: details{Reasons: []report.Reason{"DoNotRepair"}, Values: []string{"api:events/default/x.0"}, Edits: []string{"annotations.karpenter.sh/do-not-repair=null"}, Commands: []string{"kubectl annotate nodes x karpenter.sh/do-not-repair-"}}},
		{name: "do-not-disrupt is nothing to repair", world: repaired(ready(time.Hour), noted(karpenter.DoNotDisruptAnnotation)), want: []string{likely},
			wording: bundletest.InSummary},
		{name: "nor are pods", world: repaired(ready(time.Hour)).pod("x", "p", func(p *corev1.Pod) { p.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"} }), want: []string{likely},
			wording: bundletest.InSummary},
		{name: "a budget of none", world: repaired(ready(time.Hour)).edit(budget("0", karpenter.Unhealthy)), want: []string{likely},
			has: details{Reasons: []report.Reason{"BudgetExhausted"}, Values: []string{"0 Unhealthy"}, Evidence: []string{"spec.disruption.budgets[0].nodes"}, Commands: []string{"kubectl noderes budgets a"}}},
		{name: "a budget for others", world: repaired(ready(time.Hour)).edit(budget("0", karpenter.Empty, karpenter.Drifted, karpenter.Underutilized)), want: []string{likely},
			wording: bundletest.InSummary},
		{name: "a budget that another node uses", world: repaired(ready(time.Hour)).node("a", "gone", chosen).edit(budget("1")), want: []string{likely},
			has: details{Reasons: []report.Reason{"BudgetExhausted"}, Values: []string{"1 Unhealthy"}}, wording: bundletest.InSummary},
		{name: "not initialized, which needs no budget", world: repaired(ready(time.Hour), func(n *corev1.Node, _ *karpenter.NodeClaim) { delete(n.Labels, karpenter.InitializedLabel) }).edit(budget("0")), want: []string{likely},
			wording: bundletest.InSummary},
		{name: "a third of the pool", world: func() *world { w := crowd(1); return w.node("a", "b").node("a", "c").node("a", "d") }(), want: []string{likely},
			has: details{Reasons: []report.Reason{"TooManyUnhealthy"}, Values: []string{"2 5 1", "api:events/default/x.0"}, Arithmetic: []string{"5 = 1 2"}}},
		{name: "a static pool without room", world: repaired(ready(time.Hour)).edit(static("1")), want: []string{likely},
			has: details{Reasons: []report.Reason{"NodeLimitReached"}, Values: []string{"1"}, Edits: []string{"limits.nodes=2"}}, wording: bundletest.InSummary},
		{name: "which lets the node go first", world: edited(ready(time.Hour)).controlled(gates, on+",TerminateFirstRepair=true").edit(static("1")), want: []string{likely},
			wording: bundletest.InSummary},
		{name: "a static pool with room", world: repaired(ready(time.Hour)).edit(static("2")), want: []string{likely}, wording: bundletest.InSummary},
		{name: "the gate is off", world: edited(ready(time.Hour)).controlled(gates, "NodeRepair=false")},
		{name: "nobody knows the gate", world: edited(ready(time.Hour)), want: []string{possible}, has: details{Values: []string{"NodeRepair"}}, gap: "FEATURE_GATES"},
		{name: "the old controller", world: edited(ready(time.Hour)).controlled(gates, on, "LEGACY_NODE_REPAIR", "true")},
		{name: "healthy", world: repaired(unhealthy("Ready", "True", "", time.Hour))},
		{name: "another provider", world: repaired(ready(time.Hour), func(n *corev1.Node, c *karpenter.NodeClaim) {
			n.Spec.ProviderID = "kwok://x"
			c.Status.ProviderID = "kwok://x"
		})},
		{name: "going", world: repaired(ready(time.Hour), chosen)},
	}
	for i := range cases {
		cases[i].version = "1.15.0"
	}
	checkRules(t, append(cases, ruleCase{name: "1.14", world: repaired(ready(time.Hour))}), report.RepairQueued)
	checkRules(t, []ruleCase{{name: "the old controller", version: "1.15.0", world: edited(ready(time.Hour)).controlled(gates, on, "LEGACY_NODE_REPAIR", "true"), want: []string{"repair-ignores-budget@x likely"}}}, report.RepairIgnoresBudget)
}

func TestNodeRebooting(t *testing.T) {
	const proven = "node-rebooting@x proven"
	reboot := func(reason string, edit ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
		return edited(append(edit, with(karpenter.ConditionRebooting, "True", reason, "rebooting for AcceleratedHardwareReady/XID48", 2*time.Minute), with(karpenter.ConditionDisruptionReason, "True", "Unhealthy", "", 2*time.Minute))...)
	}
	fresh := func(n *corev1.Node, _ *karpenter.NodeClaim) { delete(n.Labels, karpenter.InitializedLabel) }
	checkRules(t, []ruleCase{
		{name: "drained", version: "1.15.0", world: reboot("RebootRequested"), want: []string{proven},
			has: details{Values: []string{"2026-07-14T08:58:00Z 2m", "AcceleratedHardwareReady/XID48"}}, wording: bundletest.InSummary},
		{name: "restarting", version: "1.15.0", world: reboot("RebootIssued", fresh), want: []string{proven}, has: details{Values: []string{"Ready 20m"}}},
		{name: "over", version: "1.15.0", world: edited(with(karpenter.ConditionRebooting, "False", "RebootSucceeded", "", time.Minute)), want: []string{"probably-removable@x possible"}},
		{name: "going after all", version: "1.15.0", world: reboot("RebootIssued", deleted(time.Minute)), want: []string{"already-disrupting@x proven"}},
	}, report.NodeRebooting, report.AlreadyDisrupting, report.NodeClaimNotInitialized, report.ShrinkBlockerUnknown, report.ProbablyRemovable)
}

// 1.15 tells a node that has not registered from one that is not ready, and repair looks at the latter.
func TestNotInitializedSince115(t *testing.T) {
	const proven = "nodeclaim-not-initialized@x proven"
	fresh := func(n *corev1.Node, _ *karpenter.NodeClaim) { delete(n.Labels, karpenter.InitializedLabel) }
	unregistered := func(n *corev1.Node, _ *karpenter.NodeClaim) { delete(n.Labels, karpenter.RegisteredLabel) }
	tainted := func(n *corev1.Node, c *karpenter.NodeClaim) {
		n.Spec.Taints = []corev1.Taint{{Key: "agent", Effect: corev1.TaintEffectNoSchedule}}
		c.Spec.StartupTaints = n.Spec.Taints
	}
	said := func(w *world, text string) *world {
		return w.event("Node", "x", "DisruptionBlocked", text, time.Minute)
	}
	checkRules(t, []ruleCase{
		{name: "not registered", version: "1.15.0", node: "x-claim", world: said(edited(fresh, unregistered).controlled("FEATURE_GATES", "NodeRepair=true"), "Node isn't initialized nor registered"),
			want: []string{"nodeclaim-not-initialized@x proven"}, has: details{Evidence: []string{"message"}, Commands: []string{"kubectl describe nodes x"}}, wording: bundletest.InEvidence | bundletest.InSummary},
		{name: "registered", version: "1.15.0", world: said(edited(fresh, tainted).controlled("FEATURE_GATES", "NodeRepair=true"), "Node isn't initialized"), want: []string{proven},
			has: details{Reasons: []report.Reason{"StartupTaintsExist"}, Values: []string{"api:events/default/x.0", "agent:NoSchedule"}}, wording: bundletest.InSummary},
		{name: "without repair", version: "1.15.0", world: edited(fresh, tainted).controlled("FEATURE_GATES", "NodeRepair=false"), want: []string{proven},
			has: details{Reasons: []report.Reason{"StartupTaintsExist"}}, wording: bundletest.InSummary},
	}, report.NodeClaimNotInitialized)
}

// A static pool replaces no drifted node where its limit leaves no room for another one beside it.
func TestStaticDriftAtLimit(t *testing.T) {
	pool := func(limit string) *world {
		return edited(with(karpenter.ConditionDrifted, "True", "NodePoolDrifted", "", time.Hour)).edit(func(p *karpenter.NodePool) {
			p.Spec.Replicas = new(int64(1))
			p.Spec.Limits = corev1.ResourceList{"nodes": resource.MustParse(limit)}
		})
	}
	const proven = "drift-queued@x proven"
	checkRules(t, []ruleCase{
		{name: "full", world: pool("1"), want: []string{proven},
			has: details{Reasons: []report.Reason{"NodeLimitReached"}, Values: []string{"1"}, Commands: []string{`{"spec":{"limits":{"nodes":"2"}}}`}}, wording: bundletest.InSummary},
		{name: "room", world: pool("2"), want: []string{proven}, has: details{Values: []string{"2026-07-14T08:00:00Z"}}, hasNot: details{Evidence: []string{"spec.limits.nodes"}},
			wording: bundletest.InSummary},
		{name: "full in 1.15, which says so", version: "1.15.0", world: pool("1").event("Node", "x", "DisruptionBlocked", karpenter.StaticAtLimit, time.Minute), want: []string{proven},
			has: details{Reasons: []report.Reason{"NodeLimitReached"}, Evidence: []string{"message"}}, wording: bundletest.InEvidence},
		{name: "the node goes first", version: "1.15.0", world: pool("1").controlled("FEATURE_GATES", "TerminateFirstDrift=true"), want: []string{proven},
			has: details{Evidence: []string{"spec.limits.nodes"}}, hasNot: details{Reasons: []report.Reason{"NodeLimitReached"}}, wording: bundletest.InSummary},
		{name: "1.14 knows no such gate", world: pool("1").controlled("FEATURE_GATES", "TerminateFirstDrift=true"), want: []string{proven},
			has: details{Reasons: []report.Reason{"NodeLimitReached"}}},
		{name: "a pool that makes no nodes", version: "1.15.0", world: pool("1").controlled("FEATURE_GATES", "TerminateFirstDrift=true").edit(func(p *karpenter.NodePool) {
			p.Status.Conditions = []metav1.Condition{{Type: "Ready", Status: "False"}}
		}), want: []string{proven}, has: details{Reasons: []report.Reason{"NodeLimitReached"}}},
	}, report.DriftQueued)
}

// What the controller writes into pods itself is no wish of anybody's, and says nothing of what an eviction costs.
func TestDeletionCostManaged(t *testing.T) {
	world := func(gates string) *world {
		return newWorld().pool("a").node("a", "x").node("a", "y").pod("y", "q").pod("x", "p", func(p *corev1.Pod) {
			p.Annotations = map[string]string{corev1.PodDeletionCost: "-2147483648"}
		}).controlled("FEATURE_GATES", gates)
	}
	checkRules(t, []ruleCase{
		{name: "a wish", version: "1.15.0", world: world("NodeRepair=false"), want: []string{"probably-removable@x possible"},
			has:     details{Reasons: []report.Reason{"Empty"}, Values: []string{"1"}, Evidence: []string{"metadata.annotations[controller.kubernetes.io/pod-deletion-cost]"}},
			wording: bundletest.InSummary},
		{name: "Karpenter's own", version: "1.15.0", world: world("PodDeletionCostManagement=true"), want: []string{"probably-removable@x possible"},
			has: details{Reasons: []report.Reason{"Underutilized"}}, hasNot: details{Reasons: []report.Reason{"Empty"}}, wording: bundletest.InSummary},
	}, report.ProbablyRemovable)
}

// Constraints of the scheduler's configuration count pods by Services, of which nothing is known here.
func TestDefaultSpread(t *testing.T) {
	world := func(config string) *world {
		return newWorld().pool("a").node("a", "x").node("a", "y").pod("y", "q").pod("x", "p").controlled("SCHEDULER_CONFIG", config)
	}
	const config = "podTopologySpread:\n  defaultConstraints:\n  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule}\n"
	checkRules(t, []ruleCase{
		{name: "set", version: "1.15.0", world: world(config), want: []string{"shrink-blocker-unknown@x possible"}, has: details{Evidence: []string{"env.SCHEDULER_CONFIG"}},
			wording: bundletest.InSummary},
		{name: "no constraints in it", version: "1.15.0", world: world("podTopologySpread: {}"), want: []string{"probably-removable@x possible"}},
		{name: "no YAML, with which Karpenter would not start", version: "1.15.0", world: world("{"), want: []string{"probably-removable@x possible"}},
		{name: "1.14 does not read it", world: world(config), want: []string{"probably-removable@x possible"}},
	}, report.ShrinkBlockerUnknown, report.ProbablyRemovable)
}

func TestFlagsOfController(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--feature-gates=NodeRepair=true"}, "NodeRepair=true"},
		{[]string{"--feature-gates", "NodeRepair=true"}, "NodeRepair=true"},
		{[]string{"-feature-gates", "--other"}, "true"},
		{[]string{"feature-gates=NodeRepair=true"}, ""},
		{[]string{"--feature-gates-file=x"}, ""},
	} {
		w := newWorld().controlled()
		w.Pods[0].Spec.Containers[0].Args = c.args
		if got, _, ok := w.read(t).ControllerSetting("FEATURE_GATES", "feature-gates"); got != c.want || ok != (c.want != "") {
			t.Errorf("%q: %q, %v", c.args, got, ok)
		}
	}
}
