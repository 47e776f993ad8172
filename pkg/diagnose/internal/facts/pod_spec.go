package facts

import (
	"cmp"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
)

// Template returns a container as the pod's workload would create it now, nil if the workload was not read.
func (c *Pod) Template(container string) *corev1.Container {
	if o := WorkloadOf(c); o != nil && o.Spec != nil {
		return ContainerIn(o.Spec, container)
	}
	return nil
}

func (c *Pod) ContainerNamed(name string) (Container, bool) {
	for _, k := range c.Containers() {
		if k.Name == name {
			return k, true
		}
	}
	return Container{}, false
}

// ResourcesAbove are the wanted amounts that exceed a bound.
func ResourcesAbove(want, bounds corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	for name, q := range want {
		if bound, ok := bounds[name]; ok && q.Cmp(bound) > 0 {
			out[name] = q
		}
	}
	return out
}

// Merged is a copy of base with the amounts of over.
func Merged(base, over corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	maps.Copy(out, base)
	maps.Copy(out, over)
	return out
}

// ResourcesIn returns a container's resources, nil if the spec has no such container.
func ResourcesIn(spec *corev1.PodSpec, container string) *corev1.ResourceRequirements {
	if k := ContainerIn(spec, container); k != nil {
		return &k.Resources
	}
	return nil
}

func ContainerIn(spec *corev1.PodSpec, name string) *corev1.Container {
	for _, list := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range list {
			if list[i].Name == name {
				return &list[i]
			}
		}
	}
	return nil
}

// PodLevelResources returns spec.resources, or the zero value if it is not set.
func PodLevelResources(spec *corev1.PodSpec) corev1.ResourceRequirements {
	if spec.Resources == nil {
		return corev1.ResourceRequirements{}
	}
	return *spec.Resources
}

// StartAllowance is how long a container may fail its probes after it starts before the kubelet restarts it, 0 without a probe that does.
func StartAllowance(k *corev1.Container) time.Duration {
	p := cmp.Or(k.StartupProbe, k.LivenessProbe)
	if p == nil {
		return 0
	}
	const year = 365 * 24 * 3600
	seconds := int64(p.InitialDelaySeconds) + int64(cmp.Or(p.FailureThreshold, 3))*int64(cmp.Or(p.PeriodSeconds, 10))
	return time.Duration(min(max(seconds, 0), year)) * time.Second
}

// Covers reports whether has contains at least the amount of every resource in want.
func Covers(has, want corev1.ResourceList) bool {
	for name, q := range want {
		if q.Cmp(has[name]) > 0 {
			return false
		}
	}
	return true
}

// IsStatic reports whether a pod is the mirror of a static pod, which the kubelet creates from a file.
func IsStatic(pod *corev1.Pod) bool {
	_, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return mirror
}

// IsBare reports whether a pod has no controller and is not a static pod.
func IsBare(pod *corev1.Pod) bool { return metav1.GetControllerOfNoCopy(pod) == nil && !IsStatic(pod) }

// MaySwap reports whether the kubelet lets a container use swap (GetContainerSwapBehavior).
func (c *Pod) MaySwap(k *corev1.Container) bool {
	const systemCritical = 2_000_000_000
	if c.ConfigErr != nil || c.Config.MemorySwapBehavior != "LimitedSwap" {
		return false
	}
	critical := ptr.Deref(c.Object.Spec.Priority, 0) >= systemCritical
	return !critical && alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSBurstable && !k.Resources.Requests.Memory().Equal(*k.Resources.Limits.Memory())
}

func (c *Pod) OnWindows() bool {
	os, node := c.Object.Spec.OS, c.Node.Object
	declared := os != nil && os.Name == corev1.Windows
	selected := c.Object.Spec.NodeSelector[corev1.LabelOSStable] == string(corev1.Windows)
	scheduled := node != nil && cmp.Or(node.Status.NodeInfo.OperatingSystem, node.Labels[corev1.LabelOSStable]) == string(corev1.Windows)
	return declared || selected || scheduled
}

// RequestsMore reports whether the new pod requests more of anything.
func RequestsMore(old, changed *corev1.Pod) bool {
	return !Covers(SchedulerRequests(old), SchedulerRequests(changed))
}
