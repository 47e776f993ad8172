package facts

import (
	"cmp"
	"encoding/json"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Rollout is the progress of a workload's latest template.
type Rollout struct {
	// Revision identifies that template, as [RevisionOfPod] does for a pod. It is "" while no pod can have it.
	Revision string
	// Updated of the Wanted pods have the template, and Ready of all pods are available.
	Wanted, Updated, Ready int32
	Done                   bool
	// Held: the controller will not replace more pods by itself.
	Held bool
	// Refused is why the API server rejects new pods, and Failed the reason with which the controller gave up.
	Refused, Failed string
	// Batch is set for a Job, which has succeeded only once it is Complete.
	Batch, Complete bool
	// ProgressDeadline is how long the controller waits for progress before it reports Failed, 0 if it never does.
	ProgressDeadline time.Duration
	// Runs are the Jobs of a CronJob, the oldest first.
	Runs []JobRun
}

// JobRun is a Job of a CronJob.
type JobRun struct {
	Name string `json:"name"`
	// Revision identifies its template.
	Revision string `json:"revision"`
	Active   bool   `json:"active,omitempty"`
	Complete bool   `json:"complete,omitempty"`
	// Failed is the reason of its Failed condition.
	Failed string `json:"failed,omitempty"`
}

// onlyRevision is the revision of a kind that keeps no revision history.
const onlyRevision = "only"

// RevisionOfPod identifies the template that a pod of a workload of this kind was created from. For a CronJob, see [Rollout.Runs].
func RevisionOfPod(kind workload.Kind, pod *corev1.Pod) string {
	switch controller := metav1.GetControllerOfNoCopy(pod); {
	case kind.Kind == workload.StatefulSet.Kind:
		return pod.Labels[appsv1.StatefulSetRevisionLabel]
	case kind.Kind == workload.DaemonSet.Kind:
		return pod.Labels["pod-template-generation"]
	case controller != nil && kind.Kind == workload.Deployment.Kind:
		return controller.Name
	}
	return onlyRevision
}

// LimitsPredate reports whether the workload is a ReplicaSet or ReplicationController that was edited, and whose template sets a
// limit that differs from the pod's.
func (w *Workload) LimitsPredate(pod *corev1.Pod) bool {
	if !w.OnlyReplicates() || w.Meta.Generation < 2 {
		return false
	}
	return slices.ContainsFunc(PodSpecDifferences(&pod.Spec, &w.Template.Spec), func(d Difference) bool { return d.Limit && d.New != "" })
}

// RolloutOfPod returns the progress of a single pod's start or in-place resize, expressed as a rollout of one replica.
func RolloutOfPod(pod *corev1.Pod) Rollout {
	controller := metav1.GetControllerOfNoCopy(pod)
	r := Rollout{Revision: onlyRevision, Wanted: 1, Updated: 1, Batch: controller != nil && controller.Kind == workload.Job.Kind, Complete: pod.Status.Phase == corev1.PodSucceeded}
	if PodReady(pod) {
		r.Ready = 1
	}
	for _, c := range pod.Status.Conditions {
		if c.Status == corev1.ConditionTrue && (c.Type == corev1.PodResizePending || c.Type == corev1.PodResizeInProgress) {
			r.Updated = 0
			if c.Reason == corev1.PodReasonInfeasible {
				r.Failed = c.Reason
			}
		}
	}
	if hasLimitsNotYetRaised(pod) { // the kubelet may not have seen the resize yet, and then sets no condition
		r.Updated = 0
	}
	started := r.Ready == 1 || (r.Batch && pod.Status.Phase == corev1.PodRunning)
	r.Done = r.Complete || (r.Updated == 1 && started)
	return r
}

// hasLimitsNotYetRaised reports whether the pod's spec was edited, and a running container still has a lower CPU or memory limit than the
// spec.
func hasLimitsNotYetRaised(pod *corev1.Pod) bool {
	return pod.Generation > 1 && slices.ContainsFunc(ContainersOf(pod), func(container Container) bool {
		reportsResources := container.Running() && container.Status.Resources != nil
		return reportsResources && !CoversResources(container.Status.Resources.Limits, cpuAndMemoryOnly(container.Resources.Limits))
	})
}

// RolloutOfPods derives a rollout's progress from the pods alone, for an unknown controller. It is done when every active pod has started.
func RolloutOfPods(pods []corev1.Pod) Rollout {
	r := Rollout{Revision: onlyRevision, Done: true}
	for i := range pods {
		if IsActivePod(&pods[i]) {
			progress := RolloutOfPod(&pods[i])
			r.Updated++
			r.Ready += progress.Ready
			r.Done = r.Done && progress.Done && pods[i].DeletionTimestamp == nil
		}
	}
	r.Wanted = max(r.Updated, 1)
	r.Done = r.Done && r.Updated > 0
	return r
}

// cpuAndMemoryOnly returns the resources of a list that can be resized in place.
func cpuAndMemoryOnly(list corev1.ResourceList) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: *list.Cpu(), corev1.ResourceMemory: *list.Memory()}
}

// Rollout returns the workload's progress. It is stricter than kubectl rollout status, because pods that a partition or OnDelete leaves on
// an old template may still fail.
func (w *Workload) Rollout(s *snapshot.Snapshot) Rollout {
	var r Rollout
	var observed int64
	var pods int32
	switch {
	case w.Deployment != nil:
		r = w.deploymentRollout(s)
		observed = w.Deployment.Status.ObservedGeneration
		pods = w.Deployment.Status.Replicas
	case w.StatefulSet != nil:
		status := w.StatefulSet.Status
		r = Rollout{Revision: status.UpdateRevision, Wanted: ptr.Deref(w.StatefulSet.Spec.Replicas, 1), Updated: status.UpdatedReplicas, Ready: status.ReadyReplicas}
		observed = status.ObservedGeneration
		pods = status.Replicas
	case w.DaemonSet != nil:
		status := w.DaemonSet.Status
		r = Rollout{Revision: w.Meta.Annotations[appsv1.DeprecatedTemplateGeneration], Wanted: status.DesiredNumberScheduled, Updated: status.UpdatedNumberScheduled, Ready: status.NumberAvailable}
		observed = status.ObservedGeneration
		pods = status.CurrentNumberScheduled
	case w.Job != nil:
		return jobRollout(w.Job, onlyRevision)
	case w.Kind == workload.CronJob.Kind:
		return w.cronJobRollout(s)
	default: // a ReplicaSet or ReplicationController, whose status does not count updated pods
		set := w.ReplicaSet
		r = Rollout{Revision: onlyRevision, Wanted: ptr.Deref(set.Spec.Replicas, 1), Updated: set.Status.Replicas, Ready: set.Status.AvailableReplicas}
		observed = set.Status.ObservedGeneration
		pods = set.Status.Replicas
		r.Updated -= min(w.countOutdatedPods(s), r.Updated)
	}
	if observed < w.Meta.Generation { // the status is still that of an earlier spec
		return Rollout{Wanted: max(r.Wanted, 1)}
	}
	hasOldPods := pods > r.Updated
	allUpdated := r.Updated >= r.Wanted && !hasOldPods
	r.Done = r.Revision != "" && allUpdated && r.Ready >= r.Wanted
	r.Held = r.Updated < r.Wanted && !w.ReplacesAllPods()
	if w.OnlyReplicates() { // a bare ReplicaSet creates missing pods, but never replaces old ones
		r.Held = hasOldPods
	}
	return r
}

// countOutdatedPods counts the active pods of a bare ReplicaSet whose limits differ from its template.
func (w *Workload) countOutdatedPods(s *snapshot.Snapshot) (n int32) {
	pods, _ := s.Pods()
	for i := range pods {
		if pod := &pods[i]; metav1.IsControlledBy(pod, w.Meta) && IsActivePod(pod) && w.LimitsPredate(pod) {
			n++
		}
	}
	return n
}

const revisionAnnotation = "deployment.kubernetes.io/revision"

// deploymentRollout returns a Deployment's replica counts, current revision and failure conditions as a Rollout.
func (w *Workload) deploymentRollout(s *snapshot.Snapshot) Rollout {
	d := w.Deployment
	r := Rollout{Wanted: ptr.Deref(d.Spec.Replicas, 1), Updated: d.Status.UpdatedReplicas, Ready: d.Status.AvailableReplicas}
	r.ProgressDeadline = time.Duration(ptr.Deref(d.Spec.ProgressDeadlineSeconds, 600)) * time.Second
	// While it is paused or removes its old pods, a Deployment has no ReplicaSet with its template, and counts no updated pod.
	if all := w.Revisions(s); len(all) > 0 && r.Updated > 0 {
		r.Revision = all[0].Name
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

// jobRollout expresses a Job's status as a rollout of one replica, which is done once a pod is ready or has succeeded.
func jobRollout(job *batchv1.Job, revision string) Rollout {
	status := job.Status
	r := Rollout{Revision: revision, Batch: true, Wanted: 1, Updated: min(status.Active, 1), Ready: min(ptr.Deref(status.Ready, 0), 1), Held: ptr.Deref(job.Spec.Suspend, false)}
	for _, c := range status.Conditions {
		switch {
		case c.Status != corev1.ConditionTrue:
			continue
		case c.Type == batchv1.JobComplete:
			r.Complete = true
		case c.Type == batchv1.JobFailed:
			r.Failed = cmp.Or(c.Reason, string(c.Type))
		}
	}
	r.Done = r.Complete || r.Ready > 0 || status.Succeeded > 0
	return r
}

// ownedJobs returns the Jobs that this CronJob controls, oldest first.
func (w *Workload) ownedJobs(s *snapshot.Snapshot) []*batchv1.Job {
	var out []*batchv1.Job
	all, _ := s.Jobs()
	for i := range all {
		if metav1.IsControlledBy(&all[i], w.Meta) {
			out = append(out, &all[i])
		}
	}
	slices.SortStableFunc(out, func(left, right *batchv1.Job) int {
		return left.CreationTimestamp.Compare(right.CreationTimestamp.Time)
	})
	return out
}

// templateID returns a hash that identifies a pod template, for a kind that keeps no revisions.
func templateID(spec *corev1.PodSpec) string {
	hash := fnv.New64a()
	_ = json.NewEncoder(hash).Encode(spec) // API types always encode
	return "template-" + strconv.FormatUint(hash.Sum64(), 36)
}

// cronJobRollout returns the progress of the CronJob's newest unfinished Job with the current template. Runs lists all of its Jobs.
func (w *Workload) cronJobRollout(s *snapshot.Snapshot) Rollout {
	latest := templateID(&w.Template.Spec)
	r := Rollout{Revision: latest, Batch: true, Wanted: 1}
	var runs []JobRun
	for _, job := range w.ownedJobs(s) {
		progress := jobRollout(job, templateID(&job.Spec.Template.Spec))
		run := JobRun{Name: job.Name, Revision: progress.Revision, Active: !progress.Complete && progress.Failed == "", Complete: progress.Complete, Failed: progress.Failed}
		runs = append(runs, run)
		if run.Active && run.Revision == latest {
			r = progress
		}
	}
	r.Runs = runs
	return r
}

// Workload returns the workload whose template the pod comes from, or nil if its controller is not of a built-in kind.
func (p *Pod) Workload() *Workload { return WorkloadOf(p) }
