package facts

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Unrequested is what no pod on the pod's node requests of a resource, in thousandths for CPU. A second replica of that size fits
// beside this one during a rollout.
func (c *Pod) Unrequested(name corev1.ResourceName) (int64, bool) {
	fit, known := c.fitOn(c.Node.Object)
	if !known || c.OnFargate() {
		return 0, false
	}
	return max(fit.Free(name), 0), true
}

// RaiseLimit sets a container's limit, and any variables, and leaves its request alone. Only in a Guaranteed pod does the request
// follow, and only if the node has that much unrequested: a pod that stays Pending would fix nothing.
func (c *Pod) RaiseLimit(container, summary string, name corev1.ResourceName, limit resource.Quantity, env ...corev1.EnvVar) report.Remedy {
	in := intent{pod: c, want: c.containerChange(container, nil, corev1.ResourceList{name: limit}), summary: summary}
	if in.want.Env = env; name == corev1.ResourceCPU {
		in.short = "raise the CPU limit"
	}
	if c.Object.Spec.Resources != nil {
		return in.remedy()
	}
	if _, follows := in.want.Own.Requests[name]; follows {
		changed := changedPod(c.Object, in.want)
		if fit, known := c.fitOn(c.Node.Object); !known || len(fit.Insufficient(changed)) == 0 || c.provisioned() || c.mayOwnCPUs() || isBare(c.Object) && in.notResized() == "" {
			in.summary = sentences(in.summary, "The request follows, so that the pod stays Guaranteed.")
			return in.remedy()
		}
	}
	return in.keepingRequest(name).remedy()
}

// mayOwnCPUs reports that the pod's QoS class decides whether it gets exclusive CPUs or NUMA-local memory.
func (c *Pod) mayOwnCPUs() bool {
	return c.ConfigErr == nil && (c.Config.CPUManagerPolicy == "static" || c.Config.MemoryManagerPolicy == "Static")
}

// keepingRequest writes the present request into a template that lacks it, where it would default to the limit.
func (in intent) keepingRequest(name corev1.ResourceName) intent {
	in.want.Own.Requests = nil
	k, _ := in.pod.containerNamed(in.want.Container)
	request, requested := k.Resources.Requests[name]
	if template := in.pod.Template(k.Name); template != nil && requested {
		if _, written := template.Resources.Requests[name]; !written && request.Cmp(k.Resources.Limits[name]) == 0 {
			in.want.Own.Requests, in.ownRequest = corev1.ResourceList{name: request}, true
		}
	}
	return in
}

// RemoveLimit takes a container's limit out of its workload's template. It is false unless that is known to leave the new pod
// without a limit, accepted, and in its QoS class.
func (c *Pod) RemoveLimit(container, summary string, name corev1.ResourceName) (report.Remedy, bool) {
	k, _ := c.containerNamed(container)
	template, ns := c.Template(container), policiesOf(c)
	if template == nil || c.OnFargate() || ns.unread != nil || c.Object.Spec.Resources != nil || alloc.QOSClass(c.Object, c.Rules) != corev1.PodQOSBurstable {
		return report.Remedy{}, false
	}
	if written := template.Resources.Limits[name]; written.IsZero() || written.Cmp(k.Resources.Limits[name]) != 0 {
		return report.Remedy{}, false // admission or a newer revision decides
	}
	in := intent{pod: c, want: change.Resources{Container: container, Init: k.Init, NoLimit: name}, summary: summary}.keepingRequest(name)
	pod := changedPod(c.Object, in.want)
	policy.Default(pod, ns.ranges)
	if _, defaulted := resourcesIn(&pod.Spec, container).Limits[name]; defaulted {
		return report.Remedy{}, false
	}
	v := in.judge(nil) // the kubelet is replayed only for Guaranteed pods
	return in.remedy(), v.rejected == nil && v.plan.delivery != unknownDelivery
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
