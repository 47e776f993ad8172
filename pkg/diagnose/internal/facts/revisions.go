package facts

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Rollout is how far the latest template of a workload has reached its pods.
type Rollout struct {
	// Revision identifies that template, as [RevisionOfPod] does for a pod. It is "" while no pod can have it.
	Revision string
	// Updated of the Wanted pods have the template, and Ready of all pods are available.
	Wanted, Updated, Ready int32
	Done                   bool
	// Held: the controller replaces no further pod by itself.
	Held bool
	// Refused is why the API server rejects new pods, and Failed the reason with which the controller gave up.
	Refused, Failed string
	// Batch work has succeeded only once it is Complete.
	Batch, Complete bool
}

// onlyRevision is that of a kind that keeps no revisions.
const onlyRevision = "only"

// RevisionOfPod identifies the template that a pod of a workload of this kind was created from.
func RevisionOfPod(kind workload.Kind, pod *corev1.Pod) string {
	switch by := metav1.GetControllerOfNoCopy(pod); {
	case kind.Kind == workload.StatefulSet.Kind:
		return pod.Labels[appsv1.StatefulSetRevisionLabel]
	case kind.Kind == workload.DaemonSet.Kind:
		return pod.Labels["pod-template-generation"]
	case by != nil && (kind.Kind == workload.Deployment.Kind || kind.Kind == workload.CronJob.Kind):
		return by.Name
	}
	return onlyRevision
}

// RolloutOfPod is the rollout of a single pod: its start, or an in-place resize.
func RolloutOfPod(pod *corev1.Pod) Rollout {
	by := metav1.GetControllerOfNoCopy(pod)
	r := Rollout{Revision: onlyRevision, Wanted: 1, Updated: 1, Batch: by != nil && by.Kind == workload.Job.Kind, Complete: pod.Status.Phase == corev1.PodSucceeded}
	if PodReady(pod) {
		r.Ready = 1
	}
	for _, c := range pod.Status.Conditions {
		if c.Status == corev1.ConditionTrue && (c.Type == corev1.PodResizePending || c.Type == corev1.PodResizeInProgress) {
			if r.Updated = 0; c.Reason == corev1.PodReasonInfeasible {
				r.Failed = c.Reason
			}
		}
	}
	for _, k := range ContainersOf(pod) { // the kubelet may not have seen the resize yet
		reportsResources := k.Running() && k.Status.Resources != nil
		if pod.Generation > 1 && reportsResources && !Covers(k.Status.Resources.Limits, resizable(k.Resources.Limits)) {
			r.Updated = 0
		}
	}
	started := r.Ready == 1 || (r.Batch && pod.Status.Phase == corev1.PodRunning)
	r.Done = r.Complete || (r.Updated == 1 && started)
	return r
}

// RolloutOfPods is that of a controller of which only the pods are known. It is done when each pod that has not ended is.
func RolloutOfPods(pods []corev1.Pod) Rollout {
	r := Rollout{Revision: onlyRevision, Done: true}
	for i := range pods {
		if Active(&pods[i]) {
			one := RolloutOfPod(&pods[i])
			r.Updated, r.Ready, r.Done = r.Updated+1, r.Ready+one.Ready, r.Done && one.Done && pods[i].DeletionTimestamp == nil
		}
	}
	r.Wanted, r.Done = max(r.Updated, 1), r.Done && r.Updated > 0
	return r
}

func resizable(list corev1.ResourceList) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: *list.Cpu(), corev1.ResourceMemory: *list.Memory()}
}

// Rollout is stricter than kubectl rollout status: pods that a partition or OnDelete leaves on an old template may still fail.
func (o *Workload) Rollout(s *snapshot.Snapshot) Rollout {
	var r Rollout
	var observed int64
	var pods int32
	switch {
	case o.Deployment != nil:
		r, observed, pods = o.deploymentRollout(s), o.Deployment.Status.ObservedGeneration, o.Deployment.Status.Replicas
	case o.StatefulSet != nil:
		status := o.StatefulSet.Status
		r = Rollout{Revision: status.UpdateRevision, Wanted: ptr.Deref(o.StatefulSet.Spec.Replicas, 1), Updated: status.UpdatedReplicas, Ready: status.ReadyReplicas}
		observed, pods = status.ObservedGeneration, status.Replicas
	case o.DaemonSet != nil:
		status := o.DaemonSet.Status
		r = Rollout{Revision: o.Meta.Annotations[appsv1.DeprecatedTemplateGeneration], Wanted: status.DesiredNumberScheduled, Updated: status.UpdatedNumberScheduled, Ready: status.NumberAvailable}
		observed, pods = status.ObservedGeneration, status.CurrentNumberScheduled
	case o.Job != nil:
		return jobRollout(o.Job, onlyRevision)
	case o.Kind == workload.CronJob.Kind:
		return o.cronJobRollout(s)
	default:
		set := FindNamed(s.ReplicaSets, o.Namespace, o.Name)
		r = Rollout{Revision: onlyRevision, Wanted: ptr.Deref(set.Spec.Replicas, 1), Updated: set.Status.Replicas, Ready: set.Status.AvailableReplicas}
		observed, pods = set.Status.ObservedGeneration, set.Status.Replicas
	}
	if observed < o.Meta.Generation {
		return Rollout{Wanted: max(r.Wanted, 1)}
	}
	allUpdated := r.Updated >= r.Wanted && pods <= r.Updated
	r.Done = r.Revision != "" && allUpdated && r.Ready >= r.Wanted
	r.Held = r.Updated < r.Wanted && o.Kind != workload.ReplicaSet.Kind && !o.ReplacesAllPods()
	return r
}

const revisionAnnotation = "deployment.kubernetes.io/revision"

func (o *Workload) deploymentRollout(s *snapshot.Snapshot) Rollout {
	d := o.Deployment
	r := Rollout{Wanted: ptr.Deref(d.Spec.Replicas, 1), Updated: d.Status.UpdatedReplicas, Ready: d.Status.AvailableReplicas}
	// While it is paused or removes its old pods, a Deployment has no ReplicaSet with its template, and counts no updated pod.
	if all := o.revisions(s); len(all) > 0 && r.Updated > 0 {
		r.Revision = all[0].name
	}
	for _, c := range d.Status.Conditions {
		switch {
		case c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue:
			r.Refused = cmp.Or(c.Message, c.Reason)
		case c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionFalse:
			r.Failed = c.Reason
		}
	}
	return r
}

func jobRollout(job *batchv1.Job, revision string) Rollout {
	status := job.Status
	r := Rollout{Revision: revision, Batch: true, Wanted: 1, Updated: min(status.Active, 1), Ready: min(ptr.Deref(status.Ready, 0), 1), Held: ptr.Deref(job.Spec.Suspend, false)}
	for _, c := range status.Conditions {
		switch {
		case c.Status != corev1.ConditionTrue:
		case c.Type == batchv1.JobComplete:
			r.Complete = true
		case c.Type == batchv1.JobFailed:
			r.Failed = cmp.Or(c.Reason, string(c.Type))
		}
	}
	r.Done = r.Complete || r.Ready > 0 || status.Succeeded > 0
	return r
}

// cronJobRollout is that of its newest Job, if that has the present template.
func (o *Workload) cronJobRollout(s *snapshot.Snapshot) Rollout {
	var newest *batchv1.Job
	jobs, _ := s.Jobs()
	for i := range jobs {
		if job := &jobs[i]; metav1.IsControlledBy(job, o.Meta) && (newest == nil || job.CreationTimestamp.After(newest.CreationTimestamp.Time)) {
			newest = job
		}
	}
	if newest == nil || !equality.Semantic.DeepEqual(newest.Spec.Template.Spec, o.Template.Spec) {
		return Rollout{Batch: true, Wanted: 1}
	}
	return jobRollout(newest, newest.Name)
}

// Revision is a template that a workload has or had.
type Revision struct {
	Number int64
	Spec   *corev1.PodSpec
	name   string
}

// revisions are those that were read, the newest first.
func (o *Workload) revisions(s *snapshot.Snapshot) []Revision {
	var all []Revision
	if o.Deployment != nil {
		sets, _ := s.ReplicaSets()
		for i := range sets {
			if number, err := strconv.ParseInt(sets[i].Annotations[revisionAnnotation], 10, 64); err == nil && metav1.IsControlledBy(&sets[i], o.Meta) {
				all = append(all, Revision{number, &sets[i].Spec.Template.Spec, sets[i].Name})
			}
		}
	}
	var list struct {
		Items []struct {
			Metadata metav1.ObjectMeta
			Revision int64
			Data     struct {
				Spec struct{ Template corev1.PodTemplateSpec }
			}
		}
	}
	if data, err := s.CustomList(workload.ControllerRevisions); err == nil && json.Unmarshal(data, &list) == nil {
		for i := range list.Items {
			if item := &list.Items[i]; metav1.IsControlledBy(&item.Metadata, o.Meta) {
				all = append(all, Revision{item.Revision, &item.Data.Spec.Template.Spec, item.Metadata.Name})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Revision) int { return cmp.Compare(b.Number, a.Number) })
	return all
}

// Previous is the revision before the latest, nil if none was read.
func (o *Workload) Previous(s *snapshot.Snapshot) *Revision {
	all := o.revisions(s)
	if len(all) < 2 || all[1].Number < 1 || len(all[1].Spec.Containers) == 0 {
		return nil
	}
	return &all[1]
}

// RequestsMoreThan reports whether the workload's pods request more of anything than those of a revision did.
func (o *Workload) RequestsMoreThan(r *Revision) bool {
	return Grows(&corev1.Pod{Spec: *r.Spec}, &corev1.Pod{Spec: o.Template.Spec})
}

// Workload is the one whose template the pod comes from, nil if its controller is of no built-in kind.
func (c *Pod) Workload() *Workload { return WorkloadOf(c) }
