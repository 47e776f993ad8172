package removals

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// EventTTL is how long the API server keeps events by default.
	EventTTL = time.Hour
	// sameActionWindow is how far apart the events of two components about one action can be.
	sameActionWindow = 5 * time.Second
	// controllerDelay is how far apart the events of two controllers in one process can be.
	controllerDelay = 2 * time.Second
	// maxClockSkew is how far a clock or a kubelet status update can lag.
	maxClockSkew = 20 * time.Second
	// typicalDrainTime is how long an eviction is retried, and a drain usually takes.
	typicalDrainTime = 10 * time.Minute
)

// Log has the removals that a snapshot shows up to a moment. It does not change after [Read].
type Log struct {
	snap *snapshot.Snapshot
	asOf time.Time
	// events are by object. Those that name a pod or a workload are also among its events.
	events map[workload.Subject]timeline
	// combinedEvents are the events that stand for several similar ones. eventCounts counts all occurrences of an object's events.
	combinedEvents map[workload.Subject][]TraceEvent
	eventCounts    map[workload.Subject]int
	owners         workload.Owners
	// workloads are the workloads that were read, and replicaSets are the ReplicaSets of each Deployment or Rollout.
	workloads    map[workload.Subject]facts.Workload
	replicaSets  map[workload.Subject][]facts.Workload
	existingPods map[workload.Subject]*corev1.Pod
	podsByUID    map[types.UID]*corev1.Pod
	// nodeFailures are the moments at which any node became not ready.
	nodeFailures timeline
	unreadByNode map[string]string

	// instances are by the pod's name, and controllers has the pods of each controller.
	instances   map[workload.Subject][]*podInstance
	controllers map[workload.Subject]*controllerPods
	// revisions are by workload, the oldest first.
	revisions map[workload.Subject][]revision

	claims nodeClaims
	nodes  map[string]*nodeTimeline

	podRecords []Record
	byWorkload map[workload.Subject][]Record
	byNode     map[string][]Record
}

// Read returns the pod and node removals that a snapshot shows up to a time. The result is cached for each time.
func Read(s *snapshot.Snapshot, at time.Time) *Log {
	type key struct{ at int64 }
	return s.Derived(key{at.UnixNano()}, func() *Log { return buildLog(s, at) })
}

// buildLog derives the pod and node removals from a snapshot's events and pods up to a time.
func buildLog(s *snapshot.Snapshot, at time.Time) *Log {
	l := &Log{
		snap:           s,
		asOf:           at,
		events:         map[workload.Subject]timeline{},
		combinedEvents: map[workload.Subject][]TraceEvent{},
		eventCounts:    map[workload.Subject]int{},
		workloads:      map[workload.Subject]facts.Workload{},
		replicaSets:    map[workload.Subject][]facts.Workload{},
		existingPods:   map[workload.Subject]*corev1.Pod{},
		podsByUID:      map[types.UID]*corev1.Pod{},
		unreadByNode:   map[string]string{},
		instances:      map[workload.Subject][]*podInstance{},
		controllers:    map[workload.Subject]*controllerPods{},
		revisions:      map[workload.Subject][]revision{},
		nodes:          map[string]*nodeTimeline{},
		byWorkload:     map[workload.Subject][]Record{},
		byNode:         map[string][]Record{},
	}
	l.indexObjects()
	l.indexEvents()
	for _, read := range s.FailedReads() {
		if read.Node != "" && read.Path == "cluster/events.json" {
			l.unreadByNode[read.Node] = "the events of nodes: " + cmp.Or(read.Detail, string(read.Reason))
		}
	}
	all := l.readInstances()
	l.readNodes(all)
	l.readRevisions()
	l.attributePods(all)
	l.markUndoneScaleIns(all)
	l.markRaisedSince(all)
	for _, pod := range all {
		if pod.record != nil && !isStaleRemoval(l.asOf, pod) {
			l.podRecords = append(l.podRecords, *pod.record)
		}
	}
	Sort(l.podRecords)
	for _, r := range l.podRecords {
		if !r.Running && !r.finished {
			l.byWorkload[keyOf(r.Workload)] = append(l.byWorkload[keyOf(r.Workload)], r)
			l.byNode[r.Node] = append(l.byNode[r.Node], r)
		}
	}
	return l
}

// isStaleRemoval reports whether only a pod's status shows its removal, and the removal is older than the events that the API server keeps.
// Failed pods can remain for weeks.
func isStaleRemoval(now time.Time, pod *podInstance) bool {
	return len(pod.events) == 0 && now.Sub(pod.record.At.Time) > EventTTL
}

// indexObjects indexes the snapshot's workloads and pods, and their owners.
func (l *Log) indexObjects() {
	for _, kind := range append(workload.Kinds(), workload.CronJob) {
		for w := range facts.WorkloadsOfKind(l.snap, kind) {
			l.workloads[workload.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}] = w
			l.owners.AddObject(w.Kind, w.Meta)
			if by := metav1.GetControllerOfNoCopy(w.Meta); by != nil && w.Kind == workload.ReplicaSet.Kind {
				owner := workload.Subject{Kind: by.Kind, Namespace: w.Namespace, Name: by.Name}
				l.replicaSets[owner] = append(l.replicaSets[owner], w)
			}
		}
	}
	for _, w := range scaledJobs(l.snap) {
		subject := workload.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
		l.workloads[subject] = w
		l.owners.Add(subject)
	}
	pods, _ := l.snap.Pods()
	for i := range pods {
		pod := &pods[i]
		l.owners.AddPod(&pod.ObjectMeta)
		if !IsKnownOnlyFromEvents(pod) {
			l.existingPods[podKey(pod)] = pod
			l.podsByUID[pod.UID] = pod
		}
	}
}

// indexEvents classifies the snapshot's events up to the log's time, and stores them by object in time order.
func (l *Log) indexEvents() {
	events, _ := l.snap.Events()
	for i := range events {
		s, ok := trace.Of(&events[i])
		if !ok || events[i].InvolvedObject.Name == "" {
			continue
		}
		first := TraceEvent{s, facts.FirstSeen(events[i]).Truncate(time.Second)}
		last := TraceEvent{s, facts.LastSeen(events[i]).Truncate(time.Second)}
		if first.At.After(l.asOf) {
			continue
		}
		object := involvedObject(first)
		l.eventCounts[object] += max(1, int(events[i].Count))
		if last.isCombined() {
			l.combinedEvents[object] = append(l.combinedEvents[object], last)
		}
		// A repeated event records only its first and last time, and a combined one has the message of the last.
		if !last.isCombined() && !first.At.Equal(last.At) {
			l.indexEvent(first)
		}
		if !last.At.After(l.asOf) {
			l.indexEvent(last)
		}
	}
	byTime := func(left, right TraceEvent) int {
		return cmp.Or(left.At.Compare(right.At), cmp.Compare(left.Event.Name, right.Event.Name), cmp.Compare(left.Event.Reason, right.Event.Reason))
	}
	for _, all := range l.events {
		slices.SortStableFunc(all, byTime)
	}
	for _, all := range l.combinedEvents {
		slices.SortStableFunc(all, byTime)
	}
	slices.SortStableFunc(l.nodeFailures, byTime)
}

// indexEvent stores an event under its involved object, and also under the pod or workload that its message names.
func (l *Log) indexEvent(event TraceEvent) {
	object := involvedObject(event)
	l.events[object] = append(l.events[object], event)
	if event.OfWorkload() {
		l.owners.Add(object)
	}
	if object.Kind == "Node" && event.Role == trace.Fails {
		l.nodeFailures = append(l.nodeFailures, event)
	}
	if kind, name := event.ReferencedObject(); name != "" {
		named := workload.Subject{Kind: kind, Namespace: object.Namespace, Name: name}
		l.events[named] = append(l.events[named], event)
	}
}

// involvedObject returns the object of an event, without the namespace that some actors give a Node or NodeClaim.
func involvedObject(event TraceEvent) workload.Subject {
	ref := event.Event.InvolvedObject
	if ref.Kind == "Node" || ref.Kind == "NodeClaim" {
		ref.Namespace = ""
	}
	return workload.Subject{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}
}

func subjectOf(subject workload.Subject) report.Subject {
	return report.Subject{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}
}

func keyOf(subject report.Subject) workload.Subject {
	return workload.Subject{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}
}

func podKey(pod *corev1.Pod) workload.Subject {
	return workload.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}
}

// sortedKeys returns the keys sorted by namespace, name and kind, so that results do not depend on map iteration order.
func sortedKeys[V any](all map[workload.Subject]V) []workload.Subject {
	return slices.SortedFunc(maps.Keys(all), func(left, right workload.Subject) int {
		return cmp.Or(cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name), cmp.Compare(left.Kind, right.Kind))
	})
}

// PodRemovals returns the removal records of all pods, oldest first. Callers must not modify the result of any method of Log.
func (l *Log) PodRemovals() []Record { return l.podRecords }

// PodRemovalsOfWorkload returns the removal records of a workload's pods, oldest first, except for pods that still run or had finished.
func (l *Log) PodRemovalsOfWorkload(subject report.Subject) []Record {
	return l.byWorkload[keyOf(subject)]
}

// PodRemovalsOnNode returns the removal records of the pods that ran on the named node, oldest first.
func (l *Log) PodRemovalsOnNode(name string) []Record { return l.byNode[name] }

// LastPodRemoval returns the latest removal record of the named pod, and whether there is one. An empty namespace matches any.
func (l *Log) LastPodRemoval(namespace, name string) (Record, bool) {
	for _, r := range slices.Backward(l.podRecords) {
		if r.Subject.Name == name && (namespace == "" || r.Subject.Namespace == namespace) {
			return r, true
		}
	}
	return Record{}, false
}

// OfPod returns the removal record of an existing pod, if its status or events show that it was removed or is being removed.
func OfPod(pod *facts.Pod) (Record, bool) {
	status, inStatus := trace.OfStatus(pod.Object)
	stopped := pod.Object.DeletionTimestamp != nil || pod.Ended() || IsKnownOnlyFromEvents(pod.Object)
	if !stopped || pod.Snap == nil {
		return Record{}, false
	}
	l := Read(pod.Snap, pod.At)
	for _, instance := range slices.Backward(l.instances[podKey(pod.Object)]) {
		isPod := instance.uid == pod.Object.UID || IsKnownOnlyFromEvents(pod.Object)
		if isPod && instance.record != nil {
			return *instance.record, true
		}
	}
	if !inStatus {
		return Record{}, false
	}
	// The log has no record to use, so build one from the pod's status alone.
	instance := &podInstance{name: podKey(pod.Object), uid: pod.Object.UID, object: pod.Object, node: pod.Object.Spec.NodeName, controller: controllerOfObject(pod.Object)}
	instance.statusTrace = &TraceEvent{status, facts.LastSeen(*status.Event)}
	l.attributeFromTrace(instance, *instance.statusTrace)
	return *instance.record, true
}

// WorkloadOf returns the workload that owns a pod, as removal records identify it, or the pod itself if it has no controller.
func (l *Log) WorkloadOf(pod *corev1.Pod) report.Subject {
	if controller := controllerOfObject(pod); controller.Name != "" {
		return subjectOf(l.owners.Workload(controller))
	}
	return subjectOf(podKey(pod))
}

// WorkloadObject returns the workload that a subject names, or nil if the snapshot does not have it.
func (l *Log) WorkloadObject(subject report.Subject) *facts.Workload {
	if owner, ok := l.workloads[keyOf(subject)]; ok {
		return &owner
	}
	return nil
}

// ActivePods returns the pods of a controller that have not terminated and are not being deleted, the oldest first.
func (l *Log) ActivePods(owner workload.Subject) (pods []*corev1.Pod) {
	if l.controllers[owner] == nil {
		return nil
	}
	for _, pod := range l.controllers[owner].byCreation {
		if pod.isRunning() {
			pods = append(pods, pod.object)
		}
	}
	return pods
}
