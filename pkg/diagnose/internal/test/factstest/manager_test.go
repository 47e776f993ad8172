package factstest

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestMarkersCountOnWorkloadAndPod(t *testing.T) {
	for marker, tool := range map[string]string{
		"labels: {app.kubernetes.io/managed-by: Helm}":                 "Helm",
		"labels: {heritage: Tiller}":                                   "Helm",
		"labels: {helm.sh/chart: web-1.0}":                             "Helm",
		"annotations: {meta.helm.sh/release-name: web}":                "Helm",
		"labels: {argocd.argoproj.io/instance: a, helm.sh/chart: web}": "Argo CD",
		"labels: {kustomize.toolkit.fluxcd.io/name: web}":              "Flux",
		"labels: {app.kubernetes.io/managed-by: kustomize}":            "",
		"labels: {app: web}":                                           "",
	} {
		meta := decoded[metav1.ObjectMeta](t, marker)
		for i, m := range []facts.Manager{facts.ManagerOf(meta, &corev1.Pod{}), facts.ManagerOf(nil, &corev1.Pod{ObjectMeta: *meta})} {
			tool := tool
			if workloadWasRead := i == 0; workloadWasRead && tool == facts.Helm && len(meta.Annotations) == 0 {
				tool = facts.Rendered // a release annotates its objects, but not their pods
			}
			if managed := tool != ""; m.Tool != tool || m.Warning("web").Has(report.CautionReverted) != managed || (m.Source("web") != "") != managed {
				t.Errorf("%s: got %+v, want %q", marker, m, tool)
			}
		}
	}
}

func TestRabbitMQOperatorDoesNotManageItself(t *testing.T) {
	for component, managed := range map[string]bool{"rabbitmq": true, "rabbitmq-operator": false} {
		meta := &metav1.ObjectMeta{Labels: map[string]string{"app.kubernetes.io/part-of": "rabbitmq", "app.kubernetes.io/component": component}}
		if m := facts.ManagerOf(meta, &corev1.Pod{}); m.Operator != managed {
			t.Errorf("%s: got %+v, want an operator: %t", component, m, managed)
		}
	}
}

func decoded[T any](t *testing.T, text string) *T {
	t.Helper()
	var out T
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return &out
}
