// Package removals combines the traces of package trace into records of who removed a pod or a node, and why. A pod's own trace has
// priority, then its owner's, then its node's. Closeness in time alone proves nothing.
package removals

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// EventTTL is how long the API server keeps events by default.
	EventTTL = time.Hour
	// sameActionWindow is how far apart the events of two components about one action can be.
	sameActionWindow = 5 * time.Second
	// skew is how far a clock or a kubelet status update can lag.
	skew = 20 * time.Second
	// drainTime is how long an eviction is retried, and a drain usually takes.
	drainTime = 10 * time.Minute
)

// Record is one removal. Its Summary is left to the rules.
type Record struct {
	report.Removal
	UID        types.UID
	Controller workload.Subject
	// Own is the pod's own trace, if that names the actor.
	Own *Sign
	// Pool is the NodePool of the node, if that is known.
	Pool string
	// EmptiedActor is the actor of EmptiedBy.
	EmptiedActor string
	// Running is set if the pod still runs in spite of its trace.
	Running bool
	// Unconfirmed is set if only the pod's absence from the snapshot shows that it was removed.
	Unconfirmed bool
	// Unread is what could not be read of the node's traces.
	Unread string
	// FromHistory is set if the record is from Prometheus.
	FromHistory bool
}

// Sign is one occurrence of an event, classified by its role in the removal of a pod or node.
type Sign struct {
	trace.Sign
	At time.Time
}

// attribution is who removed a pod or node and why, with the evidence.
type attribution struct {
	actor      string
	cause      report.Reason
	detail     string
	confidence report.Confidence
	because    []report.Evidence
}

// attributionOf returns the actor and cause of a removal that an event names, with proven confidence and the event as evidence.
func attributionOf(s Sign) attribution {
	return attribution{s.Actor, s.Cause, s.Detail, report.Proven, []report.Evidence{s.evidence()}}
}

func (s Sign) evidence() report.Evidence {
	e := facts.EventEvidence(*s.Event, s.Event.InvolvedObject.Kind+" "+s.Event.InvolvedObject.Name)
	e.At = metav1.NewTime(s.At)
	return e
}

// withEvidence returns a copy of v with more evidence appended. It does not modify v's slice, which other records may share.
func (a attribution) withEvidence(more ...report.Evidence) attribution {
	a.because = slices.Concat(a.because, more)
	return a
}

// capConfidence returns a copy of v whose confidence is no higher than limit.
func (a attribution) capConfidence(limit report.Confidence) attribution {
	if limit.Rank() > a.confidence.Rank() {
		a.confidence = limit
	}
	return a
}

func (r *Record) setAttribution(at time.Time, removal attribution) {
	r.At = metav1.NewTime(at)
	r.Actor = removal.actor
	r.Cause = removal.cause
	r.Detail = removal.detail
	r.Confidence = removal.confidence
	r.Because = removal.because
}

// DeletedByController reports whether the workload's own controller deleted the pod.
func (r Record) DeletedByController() bool {
	return r.Cause == trace.Rollout || r.Cause == trace.ScaledIn || r.Cause == trace.DeletedByOwner || r.Actor == workload.Job.Kind
}

// timeline is a list of classified events, sorted by time.
type timeline []Sign

// last returns the latest event with the role in an inclusive time range.
func (all timeline) last(role trace.Role, from, until time.Time) (Sign, bool) {
	for _, s := range slices.Backward(all.between(from, until)) {
		if s.Role == role {
			return s, true
		}
	}
	return Sign{}, false
}

// first returns the earliest event with the role in an inclusive time range.
func (all timeline) first(role trace.Role, from, until time.Time) (Sign, bool) {
	for _, s := range all.between(from, until) {
		if s.Role == role {
			return s, true
		}
	}
	return Sign{}, false
}

// between returns the events in an inclusive time range.
func (all timeline) between(from, until time.Time) timeline {
	index := func(t time.Time) int {
		i, _ := slices.BinarySearchFunc(all, t, func(s Sign, t time.Time) int { return s.At.Compare(t) })
		return i
	}
	begin := index(from)
	return all[begin:max(begin, index(until.Add(time.Nanosecond)))]
}

// distantPast and forever are the open ends of a time range.
var (
	distantPast = time.Time{}
	forever     = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Log has the removals that a snapshot shows up to a moment. It does not change after [Read].
type Log struct {
	snap *snapshot.Snapshot
	at   time.Time
	// events are by object. Those of a controller that name a pod are also among the pod's.
	events map[workload.Subject]timeline
	owners workload.Owners
	// objects are the workloads that were read, and sets the ReplicaSets of each Deployment.
	objects map[workload.Subject]facts.Workload
	sets    map[workload.Subject][]facts.Workload
	present map[workload.Subject]*corev1.Pod
	byUID   map[types.UID]*corev1.Pod
	// failures are the moments at which any node became not ready.
	failures timeline
	unread   map[string]string

	claims []*nodeClaim
	nodes  map[string]*nodeTimeline

	pods       []Record
	byWorkload map[workload.Subject][]Record
	byNode     map[string][]Record
}

// Read returns the pod and node removals that a snapshot shows up to a time. The result is cached for each time.
func Read(s *snapshot.Snapshot, at time.Time) *Log {
	type key struct{ at int64 }
	return s.Derived(key{at.UnixNano()}, func() any { return buildLog(s, at) }).(*Log)
}

// buildLog derives the pod and node removals from a snapshot's events up to a time.
func buildLog(s *snapshot.Snapshot, at time.Time) *Log {
	l := &Log{snap: s, at: at, events: map[workload.Subject]timeline{}, nodes: map[string]*nodeTimeline{}, unread: map[string]string{},
		objects: map[workload.Subject]facts.Workload{}, sets: map[workload.Subject][]facts.Workload{}, present: map[workload.Subject]*corev1.Pod{}, byUID: map[types.UID]*corev1.Pod{},
		byWorkload: map[workload.Subject][]Record{}, byNode: map[string][]Record{}}
	l.indexObjects()
	l.indexEvents()
	for _, read := range s.FailedReads() {
		if read.Node != "" && read.Path == "cluster/events.json" {
			l.unread[read.Node] = "the events of nodes: " + cmp.Or(read.Detail, string(read.Reason))
		}
	}
	l.readNodes()
	for object, all := range l.events {
		if object.Kind == "Pod" {
			l.pods = append(l.pods, l.podRecords(object, all)...)
		}
	}
	Sort(l.pods)
	for _, r := range l.pods {
		if !r.Running {
			l.byWorkload[workload.Subject{Kind: r.Workload.Kind, Namespace: r.Workload.Namespace, Name: r.Workload.Name}] = append(l.PodRemovalsOfWorkload(r.Workload), r)
			l.byNode[r.Node] = append(l.byNode[r.Node], r)
		}
	}
	return l
}

// Sort sorts removal records by time, oldest first, and then by namespace, name and UID.
func Sort(all []Record) {
	slices.SortFunc(all, func(left, right Record) int {
		return cmp.Or(left.At.Compare(right.At.Time), cmp.Compare(left.Subject.Namespace, right.Subject.Namespace), cmp.Compare(left.Subject.Name, right.Subject.Name), cmp.Compare(left.UID, right.UID))
	})
}

// indexObjects indexes the snapshot's workloads and pods, and their owners.
func (l *Log) indexObjects() {
	for _, kind := range append(workload.Kinds(), workload.CronJob) {
		for w := range facts.WorkloadsOfKind(l.snap, kind) {
			l.objects[workload.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}] = w
			l.owners.AddObject(w.Kind, w.Meta)
			if by := metav1.GetControllerOfNoCopy(w.Meta); by != nil && w.Kind == workload.ReplicaSet.Kind {
				owner := workload.Subject{Kind: by.Kind, Namespace: w.Namespace, Name: by.Name}
				l.sets[owner] = append(l.sets[owner], w)
			}
		}
	}
	pods, _ := l.snap.Pods()
	for i := range pods {
		pod := &pods[i]
		l.present[workload.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}] = pod
		l.byUID[pod.UID] = pod
		l.owners.AddPod(&pod.ObjectMeta)
	}
}

// indexEvents classifies the snapshot's events up to the log's time, and stores them by object in time order.
func (l *Log) indexEvents() {
	events, _ := l.snap.Events()
	for i := range events {
		s, ok := trace.Of(&events[i])
		if !ok {
			continue
		}
		// A repeated event records only its first and last time.
		for _, at := range slices.CompactFunc([]time.Time{facts.FirstSeen(events[i]), facts.LastSeen(events[i])}, time.Time.Equal) {
			if !at.Truncate(time.Second).After(l.at) {
				l.indexEvent(Sign{s, at.Truncate(time.Second)})
			}
		}
	}
	byTime := func(left, right Sign) int {
		return cmp.Or(left.At.Compare(right.At), cmp.Compare(left.Event.Name, right.Event.Name), cmp.Compare(left.Event.Reason, right.Event.Reason))
	}
	for _, all := range l.events {
		slices.SortStableFunc(all, byTime)
	}
	slices.SortStableFunc(l.failures, byTime)
}

// indexEvent stores an event under its involved object, and also under the pod that its message names.
func (l *Log) indexEvent(s Sign) {
	object := involvedObject(s)
	if object.Name == "" {
		return
	}
	l.events[object] = append(l.events[object], s)
	if _, isWorkload := workload.KindOf(object.Kind); isWorkload {
		l.owners.Add(object)
	}
	if object.Kind == "Node" && s.Role == trace.Fails {
		l.failures = append(l.failures, s)
	}
	ofAnotherPod := s.Combined() && s.At.Before(facts.LastSeen(*s.Event).Truncate(time.Second))
	if s.Pod != "" && !ofAnotherPod {
		pod := workload.Subject{Kind: "Pod", Namespace: object.Namespace, Name: s.Pod}
		l.events[pod] = append(l.events[pod], s)
	}
}

// involvedObject returns the object of an event, without the namespace that some actors give a Node or NodeClaim.
func involvedObject(s Sign) workload.Subject {
	of := s.Event.InvolvedObject
	if of.Kind == "Node" || of.Kind == "NodeClaim" {
		of.Namespace = ""
	}
	return workload.Subject{Kind: of.Kind, Namespace: of.Namespace, Name: of.Name}
}

func subjectOf(subject workload.Subject) report.Subject {
	return report.Subject{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}
}

// PodRemovals returns the removal records of all pods, oldest first. Callers must not modify the result of any method of Log.
func (l *Log) PodRemovals() []Record { return l.pods }

// PodRemovalsOfWorkload returns the removal records of a workload's pods, oldest first, except for pods that are still running.
func (l *Log) PodRemovalsOfWorkload(subject report.Subject) []Record {
	return l.byWorkload[workload.Subject{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}]
}

// PodRemovalsOnNode returns the removal records of the pods that ran on the named node, oldest first.
func (l *Log) PodRemovalsOnNode(name string) []Record { return l.byNode[name] }

// LastPodRemoval returns the latest removal record of the named pod, and whether there is one. An empty namespace or UID matches any.
func (l *Log) LastPodRemoval(namespace, name string, uid types.UID) (Record, bool) {
	for _, r := range slices.Backward(l.pods) {
		sameUID := uid == "" || r.UID == "" || r.UID == uid
		if r.Subject.Name == name && cmp.Or(namespace, r.Subject.Namespace) == r.Subject.Namespace && sameUID {
			return r, true
		}
	}
	return Record{}, false
}

// WorkloadOf returns the workload that owns a pod, as removal records identify it, or the pod itself if it has no controller.
func (l *Log) WorkloadOf(pod *corev1.Pod) report.Subject {
	if by := metav1.GetControllerOfNoCopy(pod); by != nil && by.Kind != "Node" {
		return subjectOf(l.owners.Workload(workload.Subject{Kind: by.Kind, Namespace: pod.Namespace, Name: by.Name}))
	}
	return report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}
}

// WorkloadObject returns the workload object that w refers to, or nil if the snapshot does not have it.
func (l *Log) WorkloadObject(subject report.Subject) *facts.Workload {
	if owner, ok := l.objects[workload.Subject{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}]; ok {
		return &owner
	}
	return nil
}
