package removals

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// podInstance is one of the successive pods with the same name, with its traces. A StatefulSet gives the same name to each replacement.
type podInstance struct {
	name       workload.Subject
	uid        types.UID
	object     *corev1.Pod // nil if it is gone
	controller workload.Subject
	node       string
	events     timeline
	// status is the trace in its status, and stop the kubelet's event that it stops the pod. Both may be nil.
	status, stop *Sign
	// born is zero if it is not known.
	born time.Time
	// next is the pod that got its name, or nil.
	next *podInstance
	// record is nil unless something shows that the pod was removed.
	record *Record
}

func (p *podInstance) isRunning() bool {
	return p.object != nil && p.object.DeletionTimestamp == nil && facts.IsActivePod(p.object)
}

// isOpen reports whether the kubelet stopped the pod for good, and nothing has explained that yet.
func (p *podInstance) isOpen() bool { return p.stop != nil && p.record == nil && !p.isRunning() }

// OnlyEventsShow reports whether a pod stands for pasted events, which do not say whether it still exists.
func OnlyEventsShow(pod *corev1.Pod) bool {
	return fragment.IsPartial(&pod.ObjectMeta) && pod.Status.Phase == "" && len(pod.Status.ContainerStatuses) == 0
}

// controller has the pods of one ReplicaSet, StatefulSet, DaemonSet or Job.
type controller struct {
	byBirth []*podInstance
	// byStop are those that a kubelet stopped.
	byStop []*podInstance
}

// bornBetween returns the pods that were created in an inclusive time range. The controller may be nil.
func (c *controller) bornBetween(from, until time.Time) []*podInstance {
	if c == nil {
		return nil
	}
	return within(c.byBirth, func(pod *podInstance) time.Time { return pod.born }, from, until)
}

// stoppedBetween returns the pods that were stopped in an inclusive time range. The controller may be nil.
func (c *controller) stoppedBetween(from, until time.Time) []*podInstance {
	if c == nil {
		return nil
	}
	return within(c.byStop, func(pod *podInstance) time.Time { return pod.stop.At }, from, until)
}

// wasReplaced reports whether the controller of a stopped pod created another within a time. The scheduler's events show that even if
// those of the controller were dropped.
func (l *Log) wasReplaced(pod *podInstance, at time.Time, wait time.Duration) bool {
	return slices.ContainsFunc(l.controllers[pod.controller].bornBetween(at.Add(-sameActionWindow), at.Add(wait)), func(other *podInstance) bool {
		switch pod.controller.Kind {
		case workload.StatefulSet.Kind:
			return other == pod.next
		case workload.DaemonSet.Kind:
			return other != pod && other.node == pod.node
		}
		return other != pod
	})
}

// readInstances returns every pod that the snapshot or an event has, and indexes them by name and controller.
func (l *Log) readInstances() (all []*podInstance) {
	names := map[workload.Subject]bool{}
	for object := range l.events {
		if object.Kind == "Pod" {
			names[object] = true
		}
	}
	for name := range l.present {
		names[name] = true
	}
	for _, name := range sortedKeys(names) {
		owner := l.controllerOf(name)
		l.instances[name] = splitByInstance(l.events[name], l.present[name], l.at, name, owner)
		for _, pod := range l.instances[name] {
			pod.node = nodeOf(l.failures, pod)
			all = append(all, pod)
		}
	}
	for _, pod := range all {
		if pod.controller.Name == "" {
			continue
		}
		c := cmp.Or(l.controllers[pod.controller], &controller{})
		l.controllers[pod.controller] = c
		c.byBirth = append(c.byBirth, pod)
		if pod.stop != nil {
			c.byStop = append(c.byStop, pod)
		}
	}
	for _, c := range l.controllers {
		slices.SortStableFunc(c.byBirth, func(left, right *podInstance) int { return left.born.Compare(right.born) })
		slices.SortStableFunc(c.byStop, func(left, right *podInstance) int { return left.stop.At.Compare(right.stop.At) })
	}
	return all
}

// splitByInstance groups the events of all pods with the same name by UID, the oldest pod first. An event without a UID is assigned to
// the pod that stopped at the event's time, or else to the pod that was running.
func splitByInstance(events timeline, object *corev1.Pod, now time.Time, name, controller workload.Subject) []*podInstance {
	var instances []*podInstance
	byUID := map[types.UID]*podInstance{}
	instanceOf := func(uid types.UID) *podInstance {
		if byUID[uid] == nil {
			byUID[uid] = &podInstance{name: name, uid: uid, controller: controller}
			instances = append(instances, byUID[uid])
		}
		return byUID[uid]
	}
	for _, s := range events {
		if uid := podUID(s); uid != "" {
			instanceOf(uid).noteLife(s)
		}
	}
	if object != nil {
		instanceOf(object.UID).setObject(object, now)
	}
	for _, s := range events {
		pod := byUID[podUID(s)]
		if podUID(s) == "" {
			pod = instanceAt(instances, s)
			if pod == nil {
				pod = instanceOf("")
			}
			pod.noteLife(s)
		}
		pod.events = append(pod.events, s)
	}
	slices.SortStableFunc(instances, func(left, right *podInstance) int { return left.born.Compare(right.born) })
	for i := 1; i < len(instances); i++ {
		instances[i-1].next = instances[i]
	}
	return instances
}

// podUID is "" for an event about another object that names the pod.
func podUID(s Sign) types.UID {
	if s.Event.InvolvedObject.Kind != "Pod" {
		return ""
	}
	return s.Event.InvolvedObject.UID
}

// noteLife sets when the pod was created or stopped, if the event shows that.
func (p *podInstance) noteLife(s Sign) {
	// A StatefulSet's event for a name is repeated, so its times may be those of other pods.
	created := s.Role == trace.Creates && p.controller.Kind != workload.StatefulSet.Kind
	if (s.Role == trace.Begins || created) && p.object == nil && (p.born.IsZero() || s.At.Before(p.born)) {
		p.born = s.At
	}
	// The kubelet also stops the sidecars of a pod that has completed.
	ofSidecar := p.controller.Kind == workload.Job.Kind && strings.HasPrefix(s.Event.InvolvedObject.FieldPath, "spec.initContainers")
	if s.Role == trace.Stops && s.isLastOccurrence() && p.stop == nil && !ofSidecar {
		p.stop = &s
	}
}

func (p *podInstance) setObject(object *corev1.Pod, now time.Time) {
	p.object = object
	p.born = object.CreationTimestamp.Time
	if s, ok := trace.OfStatus(object); ok && !facts.LastSeen(*s.Event).After(now) {
		p.status = &Sign{s, facts.LastSeen(*s.Event)}
	}
}

// instanceAt returns the pod that an event without a UID most likely refers to: the one that stopped then, or else the newest one
// created before. It may be nil.
func instanceAt(instances []*podInstance, s Sign) (found *podInstance) {
	begins := s.Role == trace.Creates || s.Role == trace.Begins
	for _, pod := range instances {
		if pod.stop != nil && pod.stop.At.Sub(s.At).Abs() <= sameActionWindow && !begins {
			return pod
		}
		bornBefore := pod.born.Before(s.At) || (begins && pod.born.Sub(s.At) <= sameActionWindow)
		if bornBefore && (found == nil || pod.born.After(found.born)) {
			found = pod
		}
	}
	if found == nil && len(instances) > 0 && instances[0].object == nil {
		return instances[0]
	}
	return found
}

// controllerOf finds a pod's controller: from the Pod object, from the controller's event that names it, or from its name.
func (l *Log) controllerOf(name workload.Subject) workload.Subject {
	if pod := l.present[name]; pod != nil {
		return controllerOfObject(pod)
	}
	if i := slices.IndexFunc(l.events[name], func(s Sign) bool { return s.Pod != "" }); i >= 0 {
		return involvedObject(l.events[name][i])
	}
	controller, _ := l.owners.Controller(name.Namespace, name.Name)
	return controller
}

// controllerOfObject is empty for a pod without a controller, and for a static pod.
func controllerOfObject(pod *corev1.Pod) workload.Subject {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind != "Node" {
		return workload.Subject{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
	}
	return workload.Subject{}
}

// nodeOf returns the name of a pod's node, from its spec or events, or "" if unknown. A dead kubelet records no events, so the
// last resort is the single node that was marked NotReady at the same time as the pod.
func nodeOf(failures timeline, pod *podInstance) string {
	if pod.object != nil && pod.object.Spec.NodeName != "" && !fragment.IsUnknown(pod.object.Spec.NodeName) {
		return pod.object.Spec.NodeName
	}
	for _, s := range slices.Backward(pod.events) {
		if s.Node != "" && s.Role != trace.Cancels {
			return s.Node
		}
	}
	marked, ok := pod.events.last(trace.Fails, distantPast, forever)
	if !ok {
		return ""
	}
	name := ""
	for _, s := range failures.between(marked.At.Add(-sameActionWindow), marked.At.Add(sameActionWindow)) {
		if name != "" && name != involvedObject(s).Name {
			return ""
		}
		name = involvedObject(s).Name
	}
	return name
}

// workOf returns what a pod does. If no trace names the controller of a deleted pod, its name shows whether it had one.
func workOf(name, controller workload.Subject, exists bool) trace.Work {
	kind := controller.Kind
	if kind == "" {
		possible := workload.PossibleOwners(name.Namespace, name.Name)
		if exists || (len(possible) == 0 && !fragment.IsUnknown(name.Name)) {
			return trace.Standalone
		}
		if len(possible) == 1 {
			kind = possible[0].Kind.Kind
		}
	}
	switch kind {
	case workload.Job.Kind:
		return trace.Batch
	case workload.DaemonSet.Kind:
		return trace.Daemon
	}
	return trace.Service
}
