package changed

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/writers"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Recent is how long a change stays a likely reason for a failure that does not fill the time since. After that, the load may have grown.
const Recent = 24 * time.Hour

// History has the templates of a workload that the snapshot shows.
type History struct {
	Workload *facts.Workload
	// Revisions are sorted newest first. They must not be changed.
	Revisions []facts.Revision
	snap      *snapshot.Snapshot
}

type historyKey struct{ objectref.Object }

// HistoryOf returns the history of a workload. It is empty if the workload is nil or was not read.
func HistoryOf(s *snapshot.Snapshot, w *facts.Workload) History {
	h := History{Workload: w, snap: s}
	if s != nil && w != nil && w.Meta != nil {
		h.Revisions = s.Derived(historyKey{w.Object}, func() []facts.Revision { return w.Revisions(s) })
	}
	return h
}

// historyOfPod returns the history of a pod's workload, without the revisions whose templates were not collected.
func historyOfPod(pod *facts.Pod) History {
	owner := facts.RevisedWorkloadOf(pod)
	if owner == nil || owner.Spec == nil {
		return History{}
	}
	return HistoryOf(pod.Snap, owner).without(func(r facts.Revision) bool { return len(r.Spec.Containers) == 0 })
}

func (h History) without(omit func(facts.Revision) bool) History {
	h.Revisions = slices.DeleteFunc(slices.Clone(h.Revisions), omit)
	return h
}

// indexOf returns the index of a pod's revision, or -1.
func (h History) indexOf(pod *corev1.Pod) int {
	return slices.IndexFunc(h.Revisions, func(r facts.Revision) bool { return r.HasPod(pod) })
}

// RevisionOf returns the revision from which a replica of the pod was created, if that was read.
func RevisionOf(pod *facts.Pod, replica *corev1.Pod) (facts.Revision, bool) {
	h := historyOfPod(pod)
	if i := h.indexOf(replica); i >= 0 {
		return h.Revisions[i], true
	}
	return facts.Revision{}, false
}

func (h History) pods() []*corev1.Pod {
	return h.snap.Replicas(workload.Subject{Kind: h.Workload.Kind, Namespace: h.Workload.Namespace, Name: h.Workload.Name})
}

// listedAllPods reports whether the snapshot is known to have every pod of the workload.
func (h History) listedAllPods() bool {
	if h.snap == nil {
		return false
	}
	w := h.Workload
	record, _ := h.snap.File(podscope.File) // without it, no list is known to be whole
	return podscope.Decode(record).Has(podscope.Scope{Namespace: w.Namespace, Kind: w.Kind, Name: w.Name})
}

// lacksPodsOf reports whether the controller counts pods that may be of a revision, and that the snapshot does not have.
func (h History) lacksPodsOf(r facts.Revision) bool {
	w := h.Workload
	if w.StatefulSet == nil && w.DaemonSet == nil {
		return len(h.podsOf(r)) < r.Replicas && !h.listedAllPods()
	}
	status := rolloutStatus(w)
	outdated := len(h.pods()) - len(h.podsOf(h.Revisions[0]))
	mayLackOwn := r.Name == h.Revisions[0].Name || outdated < int(status.Replicas-status.UpdatedReplicas)
	return len(h.pods()) < int(status.Replicas) && mayLackOwn && !h.listedAllPods()
}

// podsOf returns the pods of a revision, including those that have ended.
func (h History) podsOf(r facts.Revision) []*corev1.Pod {
	pods := slices.DeleteFunc(slices.Clone(h.pods()), func(pod *corev1.Pod) bool { return !r.HasPod(pod) })
	for _, job := range r.Jobs {
		pods = append(pods, h.snap.Replicas(workload.Subject{Kind: workload.Job.Kind, Namespace: job.Namespace, Name: job.Name})...)
	}
	return pods
}

// since returns when the revision at index i became the workload's template. A reused revision dates from its oldest pod. Without pods,
// it is at least as new as the revisions before it.
func (h History) since(i int) time.Time {
	r := h.Revisions[i]
	if !r.Reused {
		return r.Created
	}
	pods := h.podsOf(r)
	if len(pods) == 0 {
		return slices.MaxFunc(h.Revisions[i:], func(left, right facts.Revision) int { return left.Created.Compare(right.Created) }).Created
	}
	var times []time.Time
	for _, pod := range pods {
		times = append(times, pod.CreationTimestamp.Time)
	}
	if finished := rolloutFinished(h.Workload.Deployment); i == 0 && !finished.IsZero() { // the pods may have been replaced since
		times = append(times, finished)
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// rolloutFinished returns when a Deployment's latest rollout finished, or the zero time. deployment may be nil.
func rolloutFinished(deployment *appsv1.Deployment) time.Time {
	if deployment == nil {
		return time.Time{}
	}
	for _, condition := range deployment.Status.Conditions {
		if condition.Type == appsv1.DeploymentProgressing && condition.Reason == "NewReplicaSetAvailable" {
			return condition.LastUpdateTime.Time
		}
	}
	return time.Time{}
}

// Step is the rollout from one revision to the next.
type Step struct {
	From, To facts.Revision
	At       time.Time
}

// LastStep returns the rollout that ended the newest revision for which differs holds. It returns false if there is no such revision, or
// if that is still the newest.
func (h History) LastStep(differs func(facts.Revision) bool) (Step, bool) {
	i := slices.IndexFunc(h.Revisions, differs)
	if i <= 0 {
		return Step{}, false
	}
	return Step{From: h.Revisions[i], To: h.Revisions[i-1], At: h.since(i - 1)}, true
}

// Latest returns the revision with the workload's present template, and the other revisions. If the controller has not stored that
// template yet, the result has nothing but the template.
func (h History) Latest() (latest facts.Revision, others []facts.Revision) {
	present := h.Workload.Template
	i := h.indexOfPresent()
	if i < 0 {
		return facts.Revision{Template: present, Spec: &present.Spec}, h.Revisions
	}
	return h.Revisions[i], slices.Concat(h.Revisions[:i], h.Revisions[i+1:])
}

// indexOfPresent returns the index of the newest revision with the workload's present template, or -1.
func (h History) indexOfPresent() int {
	return slices.IndexFunc(h.Revisions, func(r facts.Revision) bool {
		return len(facts.PodSpecDifferences(r.Spec, &h.Workload.Template.Spec)) == 0
	})
}

// Baseline returns the index of the revision to compare with: the newest that passes the first test, or else the next test, and so on.
// It returns -1 if none passes.
func Baseline(older []facts.Revision, tests ...func(i int) bool) int {
	for _, passes := range tests {
		for i := range older {
			if passes(i) {
				return i
			}
		}
	}
	return -1
}

// RevisionWith returns the revision that has this template object, or else one with nothing but the template.
func (h History) RevisionWith(template *corev1.PodTemplateSpec) facts.Revision {
	if i := slices.IndexFunc(h.Revisions, func(r facts.Revision) bool { return r.Template == template }); i >= 0 {
		return h.Revisions[i]
	}
	return facts.Revision{Template: template, Spec: &template.Spec}
}

// Reverted returns what the workload's last change would have set, if that change was rolled back.
func (h History) Reverted() []facts.Difference {
	if len(h.Revisions) < 2 || !h.Revisions[1].Created.After(h.Revisions[0].Created) {
		return nil
	}
	return Fields(h.Revisions[0], h.Revisions[1])
}

// Writer returns the only field manager of the changed fields. It returns "" if they have none or several, or if the workload's template
// is no longer that of the revision.
func (h History) Writer(to facts.Revision, fields []facts.Difference) string {
	if h.Workload.Spec == nil || len(facts.PodSpecDifferences(to.Spec, h.Workload.Spec)) > 0 {
		return ""
	}
	return h.managerOf(fields)
}

// managerOf returns the only manager of the fields in the present template, or "". A removed field has no manager.
func (h History) managerOf(fields []facts.Difference) string {
	var edits []writers.Edit
	for _, d := range fields {
		if d.Kind == facts.MetadataDifference { // its manager is not recorded
			continue
		}
		if d.Removed {
			return ""
		}
		edits = append(edits, writers.Edit{Container: d.Container, Field: d.Field})
	}
	return writers.OnlyManager(h.Workload.Meta.ManagedFields, edits)
}
