package collect

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file reads the events that show who removed a pod. They outlive the pod, so they can be matched only by name.

// traceEvent is an event that can show who removed a pod or node, with its JSON.
type traceEvent struct {
	trace.Sign
	raw []byte
}

func (t traceEvent) involvedObject() workload.Subject {
	of := t.Event.InvolvedObject
	return workload.Subject{Kind: of.Kind, Namespace: of.Namespace, Name: of.Name}
}

// podKey returns the namespace and name of the pod that the event is about.
func (t traceEvent) podKey() types.NamespacedName {
	return types.NamespacedName{Namespace: t.Event.InvolvedObject.Namespace, Name: t.PodName()}
}

// listTraces lists the events that can show who removed a pod or node, in a namespace or in all, once per run. kinds is a field selector.
// It uses one broad request, because the API server reads all events whatever the selector.
func (c *collector) listTraces(ctx context.Context, namespace, kinds string) ([]traceEvent, error) {
	type result struct {
		all []traceEvent
		err error
	}
	path := "/api/v1/events"
	if namespace != "" {
		path = "/api/v1/namespaces/" + url.PathEscape(namespace) + "/events"
	}
	query := url.Values{"fieldSelector": {kinds + ",reason!=" + strings.Join(trace.Frequent(), ",reason!=")}}
	read, _ := c.asked.LoadOrStore("traces of "+kinds+" in "+namespace, onceValue(func() (r result) {
		size := 0
		r.err = c.client.each(ctx, path, query, wholeObjects, func(l listed) error {
			var e corev1.Event
			if err := l.decode(&e); err != nil {
				return fmt.Errorf("a list item is not an event: %w", err)
			}
			e.ManagedFields = nil
			if s, ok := trace.Of(&e); ok {
				r.all, size = append(r.all, traceEvent{s, bytes.Clone(l.data)}), size+len(l.data)
			}
			if size > snapshot.MaxFileBytes {
				return snapshot.ErrFileTooLarge
			}
			return nil
		})
		return r
	}))
	r := read.(func() result)()
	return r.all, r.err
}

const notOfNodes = "involvedObject.kind!=Node,involvedObject.kind!=NodeClaim"

// listPodTraces returns the events of a namespace's pods and workloads that can show who removed a pod. A failure is recorded as a gap.
func (c *collector) listPodTraces(ctx context.Context, namespace string) []traceEvent {
	all, err := c.listTraces(ctx, namespace, notOfNodes)
	if err != nil && c.firstTime("gap of the traces in "+namespace) {
		c.recordGap("cluster/events.json", err, "list events in namespace "+namespace)
	}
	return all
}

// keepTraces stores the wanted events in the snapshot.
func (c *collector) keepTraces(all []traceEvent, wanted func(traceEvent) bool) {
	for _, t := range all {
		if wanted(t) {
			_ = c.keep("events", t.raw) // it has been decoded as an event
		}
	}
}

// readPeerRemovals reads the events that show why earlier pods of a pod's workload were removed. With allListed, a pod that was not
// collected counts as deleted.
func (c *collector) readPeerRemovals(ctx context.Context, pod *metav1.ObjectMeta, allListed bool) {
	var owners workload.Owners
	owners.AddPod(pod)
	w := workload.SubjectOf(pod)
	if w.Kind == "Pod" || !c.firstTime(fmt.Sprint("removals of ", w)) {
		return
	}
	all := c.listPodTraces(ctx, pod.Namespace)
	removed := map[string]bool{}
	for _, t := range all {
		controller := t.involvedObject()
		if controller.Kind == "Pod" {
			controller, _ = owners.Controller(pod.Namespace, t.PodName())
		}
		if t.PodName() != "" && owners.Workload(controller) == w && c.showsRemoval(t, allListed && w.Kind != workload.Job.Kind && w.Kind != workload.DaemonSet.Kind) {
			removed[t.PodName()] = true
		}
	}
	c.storeRemovalEvents(ctx, all, removed, func(o workload.Subject) bool { return owners.Workload(o) == w })
}

// showsRemoval reports whether an event shows that its pod was removed. A pod that is lost with its node leaves only its scheduling
// event, so with allListed it is enough that the pod no longer exists.
func (c *collector) showsRemoval(t traceEvent, allListed bool) bool {
	switch t.Role {
	case trace.Removes, trace.Attempts, trace.Stops, trace.Deletes:
		return true
	case trace.Begins, trace.Fails:
		return allListed && c.storedObject("pods", t.podKey()) == nil
	}
	return false
}

// storeRemovalEvents stores the events of removed pods and their owners. If these do not show the cause, it also reads the events of the
// pods' nodes.
func (c *collector) storeRemovalEvents(ctx context.Context, all []traceEvent, pods map[string]bool, isOwner func(workload.Subject) bool) {
	if len(pods) == 0 {
		return
	}
	c.keepTraces(all, func(t traceEvent) bool {
		return pods[t.PodName()] || isOwner(t.involvedObject()) || t.Role == trace.Rescales
	})
	explained := map[types.NamespacedName]bool{}
	for _, t := range all {
		leavesOpen := t.Cause == trace.Deleted || t.Cause == trace.Unknown || t.Cause == trace.Tainted || t.Cause == trace.Drained
		reusesName := t.Event.InvolvedObject.Kind == workload.StatefulSet.Kind || t.Event.InvolvedObject.Kind == "Pod" && isStatefulSetPodName(t.PodName())
		if (t.Role == trace.Deletes || t.Role == trace.Removes && !leavesOpen) && !reusesName {
			explained[t.podKey()] = true
		}
	}
	want := nodeTraceFilter{names: map[string]bool{}}
	for _, t := range all {
		switch {
		case !pods[t.PodName()]:
		case t.Actor == trace.Scheduler && t.Event.Related == nil && t.Node != "" && t.Detail != "":
			c.work.Go(func() { c.readPreemptor(ctx, t.Node, types.UID(t.Detail)) })
		case explained[t.podKey()]:
		case t.Node != "":
			want.names[t.Node] = true
		case t.Role == trace.Fails:
			want.failed = true
		}
	}
	c.preventions(ctx, all, pods)
	c.readNodeTraces(ctx, want)
}

// preventions reads, in the background, the objects that a fix for an eviction edits or must not conflict with.
func (c *collector) preventions(ctx context.Context, all []traceEvent, pods map[string]bool) {
	for _, t := range all {
		if !pods[t.PodName()] || c.objectsOnly {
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

// readPreemptor reads the preempting pod, which an event identifies only by UID. That only adds a name, so a failure is not a gap.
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

// readDeletedPod reads the events of a deleted pod, and the workload that a fix would edit.
func (c *collector) readDeletedPod(ctx context.Context, name types.NamespacedName, withHistory bool) {
	all := c.listPodTraces(ctx, name.Namespace)
	possible := workload.PossibleOwners(name.Namespace, name.Name)
	if i := slices.IndexFunc(all, func(t traceEvent) bool { return t.Pod == name.Name }); i >= 0 {
		kind, _ := workload.KindOf(all[i].involvedObject().Kind)
		possible = slices.DeleteFunc(possible, func(r workload.Ref) bool {
			return r.Kind.Kind != workload.Deployment.Kind || kind.Kind != workload.ReplicaSet.Kind
		})
		possible = append(possible, workload.Ref{Kind: kind, Namespace: name.Namespace, Name: all[i].involvedObject().Name})
	}
	if !withHistory && !slices.ContainsFunc(all, func(t traceEvent) bool { return t.PodName() == name.Name }) {
		return
	}
	for _, ref := range possible {
		c.readOwner(ctx, ref)
	}
	c.storeRemovalEvents(ctx, all, map[string]bool{name.Name: true}, func(o workload.Subject) bool {
		return slices.ContainsFunc(possible, func(r workload.Ref) bool { return r.Kind.Kind == o.Kind && r.Name == o.Name })
	})
}

// readEndedJobEvents reads the events of a Job that has no pods or was deleted.
func (c *collector) readEndedJobEvents(ctx context.Context, ref workload.Ref) {
	job := workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
	var owners workload.Owners
	owners.Add(job)
	c.touch("pods") // an empty list records that it has none
	c.keepTraces(c.listPodTraces(ctx, ref.Namespace), func(t traceEvent) bool {
		controller, _ := owners.Controller(ref.Namespace, t.PodName())
		return t.involvedObject() == job || controller == job
	})
}
