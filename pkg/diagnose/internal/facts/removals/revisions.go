package removals

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// revision is a moment at which a template became the workload's current one. A removal counts as a rollout only if there is such a moment.
type revision struct {
	at time.Time
	// name is that of the ReplicaSet or ControllerRevision. It is "" if only the time is known.
	name string
	// number is 0 and template is nil if they are not known.
	number   int64
	template *corev1.PodTemplateSpec
	evidence report.Evidence
	// fromPodCreation is set if only the creation of a new pod shows the revision, so that its time is a little late.
	fromPodCreation bool
}

// revisionChange is the revision that a rollout applied, with the template of the pods that it replaced. oldTemplate may be nil.
type revisionChange struct {
	revision
	oldTemplate *corev1.PodTemplateSpec
}

// attributeToRollout returns the removal with this rollout as its cause.
func (c *revisionChange) attributeToRollout(removal attribution) attribution {
	removal.cause = trace.Rollout
	removal.revision = c
	if c.number > 0 {
		removal.detail = strconv.FormatInt(c.number, 10)
	}
	return removal.withEvidence(c.evidence)
}

// readRevisions finds the revisions of each workload that has a stopped pod, or events of its own or of its controllers.
func (l *Log) readRevisions() {
	sets := map[workload.Subject][]workload.Subject{}
	affected := map[workload.Subject]bool{}
	for _, name := range sortedKeys(l.controllers) {
		owner := l.owners.Workload(name)
		sets[owner] = append(sets[owner], name)
		hasActivity := len(l.controllers[name].byStop) > 0 || len(l.events[name]) > 0 || len(l.events[owner]) > 0
		affected[owner] = affected[owner] || hasActivity
	}
	for owner, isAffected := range affected {
		var all []revision
		switch {
		case !isAffected:
			continue
		case owner.Kind == workload.StatefulSet.Kind || owner.Kind == workload.DaemonSet.Kind:
			all = l.controllerRevisions(owner)
		default:
			all = l.replicaSetRevisions(owner, sets[owner])
		}
		slices.SortStableFunc(all, func(left, right revision) int {
			return cmp.Or(left.at.Compare(right.at), cmp.Compare(left.number, right.number))
		})
		l.revisions[owner] = all
	}
}

func revisionOf(set facts.Workload) int64 {
	if set.Meta == nil {
		return 0
	}
	number, _ := facts.RevisionNumber(set.Meta)
	return number
}

// isReused reports whether a rollback made an old ReplicaSet the current one again. Its creation time then does not show when it took over.
func isReused(siblings []facts.Workload, set facts.Workload) bool {
	return facts.IsReusedSet(set.Meta) || slices.ContainsFunc(siblings, func(other facts.Workload) bool {
		return other.Meta.CreationTimestamp.After(set.Meta.CreationTimestamp.Time) && revisionOf(other) < revisionOf(set)
	})
}

// isNewestSet reports whether a ReplicaSet was read, and has the highest revision of its owner.
func (l *Log) isNewestSet(name workload.Subject) bool {
	set, wasRead := l.workloads[name]
	owner := l.owners.Workload(name)
	isNewer := func(other facts.Workload) bool { return revisionOf(other) > revisionOf(set) }
	return wasRead && revisionOf(set) > 0 && !isNewer(l.workloads[owner]) && !slices.ContainsFunc(l.replicaSets[owner], isNewer)
}

// replicaSetRevisions returns when each of an owner's ReplicaSets became the current one. That is its creation time or, if it was not read
// or was reused by a rollback, the time at which it grew. controllers are the ReplicaSets that had pods.
func (l *Log) replicaSetRevisions(owner workload.Subject, controllers []workload.Subject) (all []revision) {
	startedAtCreation := map[string]bool{}
	add := func(name string, at time.Time, evidence report.Evidence, fromPodCreation bool) {
		set := l.workloads[workload.Subject{Kind: workload.ReplicaSet.Kind, Namespace: owner.Namespace, Name: name}]
		all = append(all, revision{at: at, name: name, number: revisionOf(set), template: set.Template, evidence: evidence, fromPodCreation: fromPodCreation})
	}
	for _, set := range l.replicaSets[owner] {
		startedAtCreation[set.Name] = !isReused(l.replicaSets[owner], set)
		created := set.Meta.CreationTimestamp
		add(set.Name, created.Time, report.Evidence{Source: evidenceSource(set), Field: "revision", Value: strconv.FormatInt(revisionOf(set), 10), Means: "a newer ReplicaSet existed by then", At: created}, false)
	}
	for _, event := range l.events[owner] {
		// A scale-up during a rollout also adds pods to the old ReplicaSet.
		if event.Role == trace.ScalesUp && (!startedAtCreation[event.Set] || event.From == "0") {
			add(event.Set, event.At, event.evidence(), false)
		}
	}
	for _, name := range controllers {
		if name == owner || name.Kind != workload.ReplicaSet.Kind || startedAtCreation[name.Name] {
			continue
		}
		c := l.controllers[name]
		for _, pod := range c.createdBetween(l.asOf.Add(-EventTTL), forever) {
			// A pod that only replaces a stopped one does not show that the ReplicaSet grew.
			if pod.replaces == nil {
				add(name.Name, pod.createdAt, report.Evidence{Source: "api:pods/" + pod.name.Namespace + "/" + pod.name.Name, Field: "metadata.ownerReferences", Value: name.Name,
					Means: "another ReplicaSet had begun to create pods", At: metav1.NewTime(pod.createdAt)}, true)
			}
		}
	}
	return all
}

// supersededBy returns the revision that had replaced the pod's ReplicaSet by the given time, or nil.
func (l *Log) supersededBy(pod *podInstance, at time.Time) *revisionChange {
	owner := l.owners.Workload(pod.controller)
	replicaSet, wasRead := l.workloads[pod.controller]
	between := func(from, until time.Time) []revision {
		return inTimeRange(l.revisions[owner], func(r revision) time.Time { return r.at }, from, until)
	}
	// Without a surge, the old pods are deleted slightly before the new ReplicaSet grows.
	until := at.Add(time.Second)
	if earlier := between(distantPast, until); len(earlier) > 0 {
		current := earlier[len(earlier)-1]
		// A ReplicaSet that was not read may be newer than all that were.
		isNewer := wasRead || (current.at.After(pod.createdAt) && l.asOf.Sub(current.at) <= EventTTL)
		if current.name != pod.controller.Name && isNewer {
			return &revisionChange{current, replicaSet.Template}
		}
	}
	// A revision can also begin after the removal, if only a new pod shows it, or if the strategy Recreate waits for the old pods.
	for _, next := range between(until, at.Add(maxTerminationTime(l.workloads[owner]))) {
		if next.name == pod.controller.Name {
			break
		}
		if (next.fromPodCreation && next.at.Sub(at) <= sameActionWindow) || l.wasRecreating(pod, at, next.at) {
			return &revisionChange{next, replicaSet.Template}
		}
	}
	return nil
}

// wasRecreating reports whether a pod's Deployment has the strategy Recreate, and removed all pods of its ReplicaSet with this one.
// next is when the next revision began.
func (l *Log) wasRecreating(pod *podInstance, at, next time.Time) bool {
	deployment := l.workloads[l.owners.Workload(pod.controller)].Deployment
	if deployment == nil || deployment.Spec.Strategy.Type != appsv1.RecreateDeploymentStrategyType {
		return false
	}
	if down, ok := l.scaleDownOf(pod.controller, at); ok {
		return down.Size == "0"
	}
	return len(l.controllers[pod.controller].stoppedBetween(at.Add(sameActionWindow), next)) == 0
}

// controllerRevisions returns when the template of a StatefulSet or DaemonSet changed: by its ControllerRevisions, or else by the
// traces of a restart.
func (l *Log) controllerRevisions(owner workload.Subject) (all []revision) {
	object, wasRead := l.workloads[owner]
	if wasRead {
		for _, r := range changed.HistoryOf(l.snap, &object).Revisions {
			all = append(all, revision{at: r.Created, name: r.Name, number: r.Number, template: r.Template, evidence: report.Evidence{
				Source: "api:" + workload.ControllerRevisions + "/" + owner.Namespace + "/" + r.Name, Field: "revision", Value: strconv.FormatInt(r.Number, 10),
				Means: "the template changed while the pod ran", At: metav1.NewTime(r.Created)}})
		}
	}
	if len(all) > 0 {
		return all
	}
	for _, event := range l.events[owner] {
		if event.Role == trace.Revises {
			all = append(all, revision{at: event.At, evidence: event.evidence()})
		}
	}
	if wasRead {
		const restartedAt = "kubectl.kubernetes.io/restartedAt"
		if at, err := time.Parse(time.RFC3339, object.Template.Annotations[restartedAt]); err == nil {
			all = append(all, revision{at: at, evidence: report.Evidence{Source: evidenceSource(object), Field: restartedAt, Value: at.UTC().Format(time.RFC3339), At: metav1.NewTime(at)}})
		}
	}
	return all
}

// knowsAllRevisions reports whether the revisions have consecutive numbers in the order of their creation. Otherwise some were not read, or
// a rollback renumbered an old ControllerRevision, whose creation time is then misleading.
func knowsAllRevisions(all []revision) bool {
	for i, r := range all {
		if r.number == 0 || (i > 0 && r.number != all[i-1].number+1) {
			return false
		}
	}
	return len(all) > 0
}

// outdatedBy returns the template change that a StatefulSet or DaemonSet had between the pod's creation and the given time. It returns nil
// if there was none, or if the update strategy does not replace the pod.
func (l *Log) outdatedBy(pod *podInstance, at time.Time) *revisionChange {
	if !rollsOutTo(l.workloads[pod.controller], pod) {
		return nil
	}
	created := pod.createdAt
	if created.IsZero() { // The pod is older than the events that are kept.
		created = l.asOf.Add(-EventTTL)
	}
	revisions := l.revisions[pod.controller]
	// Revision 1 is the initial template, not a change.
	firstLater := slices.IndexFunc(revisions, func(r revision) bool { return r.at.After(created) && r.number != 1 })
	if firstLater < 0 || revisions[firstLater].at.After(at.Add(time.Second)) {
		return nil
	}
	change := &revisionChange{}
	for _, r := range revisions[firstLater:] {
		if !r.at.After(at.Add(time.Second)) {
			change.revision = r
		}
	}
	if firstLater > 0 {
		change.oldTemplate = revisions[firstLater-1].template
	}
	return change
}

// rollsOutTo reports whether a StatefulSet or DaemonSet replaces this pod when its template changes.
func rollsOutTo(object facts.Workload, pod *podInstance) bool {
	if object.DaemonSet != nil {
		return object.DaemonSet.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType
	}
	if object.StatefulSet == nil {
		return true
	}
	strategy := object.StatefulSet.Spec.UpdateStrategy
	ordinal, _ := ordinalOf(pod.name.Name)
	belowPartition := strategy.RollingUpdate != nil && ordinal < int(ptr.Deref(strategy.RollingUpdate.Partition, 0))
	return strategy.Type != appsv1.OnDeleteStatefulSetStrategyType && !belowPartition
}

// IsUntracedReplacement reports whether a pod was created well after its controller, and no event shows its creation. It may then have
// replaced a pod whose events have expired.
func (l *Log) IsUntracedReplacement(pod *corev1.Pod) bool {
	const initialRolloutTime = 30 * time.Second
	controller := controllerOfObject(pod)
	object, wasRead := l.workloads[controller]
	if !wasRead || workTypeOf(podKey(pod), controller, true) != trace.Service || len(l.events[podKey(pod)]) > 0 {
		return false
	}
	created := object.Meta.CreationTimestamp
	return !created.IsZero() && pod.CreationTimestamp.Sub(created.Time) > initialRolloutTime
}
