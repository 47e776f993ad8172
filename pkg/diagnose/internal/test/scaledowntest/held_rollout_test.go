package scaledowntest

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// pausedSpread has a paused Deployment whose spread keeps one small pod on each of three nodes. image is that of its template.
func pausedSpread(image string) *world {
	labels := map[string]string{"app": "web"}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	w := newWorld().pool("a")
	for i := range 3 {
		name := fmt.Sprint("n", i)
		w.node("a", name).pod(name, fmt.Sprint("web-5d8f7c9b6-", i), ownedBy("ReplicaSet", "web-5d8f7c9b6"), func(p *corev1.Pod) {
			p.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5d8f7c9b6"
			p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
				{MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selector}}
		})
	}
	d := newDeployment("web")
	spec := w.Pods[0].Spec.DeepCopy()
	spec.NodeName = ""
	spec.Containers[0].Image = image
	d.Spec = appsv1.DeploymentSpec{Replicas: new(int32(3)), Selector: selector, Paused: true,
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: *spec}}
	w.Deployments = append(w.Deployments, d)
	return w
}

func TestPausedDeploymentIsResumedUnlessItHoldsBackAChange(t *testing.T) {
	for image, resumes := range map[string]bool{"app": true, "app:untested": false} {
		w := pausedSpread(image)
		r := w.explain(t, "n0")
		commands := firstFix(t, r.Findings, report.TopologySpreadFloor).Command
		for _, step := range w.plan(t).Plan.Steps {
			commands += step.Command
		}
		if strings.Contains(commands, "rollout resume") != resumes || (len(fixCheck(r).Frees) > 0) != resumes {
			t.Errorf("template with image %s: commands %q, check %+v", image, commands, fixCheck(r))
		}
	}
}

// A snapshot keeps no annotations or variables of a template, so only the status shows that the template has changed.
func TestPausedDeploymentWithAnUnseenChangeIsNotResumed(t *testing.T) {
	w := pausedSpread("app")
	w.Deployments[0].Generation = 2
	w.Deployments[0].Status = appsv1.DeploymentStatus{ObservedGeneration: 2, Replicas: 3, UpdatedReplicas: 0}
	if fix := firstFix(t, w.explain(t, "n0").Findings, report.TopologySpreadFloor); strings.Contains(fix.Command, "rollout resume") {
		t.Errorf("the command releases the held change: %s", fix.Command)
	}
}
