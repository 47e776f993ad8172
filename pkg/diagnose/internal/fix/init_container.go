package fix

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ReuseInitCPUs lets the app container reuse the init container's exclusive CPUs. A single init container that requests
// fewer CPUs than the first app container is raised to the same number.
func ReuseInitCPUs(h managers.InitHold) []check.Remedy {
	const effect = "With the same request or the same cores, the app container reuses all the init container's CPUs. A fractional request allocates none."
	if spec := h.Pod.Object.Spec; len(h.Names) == 1 && len(spec.Containers) > 0 {
		app := spec.Containers[0].Resources.Requests[corev1.ResourceCPU]
		for i := range spec.InitContainers {
			if k := &spec.InitContainers[i]; k.Name == h.Names[0] && k.Resources.Requests.Cpu().Cmp(app) < 0 && app.MilliValue()%1000 == 0 {
				cpus := corev1.ResourceList{corev1.ResourceCPU: app}
				r := Recreate(h.Pod, k.Name, fmt.Sprintf("Set init container %s of %s to %s CPUs, the same as the app container, which then reuses them.", k.Name, h.Pod.Object.Name, app.String()), cpus, cpus)
				r.Effect = effect
				return []check.Remedy{r}
			}
		}
	}
	return check.Remedy{Summary: "Give the init container the same CPU request as the first app container.", Effect: effect,
		Cautions: report.Warn(report.CautionNote, "A fractional request keeps the pod Guaranteed as long as requests equal limits.")}.WithInstead("Give the init container a fractional request of CPU.")
}
