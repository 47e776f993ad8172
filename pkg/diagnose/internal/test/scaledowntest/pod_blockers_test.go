package scaledowntest

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// one is a node x of pool a with a pod p.
func one(edit ...func(*corev1.Pod)) *world {
	return newWorld().pool("a").node("a", "x").pod("x", "p", edit...)
}

func protected(value string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: value} }
}

func started(ago time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) { at := metav1.NewTime(now.Add(-ago)); p.Status.StartTime = &at }
}

func phase(phase corev1.PodPhase) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Status.Phase = phase }
}

// terminating since some time, with 30 s of grace.
func terminating(ago time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		grace := int64(30)
		at := metav1.NewTime(now.Add(-ago).Add(30 * time.Second))
		p.DeletionTimestamp, p.DeletionGracePeriodSeconds, p.Finalizers = &at, &grace, []string{"x/y"}
	}
}

func owned(apiVersion, kind string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.OwnerReferences[0].APIVersion, p.OwnerReferences[0].Kind = apiVersion, kind
	}
}

func orphan(p *corev1.Pod) { p.OwnerReferences = nil }

func unready(p *corev1.Pod) { p.Status.Conditions[0].Status = corev1.ConditionFalse }

func tolerant(p *corev1.Pod) {
	p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
}

// bounded gives the NodeClaim a termination grace period.
func bounded(d time.Duration) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(_ *corev1.Node, c *karpenter.NodeClaim) {
		c.Spec.TerminationGracePeriod = &metav1.Duration{Duration: d}
	}
}

// pdb adds a budget for app=web in shop that wants all of 3 pods, all healthy.
func (w *world) pdb(name string, edit ...func(*policyv1.PodDisruptionBudget)) *world {
	three := intstr.FromInt32(3)
	b := policyv1.PodDisruptionBudget{TypeMeta: metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID("pdb-" + name), Generation: 1}}
	b.Spec.MinAvailable = &three
	b.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	b.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: 1, CurrentHealthy: 3, DesiredHealthy: 3, ExpectedPods: 3}
	for _, e := range edit {
		e(&b)
	}
	w.PDBs = append(w.PDBs, b)
	return w
}

func status(healthy, desired, expected, allowed int32) func(*policyv1.PodDisruptionBudget) {
	return func(b *policyv1.PodDisruptionBudget) {
		b.Status.CurrentHealthy, b.Status.DesiredHealthy, b.Status.ExpectedPods, b.Status.DisruptionsAllowed = healthy, desired, expected, allowed
	}
}

func atMost(n int32) func(*policyv1.PodDisruptionBudget) {
	return func(b *policyv1.PodDisruptionBudget) {
		v := intstr.FromInt32(n)
		b.Spec.MinAvailable, b.Spec.MaxUnavailable = nil, &v
	}
}

func policy(p policyv1.UnhealthyPodEvictionPolicyType) func(*policyv1.PodDisruptionBudget) {
	return func(b *policyv1.PodDisruptionBudget) { b.Spec.UnhealthyPodEvictionPolicy = &p }
}

func TestPodDoNotDisrupt(t *testing.T) {
	const kept = "pod-do-not-disrupt@x proven"
	checkRules(t, []ruleCase{
		{name: "true", world: one(protected("true")), want: []string{kept},
			has:     details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"1 karpenter.sh/do-not-disrupt shop/p", "api:pods/shop/p", "web-1"}, Commands: []string{"kubectl -n shop annotate pod p karpenter.sh/do-not-disrupt-"}, Cautions: []report.CautionKind{report.CautionPrecondition}},
			wording: bundletest.InRemedies | bundletest.InSummary},
		{name: "none", world: one()},
		{name: "another node's", world: newWorld().pool("a").node("a", "x").node("a", "y").pod("y", "p", protected("true"))},
		{name: "an orphan needs no template", world: one(protected("true"), orphan), want: []string{kept}, has: details{Reasons: []report.Reason{"PodAnnotated"}},
			hasNot: details{Edits: []string{"annotations.karpenter.sh/do-not-disrupt=null"}}, wording: bundletest.InRemedies},
		{name: "of a DaemonSet", world: one(protected("true"), owned("apps/v1", "DaemonSet")), want: []string{kept}},
		{name: "of the kubelet", world: one(protected("true"), owned("v1", "Node")), want: []string{kept}},
		{name: "that tolerates the taint", world: one(protected("true"), tolerant), want: []string{kept}},
		{name: "pending", world: one(protected("true"), phase(corev1.PodPending)), want: []string{kept}},
		{name: "succeeded", world: one(protected("true"), phase(corev1.PodSucceeded))},
		{name: "failed", world: one(protected("true"), phase(corev1.PodFailed))},
		{name: "terminating", world: one(protected("true"), terminating(time.Second))},
		{name: "a duration, one second left", world: one(protected("2h"), started(2*time.Hour-time.Second)), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"shop/p 2026-07-14T09:00:01Z", "2026-07-14T07:00:01Z", "2026-07-14T09:00:01Z 1s"}}},
		{name: "a duration that has passed this second", world: one(protected("2h"), started(2*time.Hour))},
		{name: "asked a second before", world: one(protected("2h"), started(2*time.Hour)), at: now.Add(-time.Second), want: []string{kept}},
		{name: "a duration without a start", world: one(protected("2h"), func(p *corev1.Pod) { p.Status.StartTime = nil }), want: []string{kept},
			has:     details{Reasons: []report.Reason{"PodAnnotated"}, Evidence: []string{"metadata.annotations[karpenter.sh/do-not-disrupt]=2h"}},
			wording: bundletest.InEvidence | bundletest.InSummary},
		{name: "the later of two", world: one(protected("2h"), started(time.Hour)).pod("x", "q", protected("90m"), started(time.Hour)), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"2", "shop/p 2026-07-14T10:00:00Z shop/q 2026-07-14T09:30:00Z"}}, wording: bundletest.InSummary},
		{name: "one of two for ever", world: one(protected("2h"), started(time.Hour)).pod("x", "q", protected("true")), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}}, wording: bundletest.InSummary},
		{name: "1.13 knows durations", world: one(protected("2h"), started(time.Hour)), version: "1.13.0", want: []string{kept}},
		{name: "1.11 does not", world: one(protected("2h"), started(time.Hour)), version: "1.11.0"},
		{name: "a duration, and nobody knows the version", world: one(protected("2h"), started(time.Hour)), version: "unknown", want: []string{"pod-do-not-disrupt@x likely"}},
		{name: "true, whatever the version", world: one(protected("true")), version: "unknown", want: []string{kept}},
		{name: "1.0", world: one(protected("true")), version: "1.0.8", want: []string{kept}},
		{name: "a grace period forgives drift only", world: newWorld().pool("a").node("a", "x", bounded(time.Hour)).pod("x", "p", protected("true")), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Evidence: []string{"spec.terminationGracePeriod=1h"}}, wording: bundletest.InEvidence},
		{name: "Karpenter's word", world: one(protected("true")).event("Node", "x", "DisruptionBlocked", `Pod has "karpenter.sh/do-not-disrupt" annotation (Pod=shop/p)`, 90*time.Second), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"1m30s"}, Evidence: []string{"message"}}, wording: bundletest.InEvidence},
		{name: "drift goes on", world: edited(bounded(time.Hour), with(karpenter.ConditionDrifted, "True", "AMIDrift", "", time.Hour)).pod("x", "p", protected("true")), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"1h terminationGracePeriod"}}, wording: bundletest.InSummary},
		{name: "drift does not", world: edited(with(karpenter.ConditionDrifted, "True", "AMIDrift", "", time.Hour)).pod("x", "p", protected("true")), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}}, hasNot: details{Evidence: []string{"spec.terminationGracePeriod"}}},
		{name: "being deleted", world: edited(deleted(time.Minute)).pod("x", "p", protected("true"))},
		{name: "of the kubelet, which has it from a file", world: one(protected("true"), owned("v1", "Node")), want: []string{kept},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"shop/p", "shop/web-1"}}, hasNot: details{Commands: []string{"kubectl -n"}},
			wording: bundletest.InRemedies},
		{name: "a node of nobody", world: newWorld().pool("a").node("", "x").pod("x", "p", protected("true"))},
		{name: "pods that nobody collected", world: func() *world { w := one(protected("true")); w.Pods = nil; return w }(), gap: "cluster/pods.json"},
	}, report.PodDoNotDisrupt)
	crowd := one(protected("true"))
	for i := range 40 {
		crowd.pod("x", fmt.Sprintf("q%02d", i), protected("true"))
	}
	found, _ := ruleCase{world: crowd}.answer(t, report.PodDoNotDisrupt)
	if len(found) != 1 || len(found[0].Because) != scaledown.MaxQuotedPods || len(found[0].Remedies[0].Edits) != 41 {
		t.Fatalf("%+v", found)
	}
	checkDetails(t, found, values("41", "35"), details{})
}

func TestDoNotDisruptIgnored(t *testing.T) {
	const ignored = "do-not-disrupt-ignored@x proven"
	onNode := func(value string) *world {
		return newWorld().pool("a").node("a", "x", func(n *corev1.Node, _ *karpenter.NodeClaim) {
			n.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: value}
		})
	}
	checkRules(t, []ruleCase{
		{name: "true", world: one(protected("true"))},
		{name: "a duration", world: one(protected("2h"))},
		{name: "a duration that has passed", world: one(protected("1m"))},
		{name: "none", world: one()},
		{name: "yes", world: one(protected("yes")), want: []string{ignored},
			has:     details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"shop/p"}, Commands: []string{"annotate --overwrite pod p karpenter.sh/do-not-disrupt=true"}},
			wording: bundletest.InSummary},
		{name: "True", world: one(protected("True")), want: []string{ignored}},
		{name: "false", world: one(protected("false")), want: []string{ignored}},
		{name: "nothing", world: one(protected("")), want: []string{ignored}},
		{name: "no time", world: one(protected("0s")), want: []string{ignored}},
		{name: "less than none", world: one(protected("-1h")), want: []string{ignored}},
		{name: "days are no unit", world: one(protected("7d")), want: []string{ignored}},
		{name: "a duration before 1.13", world: one(protected("2h")), version: "1.11.0", want: []string{ignored},
			has: details{Reasons: []report.Reason{"PodAnnotated"}, Values: []string{"2h"}}, wording: bundletest.InSummary},
		{name: "a duration in 1.13", world: one(protected("2h")), version: "1.13.0"},
		{name: "of a pod that is over", world: one(protected("yes"), phase(corev1.PodFailed))},
		{name: "a duration on a node", world: onNode("2h"), want: []string{ignored},
			has:     details{Reasons: []report.Reason{"NodeAnnotated"}, Values: []string{"2h"}, Evidence: []string{`metadata.annotations[karpenter.sh/do-not-disrupt]="2h"`}},
			wording: bundletest.InEvidence},
		{name: "true on a node", world: onNode("true")},
		{name: "a node of nobody", world: newWorld().pool("a").node("", "x").pod("x", "p", protected("yes"))},
	}, report.DoNotDisruptIgnored)
}

func TestPDBBlocks(t *testing.T) {
	const kept, likely = "pdb-blocks@x proven", "pdb-blocks@x likely"
	deployed := func(w *world) *world {
		w.Deployments = append(w.Deployments, newDeployment("web"))
		return w
	}
	checkRules(t, []ruleCase{
		{name: "all are wanted", world: deployed(one().pdb("b")), want: []string{kept},
			has:     details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"shop/b 0", "3 3 3", "shop/p", "currentHealthy", "desiredHealthy", "disruptionsAllowed", "4", "3 3 1"}, Arithmetic: []string{"3 - 3 = 0 0 3 0"}, Evidence: []string{"spec.minAvailable"}, Edits: []string{"spec.replicas=4"}, Commands: []string{"kubectl -n shop scale deployment/web --replicas=4"}},
			wording: bundletest.InSummary},
		{name: "all are wanted, and an operator says how many there are", world: func() *world {
			w, yes := deployed(one(func(p *corev1.Pod) { p.Labels["pod-template-hash"] = "1" }).pdb("b")), true
			w.Deployments[0].OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: "Shop", Name: "main", Controller: &yes}}
			return w
		}(), want: []string{kept},
			has:    details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"4"}, Commands: []string{"kubectl -n shop edit shops.example.com main"}},
			hasNot: details{Commands: []string{" scale "}}, wording: bundletest.InRemedies},
		{name: "one may go", world: one().pdb("b", status(3, 2, 3, 1))},
		{name: "two pods under one that allows one", world: one().pod("x", "q").pdb("b", status(3, 2, 3, 1))},
		{name: "one is not healthy", world: one().pdb("b", status(2, 2, 3, 0)), want: []string{kept},
			has: details{Reasons: []report.Reason{"UnhealthyPods"}, Values: []string{"3 1"}}, hasNot: details{Edits: []string{"spec.replicas=4"}}, wording: bundletest.InRemedies | bundletest.InSummary},
		{name: "two are not", world: one().pdb("b", status(1, 2, 3, 0)), want: []string{kept},
			has:     details{Reasons: []report.Reason{"UnhealthyPods"}, Values: []string{"2", "currentHealthy", "desiredHealthy"}, Arithmetic: []string{"1 - 2 = -1"}},
			wording: bundletest.InSummary},
		{name: "evictions under way", world: one().pdb("b", status(3, 2, 3, 0)), want: []string{kept}, has: details{Reasons: []report.Reason{"InsufficientPods"}},
			wording: bundletest.InSummary},
		{name: "nothing may go", world: one().pdb("b", atMost(0)), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Evidence: []string{"spec.maxUnavailable"}}, wording: bundletest.InSummary},
		{name: "never counted", world: one().pdb("b", status(0, 0, 0, 0), func(b *policyv1.PodDisruptionBudget) { b.Status.ObservedGeneration = 0 }), want: []string{likely},
			has: details{Reasons: []report.Reason{"InsufficientPods"}}, wording: bundletest.InRemedies | bundletest.InSummary},
		{name: "changed since", world: one().pdb("b", func(b *policyv1.PodDisruptionBudget) { b.Generation = 2 }), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}}, wording: bundletest.InSummary},
		{name: "another app's", world: one(func(p *corev1.Pod) { p.Labels["app"] = "api" }).pdb("b")},
		{name: "another namespace's", world: one(func(p *corev1.Pod) { p.Namespace = "bank" }).pdb("b")},
		{name: "an empty selector", world: one(func(p *corev1.Pod) { p.Labels = nil }).pdb("b", func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector = &metav1.LabelSelector{} }), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Evidence: []string{"spec.selector"}}, wording: bundletest.InEvidence},
		{name: "no selector", world: one().pdb("b", func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector = nil })},
		{name: "of a DaemonSet", world: one(owned("apps/v1", "DaemonSet")).pdb("b"), want: []string{kept}},
		{name: "of the kubelet", world: one(owned("v1", "Node")).pdb("b")},
		{name: "that tolerates the taint", world: one(tolerant).pdb("b")},
		{name: "over", world: one(phase(corev1.PodSucceeded)).pdb("b")},
		{name: "terminating", world: one(terminating(time.Second)).pdb("b")},
		{name: "behind do-not-disrupt", world: one(protected("true")).pdb("b"), want: []string{kept}},
		{name: "protected no longer", world: one(protected("1h"), started(time.Hour)).pdb("b"), want: []string{kept}},
		{name: "not ready, and that is no matter", world: one(unready).pdb("b", policy(policyv1.AlwaysAllow))},
		{name: "ready, and that is no matter", world: one().pdb("b", policy(policyv1.AlwaysAllow)), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}}, hasNot: details{Parts: []string{"AlwaysAllow"}}},
		{name: "not ready", world: one(unready).pdb("b"), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"shop/p"}, Edits: []string{"spec.unhealthyPodEvictionPolicy=AlwaysAllow"}}},
		{name: "not ready, with a healthy budget", world: one(unready).pdb("b", policy(policyv1.IfHealthyBudget)), want: []string{kept}},
		{name: "two budgets of two pods", world: one().pod("x", "q", func(p *corev1.Pod) { p.Labels["app"] = "api" }).pdb("b").pdb("c", func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector.MatchLabels["app"] = "api" }),
			want: []string{kept, kept}},
		{name: "two budgets in the pool's report", world: one().pod("x", "q", func(p *corev1.Pod) { p.Labels["app"] = "api" }).pdb("b").pdb("c", func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector.MatchLabels["app"] = "api" }),
			pool: "a", want: []string{kept, kept}},
		{name: "two on one pod are another matter", world: one().pdb("b").pdb("c")},
		{name: "in 1.6 the first that allows nothing", world: one().pdb("b", status(4, 3, 4, 1)).pdb("c"), version: "1.6.4", want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"shop/c"}}, hasNot: details{Parts: []string{"shop/b"}}},
		{name: "a grace period forgives drift only", world: newWorld().pool("a").node("a", "x", bounded(90*time.Second)).pod("x", "p").pdb("b"), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Evidence: []string{"spec.terminationGracePeriod=1m30s"}}, wording: bundletest.InEvidence},
		{name: "Karpenter's word", world: one().pdb("b").event("NodeClaim", "x-claim", "DisruptionBlocked", "Pdb prevents pod evictions (PodDisruptionBudget=[shop/b])", time.Minute), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"1m"}}},
		{name: "its word of another", world: one().pdb("b").event("NodeClaim", "x-claim", "DisruptionBlocked", "Pdb prevents pod evictions (PodDisruptionBudget=[shop/c])", time.Minute), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}}, hasNot: details{Evidence: []string{"message"}}},
		{name: "a node of nobody", world: newWorld().pool("a").node("", "x").pod("x", "p").pdb("b"), want: []string{kept}},
		{name: "one may be unavailable, and is", world: one().pdb("b", atMost(1), status(2, 2, 3, 0)), want: []string{kept},
			has: details{Reasons: []report.Reason{"UnhealthyPods"}, Values: []string{"1"}, Evidence: []string{"spec.maxUnavailable"}}, hasNot: details{Commands: []string{" patch "}},
			wording: bundletest.InSummary},
		{name: "of a pod that nobody makes again", world: one(orphan).pdb("b", status(1, 1, 1, 0)), want: []string{kept},
			has:    details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"1 1 1", "minAvailable"}, Commands: []string{`"maxUnavailable":null,"minAvailable":0`}, Cautions: []report.CautionKind{report.CautionNote}},
			hasNot: details{Edits: []string{"spec.replicas=4", "spec.maxUnavailable=1"}}},
		{name: "of a DaemonSet, which has no scale", world: one(owned("apps/v1", "DaemonSet")).pdb("b"), want: []string{kept},
			has:    details{Reasons: []report.Reason{"InsufficientPods"}, Edits: []string{"spec.minAvailable=2"}},
			hasNot: details{Edits: []string{"spec.replicas=4", "spec.maxUnavailable=1"}}},
		{name: "that nobody can compute", world: one().pdb("b", atMost(1), status(0, 0, 0, 0), func(b *policyv1.PodDisruptionBudget) {
			b.Status.Conditions = []metav1.Condition{{Type: "DisruptionAllowed", Status: "False", Reason: "SyncFailed", Message: "jobs.batch does not implement the scale subresource"}}
		}), want: []string{kept}, has: details{Reasons: []report.Reason{"SyncFailed"}, Values: []string{"jobs.batch"}},
			hasNot: details{Reasons: []report.Reason{"InsufficientPods"}}},
		{name: "drift goes on", world: edited(bounded(time.Hour), with(karpenter.ConditionDrifted, "True", "AMIDrift", "", time.Hour)).pod("x", "p").pdb("b"), want: []string{kept},
			has: details{Reasons: []report.Reason{"InsufficientPods"}, Values: []string{"1h"}}, wording: bundletest.InSummary},
		{name: "being deleted", world: edited(deleted(time.Minute)).pod("x", "p").pdb("b")},
		{name: "budgets that nobody collected", world: func() *world { w := one().pdb("b"); w.PDBs = nil; return w }(), gap: "cluster/poddisruptionbudgets.json"},
		{name: "a selector that nobody can read", world: one().pdb("b").pdb("c", func(b *policyv1.PodDisruptionBudget) {
			b.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Near"}}}
		}), gap: "cluster/poddisruptionbudgets.json"},
	}, report.PDBBlocks)
}

func TestSeveralPDBs(t *testing.T) {
	const kept, likely = "several-pdbs@x proven", "several-pdbs@x likely"
	open := status(4, 3, 4, 1)
	checkRules(t, []ruleCase{
		{name: "two that allow one each", world: one().pdb("b", open).pdb("c", open), want: []string{kept},
			has: details{Values: []string{"shop/p shop/b shop/c", "api:poddisruptionbudgets/shop/b", "api:poddisruptionbudgets/shop/c"}, Commands: []string{"kubectl -n shop get poddisruptionbudgets"}}},
		{name: "one", world: one().pdb("b", open)},
		{name: "one of each namespace", world: one().pdb("b", open).pdb("c", open, func(b *policyv1.PodDisruptionBudget) { b.Namespace = "bank" })},
		{name: "not ready is no matter here", world: one(unready).pdb("b", policy(policyv1.AlwaysAllow)).pdb("c", policy(policyv1.AlwaysAllow)), want: []string{kept}},
		{name: "of a DaemonSet", world: one(owned("apps/v1", "DaemonSet")).pdb("b", open).pdb("c", open), want: []string{kept}},
		{name: "over", world: one(phase(corev1.PodFailed)).pdb("b", open).pdb("c", open)},
		{name: "of the kubelet", world: one(owned("v1", "Node")).pdb("b", open).pdb("c", open)},
		{name: "behind do-not-disrupt", world: one(protected("true")).pdb("b", open).pdb("c", open), want: []string{"several-pdbs@x proven"}},
		{name: "1.11", world: one().pdb("b", open).pdb("c", open), version: "1.11.0", want: []string{kept}},
		{name: "1.6 has no such rule", world: one().pdb("b", open).pdb("c", open), version: "1.6.4"},
		{name: "nobody knows the version", world: one().pdb("b", open).pdb("c", open), version: "unknown", want: []string{likely}, gap: "Karpenter's version"},
		{name: "Karpenter's word", world: one().pdb("b", open).pdb("c", open).event("Node", "x", "DisruptionBlocked", "Eviction does not support multiple PDBs (PodDisruptionBudget(s)=[shop/b shop/c])", time.Minute), want: []string{kept},
			has: details{Values: []string{"1m"}}},
	}, report.SeveralPDBs)
}

func TestBarePodLost(t *testing.T) {
	const lost = "bare-pod-lost@x proven"
	checkRules(t, []ruleCase{
		{name: "an orphan", world: one(orphan), want: []string{lost},
			has: details{Values: []string{"1 x shop/p"}, Commands: []string{"annotate --overwrite pod p karpenter.sh/do-not-disrupt=true"}}, wording: bundletest.InSummary},
		{name: "of a ReplicaSet", world: one()},
		{name: "of the kubelet", world: one(owned("v1", "Node"))},
		{name: "over", world: one(orphan, phase(corev1.PodSucceeded))},
		{name: "going", world: one(orphan, terminating(time.Second))},
		{name: "protected needs no annotation", world: one(orphan, protected("true")), want: []string{lost}, hasNot: details{Commands: []string{"annotate"}}},
		{name: "of nobody's node", world: newWorld().pool("a").node("", "x").pod("x", "p", orphan)},
		{name: "two", world: one(orphan).pod("x", "q", orphan).pod("x", "r"), want: []string{lost}, has: details{Values: []string{"2", "shop/p shop/q"}}, wording: bundletest.InSummary},
	}, report.BarePodLost)
}
