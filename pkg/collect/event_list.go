package collect

import (
	"context"
	"fmt"
	"net/url"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// The API server has no cache or index of events: whatever the field selector, a list makes it read all events of the namespace from etcd.
// So a collection lists them once, and all readers share that list.

const (
	// eventPageSize is larger than that of other lists, because events are small and each page costs a round trip.
	eventPageSize = "5000"
	// maxEventBytes limits the encoded size of a list's removal events, and separately that of its other events.
	maxEventBytes = snapshot.MaxFileBytes / 2
	// clusterEventsShare divides --timeout to give the idle timeout of the list of all namespaces, which is tried twice.
	clusterEventsShare = 2 * removalShare
)

// eventLists has the lists of events of one collection.
type eventLists struct {
	client *Client
	needs  *eventNeeds
	// byNamespace has a func() *eventList for each namespace, and under "" for all namespaces.
	byNamespace sync.Map
}

// eventList has the events of a list that a rule may read. If err is set, it has those that arrived before the failure.
type eventList struct {
	events   []*corev1.Event
	byObject map[workload.Subject][]*corev1.Event
	err      error

	// removals are the events that can show who removed a pod or node, by namespace, and under "" all of them.
	removals map[string][]traceEvent
	// removalsErr is set if there were too many of those to keep.
	removalsErr error

	removalBytes, otherBytes int
}

// covering returns a shared event list that includes the events of a namespace, or of all namespaces if it is "". It uses the cluster-wide
// list if the request needs that anyway.
func (l *eventLists) covering(ctx context.Context, namespace string) *eventList {
	if l.needs.clusterWide && !apiclient.Refuses(l.listOnce(ctx, "").err) { // otherwise RBAC may still allow the namespace
		namespace = ""
	}
	list := l.listOnce(ctx, namespace)
	apiclient.Observe(ctx, list.err)
	return list
}

// matching returns the events of a namespace, or of all namespaces if it is "", for which wanted returns true.
func (l *eventLists) matching(ctx context.Context, namespace string, wanted func(*corev1.Event) bool) ([]*corev1.Event, error) {
	list := l.covering(ctx, namespace)
	var found []*corev1.Event
	for _, event := range list.events {
		inNamespace := namespace == "" || event.Namespace == namespace
		if inNamespace && wanted(event) {
			found = append(found, event)
		}
	}
	return found, list.err
}

// forObject returns the events of one object. For a cluster-scoped object, object.Namespace must be the namespace that holds its events.
func (l *eventLists) forObject(ctx context.Context, object workload.Subject) ([]*corev1.Event, error) {
	list := l.covering(ctx, object.Namespace)
	return list.byObject[object], list.err
}

func (l *eventLists) listOnce(ctx context.Context, namespace string) *eventList {
	read, _ := l.byNamespace.LoadOrStore(namespace, onceValue(func() *eventList { return l.list(apiclient.WithoutObserver(ctx), namespace) }))
	return read.(func() *eventList)()
}

// list lists the events of a namespace, or of all namespaces if it is "". It keeps the removal events and those that a rule may read, up to
// a size limit.
func (l *eventLists) list(ctx context.Context, namespace string) *eventList {
	if namespace == "" {
		ctx = apiclient.WithIdleTimeout(ctx, clusterEventsShare, nil)
	}
	query := url.Values{"limit": {eventPageSize}}
	if selector := l.needs.fieldSelector(namespace); selector != "" {
		query.Set("fieldSelector", selector)
	}
	list := &eventList{byObject: map[workload.Subject][]*corev1.Event{}, removals: map[string][]traceEvent{}}
	list.err = l.client.eachEvent(ctx, namespace, query, func(event *corev1.Event) error {
		if list.addIfRemoval(event) {
			return nil
		}
		if !l.needs.mayNeed(ctx, event) {
			return nil
		}
		list.otherBytes += event.Size()
		if list.otherBytes > maxEventBytes {
			return snapshot.ErrFileTooLarge
		}
		list.add(event)
		return nil
	})
	return list
}

func (l *eventList) add(event *corev1.Event) {
	object := workload.Subject{Kind: event.InvolvedObject.Kind, Namespace: event.Namespace, Name: event.InvolvedObject.Name}
	l.events = append(l.events, event)
	l.byObject[object] = append(l.byObject[object], event)
}

// addIfRemoval adds an event that shows who removed a pod or node, unless such events exceed the size limit. It reports whether it added
// the event.
func (l *eventList) addIfRemoval(event *corev1.Event) bool {
	if l.removalsErr != nil {
		return false
	}
	evidence, matches := trace.Of(event)
	if !matches {
		return false
	}
	l.removalBytes += event.Size()
	if l.removalBytes > maxEventBytes {
		l.removalsErr = snapshot.ErrFileTooLarge
		return false
	}
	l.add(event)
	l.removals[""] = append(l.removals[""], traceEvent{evidence})
	if event.Namespace != "" {
		l.removals[event.Namespace] = append(l.removals[event.Namespace], traceEvent{evidence})
	}
	return true
}

// eachEvent lists the events of a namespace, or of all namespaces if it is "".
func (c *Client) eachEvent(ctx context.Context, namespace string, query url.Values, visit func(*corev1.Event) error) error {
	return c.api.Each(apiclient.WithCostlyPolicy(ctx), eventsPath(namespace), query, apiclient.Protobuf, func(item apiclient.ListItem) error {
		event := new(corev1.Event)
		if err := item.Decode(event); err != nil {
			return fmt.Errorf("a list item is not an event: %w", err)
		}
		event.ManagedFields = nil
		return visit(event)
	})
}

func eventsPath(namespace string) string {
	if namespace == "" {
		return "/api/v1/events"
	}
	return "/api/v1/namespaces/" + url.PathEscape(namespace) + "/events"
}

// permissionToListEvents names the RBAC permission for the events of a namespace, or of all namespaces if it is "".
func permissionToListEvents(namespace string) string {
	if namespace == "" {
		return "list events of all namespaces"
	}
	return "list events in namespace " + namespace
}
