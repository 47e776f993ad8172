package facts

import (
	"slices"
	"strings"
)

// CRI-O overrides the kubelet's cpuset, CPU weight and CFS quota for pods with certain annotations.

func (c *Pod) onCRIO() bool {
	return c.Node.Object != nil && strings.HasPrefix(c.Node.Object.Status.NodeInfo.ContainerRuntimeVersion, "cri-o://")
}

// Partitioned reports whether OpenShift's workload partitioning applies to the pod: CRI-O then runs it on the reserved CPUs,
// with the CPU weight and quota from an annotation. Admission adds that annotation only where partitioning is enabled.
func (c *Pod) Partitioned() bool {
	var targeted, rewritten bool
	for key := range c.Object.Annotations {
		targeted = targeted || strings.HasPrefix(key, "target.workload.openshift.io/")
		rewritten = rewritten || strings.HasPrefix(key, "resources.workload.openshift.io/")
	}
	return targeted && rewritten && c.onCRIO()
}

// HasSharedCPUs reports whether CRI-O adds its shared CPUs to a container's exclusive ones, and raises the quota to match.
func (c *Pod) HasSharedCPUs(container string) bool {
	return c.Object.Annotations["cpu-shared.crio.io/"+container] == "enable" && c.onCRIO()
}

// SetByCRIO reports whether the pod's annotations make CRI-O override a cgroup file, cpu.weight or cpu.max.
func (c *Pod) SetByCRIO(file string) bool {
	switch file {
	case "cpu.weight":
		return c.Partitioned()
	case "cpu.max":
		quota := c.Object.Annotations["cpu-quota.crio.io"]
		quotaDisabled := (quota == "disable" || quota == "true") && c.onCRIO()
		return c.Partitioned() || quotaDisabled || slices.ContainsFunc(ContainerNames(c.Object), c.HasSharedCPUs)
	}
	return false
}
