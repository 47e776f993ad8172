package collect

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file reads the events that show who removed a pod. They outlive the pod, so they can be matched only by name.

// traceEvent is an event that can show who removed a pod or node.
type traceEvent struct {
	trace.Sign
}

func (t traceEvent) involvedObject() workload.Subject {
	of := t.Event.InvolvedObject
	return workload.Subject{Kind: of.Kind, Namespace: of.Namespace, Name: of.Name}
}

// podKey returns the namespace and name of the pod that the event is about.
func (t traceEvent) podKey() types.NamespacedName {
	return types.NamespacedName{Namespace: t.Event.InvolvedObject.Namespace, Name: t.PodName()}
}

// listRemovalEvents returns the events that can show who removed a pod or node, in one namespace or in all (""), if their object's kind
// matches a field selector. They come from the collection's shared list.
func (c *collector) listRemovalEvents(ctx context.Context, namespace, kindSelector string) ([]traceEvent, error) {
	selector, err := fields.ParseSelector(kindSelector)
	if err != nil {
		return nil, err
	}
	list := c.events.covering(ctx, namespace)
	object := fields.Set{}
	var found []traceEvent
	for _, t := range list.removals[namespace] {
		object["involvedObject.kind"] = t.Event.InvolvedObject.Kind
		if selector.Matches(object) {
			found = append(found, t)
		}
	}
	return found, cmp.Or(list.err, list.removalsErr)
}

const notOfNodes = "involvedObject.kind!=Node,involvedObject.kind!=NodeClaim"

// listPodRemovalEvents returns the pod and workload events in a namespace that can show who removed a pod.
// An error is recorded in the snapshot, not returned.
func (c *collector) listPodRemovalEvents(ctx context.Context, namespace string) []traceEvent {
	all, err := c.listRemovalEvents(ctx, namespace, notOfNodes)
	if err != nil && c.firstTime("gap of the traces in "+namespace) {
		c.recordGap("cluster/events.json", err, "list events in namespace "+namespace)
	}
	return all
}

// storeMatchingEvents stores in the snapshot the events for which wanted returns true.
func (c *collector) storeMatchingEvents(events []traceEvent, wanted func(traceEvent) bool) {
	var found []*corev1.Event
	for _, t := range events {
		if wanted(t) {
			found = append(found, t.Event)
		}
	}
	storeFoundEvents(c, "", found, own, nil)
}

// readPeerRemovals reads the events that show why earlier pods of the same workload as pod were removed. allListed means that all of the
// workload's pods were collected, so that a missing pod counts as deleted.
func (c *collector) readPeerRemovals(ctx context.Context, pod *metav1.ObjectMeta, allListed bool) {
	var owners workload.Owners
	owners.AddPod(pod)
	podWorkload := workload.SubjectOf(pod)
	if podWorkload.Kind == "Pod" || !c.firstTime(fmt.Sprint("removals of ", podWorkload)) {
		return
	}
	events := c.listPodRemovalEvents(ctx, pod.Namespace)
	removed := map[string]bool{}
	for _, t := range events {
		controller := t.involvedObject()
		if controller.Kind == "Pod" {
			controller, _ = owners.Controller(pod.Namespace, t.PodName())
		}
		if t.PodName() != "" && owners.Workload(controller) == podWorkload && c.showsRemoval(t, allListed && podWorkload.Kind != workload.Job.Kind && podWorkload.Kind != workload.DaemonSet.Kind) {
			removed[t.PodName()] = true
		}
	}
	c.storeRemovalEvents(ctx, events, removed, func(subject workload.Subject) bool { return owners.Workload(subject) == podWorkload })
}

// showsRemoval reports whether an event shows that its pod was removed. A pod that is lost with its node leaves only its scheduling event,
// so if all pods were collected (allListed), it is enough that the pod is not among them.
func (c *collector) showsRemoval(t traceEvent, allListed bool) bool {
	switch t.Role {
	case trace.Removes, trace.Attempts, trace.Stops, trace.Deletes:
		return true
	case trace.Begins, trace.Fails:
		return allListed && c.storedObject("pods", t.podKey()) == nil
	}
	return false
}

// storeRemovalEvents stores the events of the removed pods and their owners. It also reads preempting pods, the objects that fixes need
// and, if the pod events do not show the cause of a removal, the events of the pod's node.
func (c *collector) storeRemovalEvents(ctx context.Context, events []traceEvent, removedPods map[string]bool, isOwner func(workload.Subject) bool) {
	if len(removedPods) == 0 {
		return
	}
	c.storeMatchingEvents(events, func(t traceEvent) bool {
		return removedPods[t.PodName()] || isOwner(t.involvedObject()) || t.Role == trace.Rescales
	})
	explained := map[types.NamespacedName]bool{}
	for _, t := range events {
		causeUnclear := t.Cause == trace.Deleted || t.Cause == trace.Unknown || t.Cause == trace.Tainted || t.Cause == trace.Drained
		reusesName := t.Event.InvolvedObject.Kind == workload.StatefulSet.Kind || (t.Event.InvolvedObject.Kind == "Pod" && isStatefulSetPodName(t.PodName()))
		if (t.Role == trace.Deletes || (t.Role == trace.Removes && !causeUnclear)) && !reusesName {
			explained[t.podKey()] = true
		}
	}
	want := nodeTraceFilter{names: map[string]bool{}}
	for _, t := range events {
		switch {
		case !removedPods[t.PodName()]:
			continue
		case t.Actor == trace.Scheduler && t.Event.Related == nil && t.Node != "" && t.Detail != "":
			c.work.Go(func() { c.readPreemptor(ctx, t.Node, types.UID(t.Detail)) })
		case explained[t.podKey()]:
			continue
		case t.Node != "":
			want.names[t.Node] = true
		case t.Role == trace.Fails:
			want.failed = true
		}
	}
	c.readPDBsAndVPAs(ctx, events, removedPods)
	c.readNodeRemovalEvents(ctx, want)
}

// readPDBsAndVPAs reads, in the background, the PodDisruptionBudgets in the namespaces of the removed pods, and the VerticalPodAutoscalers
// if a VPA evicted a pod. A fix for an eviction edits these objects or must not conflict with them.
func (c *collector) readPDBsAndVPAs(ctx context.Context, events []traceEvent, removedPods map[string]bool) {
	for _, t := range events {
		if !removedPods[t.PodName()] || c.objectsOnly {
			continue
		}
		if !c.readsRemoval { // the scale-down collector lists those of all namespaces
			c.readNamespacePolicy(ctx, pdbs, t.podKey().Namespace)
		}
		if t.Actor == trace.VPA {
			c.listVPAs(ctx, t.podKey().Namespace, "", false)
		}
	}
}

// readPreemptor finds the preempting pod among a node's pods and stores it, because the preemption event gives only its UID.
// Errors are ignored, since the report would only lack the pod's name.
func (c *collector) readPreemptor(ctx context.Context, node string, uid types.UID) {
	if !c.firstTime("preemptor " + string(uid)) {
		return
	}
	_ = c.client.each(ctx, "/api/v1/pods", url.Values{"fieldSelector": {fields.OneTermEqualSelector("spec.nodeName", node).String()}}, wholeObjects, func(l listed) error {
		var pod metav1.PartialObjectMetadata
		if l.decode(&pod) != nil || pod.UID != uid {
			return nil
		}
		object, key, err := redact(l.data, "pods", ofNode)
		if err == nil {
			c.putAll("pods", map[string]item{key: {object, ofNode}})
		}
		return err
	})
}

// isStatefulSetPodName reports whether a name looks like that of a StatefulSet pod, which successive pods reuse.
func isStatefulSetPodName(pod string) bool {
	owners := workload.PossibleOwners("", pod)
	return len(owners) == 1 && owners[0].Kind.Kind == workload.StatefulSet.Kind
}

// readDeletedPod reads the events of a deleted pod, and the workloads that may have owned it, which a fix would edit.
// If no event names the pod, it stores nothing unless Prometheus history is also read (withHistory).
func (c *collector) readDeletedPod(ctx context.Context, name types.NamespacedName, withHistory bool) {
	events := c.listPodRemovalEvents(ctx, name.Namespace)
	possibleOwners := workload.PossibleOwners(name.Namespace, name.Name)
	if i := slices.IndexFunc(events, func(t traceEvent) bool { return t.Pod == name.Name }); i >= 0 {
		kind, _ := workload.KindOf(events[i].involvedObject().Kind)
		possibleOwners = slices.DeleteFunc(possibleOwners, func(r workload.Ref) bool {
			return r.Kind.Kind != workload.Deployment.Kind || kind.Kind != workload.ReplicaSet.Kind
		})
		possibleOwners = append(possibleOwners, workload.Ref{Kind: kind, Namespace: name.Namespace, Name: events[i].involvedObject().Name})
	}
	if !withHistory && !slices.ContainsFunc(events, func(t traceEvent) bool { return t.PodName() == name.Name }) {
		return
	}
	for _, ref := range possibleOwners {
		c.readOwner(ctx, ref)
	}
	c.storeRemovalEvents(ctx, events, map[string]bool{name.Name: true}, func(subject workload.Subject) bool {
		return slices.ContainsFunc(possibleOwners, func(r workload.Ref) bool { return r.Kind.Kind == subject.Kind && r.Name == subject.Name })
	})
}

// readEndedJobEvents reads the events of a Job that has no pods or was deleted.
func (c *collector) readEndedJobEvents(ctx context.Context, ref workload.Ref) {
	job := workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
	var owners workload.Owners
	owners.Add(job)
	c.touch("pods") // an empty list records that it has none
	c.storeMatchingEvents(c.listPodRemovalEvents(ctx, ref.Namespace), func(t traceEvent) bool {
		controller, _ := owners.Controller(ref.Namespace, t.PodName())
		return t.involvedObject() == job || controller == job
	})
}
