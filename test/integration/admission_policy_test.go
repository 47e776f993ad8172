package main

import (
	"context"
	"strings"
	"testing"
	"time"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// addPolicy denies what fails an expression, in the namespaces that have the label.
func addPolicy(t *testing.T, c *cluster, label, group, resources, expression string) {
	t.Helper()
	rule := registrationv1.RuleWithOperations{Operations: []registrationv1.OperationType{registrationv1.Create},
		APIGroups: []string{group}, APIVersions: []string{"v1"}, Resources: strings.Split(resources, ",")}
	if group != "" {
		rule.Operations = append(rule.Operations, registrationv1.Update)
	}
	name := metav1.ObjectMeta{Name: label}
	api := c.admin.AdmissionregistrationV1()
	_, err := api.ValidatingAdmissionPolicies().Create(t.Context(), &registrationv1.ValidatingAdmissionPolicy{ObjectMeta: name, Spec: registrationv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &registrationv1.MatchResources{ResourceRules: []registrationv1.NamedRuleWithOperations{{RuleWithOperations: rule}}, NamespaceSelector: withLabel(label)},
		Validations:      []registrationv1.Validation{{Expression: expression, Message: "memory is against the rules"}},
	}}, metav1.CreateOptions{})
	noError(t, err)
	_, err = api.ValidatingAdmissionPolicyBindings().Create(t.Context(), &registrationv1.ValidatingAdmissionPolicyBinding{ObjectMeta: name,
		Spec: registrationv1.ValidatingAdmissionPolicyBindingSpec{PolicyName: label, ValidationActions: []registrationv1.ValidationAction{registrationv1.Deny}}}, metav1.CreateOptions{})
	noError(t, err)
}

func withLabel(label string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: label, Operator: metav1.LabelSelectorOpExists}}}
}

// awaitDenial waits until the API server has loaded a policy that denies a memory limit.
func awaitDenial(t *testing.T, c *cluster, namespace, limit string) {
	t.Helper()
	pod := &corev1.Pod{Name: "probe", Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app",
		Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{"memory": resource.MustParse(limit)}}}}}}
	noError(t, wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		_, err := c.admin.CoreV1().Pods(namespace).Create(ctx, pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && strings.Contains(err.Error(), "ValidatingAdmissionPolicy"), nil
	}))
}
