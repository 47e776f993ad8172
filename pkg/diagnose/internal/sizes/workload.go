package sizes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

var resources = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}

// size fills in the containers of a workload.
func (sizer *Sizer) size(w *Workload, lowersLimits bool) {
	record := sizer.records[subjectOf(w.Object)]
	frozen := sizer.whyFrozen(w)
	w.isSizedByRequests = sizer.isSizedByRequests(w)
	all := facts.ContainersOf(sizer.NextPod(w))
	sidecars := slices.DeleteFunc(slices.Clone(all), func(c facts.Container) bool { return !c.Sidecar })
	for _, container := range append(slices.DeleteFunc(all, func(c facts.Container) bool { return c.Init }), sidecars...) {
		c := Container{Name: container.Name, Sidecar: container.Sidecar}
		if record != nil {
			c.History = record.Container(c.Name)
		}
		for _, name := range resources {
			size := c.sizeOf(name)
			*size = (&sizing{Sizer: sizer, Resource: name, workload: w, record: record, container: container, history: c.History, lowersLimits: lowersLimits}).decide()
			if frozen != "" && size.Reason != Unconfirmed {
				size.To = nil
				size.Reason = frozen
				size.Detail = ""
			} else if size.To != nil && differsFromTemplate(w, container, name) {
				size.keep(NotInTemplate)
			}
		}
		w.Containers = append(w.Containers, c)
	}
	sizer.keepUnchecked(w)
	for _, name := range resources {
		if hpaWouldScale(w, name) {
			keepAll(w.SizesOf(name), HPAWouldScale)
		}
	}
	sizer.keepRejected(w)
}

func keepAll(all []*Size, reason report.Reason) {
	for _, size := range all {
		size.keep(reason)
	}
}

// NextPod returns the pod that the workload would create today: its template with the defaults of LimitRanges, and with the containers
// and amounts that admission added to a present pod.
func (sizer *Sizer) NextPod(w *Workload) *corev1.Pod {
	next := &corev1.Pod{}
	if w.Stored != nil && w.Stored.Spec != nil {
		next.Spec = *w.Stored.Spec.DeepCopy()
		policy.ApplyDefaults(next, sizer.limitRanges[w.Namespace])
	}
	if len(w.Pods) == 0 {
		return next
	}
	newest := slices.MaxFunc(w.Pods, func(left, right *corev1.Pod) int { return left.CreationTimestamp.Compare(right.CreationTimestamp.Time) })
	for _, container := range facts.ContainersOf(newest) {
		switch amounts := facts.ResourcesIn(&next.Spec, container.Name); {
		case amounts != nil:
			amounts.Requests = facts.MergeResourceLists(container.Resources.Requests, amounts.Requests)
			amounts.Limits = facts.MergeResourceLists(container.Resources.Limits, amounts.Limits)
		case container.Init:
			next.Spec.InitContainers = append(next.Spec.InitContainers, *container.DeepCopy())
		default:
			next.Spec.Containers = append(next.Spec.Containers, *container.DeepCopy())
		}
	}
	return next
}

// ResizedPod returns [Sizer.NextPod] with the new requests.
func (sizer *Sizer) ResizedPod(w *Workload) *corev1.Pod {
	pod := sizer.NextPod(w)
	for i := range w.Containers {
		for _, size := range w.Containers[i].Sizes() {
			size.applyTo(facts.ResourcesIn(&pod.Spec, w.Containers[i].Name))
		}
	}
	return pod
}

// FreedInPod returns how much less a pod takes of its node with the new requests, in millicores or bytes. The request of an init container
// can make that less than what its containers give up.
func (sizer *Sizer) FreedInPod(w *Workload, name corev1.ResourceName) int64 {
	if !slices.ContainsFunc(w.SizesOf(name), (*Size).Lowers) {
		return 0
	}
	return max(podfit.Amount(name, podfit.Requests(sizer.NextPod(w))[name])-podfit.Amount(name, podfit.Requests(sizer.ResizedPod(w))[name]), 0)
}

// whyFrozen returns why no request of the workload may change, or "".
func (sizer *Sizer) whyFrozen(w *Workload) report.Reason {
	pod := w.anyPod()
	wasUpdatedByVPA := func(pod *corev1.Pod) bool { return pod.Annotations["vpaUpdates"] != "" }
	switch {
	case sizer.sizedByVPA[subjectOf(w.Object)] || slices.ContainsFunc(w.Pods, wasUpdatedByVPA):
		return SizedByVPA
	case pod != nil && facts.CustomResourceOwner(&pod.ObjectMeta) != nil:
		return OwnedByOperator
	case !isSizedKind(w.Kind):
		return UnsupportedKind
	case w.Stored == nil || w.Stored.Spec == nil:
		return WorkloadNotRead
	}
	switch manager := w.Manager(); {
	case manager.IsAddon():
		return ProviderAddon
	case manager.Generates() || facts.CustomResourceOwner(w.Stored.Meta) != nil:
		return OwnedByOperator
	case w.Kind != workload.CronJob.Kind && !w.Stored.ReplacesAllPods():
		return NoRollout
	case w.Stored.Spec.Resources != nil:
		return PodLevelResources
	case slices.ContainsFunc(w.Pods, scaledown.IsPlaceholder):
		return Placeholder
	case w.Kind != workload.CronJob.Kind && drains.HarmOfRemoving(w.Pods...) == report.HarmDeletesData:
		return LocalData
	}
	return ""
}

func isSizedKind(kind string) bool {
	return slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.DaemonSet.Kind, workload.CronJob.Kind}, kind)
}

// differsFromTemplate reports whether an edit of the template may not decide a request: the container is injected, or a pod has another
// request, by a rollout, a webhook or a resize.
func differsFromTemplate(w *Workload, container facts.Container, name corev1.ResourceName) bool {
	if facts.ContainerIn(w.Stored.Spec, container.Name) == nil {
		return true
	}
	return slices.ContainsFunc(w.Pods, func(pod *corev1.Pod) bool {
		amounts := facts.ResourcesIn(&pod.Spec, container.Name)
		return pod.DeletionTimestamp == nil && (amounts == nil || !amounts.Requests[name].Equal(container.Resources.Requests[name]))
	})
}

// hpaWouldScale reports whether the peaks of the containers that the workload's HPA counts would exceed its target with the new requests.
// One container's unused request can have made up for the usage of another.
func hpaWouldScale(w *Workload, name corev1.ResourceName) bool {
	if w.HPA == nil {
		return false
	}
	spare := 0.0
	isChanged := false
	for i := range w.Containers {
		c := &w.Containers[i]
		target, isCounted := w.HPA.TargetUtilization(c.Name, name)
		if !isCounted {
			continue
		}
		size := c.sizeOf(name)
		peak, measured := peakOf(c.History, name)
		if !measured {
			return true
		}
		spare += amountOf(name, cmp.Or(size.To, size.Request)) - peak/target
		isChanged = isChanged || size.To != nil
	}
	const tolerance = 1e-3
	return isChanged && spare < -tolerance
}

// keepRejected keeps the requests with which a LimitRange would reject the pod. Each is tried in turn, with those that passed before it.
func (sizer *Sizer) keepRejected(w *Workload) {
	ranges := sizer.limitRanges[w.Namespace]
	if len(ranges) == 0 {
		return
	}
	pod := sizer.NextPod(w)
	for i := range w.Containers {
		amounts := facts.ResourcesIn(&pod.Spec, w.Containers[i].Name)
		for _, size := range w.Containers[i].Sizes() {
			if size.To == nil {
				continue
			}
			before := *amounts
			size.applyTo(amounts)
			if policy.CheckLimitRanges(pod, ranges) != nil {
				*amounts = before
				size.keep(LimitRange)
			}
		}
	}
}
