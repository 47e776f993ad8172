package pullrequest

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/pullrequest/diff"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Rollout is a workload that the change edits, or whose HPA it edits.
type Rollout struct {
	objectref.Object
	// Before and After are its next pod without and with the change. Before is nil for a new workload, and After for a deleted one.
	Before, After *corev1.Pod
	// LimitRanges are those of its namespace.
	LimitRanges []corev1.LimitRange
	// PeakUsage returns the highest usage of a container in any replica, in cores or bytes. It is nil unless the workload has running pods
	// both before and after the change.
	PeakUsage func(container string, name corev1.ResourceName) (highest float64, measured bool)

	templates templates
	// pods are the current pods, sorted so that a scale-in removes the last ones first.
	pods []*corev1.Pod
	// newestPod is the most recently created of those pods, or nil.
	newestPod *corev1.Pod
	// stored is nil if the cluster has no such object.
	stored   *facts.Workload
	replicas int
	// absent are the further replicas that the workload wants without the change, and has no pod for. isScaled is set if the change sets
	// another number.
	absent   int
	isScaled bool
	// oldStrategy and nextStrategy are those of an edited Deployment.
	oldStrategy, nextStrategy appsv1.DeploymentStrategy
	editsStrategy             bool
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

// hasReplicas reports whether the workload is a Deployment or a StatefulSet.
func (r *Rollout) hasReplicas() bool { return r.Kind == "Deployment" || r.Kind == "StatefulSet" }

// keptPods returns the current pods that no scale-in removes.
func (r *Rollout) keptPods() []*corev1.Pod { return r.pods[:min(len(r.pods), r.replicas)] }

// keyOf returns the workload's reference without its API version, for use as a map key.
func keyOf(workload objectref.Object) objectref.Object {
	workload.APIVersion = ""
	return workload
}

// unchangedRollout returns the Rollout of a workload in its current state, without any change.
func (w *workloads) unchangedRollout(object objectref.Object) *Rollout {
	rollout := &Rollout{Object: keyOf(object), pods: w.podsOf[keyOf(object)], stored: w.stored[keyOf(object)], LimitRanges: w.limitRanges[object.Namespace]}
	slices.SortFunc(rollout.pods, compareForScaleIn)
	if len(rollout.pods) > 0 {
		rollout.newestPod = slices.MaxFunc(rollout.pods, func(left, right *corev1.Pod) int { return left.CreationTimestamp.Compare(right.CreationTimestamp.Time) })
		rollout.setTemplates(templates{old: rollout.newestPod, next: rollout.newestPod})
	}
	rollout.replicas = len(rollout.pods)
	if desired, known := rollout.stored.Replicas(); known && len(rollout.pods) == 0 {
		rollout.replicas = min(desired, maxReplicas)
	}
	return rollout
}

// compareForScaleIn sorts the pods that a controller removes first to the end: unscheduled pods, and before them the highest ordinals.
func compareForScaleIn(left, right *corev1.Pod) int {
	leftScheduled := left.Spec.NodeName != ""
	rightScheduled := right.Spec.NodeName != ""
	switch {
	case leftScheduled && !rightScheduled:
		return -1
	case !leftScheduled && rightScheduled:
		return 1
	}
	// Shorter names come first, so that web-9 sorts before web-10.
	return cmp.Or(len(left.Name)-len(right.Name), cmp.Compare(left.Name, right.Name))
}

// editedRollout returns the Rollout of a workload with the change applied, and records which parts of its next pod are unknown.
func (a *assessment) editedRollout(all *workloads, change edit[workloadSpec]) *Rollout {
	rollout := all.unchangedRollout(change.Object)
	if change.next == nil {
		rollout.After = nil
		rollout.replicas = 0
		return rollout
	}
	rollout.oldStrategy = diff.StrategyIn(change.Before)
	rollout.nextStrategy = diff.StrategyIn(change.After)
	rollout.editsStrategy = slices.ContainsFunc(change.Keys, diff.IsStrategy)
	if rollout.newestPod != nil {
		rollout.absent = absentReplicas(a.Cluster.Snap, rollout)
	}
	rollout.isScaled = change.Before == nil || slices.ContainsFunc(change.Keys, isReplicas)
	if rollout.isScaled && change.next.replicas != nil {
		rollout.replicas = int(*change.next.replicas)
	} else if rollout.stored == nil {
		rollout.replicas = max(rollout.replicas, 1) // the default for a new workload
	}
	rollout.setTemplates(a.editedTemplates(all, rollout, change))
	// Admission sets the priority from the PriorityClass.
	if rollout.After.Spec.Priority == nil || rollout.Before == nil || rollout.Before.Spec.PriorityClassName != rollout.After.Spec.PriorityClassName {
		rollout.After.Spec.Priority = all.priorities.Values[rollout.After.Spec.PriorityClassName]
	}
	return rollout
}

// editedTemplates returns a workload's pod templates before and after the change, and records which parts of its next pod are unknown.
func (a *assessment) editedTemplates(all *workloads, rollout *Rollout, change edit[workloadSpec]) templates {
	pair := templates{next: defaultedPod(&change.next.template, rollout.LimitRanges)}
	if old, err := decodeWorkload(change.Kind, change.Before); err == nil {
		pair.original = &old.template.Spec
		pair.old = defaultedPod(&old.template, rollout.LimitRanges)
	}
	switch {
	case rollout.newestPod == nil:
		all.withoutPods = append(all.withoutPods, rollout.String())
	case pair.old == nil:
		pair.old = templateFromPod(rollout.newestPod, pair.next)
		a.addNote("The template of %s was not read, so what admission adds to its pods is not known.", rollout)
	default:
		pair = a.withoutUnknownParts(rollout, pair, change.Keys)
	}
	return pair
}

func isReplicas(key revision.Key) bool {
	return slices.Equal(key.Path, revision.Path{"spec", "replicas"})
}

// templateFromPod approximates a template that was not read from a running pod. It omits the pod's labels, tolerations and volumes, so that
// these count as added by admission.
func templateFromPod(running, next *corev1.Pod) *corev1.Pod {
	template := &corev1.Pod{Spec: running.Spec}
	template.Annotations = running.Annotations
	template.Spec.Volumes = next.Spec.Volumes
	template.Spec.Tolerations = nil
	return template
}

// withoutUnknownParts records the workload as unchecked if the change edits fields that admission reads or overrides. It returns the
// templates without the changes of overridden fields.
func (a *assessment) withoutUnknownParts(rollout *Rollout, pair templates, keys []revision.Key) templates {
	var admissionInputs []string
	for _, key := range keys {
		if diff.ControlsInjection(key) || key.Path.Last() == "runtimeClassName" {
			admissionInputs = append(admissionInputs, key.Path.Last())
		}
	}
	if len(admissionInputs) > 0 {
		a.addUnchecked(rollout.String(), "it changes "+a.list(admissionInputs)+", so what admission adds to its pods is not known")
	}
	// A pod of an older revision can differ from the template without any override by admission.
	if mayBeOutdated := rollout.stored != nil && !rollout.stored.ReplacesAllPods(); mayBeOutdated {
		return pair
	}
	pair, overridden := pair.withoutOverridden(rollout.newestPod)
	if len(overridden) > 0 {
		a.addUnchecked(rollout.String(), "a VerticalPodAutoscaler or a webhook sets "+a.list(overridden)+" in its pods, so the new value is not known")
	}
	return pair
}

// setTemplates stores the templates, and derives r.Before and r.After from them.
func (r *Rollout) setTemplates(pair templates) {
	r.templates = pair
	if r.newestPod != nil {
		r.Before = templates{old: pair.old, next: pair.old}.successor(r.newestPod)
		r.After = pair.successor(r.newestPod)
		return
	}
	r.After = r.firstPod(pair.next)
	if pair.old != nil {
		r.Before = r.firstPod(pair.old)
	}
}

// firstPod builds a pod from the template for a workload that has no pods, with the owner reference that its controller would set.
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

// successorOf returns the pod that replaces a running one. If the running pod is of an older revision, it does not show what admission adds
// now, so the spec is derived from the newest pod.
func (r *Rollout) successorOf(running *corev1.Pod) *corev1.Pod {
	pod := r.templates.successor(running)
	if revisionOf(running) != revisionOf(r.newestPod) {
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

// newReplica returns an unscheduled copy of base as an additional replica. For a StatefulSet, it drops the claims that are not in the pod
// template, because they belong to another replica.
func (r *Rollout) newReplica(base *corev1.Pod, ordinal int, now metav1.Time) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: base.ObjectMeta, Spec: base.Spec, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.Name = fmt.Sprintf("%s-%d", r.Name, ordinal)
	pod.UID = ""
	pod.CreationTimestamp = now
	pod.Spec.NodeName = ""
	if r.Kind == "StatefulSet" {
		pod.Spec.Volumes = slices.DeleteFunc(slices.Clone(pod.Spec.Volumes), func(volume corev1.Volume) bool {
			// For an unchanged workload, the newest pod stands in for the template, and does not show which claims the template has.
			hasTemplate := r.templates.next != r.newestPod
			inTemplate := hasTemplate && slices.ContainsFunc(r.templates.next.Spec.Volumes, func(own corev1.Volume) bool { return own.Name == volume.Name })
			return volume.PersistentVolumeClaim != nil && !inTemplate
		})
	}
	return pod
}
