package supply_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

func TestInstanceRequirementsRuleOutAPool(t *testing.T) {
	const aws = "karpenter.k8s.aws/instance-"
	const gpu = "nvidia.com/gpu"
	for _, test := range []struct {
		key, operator, values, resource, amount string
		mayAdd                                  bool
	}{
		{aws + "cpu", "In", `"2", "4"`, "cpu", "4", false},
		{aws + "cpu", "In", `"2", "4"`, "cpu", "3", true},
		{aws + "cpu", "Lt", `"5"`, "cpu", "4500m", false},
		{aws + "cpu", "Gt", `"2"`, "cpu", "64", true},
		{aws + "memory", "Lt", `"8193"`, "memory", "8Gi", false},
		{aws + "size", "In", "medium, large", "cpu", "3", false},
		{aws + "size", "In", "large, metal", "cpu", "3", true},
		{aws + "size", "NotIn", "large", "cpu", "3", true},
		{corev1.LabelInstanceTypeStable, "In", "t3.medium, m6i.large", "cpu", "3", false},
		{corev1.LabelInstanceTypeStable, "In", "c6i.xlarge, m6i.xlarge", "memory", "20Gi", false},
		{corev1.LabelInstanceTypeStable, "In", "c6i.xlarge, r6i.xlarge", "memory", "20Gi", true},
		{corev1.LabelInstanceTypeStable, "In", "unheard-of", "cpu", "64", true},
		{corev1.LabelInstanceTypeStable, "In", "m6i.large", gpu, "1", false},
		{aws + "category", "In", "c, m", gpu, "1", false},
		{aws + "category", "In", "c, g", gpu, "1", true},
		{aws + "family", "In", "m7i-flex", gpu, "1", false},
		{aws + "gpu-count", "DoesNotExist", "", gpu, "1", false},
		{"karpenter.azure.com/sku-family", "In", "D", gpu, "1", false},
	} {
		pool := &karpenter.NodePool{}
		spec := fmt.Sprintf("{template: {spec: {requirements: [{key: %s, operator: %s, values: [%s]}]}}}", test.key, test.operator, test.values)
		if err := yaml.Unmarshal([]byte(spec), &pool.Spec); err != nil {
			t.Fatal(err)
		}
		container := corev1.Container{Resources: corev1.ResourceRequirements{Requests: bundletest.Amounts(test.resource, test.amount)}}
		growth := supply.Growth{Pools: map[string]*karpenter.NodePool{"other": pool}}
		if got := growth.MayAdd(&corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{container}}}); got != test.mayAdd {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
