package facts

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ScaledPeriod returns the kernel log line, if any, which says that the kernel doubled a CFS period and quota to the values in
// cpuMax. The kernel does that when its period timer cannot keep up.
func (n *Node) ScaledPeriod(cpuMax cgroup.CPUMax) (report.Evidence, bool) {
	if cpuMax.Max || cpuMax.Period == cgroup.DefaultPeriodUsec {
		return report.Evidence{}, false
	}
	log, err := n.KernelLog()
	if err != nil {
		return report.Evidence{}, false
	}
	for _, note := range slices.Backward(log.Notes) {
		if period, quota, ok := note.ScaledPeriod(); ok && period == cpuMax.Period && quota == cpuMax.Quota {
			e := report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("line %d", note.Line), Value: check.Clip(note.Text),
				Means: "the kernel doubled the period and the quota, so cpu.max differs from what the kubelet set; the limit in CPUs is unchanged"}
			if note.Time.HasWall {
				e.At = metav1.NewTime(note.Time.Wall)
			}
			return e, true
		}
	}
	return report.Evidence{}, false
}

// ClaimsCount reports whether the pod's DRA resource claims may add to its CPU and memory. The plugin does not count those
// amounts.
func (p *Pod) ClaimsCount() bool {
	return len(p.Object.Spec.ResourceClaims) > 0 && p.Gate("DRANodeAllocatableResources")
}

// ResourceViews are the resources that a cgroup file may reflect: those in the spec, those that the kubelet admitted, and those that the
// runtime reports. They differ during an in-place resize.
var ResourceViews = []cgroup.Resources{cgroup.Desired, cgroup.Allocated, cgroup.Actuated}

// PodWants returns the acceptable values of each file in the pod's cgroup.
func (p *Pod) PodWants() []cgroup.FileValues { return slices.Clone(expectedPodCgroup(p)) }

var expectedPodCgroup = MemoizePerPod((*Pod).computeExpectedPodCgroup)

// computeExpectedPodCgroup merges the pod's cgroup values for all stages of an in-place resize and all variants of the kubelet's settings.
func (p *Pod) computeExpectedPodCgroup() []cgroup.FileValues {
	var out []cgroup.FileValues
	for _, view := range ResourceViews {
		for _, s := range p.QuotaViews() {
			out = MergeFileValues(out, cgroup.PodValues(p.Object, view, s))
		}
	}
	return out
}

// ContainerWants returns the acceptable values of each file in the named container's cgroup.
func (p *Pod) ContainerWants(name string) []cgroup.FileValues {
	var out []cgroup.FileValues
	for _, view := range ResourceViews {
		for _, s := range p.QuotaViews() {
			if values, err := cgroup.ContainerValues(p.Object, name, view, s); err == nil {
				out = MergeFileValues(out, values)
			}
		}
	}
	return out
}

// QuotaViews returns the variants of the node's settings under which a cgroup file counts as correct. They differ in the page size, and in
// whether a container with exclusive CPUs has a CFS quota. Such a leftover quota is accepted here because cpu-quota-on-exclusive-cpus
// reports it separately.
func (p *Pod) QuotaViews() []cgroup.Settings {
	withoutQuota := p.Settings(p.UID)
	withQuota := withoutQuota
	withQuota.Exclusive = nil // if no container counts as exclusive, each one gets a quota
	if _, known := p.CPUCheckpoint(); !known {
		// Without the checkpoint, any container that qualifies for exclusive CPUs may have no quota.
		withoutQuota.Exclusive = func(name string) bool {
			exclusiveCPUs, _ := alloc.GuaranteedCPUs(p.Object, name, p.Rules)
			return exclusiveCPUs > 0
		}
	}
	variants := []cgroup.Settings{withoutQuota, withQuota}
	if arch := p.architecture(); arch == "arm64" || arch == "ppc64le" {
		// On these architectures the kernel may round limits to pages of 16Ki or 64Ki.
		for _, settings := range []cgroup.Settings{withoutQuota, withQuota} {
			for _, pageSize := range []int64{16 << 10, 64 << 10} {
				settings.PageSize = pageSize
				variants = append(variants, settings)
			}
		}
	}
	return variants
}

// MergeFileValues adds the accepted values of each cgroup file in b to those in a, and returns the updated a.
func MergeFileValues(a, b []cgroup.FileValues) []cgroup.FileValues {
	for _, f := range b {
		i := slices.IndexFunc(a, func(fileValues cgroup.FileValues) bool { return fileValues.File == f.File })
		if i < 0 {
			a = append(a, f)
			continue
		}
		for _, v := range f.Accept {
			if !slices.ContainsFunc(a[i].Accept, func(value cgroup.Value) bool { return value.Text == v.Text }) {
				a[i].Accept = append(slices.Clip(a[i].Accept), v)
			}
		}
	}
	return a
}

// KubepodsWants returns the expected values of the kubepods cgroup's files, from the kubelet's configuration and the node's
// capacity.
func (n *Node) KubepodsWants() []cgroup.FileValues {
	capacity := n.Object.Status.Capacity
	res := cgroup.NodeResources{
		CPUCapacity: capacity.Cpu().MilliValue(),
		EnforcePods: slices.Contains(n.Config.EnforceNodeAllocatable, "pods"),
	}
	// A reservation that cannot be read leaves kubepods' values unknown.
	reserved, err := n.Config.Reservation(capacity, n.Rules.Minor)
	if err != nil {
		n.Gaps.AddText("nodes/"+n.Name+"/configz.json", err.Error(), "what the limits of all pods should be", "")
		return nil
	}
	cpu := reserved[corev1.ResourceCPU]
	res.CPUReserved = cpu.Quantity.MilliValue()
	return cgroup.NodeValues(res, nil, cgroup.Desired, n.Settings("")).Kubepods
}
