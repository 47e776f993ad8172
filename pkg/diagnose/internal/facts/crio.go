package facts

import (
	"slices"
	"strings"
)

// CRI-O overrides the kubelet's cpuset, CPU weight and CFS quota for pods with certain annotations.

func (p *Pod) onCRIO() bool {
	return p.Node.Object != nil && strings.HasPrefix(p.Node.Object.Status.NodeInfo.ContainerRuntimeVersion, "cri-o://")
}

// Partitioned reports whether OpenShift's workload partitioning applies to the pod: CRI-O then runs it on the reserved CPUs,
// with the CPU weight and quota from an annotation. Admission adds that annotation only where partitioning is enabled.
func (p *Pod) Partitioned() bool {
	var targeted, rewritten bool
	for key := range p.Object.Annotations {
		targeted = targeted || strings.HasPrefix(key, "target.workload.openshift.io/")
		rewritten = rewritten || strings.HasPrefix(key, "resources.workload.openshift.io/")
	}
	return targeted && rewritten && p.onCRIO()
}

// HasSharedCPUs reports whether CRI-O adds its shared CPUs to a container's exclusive ones, and raises the quota to match.
func (p *Pod) HasSharedCPUs(container string) bool {
	return p.Object.Annotations["cpu-shared.crio.io/"+container] == "enable" && p.onCRIO()
}

// SetByCRIO reports whether the pod's annotations make CRI-O override a cgroup file, cpu.weight or cpu.max.
func (p *Pod) SetByCRIO(file string) bool {
	switch file {
	case "cpu.weight":
		return p.Partitioned()
	case "cpu.max":
		quota := p.Object.Annotations["cpu-quota.crio.io"]
		quotaDisabled := (quota == "disable" || quota == "true") && p.onCRIO()
		return p.Partitioned() || quotaDisabled || slices.ContainsFunc(ContainerNames(p.Object), p.HasSharedCPUs)
	}
	return false
}
