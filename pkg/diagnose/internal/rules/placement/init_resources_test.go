package placement

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestInitContainersGetTheAppsAmounts(t *testing.T) {
	bare := corev1.Container{Name: "config"}
	sized := func(requests, limits corev1.ResourceList) corev1.Container {
		return corev1.Container{Name: "migrate", Resources: corev1.ResourceRequirements{Requests: requests, Limits: limits}}
	}
	gibibyte := bundletest.Amounts("memory", "1Gi")
	for name, c := range map[string]struct {
		cpus  string
		inits []corev1.Container
		// want has the new limits, and is empty for advice without amounts.
		want  string
		warns bool
	}{
		"no resources":            {"2", []corev1.Container{bare}, "2/64Mi", true},
		"a larger request stays":  {"2", []corev1.Container{bare, sized(gibibyte, nil)}, "2/64Mi 2/1Gi", true},
		"a memory limit":          {"2", []corev1.Container{sized(gibibyte, gibibyte)}, "2/1Gi", false},
		"one with both limits":    {"2", []corev1.Container{bare, sized(bundletest.Amounts("cpu", "100m"), bundletest.Amounts("cpu", "500m", "memory", "8Mi"))}, "2/64Mi 500m/8Mi", true},
		"too few cores for both":  {"8", []corev1.Container{bare}, "7900m/64Mi", true},
		"an app on half a core":   {"3", []corev1.Container{bare}, "", false},
		"beside a native sidecar": {"2", []corev1.Container{bare, {Name: "logs", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}}, "", false},
		"an injected container":   {"2", []corev1.Container{{Name: "vault-agent-init"}}, "", false},
	} {
		pod := bundletest.GuaranteedPod("a", 1, c.cpus)
		pod.Annotations = map[string]string{"vault.hashicorp.com/agent-inject": "true"}
		pod.Spec.InitContainers = c.inits
		pod.Status.QOSClass = corev1.PodQOSBurstable
		config := map[string]any{"reservedSystemCPUs": "0-1", "cpuManagerPolicyOptions": map[string]string{"full-pcpus-only": "true"}}
		b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 16, 16), config, "0-15", nil, pod)(t)
		r := found(t, b, report.SidecarBreaksGuaranteed).Remedies[0]
		var limits []string
		if resized, resizes := fix.PodWithNewResources(r); resizes {
			for _, container := range resized.Spec.InitContainers {
				limits = append(limits, fmt.Sprintf("%s/%s", container.Resources.Limits.Cpu(), container.Resources.Limits.Memory()))
			}
		}
		if got := strings.Join(limits, " "); got != c.want || len(r.Steps.Edits()) != min(len(limits), 1) {
			t.Errorf("%s: got %q in %d edits, want %q", name, got, len(r.Steps.Edits()), c.want)
		}
		if warns := strings.Contains(r.Cautions.String(), "OOMKilled"); warns != c.warns {
			t.Errorf("%s: got the warning %q", name, r.Cautions)
		}
	}
}
