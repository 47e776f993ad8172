package fix

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
)

// RaiseLimit sets a container's limit, and any variables, but not its request. The request follows only in a Guaranteed pod, and only if
// the node has room for it: a pod that stays Pending would fix nothing.
func RaiseLimit(c *facts.Pod, container, summary string, name corev1.ResourceName, limit resource.Quantity, env ...corev1.EnvVar) check.Remedy {
	in := intent{pod: c, want: containerChange(c, container, nil, corev1.ResourceList{name: limit}), summary: summary}
	if in.want.Env = env; name == corev1.ResourceCPU {
		in.short = "raise the CPU limit"
	}
	if c.Object.Spec.Resources != nil {
		return in.remedy()
	}
	if _, follows := in.want.Own.Requests[name]; follows {
		changed := changedPod(c.Object, in.want)
		fit, known := c.FitOn(c.Node.Object)
		mayFit := !known || len(fit.Insufficient(changed)) == 0 || canProvisionNode(c, changed)
		if mayFit || hasStaticManager(c) || in.resizesInPlace() {
			in.summary = check.Sentences(in.summary, "The request follows, so that the pod stays Guaranteed.")
			return in.remedy()
		}
	}
	in.want.Own.Requests = nil
	return in.remedy()
}

// hasStaticManager reports whether the static CPU or Memory Manager runs, so that the QoS class decides the pod's placement.
func hasStaticManager(c *facts.Pod) bool {
	return c.ConfigErr == nil && (c.Config.CPUManagerPolicy == "static" || c.Config.MemoryManagerPolicy == "Static")
}

// RemoveLimit removes a container's limit from its workload's template. It is false unless the new pod is known to be admitted, to have no
// limit, and to keep its QoS class.
func RemoveLimit(c *facts.Pod, container, summary string, name corev1.ResourceName) (check.Remedy, bool) {
	k, _ := c.ContainerNamed(container)
	template, ns := c.Template(container), policiesOf(c)
	if template == nil || ns.unread != nil || sizedByRequests(c) {
		return check.Remedy{}, false
	}
	if c.Object.Spec.Resources != nil || alloc.QOSClass(c.Object, c.Rules) != corev1.PodQOSBurstable {
		return check.Remedy{}, false
	}
	if written := template.Resources.Limits[name]; written.IsZero() || written.Cmp(k.Resources.Limits[name]) != 0 {
		return check.Remedy{}, false // admission or a newer revision decides
	}
	in := intent{pod: c, want: change.Resources{Container: container, Init: k.Init, NoLimit: name}, summary: summary}
	pod := changedPod(c.Object, in.want)
	policy.ApplyDefaults(pod, ns.ranges)
	if _, defaulted := facts.ResourcesIn(&pod.Spec, container).Limits[name]; defaulted {
		return check.Remedy{}, false
	}
	v := in.evaluate()
	return in.remedy(), v.rejected == nil && v.plan.delivery != unknownDelivery
}

// resizesInPlace reports whether the pod is bare and accepts the change without being recreated.
func (in intent) resizesInPlace() bool {
	return facts.IsBare(in.pod.Object) && in.resizeBlocker() == ""
}
