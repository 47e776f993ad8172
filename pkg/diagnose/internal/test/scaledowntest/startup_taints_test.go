package scaledowntest

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// threeLaunches has a pod that was nominated to three new nodes, one after the other, and that runs on the one named.
func threeLaunches(node string) *world {
	w := newWorld().pool("a")
	for i, name := range []string{"x", "y", "z"} {
		age := 20*time.Minute - time.Duration(i)*40*time.Second
		w.node("a", name, launchedAgo(age), func(_ *corev1.Node, claim *karpenter.NodeClaim) {
			claim.Condition(karpenter.ConditionLaunched).LastTransitionTime = metav1.NewTime(now.Add(-age))
			claim.Condition(karpenter.ConditionRegistered).LastTransitionTime = metav1.NewTime(now.Add(30*time.Second - age))
		})
		w.event("Pod", "p", "Nominated", "Pod should schedule on: nodeclaim/"+name+"-claim", age)
		w.Events[i].InvolvedObject.Namespace = "shop"
	}
	if node != "" {
		w.pod(node, "p")
	}
	return w
}

func TestRedundantLaunches(t *testing.T) {
	declared := threeLaunches("x")
	declared.Pools[0].Spec.Template.Spec.StartupTaints = []corev1.Taint{{Key: "agent", Effect: corev1.TaintEffectNoSchedule}}
	together := threeLaunches("x")
	for i := range together.Claims {
		together.Claims[i].Condition(karpenter.ConditionLaunched).LastTransitionTime = together.Claims[0].CreationTimestamp
	}
	want := []string{"startup-taint-undeclared@a possible"}
	checkRules(t, []ruleCase{
		{name: "the pod runs on its first node", world: threeLaunches("x"), pool: "a", want: want, has: details{Reasons: []report.Reason{"RedundantLaunches"}}},
		{name: "the pod is gone", world: threeLaunches(""), pool: "a", want: want},
		{name: "the pod needed its last node", world: threeLaunches("z"), pool: "a"},
		{name: "another pod needed one", world: threeLaunches("x").pod("y", "q"), pool: "a"},
		{name: "launched together", world: together, pool: "a"},
		{name: "declared since", world: declared, pool: "a"},
	}, report.StartupTaintUndeclared)
}

func TestAgentOfAStartupTaint(t *testing.T) {
	startup := corev1.Taint{Key: "efs.csi.aws.com/agent-not-ready", Effect: corev1.TaintEffectNoExecute}
	own := corev1.Taint{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}
	byName := corev1.PodSpec{Tolerations: []corev1.Toleration{{Key: startup.Key, Operator: corev1.TolerationOpExists}}}
	forWindows := corev1.PodSpec{Tolerations: byName.Tolerations, NodeSelector: map[string]string{corev1.LabelOSStable: "windows"}}
	for name, test := range map[string]struct {
		sets map[string]corev1.PodSpec
		// edited is the DaemonSet that the fix patches.
		edited string
	}{
		"it tolerates the taint by name":  {map[string]corev1.PodSpec{"storage": byName, "logs": {}}, "storage"},
		"the one that is named after it":  {map[string]corev1.PodSpec{"efs-csi-node": byName, "logs": byName, "ebs-csi-node": {}}, "efs-csi-node"},
		"not the one for other nodes":     {map[string]corev1.PodSpec{"efs-win": forWindows, "efs-csi-node": byName}, "efs-csi-node"},
		"a selector needs a decision":     {map[string]corev1.PodSpec{"efs-csi-node": forWindows}, ""},
		"nothing links any to that taint": {map[string]corev1.PodSpec{"ebs-csi-node": {}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld().pool("a").node("a", "x", func(node *corev1.Node, claim *karpenter.NodeClaim) {
				node.Spec.Taints = []corev1.Taint{own, startup}
				delete(node.Labels, karpenter.InitializedLabel)
				claim.Spec.StartupTaints = []corev1.Taint{startup}
				claim.Condition(karpenter.ConditionInitialized).Status = metav1.ConditionUnknown
			})
			for name, spec := range test.sets {
				spec.Containers = []corev1.Container{{Name: "agent", Image: "agent"}}
				w.DaemonSets = append(w.DaemonSets, appsv1.DaemonSet{APIVersion: "apps/v1", Kind: "DaemonSet",
					Namespace: "kube-system", Name: name, Spec: appsv1.DaemonSetSpec{Template: corev1.PodTemplateSpec{Spec: spec}}})
			}
			answer := answerAboutPool(t, w)
			edited := ""
			for _, edit := range answer.Fix.Edits {
				edited += edit.Name
			}
			if answer.Code != report.NodeClaimNotInitialized || edited != test.edited {
				t.Errorf("got %s with an edit of %q, want one of %q", answer.Code, edited, test.edited)
			}
		})
	}
}
