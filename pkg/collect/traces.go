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

// traced is an event that package trace recognizes, with its JSON.
type traced struct {
	trace.Sign
	raw []byte
}

func (t traced) object() workload.Subject {
	of := t.Event.InvolvedObject
	return workload.Subject{Kind: of.Kind, Namespace: of.Namespace, Name: of.Name}
}

func (t traced) pod() types.NamespacedName {
	return types.NamespacedName{Namespace: t.Event.InvolvedObject.Namespace, Name: t.PodName()}
}

// listTraces lists the recognized events of a namespace, or of all, once per run. It uses one broad request, because the API server
// reads all events whatever the selector.
func (c *collector) listTraces(ctx context.Context, namespace, kinds string) ([]traced, error) {
	type result struct {
		all []traced
		err error
	}
	path := "/api/v1/events"
	if namespace != "" {
		path = "/api/v1/namespaces/" + url.PathEscape(namespace) + "/events"
	}
	query := url.Values{"fieldSelector": {kinds + ",reason!=" + strings.Join(trace.Frequent(), ",reason!=")}}
	read, _ := c.asked.LoadOrStore("traces of "+kinds+" in "+namespace, sharedRead(func() (r result) {
		size := 0
		r.err = c.client.each(ctx, path, query, wholeObjects, func(l listed) error {
			var e corev1.Event
			if err := l.decode(&e); err != nil {
				return fmt.Errorf("a list item is not an event: %w", err)
			}
			e.ManagedFields = nil
			if s, ok := trace.Of(&e); ok {
				r.all, size = append(r.all, traced{s, bytes.Clone(l.data)}), size+len(l.data)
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

// tracesIn returns the recognized events of a namespace's pods and workloads. A failure is recorded as a gap.
func (c *collector) tracesIn(ctx context.Context, namespace string) []traced {
	all, err := c.listTraces(ctx, namespace, notOfNodes)
	if err != nil && c.first("gap of the traces in "+namespace) {
		c.gap("cluster/events.json", err, "list events in namespace "+namespace)
	}
	return all
}

func (c *collector) keepTraces(all []traced, wanted func(traced) bool) {
	for _, t := range all {
		if wanted(t) {
			_ = c.keep("events", t.raw) // it has been decoded as an event
		}
	}
}

// peerRemovals reads the events that show why earlier pods of a pod's workload were removed. With allListed, a pod that was not
// collected counts as deleted.
func (c *collector) peerRemovals(ctx context.Context, pod *metav1.ObjectMeta, allListed bool) {
	var owners workload.Owners
	owners.AddPod(pod)
	w := workload.SubjectOf(pod)
	if w.Kind == "Pod" || !c.first(fmt.Sprint("removals of ", w)) {
		return
	}
	all := c.tracesIn(ctx, pod.Namespace)
	removed := map[string]bool{}
	for _, t := range all {
		controller := t.object()
		if controller.Kind == "Pod" {
			controller, _ = owners.Controller(pod.Namespace, t.PodName())
		}
		if t.PodName() != "" && owners.Workload(controller) == w && c.showsRemoval(t, allListed && w.Kind != workload.Job.Kind && w.Kind != workload.DaemonSet.Kind) {
			removed[t.PodName()] = true
		}
	}
	c.removedPods(ctx, all, removed, func(o workload.Subject) bool { return owners.Workload(o) == w })
}

// showsRemoval reports whether an event shows that its pod was removed. A pod that is lost with its node leaves only its scheduling
// event, so with allListed it is enough that the pod no longer exists.
func (c *collector) showsRemoval(t traced, allListed bool) bool {
	switch t.Role {
	case trace.Removes, trace.Attempts, trace.Stops, trace.Deletes:
		return true
	case trace.Begins, trace.Fails:
		return allListed && c.kept("pods", t.pod()) == nil
	}
	return false
}

// removedPods keeps the events of removed pods and their owners. It also reads their nodes' events if the cause is still open.
func (c *collector) removedPods(ctx context.Context, all []traced, pods map[string]bool, isOwner func(workload.Subject) bool) {
	if len(pods) == 0 {
		return
	}
	c.keepTraces(all, func(t traced) bool { return pods[t.PodName()] || isOwner(t.object()) || t.Role == trace.Rescales })
	explained := map[types.NamespacedName]bool{}
	for _, t := range all {
		leavesOpen := t.Cause == trace.Deleted || t.Cause == trace.Unknown || t.Cause == trace.Tainted || t.Cause == trace.Drained
		reusesName := t.Event.InvolvedObject.Kind == workload.StatefulSet.Kind || t.Event.InvolvedObject.Kind == "Pod" && isOrdinal(t.PodName())
		if (t.Role == trace.Deletes || t.Role == trace.Removes && !leavesOpen) && !reusesName {
			explained[t.pod()] = true
		}
	}
	want := nodeWish{names: map[string]bool{}}
	for _, t := range all {
		switch {
		case !pods[t.PodName()]:
		case t.Actor == trace.Scheduler && t.Event.Related == nil && t.Node != "" && t.Detail != "":
			c.work.Go(func() { c.preemptor(ctx, t.Node, types.UID(t.Detail)) })
		case explained[t.pod()]:
		case t.Node != "":
			want.names[t.Node] = true
		case t.Role == trace.Fails:
			want.failed = true
		}
	}
	c.preventions(ctx, all, pods)
	c.nodeTraces(ctx, want)
}

// preventions reads, in the background, the objects that a fix for an eviction edits or must not conflict with.
func (c *collector) preventions(ctx context.Context, all []traced, pods map[string]bool) {
	for _, t := range all {
		if !pods[t.PodName()] || c.objectsOnly {
			continue
		}
		if !c.readsRemoval { // the scale-down collector lists those of all namespaces
			c.policy(ctx, pdbs, t.pod().Namespace)
		}
		if t.Actor == trace.VPA {
			c.listVPAs(ctx, t.pod().Namespace, "", false)
		}
	}
}

// preemptor reads the preempting pod, which an event identifies only by UID. That only adds a name, so a failure is not a gap.
func (c *collector) preemptor(ctx context.Context, node string, uid types.UID) {
	if !c.first("preemptor " + string(uid)) {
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

// isOrdinal reports whether a name looks like that of a StatefulSet pod, which successive pods reuse.
func isOrdinal(pod string) bool {
	owners := workload.PossibleOwners("", pod)
	return len(owners) == 1 && owners[0].Kind.Kind == workload.StatefulSet.Kind
}

// gonePod reads the events of a deleted pod, and the workload that a fix would edit.
func (c *collector) gonePod(ctx context.Context, name types.NamespacedName, withHistory bool) {
	all := c.tracesIn(ctx, name.Namespace)
	possible := workload.PossibleOwners(name.Namespace, name.Name)
	if i := slices.IndexFunc(all, func(t traced) bool { return t.Pod == name.Name }); i >= 0 {
		kind, _ := workload.KindOf(all[i].object().Kind)
		possible = slices.DeleteFunc(possible, func(r workload.Ref) bool {
			return r.Kind.Kind != workload.Deployment.Kind || kind.Kind != workload.ReplicaSet.Kind
		})
		possible = append(possible, workload.Ref{Kind: kind, Namespace: name.Namespace, Name: all[i].object().Name})
	}
	if !withHistory && !slices.ContainsFunc(all, func(t traced) bool { return t.PodName() == name.Name }) {
		return
	}
	for _, ref := range possible {
		c.owner(ctx, ref)
	}
	c.removedPods(ctx, all, map[string]bool{name.Name: true}, func(o workload.Subject) bool {
		return slices.ContainsFunc(possible, func(r workload.Ref) bool { return r.Kind.Kind == o.Kind && r.Name == o.Name })
	})
}

// endedJob reads the events of a Job that has no pods or was deleted.
func (c *collector) endedJob(ctx context.Context, ref workload.Ref) {
	job := workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
	var owners workload.Owners
	owners.Add(job)
	c.touch("pods") // an empty list records that it has none
	c.keepTraces(c.tracesIn(ctx, ref.Namespace), func(t traced) bool {
		controller, _ := owners.Controller(ref.Namespace, t.PodName())
		return t.object() == job || controller == job
	})
}
