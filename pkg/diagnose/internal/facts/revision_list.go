package facts

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/hidden"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Revision is a template that a workload has or had.
type Revision struct {
	// Number is 0 for a CronJob, which keeps templates only in its Jobs.
	Number  int64
	Name    string
	Created time.Time
	// Spec is that of Template.
	Template *corev1.PodTemplateSpec
	Spec     *corev1.PodSpec
	// Reused is set if the workload returned to this template, so that Created does not show when it took over.
	Reused bool
	// Hidden shows which other revisions have the same variables and arguments.
	Hidden hidden.Groups
	// Replicas is how many pods its ReplicaSet counts. It is 0 for other kinds of revisions.
	Replicas int
	// Jobs are those of a CronJob that have this template, newest first.
	Jobs []*batchv1.Job
}

func newRevision(number int64, object *metav1.ObjectMeta, template *corev1.PodTemplateSpec) Revision {
	return Revision{Number: number, Name: object.Name, Created: object.CreationTimestamp.Time, Template: template, Spec: &template.Spec,
		Reused: IsReusedSet(object), Hidden: hidden.Decode(object.Annotations)}
}

// IsReusedSet reports whether the Deployment of a ReplicaSet has returned to its template.
func IsReusedSet(set *metav1.ObjectMeta) bool {
	return set.Annotations["deployment.kubernetes.io/revision-history"] != ""
}

// HasPod reports whether a pod of the workload was created from this revision.
func (r Revision) HasPod(pod *corev1.Pod) bool {
	controller := metav1.GetControllerOfNoCopy(pod)
	switch {
	case controller == nil:
		return false
	case controller.Kind == workload.Job.Kind:
		return slices.ContainsFunc(r.Jobs, func(job *batchv1.Job) bool { return job.Name == controller.Name })
	case controller.Kind == workload.ReplicaSet.Kind:
		return controller.Name == r.Name
	}
	hash := pod.Labels[appsv1.ControllerRevisionHashLabelKey] // for a StatefulSet, the label holds the revision's whole name
	return r.Name == hash || strings.HasSuffix(r.Name, "-"+hash)
}

// CompletedJobs counts the Jobs of the revision that have succeeded.
func (r Revision) CompletedJobs() (completed int) {
	for _, job := range r.Jobs {
		if jobRollout(job, r.Name).Complete {
			completed++
		}
	}
	return completed
}

// RevisionHash returns the pod's labels pod-template-hash and controller-revision-hash, concatenated.
func RevisionHash(pod *corev1.Pod) string {
	return pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] + pod.Labels[appsv1.ControllerRevisionHashLabelKey]
}

// Revisions returns the workload's templates from its ReplicaSets, ControllerRevisions or Jobs in the snapshot, newest first. Package
// changed compares them.
func (w *Workload) Revisions(s *snapshot.Snapshot) []Revision {
	if w.Kind == workload.CronJob.Kind {
		return w.jobRevisions(s)
	}
	var all []Revision
	if w.Deployment != nil || w.IsArgoRollout() {
		all = w.replicaSetRevisions(s)
	} else {
		all = w.controllerRevisions(s)
	}
	slices.SortStableFunc(all, func(left, right Revision) int { return cmp.Compare(right.Number, left.Number) })
	var lastCreated time.Time
	for i, r := range slices.Backward(all) { // a reused revision gets the highest number, and keeps its creation time
		if r.Created.Before(lastCreated) {
			all[i].Reused = true
		} else {
			lastCreated = r.Created
		}
	}
	if (w.StatefulSet != nil || w.DaemonSet != nil) && tookTurns(all) {
		all[0].Reused = true
	}
	return all
}

// tookTurns reports whether the two newest revisions have alternated, which their creation times do not show. The number before theirs is
// then missing, and only the newest can have had it. A history that is limited to one old revision looks the same.
func tookTurns(newestFirst []Revision) bool {
	if len(newestFirst) < 2 {
		return false
	}
	earlier := newestFirst[0].Number - 2
	isMissing := earlier > 0 && (len(newestFirst) == 2 || newestFirst[2].Number < earlier)
	return isMissing && newestFirst[1].Number == earlier+1
}

// jobRevisions returns the templates of a CronJob's Jobs. The newest Job with a template represents it.
func (w *Workload) jobRevisions(s *snapshot.Snapshot) (all []Revision) {
	for _, job := range slices.Backward(w.ownedJobs(s)) {
		r := newRevision(0, &job.ObjectMeta, &job.Spec.Template)
		r.Name = templateID(r.Spec)
		i := slices.IndexFunc(all, func(other Revision) bool { return other.Name == r.Name && maps.Equal(other.Hidden, r.Hidden) })
		if i < 0 {
			i = len(all)
			all = append(all, r)
		}
		all[i].Jobs = append(all[i].Jobs, job)
	}
	return all
}

func (w *Workload) replicaSetRevisions(s *snapshot.Snapshot) (all []Revision) {
	sets, _ := s.ReplicaSets()
	for i := range sets {
		set := &sets[i]
		if number, isNumbered := RevisionNumber(&set.ObjectMeta); isNumbered && metav1.IsControlledBy(set, w.Meta) {
			r := newRevision(number, &set.ObjectMeta, &set.Spec.Template)
			r.Replicas = int(set.Status.Replicas)
			all = append(all, r)
		}
	}
	return all
}

func (w *Workload) controllerRevisions(s *snapshot.Snapshot) (all []Revision) {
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
			if item := &list.Items[i]; metav1.IsControlledBy(&item.Metadata, w.Meta) {
				all = append(all, newRevision(item.Revision, &item.Metadata, &item.Data.Spec.Template))
			}
		}
	}
	return all
}

// RevisionNumber returns the number that a Deployment or an Argo Rollout gave to a ReplicaSet.
func RevisionNumber(set *metav1.ObjectMeta) (int64, bool) {
	number, err := strconv.ParseInt(cmp.Or(set.Annotations[revisionAnnotation], set.Annotations["rollout.argoproj.io/revision"]), 10, 64)
	return number, err == nil
}

// IsArgoRollout reports whether the workload is from [RevisedWorkloadOf], and is an Argo Rollout.
func (w *Workload) IsArgoRollout() bool { return w.Kind == values.Rollout }

// RevisedWorkloadOf returns the workload that keeps the revisions of a pod, or nil. Unlike [WorkloadOf], it knows an Argo Rollout. That
// object is not read, so it has only its name and the template of its newest ReplicaSet.
var RevisedWorkloadOf = MemoizePerPod(func(pod *Pod) *Workload {
	if pod.Snap == nil || ArgoRolloutOf(&pod.Object.ObjectMeta) == "" {
		return WorkloadOf(pod)
	}
	set := FindNamed(pod.Snap.ReplicaSets, pod.Object.Namespace, metav1.GetControllerOfNoCopy(pod.Object).Name)
	if set == nil {
		return nil
	}
	owner := metav1.GetControllerOfNoCopy(set)
	if owner == nil || owner.Kind != values.Rollout {
		return nil
	}
	w := &Workload{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: set.Namespace, Name: owner.Name,
		Meta: &metav1.ObjectMeta{Namespace: set.Namespace, Name: owner.Name, UID: owner.UID}}
	revisions := w.Revisions(pod.Snap)
	if len(revisions) == 0 || len(revisions[0].Spec.Containers) == 0 {
		return nil
	}
	w.Template = revisions[0].Template
	w.Spec = revisions[0].Spec
	return w
})
