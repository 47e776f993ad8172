package impact

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/impact/diff"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Rollout is a workload that the change edits, or whose HPA it edits.
type Rollout struct {
	objectref.Object
	// Before and After are its next pod without and with the change. Before is nil for a new workload, and After for a deleted one.
	Before, After *corev1.Pod
	// LimitRanges are those of its namespace.
	LimitRanges []corev1.LimitRange
	// Used returns the most that a container of any replica used, in cores or bytes. It is nil unless pods run before and after.
	Used func(container string, name corev1.ResourceName) (highest float64, measured bool)

	templates templates
	// pods are the present ones, those that a scale-in keeps first, and sample is the newest of them.
	pods   []*corev1.Pod
	sample *corev1.Pod
	// stored is nil if the cluster has no such object.
	stored   *facts.Workload
	replicas int
}

// Subject is the workload, or one of its containers, as the subject of a finding.
func (r *Rollout) Subject(container string) report.Subject {
	return report.Subject{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, Container: container}
}

// LowersLimit reports whether the change lowers or adds a limit of a container that both pods have.
func (r *Rollout) LowersLimit(container string, name corev1.ResourceName) bool {
	if r.Before == nil || facts.ContainerIn(&r.Before.Spec, container) == nil {
		return false
	}
	old := facts.ResourcesIn(&r.Before.Spec, container).Limits[name]
	limit := facts.ResourcesIn(&r.After.Spec, container).Limits[name]
	return !limit.IsZero() && (old.IsZero() || limit.Cmp(old) < 0)
}

// hasReplicas reports whether the workload keeps a number of pods running.
func (r *Rollout) hasReplicas() bool { return r.Kind == "Deployment" || r.Kind == "StatefulSet" }

// keyOf identifies a workload whatever its API version.
func keyOf(workload objectref.Object) objectref.Object {
	workload.APIVersion = ""
	return workload
}

// presentRollout returns a workload as it is, without a change.
func (w *workloads) presentRollout(object objectref.Object) *Rollout {
	rollout := &Rollout{Object: keyOf(object), pods: w.podsOf[keyOf(object)], stored: w.stored[keyOf(object)], LimitRanges: w.limitRanges[object.Namespace]}
	slices.SortFunc(rollout.pods, func(left, right *corev1.Pod) int {
		// A controller removes unscheduled pods first, and then the highest ordinals.
		scheduledFirst := min(len(right.Spec.NodeName), 1) - min(len(left.Spec.NodeName), 1)
		return cmp.Or(scheduledFirst, len(left.Name)-len(right.Name), cmp.Compare(left.Name, right.Name))
	})
	if len(rollout.pods) > 0 {
		rollout.sample = slices.MaxFunc(rollout.pods, func(left, right *corev1.Pod) int { return left.CreationTimestamp.Compare(right.CreationTimestamp.Time) })
		rollout.setTemplates(templates{old: rollout.sample, next: rollout.sample})
	}
	rollout.replicas = len(rollout.pods)
	if desired, known := rollout.stored.Replicas(); known && len(rollout.pods) == 0 {
		rollout.replicas = min(desired, maxReplicas)
	}
	return rollout
}

// editedRollout returns a workload with the change, and records what is not known of its next pod.
func (a *assessment) editedRollout(all *workloads, change edit[workloadSpec]) *Rollout {
	rollout := all.presentRollout(change.Object)
	if change.next == nil {
		rollout.After = nil
		rollout.replicas = 0
		return rollout
	}
	isScaled := change.Before == nil || slices.ContainsFunc(change.Keys, isReplicas)
	if isScaled && change.next.replicas != nil {
		rollout.replicas = int(*change.next.replicas)
	} else if rollout.stored == nil {
		rollout.replicas = max(rollout.replicas, 1)
	}
	pair := templates{next: defaultedPod(&change.next.template, rollout.LimitRanges)}
	if old, err := decodeWorkload(change.Kind, change.Before); err == nil {
		pair.written = &old.template.Spec
		pair.old = defaultedPod(&old.template, rollout.LimitRanges)
	}
	switch {
	case rollout.sample == nil:
		all.withoutPods = append(all.withoutPods, rollout.String())
	case pair.old == nil:
		pair.old = asTemplate(rollout.sample, pair.next)
		a.addNote("The template of %s was not read, so what admission adds to its pods is not known.", rollout)
	default:
		pair = a.withoutUnknownParts(rollout, pair, change.Keys)
	}
	rollout.setTemplates(pair)
	if rollout.After.Spec.Priority == nil || rollout.Before == nil || rollout.Before.Spec.PriorityClassName != rollout.After.Spec.PriorityClassName {
		rollout.After.Spec.Priority = all.priorities[rollout.After.Spec.PriorityClassName]
	}
	return rollout
}

func isReplicas(key revision.Key) bool {
	return slices.Equal(key.Path, revision.Path{"spec", "replicas"})
}

// asTemplate lets a running pod stand in for a template that was not read. Its labels and volumes count as added by others.
func asTemplate(running, next *corev1.Pod) *corev1.Pod {
	template := &corev1.Pod{Spec: running.Spec}
	template.Annotations = running.Annotations
	template.Spec.Volumes = next.Spec.Volumes
	template.Spec.Tolerations = nil
	return template
}

// withoutUnknownParts records a gap if the change touches what admission reads or sets, and leaves that part out.
func (a *assessment) withoutUnknownParts(rollout *Rollout, pair templates, keys []revision.Key) templates {
	var read []string
	for _, key := range keys {
		if diff.ControlsInjection(key) || key.Path.Last() == "runtimeClassName" {
			read = append(read, key.Path.Last())
		}
	}
	if len(read) > 0 {
		a.addUnchecked(rollout.String(), "it changes "+scaledown.JoinFirstFew(read)+", so what admission adds to its pods is not known")
	}
	if mayBeOutdated := rollout.stored != nil && !rollout.stored.ReplacesAllPods(); mayBeOutdated {
		return pair
	}
	pair, overridden := pair.withoutOverridden(rollout.sample)
	if len(overridden) > 0 {
		a.addUnchecked(rollout.String(), "a VerticalPodAutoscaler or a webhook sets "+scaledown.JoinFirstFew(overridden)+" in its pods, so the new value is not known")
	}
	return pair
}

// setTemplates derives the next pod without and with the change.
func (r *Rollout) setTemplates(pair templates) {
	r.templates = pair
	if r.sample != nil {
		r.Before = templates{old: pair.old, next: pair.old}.successor(r.sample)
		r.After = pair.successor(r.sample)
		return
	}
	r.After = r.firstPod(pair.next)
	if pair.old != nil {
		r.Before = r.firstPod(pair.old)
	}
}

// firstPod returns a pod of a workload that has none, with the owner that its controller would give it.
func (r *Rollout) firstPod(template *corev1.Pod) *corev1.Pod {
	const revisionHash = "next"
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.Namespace = r.Namespace
	pod.Name = r.Name
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: r.Kind, Name: r.Name, UID: objectref.PlannedUID, Controller: new(true)}
	switch r.Kind {
	case "Deployment":
		owner.Kind = "ReplicaSet"
		owner.Name += "-" + revisionHash
		pod.Labels = mergeMaps(nil, map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: revisionHash}, pod.Labels)
	case "Job", "CronJob":
		owner.APIVersion = "batch/v1"
		owner.Kind = "Job"
	}
	pod.OwnerReferences = []metav1.OwnerReference{owner}
	return pod
}

// successorOf returns the pod that replaces a present one. A pod of an earlier template says nothing of what admission adds, so the
// newest pod stands in for it.
func (r *Rollout) successorOf(running *corev1.Pod) *corev1.Pod {
	pod := r.templates.successor(running)
	if revisionOf(running) != revisionOf(r.sample) {
		spec := r.After.Spec
		spec.NodeName = pod.Spec.NodeName
		spec.Volumes = pod.Spec.Volumes
		pod.Spec = spec
	}
	pod.Spec.Priority = r.After.Spec.Priority
	return pod
}

func revisionOf(pod *corev1.Pod) string {
	return pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] + pod.Labels[appsv1.ControllerRevisionHashLabelKey]
}

// addedPod returns a further, unscheduled pod like the next one. The claims of another replica of a StatefulSet are not its own.
func (r *Rollout) addedPod(like *corev1.Pod, ordinal int, now metav1.Time) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: like.ObjectMeta, Spec: like.Spec, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.Name = fmt.Sprintf("%s-%d", r.Name, ordinal)
	pod.UID = ""
	pod.CreationTimestamp = now
	pod.Spec.NodeName = ""
	if r.Kind == "StatefulSet" {
		pod.Spec.Volumes = slices.DeleteFunc(slices.Clone(pod.Spec.Volumes), func(volume corev1.Volume) bool {
			inTemplate := r.templates.next != r.sample && slices.ContainsFunc(r.templates.next.Spec.Volumes, func(own corev1.Volume) bool { return own.Name == volume.Name })
			return volume.PersistentVolumeClaim != nil && !inTemplate
		})
	}
	return pod
}
