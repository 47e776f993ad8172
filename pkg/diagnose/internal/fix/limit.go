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

// RaiseLimit returns a fix that sets a container's limit and the given environment variables. It raises the request too only where the
// request must follow, as in a Guaranteed pod, and avoids that if the node has no room: a Pending pod would fix nothing.
func RaiseLimit(pod *facts.Pod, container, summary string, name corev1.ResourceName, limit resource.Quantity, env ...corev1.EnvVar) check.Remedy {
	in := intent{pod: pod, want: containerChange(pod, container, nil, corev1.ResourceList{name: limit}), summary: summary}
	in.want.Env = env
	if name == corev1.ResourceCPU {
		in.short = "raise the CPU limit"
	}
	if hasPodLevelResources := pod.Object.Spec.Resources != nil; hasPodLevelResources {
		return in.buildFix()
	}
	if _, requestChanges := in.want.Own.Requests[name]; requestChanges && shouldStayGuaranteed(in) {
		in.summary = check.Sentences(in.summary, "The request changes too, so that the pod stays Guaranteed.")
		return in.buildFix()
	}
	in.want.Own.Requests = nil
	return in.buildFix()
}

// RequestFollowsLimit reports whether a new limit raises a container's request: for its QoS class, its platform or a LimitRange's ratio.
func RequestFollowsLimit(pod *facts.Pod, container string, name corev1.ResourceName, limit resource.Quantity) bool {
	_, follows := containerChange(pod, container, nil, corev1.ResourceList{name: limit}).Own.Requests[name]
	current, _ := pod.ContainerNamed(container)
	least, _ := policy.MinRequestForLimit(name, limit, currentLimitRanges(pod))
	request := current.Resources.Requests[name]
	return follows || least > request.AsApproximateFloat64()
}

// shouldStayGuaranteed reports whether a fix should raise the request along with the limit. It should if the larger pod may fit on a node,
// if a static resource manager places the pod by its QoS class, or if the pod is resized in place, which cannot change that class.
func shouldStayGuaranteed(in intent) bool {
	pod := in.pod
	changed := changedPod(pod.Object, in.want)
	fit, known := pod.FitOn(pod.Node.Object)
	mayFit := !known || len(fit.Insufficient(changed)) == 0 || canProvisionNode(pod, changed)
	return mayFit || hasStaticManager(pod) || in.resizesInPlace()
}

// hasStaticManager reports whether the static CPU or Memory Manager runs, so that the QoS class decides the pod's placement.
func hasStaticManager(pod *facts.Pod) bool {
	return pod.ConfigErr == nil && (pod.Config.CPUManagerPolicy == "static" || pod.Config.MemoryManagerPolicy == "Static")
}

// RemoveLimit returns a fix that removes a container's limit from its workload's template. It returns false unless the new pod is known
// to be admitted, to get no default limit, and to keep its QoS class.
func RemoveLimit(pod *facts.Pod, container, summary string, name corev1.ResourceName) (check.Remedy, bool) {
	current, _ := pod.ContainerNamed(container)
	template := pod.Template(container)
	ns := policiesOf(pod)
	if template == nil || ns.unread != nil || SizedByRequests(pod) {
		return check.Remedy{}, false
	}
	if pod.Object.Spec.Resources != nil || alloc.QOSClass(pod.Object, pod.Rules) != corev1.PodQOSBurstable {
		return check.Remedy{}, false
	}
	if templateLimit := template.Resources.Limits[name]; templateLimit.IsZero() || templateLimit.Cmp(current.Resources.Limits[name]) != 0 {
		return check.Remedy{}, false // The limit comes from admission, or the template has changed.
	}
	in := intent{pod: pod, want: change.Resources{Container: container, Init: current.Init, NoLimit: name}, summary: summary}
	newPod := changedPod(pod.Object, in.want)
	policy.ApplyDefaults(newPod, ns.ranges)
	if _, defaulted := facts.ResourcesIn(&newPod.Spec, container).Limits[name]; defaulted {
		return check.Remedy{}, false
	}
	e := in.evaluate()
	return in.buildFix(), e.rejection == nil && e.plan.delivery != unknownDelivery
}

// resizesInPlace reports whether the pod is bare and accepts the change without being recreated.
func (in intent) resizesInPlace() bool {
	return facts.IsBare(in.pod.Object) && in.resizeBlocker() == ""
}
