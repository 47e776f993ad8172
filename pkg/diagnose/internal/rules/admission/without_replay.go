package admission

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withoutReplay returns the fixes for a request of partial cores. rounded are those with whole cores, which the Topology Manager may still
// reject. Unless the kubelet can be replayed, they follow a fix that takes no exclusive CPUs, or else the run that gets the node's files.
func (p *podView) withoutReplay(code report.Code, threadsPerCore int64, rounded []check.Remedy) []check.Remedy {
	if _, err := p.managers.ReplayInput(); err == nil {
		return rounded
	}
	first, found := p.sharedInitFix(threadsPerCore)
	if policy := p.Config.TopologyManagerPolicy; !found && (p.ConfigErr != nil || policy == "restricted" || policy == "single-numa-node") {
		first, found = p.readNodeFilesStep(code)
	}
	if !found {
		return rounded
	}
	for i := range rounded {
		rounded[i].Alternative = true
		rounded[i].Summary += " The kubelet was not replayed, and may reject that too."
	}
	return append([]check.Remedy{first}, rounded...)
}

// sharedInitFix returns a fix that moves the init containers with partial cores to the shared pool. The kubelet then places only the other
// containers, which keep their exclusive CPUs. It returns false if one of those has a partial core too.
func (p *podView) sharedInitFix(threadsPerCore int64) (check.Remedy, bool) {
	var parts []check.Remedy
	var sizes []string
	for _, container := range p.Containers() {
		request := container.Resources.Requests.Cpu()
		if !alloc.IsWhole(*request) || request.Value()%max(threadsPerCore, 1) == 0 {
			continue
		}
		if !container.RunsToCompletion() {
			return check.Remedy{}, false
		}
		fraction := milliQuantity(request.MilliValue() - 1)
		cpus := corev1.ResourceList{corev1.ResourceCPU: fraction}
		parts = append(parts, fix.Recreate(p.Pod, container.Name, "", cpus, cpus))
		sizes = append(sizes, fmt.Sprintf("%s CPU in init container %s", &fraction, container.Name))
	}
	if len(parts) == 0 {
		return check.Remedy{}, false
	}
	return forAllReplicas(fix.RecreateTogether(parts, "Request "+check.Join(sizes)+". A fraction needs no exclusive CPUs.")), true
}
