package scaledowntest

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func explainX(t *testing.T, w *world) report.Report {
	t.Helper()
	r, err := diagnose.Node(w.open(t), "x", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestStatePassesUntilItsUsualTime(t *testing.T) {
	at := func(ago time.Duration) metav1.Time { return metav1.NewTime(now.Add(-ago)) }
	for _, tc := range []struct {
		code  report.Code
		usual time.Duration
		world func(ago time.Duration) *world
	}{
		{report.NodeClaimNotInitialized, 5 * time.Minute, func(ago time.Duration) *world {
			return newWorld().pool("a").node("a", "x", func(n *corev1.Node, _ *karpenter.NodeClaim) {
				n.CreationTimestamp = at(ago)
				delete(n.Labels, karpenter.InitializedLabel)
			})
		}},
		{report.NodeCordoned, 10 * time.Minute, func(ago time.Duration) *world {
			return newWorld().pool("a").node("a", "x", func(n *corev1.Node, _ *karpenter.NodeClaim) {
				n.Spec.Unschedulable = true
				n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule, TimeAdded: new(at(ago))}}
			})
		}},
		{report.PodDoNotDisrupt, 10 * time.Minute, func(ago time.Duration) *world {
			return one(protected("true"), owned("batch/v1", "Job"), func(p *corev1.Pod) { p.CreationTimestamp = at(ago) })
		}},
		{report.PDBBlocks, 10 * time.Minute, func(ago time.Duration) *world { return one().pdb("web", inRollout(ago)) }},
	} {
		for ago, passes := range map[time.Duration]bool{tc.usual - time.Second: true, tc.usual: false} {
			found := explainX(t, tc.world(ago)).Findings
			i := slices.IndexFunc(found, func(f report.Finding) bool { return f.Code == tc.code })
			if i < 0 || found[i].Passing != passes || (found[i].Severity == report.Info) != passes {
				t.Errorf("%s after %s: passing should be %t in %v", tc.code, ago, passes, spelled(found))
			}
		}
	}
}

// inRollout: one of four pods has been missing for some time.
func inRollout(ago time.Duration) func(*policyv1.PodDisruptionBudget) {
	return func(b *policyv1.PodDisruptionBudget) {
		b.Status.ExpectedPods = 4
		b.Status.Conditions = []metav1.Condition{{Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse,
			Reason: policyv1.InsufficientPodsReason, LastTransitionTime: metav1.NewTime(now.Add(-ago))}}
	}
}

func TestCrashingPodIsNoRollout(t *testing.T) {
	w := one().pod("x", "q", unready, func(p *corev1.Pod) {
		p.CreationTimestamp = metav1.NewTime(now.Add(-time.Minute))
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", RestartCount: 2}}
	}).pdb("web", inRollout(time.Minute))
	for _, f := range explainX(t, w).Findings {
		if f.Code == report.PDBBlocks && !f.Passing {
			return
		}
	}
	t.Error("no lasting pdb-blocks")
}

func TestEventHasItsAgeUnlessContradicted(t *testing.T) {
	w := one(protected("true")).event("Node", "x", "DisruptionBlocked", "Node isn't initialized", time.Minute)
	if status := explainX(t, w).Answer.Status; status != "" {
		t.Errorf("an initialized node has the status %q", status)
	}
	w.event("Node", "x", "DisruptionBlocked", `Pod has "karpenter.sh/do-not-disrupt" annotation (Pod=shop/p)`, 7*time.Minute)
	if status := explainX(t, w).Answer.Status; !strings.Contains(status, "do-not-disrupt") || !strings.Contains(status, "7 min") {
		t.Errorf("status %q, want the annotation and its age", status)
	}
}

// Nodes and NodeClaims are two lists. A node can register between them, and its Node is deleted before its NodeClaim.
func TestNodeClaimWithoutItsNodeIsNoStuckLaunch(t *testing.T) {
	for _, c := range []struct {
		condition               string
		age                     time.Duration
		deleted, partial, stuck bool
	}{
		{condition: karpenter.ConditionRegistered, age: 30 * time.Second},
		{condition: karpenter.ConditionInitialized, age: 30 * time.Second},
		{condition: karpenter.ConditionRegistered, age: 30 * time.Second, deleted: true},
		{condition: karpenter.ConditionInitialized, age: 30 * time.Second, partial: true},
		{condition: karpenter.ConditionRegistered, age: time.Hour, stuck: true},
	} {
		w := one().node("a", "new", func(_ *corev1.Node, claim *karpenter.NodeClaim) {
			claim.CreationTimestamp = metav1.NewTime(now.Add(-c.age))
			claim.Status.Conditions = []metav1.Condition{{Type: karpenter.ConditionLaunched, Status: metav1.ConditionTrue},
				{Type: c.condition, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(now)}}
			if c.deleted {
				claim.DeletionTimestamp = new(metav1.NewTime(now))
			}
		})
		w.Nodes = w.Nodes[:len(w.Nodes)-1]
		w.event("Node", "x", "DisruptionBlocked", "Not all pods would schedule, shop/p => would schedule against uninitialized nodeclaim/"+w.Claims[len(w.Claims)-1].Name, 10*time.Second)
		if c.partial { // as in a scan
			w.files["gaps.json"] = `[{"path":"cluster/nodes.json","reason":"Refused"}]`
		}
		found := explainX(t, w).Findings
		if blamed := slices.ContainsFunc(found, func(f report.Finding) bool { return f.Code == report.PodsFitNowhere }); blamed != c.stuck {
			t.Errorf("%+v: %v", c, spelled(found))
		}
	}
}
