package scaledowntest

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// recorded is when Karpenter wrote down the last pod event.
func recorded(ago time.Duration) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(_ *corev1.Node, c *karpenter.NodeClaim) {
		c.Status.LastPodEventTime = metav1.NewTime(now.Add(-ago))
	}
}

// waiting is not consolidatable.
func waiting(_ *corev1.Node, c *karpenter.NodeClaim) {
	for i := range c.Status.Conditions {
		if c.Status.Conditions[i].Type == karpenter.ConditionConsolidatable {
			c.Status.Conditions = append(c.Status.Conditions[:i:i], c.Status.Conditions[i+1:]...)
			return
		}
	}
}

func after(d time.Duration) func(*karpenter.NodePool) {
	return func(p *karpenter.NodePool) {
		p.Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Duration: d, Set: true, Text: d.String()}
	}
}

// bound is when the scheduler bound a pod.
func bound(ago time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Status.Conditions[1].LastTransitionTime = metav1.NewTime(now.Add(-ago)) }
}

// ended is a pod that succeeded.
func ended(ago time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Status.Phase = corev1.PodSucceeded
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(now.Add(-ago))}}}}
	}
}

func never(p *karpenter.NodePool) {
	p.Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Text: "Never"}
}

func TestConsolidateAfterRunning(t *testing.T) {
	const running, likely = "consolidate-after-running@x proven", "consolidate-after-running@x likely"
	quiet := func(ago time.Duration, edit ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
		return edited(append(edit, waiting, recorded(ago))...)
	}
	initialized := with(karpenter.ConditionInitialized, "True", "Initialized", "", 10*time.Second)
	job := func(p *corev1.Pod) {
		p.OwnerReferences[0].APIVersion, p.OwnerReferences[0].Kind, p.OwnerReferences[0].Name = "batch/v1", "Job", "report-29401234"
	}
	checkRules(t, []ruleCase{
		{name: "a second left", world: quiet(29 * time.Second), want: []string{running},
			has: details{Values: []string{"2026-07-14T09:00:01Z 1s", "consolidateAfter 30s", "2026-07-14T08:59:31Z"}, Arithmetic: []string{"2026-07-14T08:59:31Z + 30s = 2026-07-14T09:00:01Z 2026-07-14T09:00:00Z - 2026-07-14T08:59:31Z = 29s 30s"}}},
		{name: "none left", world: quiet(30 * time.Second)},
		{name: "asked a second before", world: quiet(30 * time.Second), at: now.Add(-time.Second), want: []string{running}},
		{name: "no time at all", world: quiet(0).edit(after(0))},
		{name: "no pod event", world: edited(waiting, initialized), want: []string{running},
			has: details{Values: []string{"2026-07-14T08:59:50Z"}, Evidence: []string{"status.conditions[Initialized]"}}},
		{name: "no pod event, long ago", world: edited(waiting)},
		{name: "not initialized", world: quiet(time.Second, uninitialized)},
		{name: "Never", world: quiet(time.Second).edit(never)},
		{name: "a static pool", world: quiet(time.Second).edit(static(1))},
		{name: "a pool that nobody collected", world: func() *world { w := quiet(time.Second); w.Pools = nil; return w }(), gap: "cluster/nodepools.karpenter.sh.json"},
		{name: "going", world: quiet(time.Second, chosen)},
		{name: "of nobody", world: newWorld().pool("a").node("", "x")},
		{name: "who reset it", world: quiet(10*time.Second).pod("x", "p", bound(11*time.Second)), want: []string{running},
			has: details{Values: []string{"shop/p web-1 2026-07-14T08:59:50Z", "2026-07-14T08:59:49Z"}, Evidence: []string{"status"}}},
		{name: "too far apart", world: quiet(10*time.Second).pod("x", "p", bound(13*time.Second)), want: []string{running}, hasNot: details{Parts: []string{"shop/p"}}},
		{name: "a pod that ended", world: quiet(10*time.Second).pod("x", "p", job, ended(10*time.Second)), want: []string{running},
			has: details{Values: []string{"shop/p report-29401234 CronJob", "Succeeded"}}},
		{name: "a pod that was deleted", world: quiet(10*time.Second).pod("x", "p", terminating(10*time.Second)), want: []string{running},
			has: details{Values: []string{"shop/p web-1"}}, wording: bundletest.InSummary},
		{name: "of a DaemonSet it was not", world: quiet(10*time.Second).pod("x", "p", owned("apps/v1", "DaemonSet"), bound(10*time.Second)), want: []string{running},
			hasNot: details{Parts: []string{"shop/p"}}},
		{name: "of the kubelet it was", world: quiet(10*time.Second).pod("x", "p", owned("v1", "Node"), bound(10*time.Second)), want: []string{running},
			has: details{Values: []string{"shop/p"}}},
		{name: "a condition that says otherwise", world: edited(recorded(10 * time.Second)), want: []string{likely},
			has: details{Values: []string{"Consolidatable True"}, Evidence: []string{"status.conditions[Consolidatable]=True"}}, wording: bundletest.InEvidence},
		{name: "a condition of later", world: edited(recorded(10*time.Second), with(karpenter.ConditionConsolidatable, "True", "x", "", -20*time.Second)), want: []string{running},
			has: details{Evidence: []string{"status.conditions[Consolidatable]=True"}}, wording: bundletest.InEvidence},
		{name: "no node of the pool is quiet for so long", world: newWorld().pool("a", consolidateAfter(10*time.Minute)).node("a", "x", waiting, recorded(10*time.Second)).node("a", "y", waiting, recorded(9*time.Second)).node("a", "z", waiting, recorded(8*time.Second)), want: []string{running},
			has: details{Values: []string{"3", "consolidateAfter"}}, wording: bundletest.InFigures},
		{name: "another node is", world: quiet(10*time.Second).node("a", "y", waiting, recorded(9*time.Second)).node("a", "z", waiting, recorded(time.Hour)), want: []string{running},
			wording: bundletest.InRemedies},
	}, report.ConsolidateAfterRunning)
	checkRules(t, []ruleCase{
		{name: "a clock that ran out a minute ago, and no condition", world: quiet(90 * time.Second), gap: "condition Consolidatable"},
	}, report.ConsolidateAfterRunning)
	unset := func(_ *corev1.Node, c *karpenter.NodeClaim) {
		c.Status.Conditions[2].LastTransitionTime = metav1.Time{}
	}
	for name, w := range map[string]*world{"initialized nobody knows when": edited(waiting, unset), "less than a minute ago": quiet(89 * time.Second), "and the condition is there": edited(recorded(90 * time.Second))} {
		if _, gaps := (ruleCase{world: w}).answer(t); len(gaps.List()) > 0 {
			t.Errorf("%s: %+v", name, gaps.List())
		}
	}
}

func TestPodEventNotRecorded(t *testing.T) {
	const early = "pod-event-not-recorded@x likely"
	quiet := func(ago time.Duration) *world { return edited(recorded(ago)).edit(after(time.Minute)) }
	checkRules(t, []ruleCase{
		{name: "5 s later", world: quiet(30*time.Second).pod("x", "p", bound(25*time.Second)), want: []string{early},
			has:     details{Values: []string{"5s", "shop/p 2026-07-14T08:59:35Z", "2026-07-14T08:59:30Z", "10s", "2026-07-14T09:00:30Z 2026-07-14T09:00:35Z"}, Arithmetic: []string{"2026-07-14T08:59:35Z - 2026-07-14T08:59:30Z = 5s"}},
			wording: bundletest.InSummary},
		{name: "2 s later", world: quiet(30*time.Second).pod("x", "p", bound(28*time.Second)), want: []string{early}},
		{name: "1 s is how times are cut", world: quiet(30*time.Second).pod("x", "p", bound(29*time.Second))},
		{name: "the same", world: quiet(30*time.Second).pod("x", "p", bound(30*time.Second))},
		{name: "before", world: quiet(30*time.Second).pod("x", "p", bound(40*time.Second))},
		{name: "9 s later", world: quiet(30*time.Second).pod("x", "p", bound(21*time.Second)), want: []string{early}, has: details{Values: []string{"10s", "9s"}}},
		{name: "10 s later is no matter of that", world: quiet(30*time.Second).pod("x", "p", bound(20*time.Second)), want: []string{early},
			has: details{Values: []string{"2026-07-14T08:59:40Z"}}, wording: bundletest.InSummary},
		{name: "after the moment", world: quiet(30*time.Second).pod("x", "p", bound(-5*time.Second))},
		{name: "of a DaemonSet", world: quiet(30*time.Second).pod("x", "p", owned("apps/v1", "DaemonSet"), bound(25*time.Second))},
		{name: "an end", world: quiet(30*time.Second).pod("x", "p", bound(time.Hour), ended(25*time.Second)), want: []string{early},
			has: details{Values: []string{"Succeeded 2026-07-14T08:59:35Z"}}},
		{name: "while the clock has run out too early", world: quiet(61*time.Second).pod("x", "p", bound(59*time.Second)), want: []string{early}},
		{name: "it is quiet all the same by now", world: quiet(62*time.Second).pod("x", "p", bound(60*time.Second))},
		{name: "nothing recorded", world: edited().edit(after(time.Minute)).pod("x", "p", bound(25*time.Second))},
		{name: "consolidateAfter 0s", world: quiet(30*time.Second).pod("x", "p", bound(25*time.Second)).edit(after(0))},
		{name: "Never", world: quiet(30*time.Second).pod("x", "p", bound(25*time.Second)).edit(never)},
		{name: "static", world: quiet(30*time.Second).pod("x", "p", bound(25*time.Second)).edit(static(1))},
		{name: "why it went so early", world: edited(recorded(70*time.Second), deletedFor(10*time.Second)).edit(after(time.Minute)).pod("x", "p", bound(25*time.Second)), want: []string{early},
			has: details{Values: []string{"45s"}}},
		{name: "a pod that came after that", world: edited(recorded(70*time.Second), deletedFor(30*time.Second)).edit(after(time.Minute)).pod("x", "p", bound(25*time.Second))},
		{name: "going", world: edited(recorded(30*time.Second), chosen).edit(after(time.Minute)).pod("x", "p", bound(25*time.Second))},
	}, report.PodEventNotRecorded)
}

// raw is a node x of a pool a whose spec is written as it is.
func raw(spec string) *world {
	w := edited()
	w.Pools = nil
	w.files["cluster/nodepools.karpenter.sh.json"] = `{"items":[{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"a"},"spec":` + spec + `}]}`
	return w
}

func TestConsolidationNever(t *testing.T) {
	const off = "consolidation-never@a proven"
	cases := []ruleCase{
		{name: "Never", world: edited().edit(never), want: []string{off},
			has:     details{Values: []string{"consolidateAfter Never"}, Evidence: []string{"spec.disruption.consolidateAfter=Never"}, Commands: []string{"kubectl patch nodepools.karpenter.sh a"}},
			wording: bundletest.InSummary},
		{name: "a duration", world: edited()},
		{name: "0s", world: edited().edit(after(0))},
		{name: "no block at all is 0s", world: raw(`{}`)},
		{name: "a block without it", world: raw(`{"disruption":{"consolidationPolicy":"WhenEmpty"}}`), want: []string{off},
			has: details{Evidence: []string{"spec.disruption.consolidateAfter"}}, wording: bundletest.InEvidence | bundletest.InSummary},
		{name: "a static pool", world: edited().edit(never).edit(static(1))},
		{name: "replicas before static pools", world: edited().edit(never).edit(static(1)), version: "1.6.4", want: []string{off}},
		{name: "Karpenter's word", world: edited().edit(never).event("Node", "x", "Unconsolidatable", `NodePool "a" has consolidation disabled`, 3*time.Minute), want: []string{off},
			has: details{Values: []string{"3m"}}},
	}
	checkBoth(t, cases, "a", report.ConsolidationNever)
	found, _ := ruleCase{world: newWorld().pool("a", never).node("", "x")}.answer(t, report.ConsolidationNever)
	if len(found) > 0 {
		t.Errorf("of a node that is not Karpenter's: %+v", found)
	}
}

// checkBoth asks about node x, and with the same answer about a pool.
func checkBoth(t *testing.T, cases []ruleCase, pool string, codes ...report.Code) {
	t.Helper()
	checkRules(t, cases, codes...)
	for i := range cases {
		cases[i].pool = pool
	}
	t.Run("pool", func(t *testing.T) { checkRules(t, cases, codes...) })
}

func TestStaticNodePool(t *testing.T) {
	const fixed = "static-nodepool@a proven"
	checkBoth(t, []ruleCase{
		{name: "replicas", world: edited().node("a", "y").edit(static(2)), want: []string{fixed},
			has: details{Values: []string{"spec.replicas 2 2", "2 2 0 0", "spec.replicas 1"}, Edits: []string{"spec.replicas=1"}}, wording: bundletest.InRemedies},
		{name: "none", world: edited()},
		{name: "0 is a number too", world: edited().edit(static(0)), want: []string{fixed}, has: details{Values: []string{"1"}, Edits: []string{"spec.replicas=0"}},
			wording: bundletest.InArithmetic},
		{name: "one going, one chosen", world: edited().node("a", "y", deleted(time.Minute)).node("a", "z", chosen).edit(static(3)), want: []string{fixed},
			has: details{Values: []string{"1 3 0 1"}}, wording: bundletest.InSummary},
		{name: "more than it should have", world: edited().node("a", "y").node("a", "z").edit(static(2)), want: []string{fixed}, has: details{Values: []string{"1", "2"}},
			wording: bundletest.InRemedies | bundletest.InSummary},
		{name: "one awaits its replacement", world: edited().node("a", "y", chosen).edit(static(1)), want: []string{fixed}, has: details{Values: []string{"0 1"}},
			wording: bundletest.InArithmetic | bundletest.InSummary},
		{name: "another pool's", world: edited().pool("b", static(1)).node("b", "y")},
		{name: "1.11", world: edited().edit(static(1)), version: "1.11.0", want: []string{fixed}},
		{name: "1.6 has none", world: edited().edit(static(1)), version: "1.6.4"},
	}, "a", report.StaticNodePool)
	found, _ := ruleCase{pool: "a", world: func() *world { w := edited().edit(static(2)); w.Claims = nil; return w }()}.answer(t, report.StaticNodePool)
	checkDetails(t, found, details{Evidence: []string{"spec.replicas=2"}}, values("0"))
}

func TestPolicyWhenEmpty(t *testing.T) {
	const ofNode, ofPool = "policy-when-empty@x proven", "policy-when-empty@a proven"
	whenEmpty := func(p *karpenter.NodePool) { p.Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty }
	cheap := func(p *corev1.Pod) {
		p.Annotations = map[string]string{"controller.kubernetes.io/pod-deletion-cost": "-134217728"}
	}
	cases := []ruleCase{
		{name: "a pod", world: one().edit(whenEmpty), want: []string{ofNode},
			has: details{Values: []string{"x", "consolidationPolicy WhenEmpty", "1 shop/p"}, Evidence: []string{"spec.nodeName=x"}}, wording: bundletest.InEvidence | bundletest.InSummary},
		{name: "another policy", world: one()},
		{name: "no policy is another", world: one().edit(func(p *karpenter.NodePool) { p.Spec.Disruption.ConsolidationPolicy = "" })},
		{name: "no pod", world: edited().edit(whenEmpty)},
		{name: "of a DaemonSet", world: one(owned("apps/v1", "DaemonSet")).edit(whenEmpty)},
		{name: "of the kubelet", world: one(owned("v1", "Node")).edit(whenEmpty)},
		{name: "over", world: one(phase(corev1.PodSucceeded)).edit(whenEmpty)},
		{name: "terminating", world: one(terminating(time.Second)).edit(whenEmpty)},
		{name: "terminating, of a StatefulSet", world: one(terminating(time.Second), owned("apps/v1", "StatefulSet")).edit(whenEmpty), want: []string{ofNode}},
		{name: "an orphan", world: one(orphan).edit(whenEmpty), want: []string{ofNode}},
		{name: "of no cost", world: one(cheap).edit(whenEmpty)},
		{name: "of no cost, before costs counted", world: one(cheap).edit(whenEmpty), version: "1.13.0", want: []string{ofNode}},
		{name: "Never comes first", world: one().edit(whenEmpty).edit(never)},
		{name: "a static pool", world: one().edit(whenEmpty).edit(static(1))},
		{name: "going", world: newWorld().pool("a", whenEmpty).node("a", "x", chosen).pod("x", "p")},
		{name: "of nobody", world: newWorld().pool("a", whenEmpty).node("", "x").pod("x", "p")},
		{name: "Karpenter's word", world: one().edit(whenEmpty).event("Node", "x", "Unconsolidatable", `NodePool "a" has consolidation policy WhenEmpty, but node is not empty`, time.Minute), want: []string{ofNode},
			has: details{Values: []string{"1m"}}},
		{name: "its word before 1.14", world: one().edit(whenEmpty).event("Node", "x", "Unconsolidatable", `NodePool "a" has non-empty consolidation disabled`, time.Minute), version: "1.11.0", want: []string{ofNode},
			has: details{Values: []string{"1m"}}},
		{name: "pods that nobody collected", world: func() *world { w := one().edit(whenEmpty); w.Pods = nil; return w }(), gap: "cluster/pods.json"},
	}
	checkRules(t, cases, report.PolicyWhenEmpty)
	for i := range cases {
		cases[i].pool = "a"
		if len(cases[i].want) > 0 {
			cases[i].want, cases[i].has, cases[i].wording = []string{ofPool}, values("1 1 x"), 0
		}
	}
	t.Run("pool", func(t *testing.T) { checkRules(t, cases, report.PolicyWhenEmpty) })
}

// deletedFor has the NodeClaim been deleted for a time.
func deletedFor(ago time.Duration) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(_ *corev1.Node, c *karpenter.NodeClaim) { c.DeletionTimestamp = ptr(metav1.NewTime(now.Add(-ago))) }
}
