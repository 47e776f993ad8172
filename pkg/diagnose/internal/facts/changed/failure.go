package changed

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Failure is what happens to a container, in the form that lets older pods be compared with it.
type Failure struct {
	Container string
	// Resource is the one that the container lacks, or "" if the failure does not show that.
	Resource corev1.ResourceName
	// InStatus is set if the failure ended the container, so that a pod's status shows it.
	InStatus bool
	// Run is how long the failing run lasted.
	Run time.Duration
	// In reports whether another replica has the failure, and when that last occurred. The time is zero for a failure that lasts.
	In func(*corev1.Pod) (facts.Answer, time.Time)
	// SeenWell counts, by the name of their revision, the pods that a watch saw well until they were replaced.
	SeenWell map[string]int
}

// Fare is how the pods of a revision fare.
type Fare struct {
	// Well counts the pods that are Ready without the failure for longer than the failing run, or the Jobs that completed.
	Well int
	// Running is the shortest time for which those pods have run. It is 0 if they no longer do.
	Running time.Duration
	// Partial is set if some pods were not read. None then counts as well, because the others may have the failure.
	Partial bool
	// ready counts the Ready pods that are not known to have the failure.
	ready int
	// shared is set if the revision has the failure too.
	shared bool
}

// fareOf judges a revision. Its failure counts as shared if it occurred after the revision was superseded, or in half of the pods.
func (h History) fareOf(r facts.Revision, superseded time.Time, failure Failure, now time.Time) (fare Fare) {
	failed := 0
	for _, pod := range h.podsOf(r) {
		hasFailure, at := failure.In(pod)
		if hasFailure == facts.Yes {
			failed++
			fare.shared = fare.shared || at.IsZero() || at.After(superseded)
			continue
		}
		if !facts.IsServing(pod) {
			continue
		}
		fare.ready++
		if ran := uptime(pod, now); hasFailure == facts.No && ran > failure.Run {
			if fare.Well == 0 || ran < fare.Running {
				fare.Running = ran
			}
			fare.Well++
		}
	}
	if completed := r.CompletedJobs(); len(r.Jobs) > 0 {
		fare = Fare{Well: completed, ready: completed, shared: fare.shared}
	} else if fare.ready == 0 {
		fare.Well = failure.SeenWell[r.Name]
	}
	switch {
	case fare.shared:
		return Fare{shared: true}
	case h.lacksPodsOf(r):
		return Fare{Partial: true, ready: fare.ready}
	case failed > 0 && failed >= fare.ready:
		return Fare{shared: true}
	}
	return fare
}

// uptime returns for how long all running containers of a pod have run, or 0 if that is not known.
func uptime(pod *corev1.Pod, now time.Time) time.Duration {
	var lastStart time.Time
	for _, container := range facts.ContainersOf(pod) {
		if container.Running() && container.Status.State.Running.StartedAt.After(lastStart) {
			lastStart = container.Status.State.Running.StartedAt.Time
		}
	}
	if lastStart.IsZero() {
		return 0
	}
	return now.Sub(lastStart)
}

// OlderPodsWork reports whether Ready pods with an older revision or configuration run without the failure, whatever they differ in. Pods
// that a status counts, and that were not read, may be such pods.
func OlderPodsWork(pod *facts.Pod, failure Failure) bool {
	owner := facts.RevisedWorkloadOf(pod)
	if owner == nil || owner.Spec == nil || pod.Revision(owner) == facts.OutdatedRevision {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(replica *corev1.Pod) bool { return isSameRevision(replica, pod.Object) })
	h := historyOfPod(pod)
	own := h.indexOf(pod.Object)
	if _, haveOldConfig := h.configBeforeRollback(pod, own, failure); haveOldConfig || h.mayHaveUnreadOlderPods(owner, own, len(others)) {
		return true
	}
	return len(workingOlderPods(pod, failure)) > 0
}

// OlderPodsShare reports whether each revision that still has a working older pod also has a pod with the failure.
func OlderPodsShare(pod *facts.Pod, failure Failure) bool {
	failing := slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(replica *corev1.Pod) bool { return !failure.isIn(replica) })
	working := workingOlderPods(pod, failure)
	for _, older := range working {
		if !slices.ContainsFunc(failing, func(replica *corev1.Pod) bool { return isSameRevision(replica, older) }) {
			return false
		}
	}
	return len(working) > 0
}

// workingOlderPods returns the Ready pods of other revisions that are older than pod, and are not known to have the failure.
func workingOlderPods(pod *facts.Pod, failure Failure) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(replica *corev1.Pod) bool {
		isOlder := !isSameRevision(replica, pod.Object) && !replica.CreationTimestamp.After(pod.Object.CreationTimestamp.Time)
		return !isOlder || !facts.IsServing(replica) || failure.isIn(replica)
	})
}

func (f Failure) isIn(replica *corev1.Pod) bool {
	hasFailure, _ := f.In(replica)
	return hasFailure == facts.Yes
}

// mayHaveUnreadOlderPods reports whether a status counts working pods from before the revision at index own that were not read. own is -1
// if that revision was not read either. others is how many pods of other revisions were.
func (h History) mayHaveUnreadOlderPods(owner *facts.Workload, own, others int) bool {
	status := rolloutStatus(owner)
	lacksOlderPods := own >= 0 && slices.ContainsFunc(h.Revisions[own+1:], h.lacksPodsOf)
	if owner.IsArgoRollout() { // it has no status here, and only its first revision has no older ones
		lacksRevisions := len(h.Revisions) == 1 && h.Revisions[0].Number > 1
		return lacksOlderPods || (lacksRevisions && !h.listedAllPods())
	}
	lacksPods := others == 0 || (others < int(status.Replicas-status.UpdatedReplicas) && !h.listedAllPods())
	return (lacksPods || lacksOlderPods) && countsOlderPods(owner)
}

func isSameRevision(left, right *corev1.Pod) bool {
	return facts.RevisionHash(left) == facts.RevisionHash(right) && left.Labels[argoHashLabel] == right.Labels[argoHashLabel]
}

// countsOlderPods reports whether a workload's status has both Ready pods and an unfinished rollout.
func countsOlderPods(owner *facts.Workload) bool {
	status := rolloutStatus(owner)
	ready, _ := owner.ReadyPods()
	return ready > 0 && status.UpdatedReplicas > 0 && status.Replicas > status.UpdatedReplicas
}

// rolloutStatus returns how many pods a workload counts, and how many of them have its template.
func rolloutStatus(owner *facts.Workload) appsv1.DeploymentStatus {
	switch {
	case owner.Deployment != nil:
		return owner.Deployment.Status
	case owner.StatefulSet != nil:
		return appsv1.DeploymentStatus{Replicas: owner.StatefulSet.Status.Replicas, UpdatedReplicas: owner.StatefulSet.Status.UpdatedReplicas}
	case owner.DaemonSet != nil:
		return appsv1.DeploymentStatus{Replicas: owner.DaemonSet.Status.CurrentNumberScheduled, UpdatedReplicas: owner.DaemonSet.Status.UpdatedNumberScheduled}
	}
	return appsv1.DeploymentStatus{}
}
