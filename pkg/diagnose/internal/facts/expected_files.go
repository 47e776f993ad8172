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

// ScaledPeriod is the kernel's word that it has doubled a period and quota to
// these values, because its timer could not keep up with the period.
func (n *Node) ScaledPeriod(now cgroup.CPUMax) (report.Evidence, bool) {
	if now.Max || now.Period == cgroup.DefaultPeriodUsec {
		return report.Evidence{}, false
	}
	log, err := n.KernelLog()
	if err != nil {
		return report.Evidence{}, false
	}
	for i := len(log.Notes) - 1; i >= 0; i-- {
		note := log.Notes[i]
		if period, quota, ok := note.ScaledPeriod(); ok && period == now.Period && quota == now.Quota {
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

// ClaimsCount says whether the CPUs and memory of a pod can include some of its
// resource claims, which are not counted here.
func (c *Pod) ClaimsCount() bool {
	return len(c.Object.Spec.ResourceClaims) > 0 && c.Gate("DRANodeAllocatableResources")
}

// ResourceViews are the resources that a file may speak of: those of the spec,
// those the kubelet admitted, those the runtime reports. They differ while an
// in-place resize is on its way.
var ResourceViews = []cgroup.Resources{cgroup.Desired, cgroup.Allocated, cgroup.Actuated}

// PodWants and ContainerWants list, per file, what it may hold.
func (c *Pod) PodWants() []cgroup.FileValues { return slices.Clone(podWants(c)) }

var podWants = OfPod((*Pod).computePodWants)

func (c *Pod) computePodWants() []cgroup.FileValues {
	var out []cgroup.FileValues
	for _, view := range ResourceViews {
		for _, s := range c.QuotaViews() {
			out = Merge(out, cgroup.PodValues(c.Object, view, s))
		}
	}
	return out
}

func (c *Pod) ContainerWants(name string) []cgroup.FileValues {
	var out []cgroup.FileValues
	for _, view := range ResourceViews {
		for _, s := range c.QuotaViews() {
			if values, err := cgroup.ContainerValues(c.Object, name, view, s); err == nil {
				out = Merge(out, values)
			}
		}
	}
	return out
}

// QuotaViews are the settings with and without the quota of exclusive CPUs: a
// quota left on them has a code of its own, cpu-quota-on-exclusive-cpus.
func (c *Pod) QuotaViews() []cgroup.Settings {
	lifted := c.Settings(c.UID)
	kept := lifted
	kept.Exclusive = nil
	views := []cgroup.Settings{lifted, kept}
	if _, known := c.CPUCheckpoint(); !known {
		// Who owns CPUs is not known: whoever could may have no quota.
		views[0].Exclusive = func(name string) bool {
			n, _ := alloc.GuaranteedCPUs(c.Object, name, c.Rules)
			return n > 0
		}
	}
	if arch := c.architecture(); arch == "arm64" || arch == "ppc64le" {
		// Kernels of these may round limits to pages of 16 or 64Ki.
		for _, s := range views[:len(views):len(views)] {
			larger := s
			s.PageSize, larger.PageSize = 16<<10, 64<<10
			views = append(views, s, larger)
		}
	}
	return views
}

// Merge adds the accepted values of b to those of a, file by file.
func Merge(a, b []cgroup.FileValues) []cgroup.FileValues {
	for _, f := range b {
		i := slices.IndexFunc(a, func(x cgroup.FileValues) bool { return x.File == f.File })
		if i < 0 {
			a = append(a, f)
			continue
		}
		for _, v := range f.Accept {
			if !slices.ContainsFunc(a[i].Accept, func(x cgroup.Value) bool { return x.Text == v.Text }) {
				a[i].Accept = append(slices.Clip(a[i].Accept), v)
			}
		}
	}
	return a
}

// KubepodsWants is what kubepods should hold by configuration and capacity.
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
