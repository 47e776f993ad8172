package collect

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file reads what explains the removed pods of a workload. A cause that no event names follows from the other pods, such as whether
// one replaced the removed pod, so the traces of all pods of the workload are stored.

// workloadTraces has a list of traces by the workload that they are about. A pod without a known controller is its own workload.
type workloadTraces struct {
	all        []traceEvent
	owners     *workload.Owners
	byWorkload map[workload.Subject][]traceEvent
}

// groupByWorkload groups removal events by workload. It first adds the workloads that the events name to owners.
func groupByWorkload(events []traceEvent, owners *workload.Owners) workloadTraces {
	for _, t := range events {
		if t.OfWorkload() {
			owners.Add(t.involvedObject())
		}
	}
	traces := workloadTraces{events, owners, map[workload.Subject][]traceEvent{}}
	for _, t := range events {
		owner := traces.workloadOf(t)
		traces.byWorkload[owner] = append(traces.byWorkload[owner], t)
	}
	return traces
}

// workloadOf returns the workload that an event is about: the target of a rescale, or else the top-level owner of the event's object.
func (traces workloadTraces) workloadOf(t traceEvent) workload.Subject {
	if t.Role == trace.Rescales && t.Name != "" {
		return workload.Subject{Kind: t.Kind, Namespace: t.involvedObject().Namespace, Name: t.Name}
	}
	return traces.owners.Workload(traces.controllerOf(t))
}

// controllerOf returns the controller of an event's pod if that is known, and otherwise the event's object.
func (traces workloadTraces) controllerOf(t traceEvent) workload.Subject {
	object := t.involvedObject()
	if object.Kind != "Pod" {
		return object
	}
	if controller, known := traces.owners.Controller(object.Namespace, object.Name); known {
		return controller
	}
	return object
}

// addLikelyCronJob adds to owners the CronJob that a Job's name suggests, so that its other Jobs count as the same workload.
func addLikelyCronJob(owners *workload.Owners, controller workload.Subject) {
	if name, scheduled := workload.CronJobOf(controller.Name); scheduled && controller.Kind == workload.Job.Kind {
		owners.Add(workload.Subject{Kind: workload.CronJob.Kind, Namespace: controller.Namespace, Name: name})
	}
}

// readPeerRemovals reads why earlier pods of the same workload as pod were removed. allListed means that all of the workload's pods were
// collected, so that a missing pod counts as deleted.
func (c *collector) readPeerRemovals(ctx context.Context, pod *metav1.ObjectMeta, allListed bool) {
	subject := workload.SubjectOf(pod)
	if subject.Kind == "Pod" || !c.firstTime(fmt.Sprint("removals of ", subject)) {
		return
	}
	owners := &workload.Owners{}
	owners.AddPod(pod)
	addLikelyCronJob(owners, subject)
	traces := groupByWorkload(c.listPodRemovalEvents(ctx, pod.Namespace), owners)
	owner := owners.Workload(subject)
	if !allListed {
		c.readLastStoppedPods(ctx, traces.byWorkload[owner])
	}
	c.readRemovals(ctx, traces, owner, c.removedPods(traces, owner, allListed))
}

// readLastStoppedPods reads, in the background, up to three of the most recently stopped pods for which no event names who removed them. If
// such a pod still exists, its conditions can show the cause.
func (c *collector) readLastStoppedPods(ctx context.Context, events []traceEvent) {
	const maxPods = 3
	skipped := map[string]bool{}
	for _, t := range events {
		skipped[t.PodName()] = skipped[t.PodName()] || t.Role == trace.Removes || t.Role == trace.Deletes
	}
	count := 0
	for _, t := range latestFirst(events) {
		if t.Role == trace.Stops && !skipped[t.PodName()] && count < maxPods {
			skipped[t.PodName()] = true
			count++
			c.work.Go(func() { c.fetchObject(ctx, "pods", apiclient.PodsPath(t.podKey().Namespace), t.podKey()) })
		}
	}
}

func latestFirst(events []traceEvent) []traceEvent {
	return slices.SortedStableFunc(slices.Values(events), func(left, right traceEvent) int { return right.lastSeen().Compare(left.lastSeen()) })
}

// readEmptyWorkload reads why the pods of a workload without pods were removed. For a Job, which may be deleted too, it also stores the
// events that show how it finished.
func (c *collector) readEmptyWorkload(ctx context.Context, ref workload.Ref) {
	subject := workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
	owners := &workload.Owners{}
	owners.Add(subject)
	addLikelyCronJob(owners, subject)
	c.store.markRead("pods") // an empty list records that it has none
	traces := groupByWorkload(c.listPodRemovalEvents(ctx, ref.Namespace), owners)
	if subject.Kind == workload.Job.Kind {
		c.storeMatchingEvents(traces.all, func(t traceEvent) bool { return traces.controllerOf(t) == subject })
	}
	owner := owners.Workload(subject)
	c.readRemovals(ctx, traces, owner, c.removedPods(traces, owner, true))
}

// readDeletedPod reads the removal events of a deleted pod, and the workloads that may have owned it, which a fix would edit. If no event
// names the pod, it stores nothing unless Prometheus history is also read (withHistory).
func (c *collector) readDeletedPod(ctx context.Context, name types.NamespacedName, withHistory bool) {
	events := c.listPodRemovalEvents(ctx, name.Namespace)
	if !withHistory && !slices.ContainsFunc(events, func(t traceEvent) bool { return t.PodName() == name.Name }) {
		return
	}
	owners := c.guessOwnersOfDeletedPod(ctx, name, events)
	traces := groupByWorkload(events, owners)
	pod := workload.Subject{Kind: "Pod", Namespace: name.Namespace, Name: name.Name}
	controller, isKnown := owners.Controller(name.Namespace, name.Name)
	if !isKnown {
		controller = pod
	}
	c.readWorkload(ctx, controller)
	c.storeMatchingEvents(events, func(t traceEvent) bool { return t.PodName() == name.Name })
	c.readRemovals(ctx, traces, owners.Workload(controller), map[string]bool{name.Name: true})
}

// guessOwnersOfDeletedPod returns the possible owners of a deleted pod. Where the events do not name them, it guesses them from the pod's
// name and starts reading those workloads.
func (c *collector) guessOwnersOfDeletedPod(ctx context.Context, name types.NamespacedName, events []traceEvent) *workload.Owners {
	owners := &workload.Owners{}
	controller, isKnown := groupByWorkload(events, owners).owners.Controller(name.Namespace, name.Name)
	for _, ref := range workload.PossibleOwners(name.Namespace, name.Name) {
		guess := workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
		// The events may name the pod's ReplicaSet, but not its Deployment.
		mayOwnReplicaSet := guess.Kind == workload.Deployment.Kind && owners.Workload(controller) == controller && controller.Kind == workload.ReplicaSet.Kind
		if !isKnown || mayOwnReplicaSet {
			owners.Add(guess)
			addLikelyCronJob(owners, guess)
			c.readOwner(ctx, ref)
		}
	}
	addLikelyCronJob(owners, controller)
	return owners
}

// removedPods returns the names of the pods of a workload that were removed. Usually an event shows the removal. A pod that is lost with
// its node leaves only its scheduling event. So if allListed says that all pods of the workload were collected, a missing pod also counts,
// unless it belongs to a DaemonSet or a completed Job.
func (c *collector) removedPods(traces workloadTraces, owner workload.Subject, allListed bool) map[string]bool {
	completed := completedJobsIn(traces.byWorkload[owner])
	removed := map[string]bool{}
	for _, t := range traces.byWorkload[owner] {
		switch t.Role {
		case trace.Removes, trace.Attempts, trace.Stops, trace.Deletes:
			removed[t.PodName()] = true
		case trace.Begins, trace.Fails:
			mayBeLost := allListed && owner.Kind != workload.DaemonSet.Kind && !completed[traces.controllerOf(t)]
			if mayBeLost && c.store.fullObject("pods", t.podKey()) == nil {
				removed[t.PodName()] = true
			}
		}
	}
	return removed
}

// completedJobsIn reports, for the object of each event, whether an event shows that it ran to completion.
func completedJobsIn(events []traceEvent) map[workload.Subject]bool {
	completed := map[workload.Subject]bool{}
	for _, t := range events {
		completed[t.involvedObject()] = completed[t.involvedObject()] || (t.Role == trace.Ends && t.Cause == trace.Completed)
	}
	return completed
}

// readRemovals stores the removal events of a workload that lost pods. It also reads its revisions, preempting pods and the objects that
// fixes need. If the events do not explain a removal, it reads the events of the pod's node too.
func (c *collector) readRemovals(ctx context.Context, traces workloadTraces, owner workload.Subject, removed map[string]bool) {
	if len(removed) == 0 {
		return
	}
	events := traces.byWorkload[owner]
	c.storeTracesOf(traces, map[workload.Subject]bool{owner: true})
	c.readWorkload(ctx, owner)
	c.work.Go(func() { c.readRevisionsOf(ctx, traces, owner) })
	c.work.Go(func() { c.readJobsOf(ctx, traces, owner, removed) })
	c.readPDBsAndVPAs(ctx, events, removed)
	// The newest pod shows whether the VPA changes new pods, and a fix may annotate it.
	involvesVPA := slices.ContainsFunc(events, func(t traceEvent) bool { return t.Actor == trace.VPA })
	if involvesVPA || owner.Kind == workload.Job.Kind {
		c.work.Go(func() { c.readNewestPod(ctx, events) })
	}
	c.readPreemptorsAndNodeEvents(ctx, traces, owner, removed)
}

// readPreemptorsAndNodeEvents looks for the causes that the events of a workload's removed pods do not name. It reads the preempting pod
// if the scheduler gave only its UID, and the events of the node of each pod whose removal is not explained.
func (c *collector) readPreemptorsAndNodeEvents(ctx context.Context, traces workloadTraces, owner workload.Subject, removed map[string]bool) {
	events := traces.byWorkload[owner]
	explained := podsWithExplainedRemoval(events, owner)
	want := nodeTraceFilter{names: map[string]bool{}, neighbors: &traces}
	for _, t := range events {
		switch {
		case !removed[t.PodName()]:
			continue
		case t.Actor == trace.Scheduler && t.Event.Related == nil && t.Node != "" && t.Detail != "":
			preemptorUID := types.UID(t.Detail)
			c.work.Go(func() { c.readPreemptor(ctx, t.Node, preemptorUID) })
		case explained[t.PodName()]:
			continue
		case t.Node != "":
			want.names[t.Node] = true
		case t.Role == trace.Fails:
			want.includeFailed = true // the event names no node, so every node that became NotReady is a candidate
		}
	}
	c.readNodeRemovalEvents(ctx, want)
}

// podsWithExplainedRemoval returns the names of the pods whose own events name the cause of their removal, so that the events of their
// nodes are not needed.
func podsWithExplainedRemoval(events []traceEvent, owner workload.Subject) map[string]bool {
	explained := map[string]bool{}
	for _, t := range events {
		namesCause := t.Role == trace.Deletes || (t.Role == trace.Removes && !trace.NodeMayExplain(t.Cause))
		// The node's events name its NodePool, and show whether it was launched for a rollout.
		byKarpenter := t.Actor == trace.Karpenter
		if namesCause && !byKarpenter && owner.Kind != workload.StatefulSet.Kind { // a StatefulSet reuses pod names
			explained[t.PodName()] = true
		}
	}
	return explained
}

// storeTracesOf stores the removal events of the wanted workloads. It also stores the events of all HPAs in their namespaces, because those
// do not name their targets.
func (c *collector) storeTracesOf(traces workloadTraces, wanted map[workload.Subject]bool) {
	namespaces := map[string]bool{}
	for owner := range wanted {
		namespaces[owner.Namespace] = true
		c.storeMatchingEvents(traces.byWorkload[owner], func(traceEvent) bool { return true })
	}
	c.storeMatchingEvents(traces.all, func(t traceEvent) bool { return t.Actor == trace.HPA && namespaces[t.involvedObject().Namespace] })
}

// readWorkload reads, in the background, a workload of a built-in kind.
func (c *collector) readWorkload(ctx context.Context, subject workload.Subject) {
	if kind, builtIn := workload.Selectable(subject.Kind); builtIn {
		c.readOwner(ctx, workload.Ref{Kind: kind, Namespace: subject.Namespace, Name: subject.Name})
	}
}

// maxControllers limits how many ReplicaSets or Jobs of one workload are read for its removals.
const maxControllers = 12

// latestControllers returns up to maxControllers ReplicaSets or Jobs, as kind selects, that a workload's wanted events are about, most
// recent first.
func latestControllers(traces workloadTraces, owner workload.Subject, kind string, wanted func(traceEvent) bool) (found []workload.Subject) {
	for _, t := range latestFirst(traces.byWorkload[owner]) {
		controller := traces.controllerOf(t)
		if t.Set != "" {
			controller = workload.Subject{Kind: workload.ReplicaSet.Kind, Namespace: owner.Namespace, Name: t.Set}
		}
		if controller.Kind == kind && wanted(t) && len(found) < maxControllers && !slices.Contains(found, controller) {
			found = append(found, controller)
		}
	}
	return found
}

func (t traceEvent) lastSeen() time.Time {
	if t.Event.LastTimestamp.IsZero() {
		return t.Event.EventTime.Time
	}
	return t.Event.LastTimestamp.Time
}

// readRevisionsOf reads a workload's ReplicaSets or ControllerRevisions, which show how its template changed.
func (c *collector) readRevisionsOf(ctx context.Context, traces workloadTraces, owner workload.Subject) {
	for _, set := range latestControllers(traces, owner, workload.ReplicaSet.Kind, func(traceEvent) bool { return true }) {
		c.readWorkload(ctx, set)
	}
	if owner.Kind != workload.StatefulSet.Kind && owner.Kind != workload.DaemonSet.Kind {
		return
	}
	kind, _ := workload.KindOf(owner.Kind)
	name := types.NamespacedName{Namespace: owner.Namespace, Name: owner.Name}
	if c.fetchObject(ctx, kind.Resource, resourcePath(kind, owner.Namespace), name) != nil {
		_ = c.readRevisions(ctx, workload.Ref{Kind: kind, Namespace: owner.Namespace, Name: owner.Name})
	}
}

// readJobsOf reads the Jobs of the removed pods, and the KEDA ScaledJob that a Job's name suggests.
func (c *collector) readJobsOf(ctx context.Context, traces workloadTraces, owner workload.Subject, removed map[string]bool) {
	for _, job := range latestControllers(traces, owner, workload.Job.Kind, func(t traceEvent) bool { return removed[t.PodName()] }) {
		c.readWorkload(ctx, job)
		nameWithoutSuffix := job.Name[:max(0, strings.LastIndexByte(job.Name, '-'))]
		creator := workload.Subject{Kind: trace.ScaledJob, Namespace: job.Namespace, Name: nameWithoutSuffix}
		// Owners decides whether the name of the Job fits that ScaledJob.
		var guess workload.Owners
		guess.Add(creator)
		if guess.Workload(job) == creator && c.firstTime(fmt.Sprint("removals of ", creator)) {
			path := "/apis/keda.sh/v1alpha1/namespaces/" + url.PathEscape(job.Namespace) + "/scaledjobs"
			c.fetchObject(c.readingFor(ctx, unread.ForFix), trace.ScaledJobs, path, types.NamespacedName{Namespace: creator.Namespace, Name: creator.Name})
		}
	}
}

// fetchObject returns an object that is stored, or else reads and stores it. It returns nil if that fails.
func (c *collector) fetchObject(ctx context.Context, resource, listPath string, name types.NamespacedName) []byte {
	if data := c.store.fullObject(resource, name); data != nil || apiclient.ValidatePathSegments(name.Namespace, name.Name) != nil {
		return data
	}
	data, err := c.client.api.Get(ctx, listPath+"/"+url.PathEscape(name.Name), nil)
	if err != nil || c.store.putRequested(resource, name, data) != nil {
		return nil
	}
	return data
}

// readNewestPod returns the JSON of the most recently scheduled pod in the events that still exists. It tries three pods, and then returns
// nil.
func (c *collector) readNewestPod(ctx context.Context, events []traceEvent) []byte {
	const attempts = 3
	scheduled := slices.DeleteFunc(latestFirst(events), func(t traceEvent) bool { return t.Role != trace.Begins && t.Role != trace.Creates })
	tried := map[types.NamespacedName]bool{}
	for _, t := range scheduled {
		if tried[t.podKey()] || len(tried) == attempts {
			continue
		}
		tried[t.podKey()] = true
		if data := c.fetchObject(ctx, "pods", apiclient.PodsPath(t.podKey().Namespace), t.podKey()); data != nil {
			return data
		}
	}
	return nil
}

// readRepeatedRemovals reads, for a scan, the workloads from which one actor has removed several pods, and one pod of each. The scan would
// otherwise miss them, because their current pods can all be healthy.
func (c *collector) readRepeatedRemovals(ctx context.Context, namespace string) {
	const maxWorkloads = 20
	events, err := listRemovalEvents(ctx, c.events, namespace, nonNodeSelector)
	if err != nil {
		c.recordGap("cluster/events.json", err, permissionToListEvents(namespace))
	}
	owners := &workload.Owners{}
	for _, t := range events {
		if t.Actor != "" && t.involvedObject().Kind == "Pod" {
			addLikelyOwner(owners, t.podKey())
		}
	}
	traces := groupByWorkload(events, owners)
	worstFirst := workloadsWithRepeatedRemovals(traces)
	for _, owner := range worstFirst[:min(len(worstFirst), maxWorkloads)] {
		c.work.Go(func() {
			hasSuccessor := c.readSuccessorsOfEvicted(ctx, owner, traces.byWorkload[owner])
			if hasSuccessor || c.readNewestPod(ctx, traces.byWorkload[owner]) != nil {
				c.readNamespaceConstraints(ctx, owner.Namespace)
				c.readRemovals(ctx, traces, owner, c.removedPods(traces, owner, false))
			}
		})
	}
}

// minRemovals is the number of removals that can be a loop.
const minRemovals = 3

// workloadsWithRepeatedRemovals returns the workloads from which one actor has removed at least three pods, most removals first. They are
// followed by those with a forced removal, an eviction that left no pod, or a scale-in that an HPA may have undone.
func workloadsWithRepeatedRemovals(traces workloadTraces) []workload.Subject {
	isForced := func(t traceEvent) bool {
		return t.Role == trace.Removes && trace.CauseOf(t.Cause, t.Actor, t.Detail).Forced
	}
	scaleOuts := surplusScaleOuts(traces.all)
	counts := map[workload.Subject]int{}
	for owner, ownerEvents := range traces.byWorkload {
		count := mostRemovalsByOneActor(ownerEvents)
		isSevere := slices.ContainsFunc(ownerEvents, isForced) || len(evictedMembers(owner, ownerEvents)) > 0
		notable := count >= minRemovals || isSevere || followsScaleOut(ownerEvents, scaleOuts[owner.Namespace])
		if notable && owner.Kind != "Pod" {
			counts[owner] = count
		}
	}
	return slices.SortedFunc(maps.Keys(counts), func(left, right workload.Subject) int {
		if counts[left] != counts[right] {
			return counts[right] - counts[left]
		}
		return strings.Compare(fmt.Sprint(left), fmt.Sprint(right))
	})
}

// surplusScaleOuts returns, by namespace, the times of the scale-outs of each HPA that scaled out more often than its scale-ins explain.
func surplusScaleOuts(events []traceEvent) map[string][]time.Time {
	surplus := map[workload.Subject]int{}
	for _, t := range events {
		if t.ScalesOut() {
			surplus[t.involvedObject()] += max(1, int(t.Event.Count))
		} else if t.Role == trace.Rescales {
			surplus[t.involvedObject()] -= max(1, int(t.Event.Count))
		}
	}
	times := map[string][]time.Time{}
	for _, t := range events {
		hpa := t.involvedObject()
		if t.RestoresMinimum() || (t.ScalesOut() && surplus[hpa] >= minRemovals) {
			times[hpa.Namespace] = append(times[hpa.Namespace], t.Event.FirstTimestamp.Time, t.lastSeen())
		}
	}
	return times
}

// followsScaleOut reports whether a workload has deleted pods, and has grown at one of the given times. The event of an HPA does not name
// its target.
func followsScaleOut(events []traceEvent, scaleOuts []time.Time) bool {
	const maxDelay = 2 * time.Second
	grewThen := func(t traceEvent) bool {
		grows := t.Role == trace.ScalesUp || t.Role == trace.Creates
		return grows && slices.ContainsFunc(scaleOuts, func(at time.Time) bool { return t.lastSeen().Sub(at).Abs() <= maxDelay })
	}
	return slices.ContainsFunc(events, func(t traceEvent) bool { return t.Role == trace.Deletes }) && slices.ContainsFunc(events, grewThen)
}

// addLikelyOwner adds to owners the Deployment or StatefulSet that a pod's name suggests. The guess is needed because an unchanged workload
// has no events that name it.
func addLikelyOwner(owners *workload.Owners, pod types.NamespacedName) {
	for _, ref := range workload.PossibleOwners(pod.Namespace, pod.Name) {
		if ref.Kind.Kind == workload.Deployment.Kind || ref.Kind.Kind == workload.StatefulSet.Kind {
			owners.Add(workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name})
		}
	}
}

// mostRemovalsByOneActor returns the highest number of pod removals by a single actor, including a CronJob that replaces its Jobs. It
// ignores DaemonSet pods that were removed together with their nodes.
func mostRemovalsByOneActor(events []traceEvent) (most int) {
	counts := map[string]int{}
	isDaemonSet := slices.ContainsFunc(events, func(t traceEvent) bool { return t.involvedObject().Kind == workload.DaemonSet.Kind })
	isCronJob := slices.ContainsFunc(events, func(t traceEvent) bool { return t.Role == trace.DeletesJob })
	for _, t := range events {
		evicts := t.Role == trace.Removes || t.Role == trace.Attempts
		removedWithNode := isDaemonSet && trace.CauseOf(t.Cause, t.Actor, t.Detail).OfNode
		stoppedByCronJob := isCronJob && t.Role == trace.Stops && !strings.Contains(t.Event.InvolvedObject.FieldPath, "initContainers")
		if (evicts && !removedWithNode) || stoppedByCronJob {
			counts[t.Actor]++
			most = max(most, counts[t.Actor])
		}
	}
	return most
}
