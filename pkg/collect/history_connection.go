package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
)

const (
	// maxServers bounds the discovered Services that are tried.
	maxServers = 6
	// maxListedWitnesses bounds the pods that are listed only to recognize this cluster's series.
	maxListedWitnesses = 200
)

// errNoService says that the cluster seems to have no Prometheus, which is no failure unless history was asked for.
var errNoService = errors.New("no Prometheus Service was found in the cluster")

// errNoDiscovery says that the user may not look for one.
var errNoDiscovery = errors.New("needs list services of all namespaces, to find a Prometheus")

// historyQuestion is what a connection must be able to answer.
type historyQuestion struct {
	prometheus.Window
	now time.Time
	// subjects are some of the pods that are asked about. isWide says that the question is also about the other stored pods.
	subjects []prometheus.Subject
	isWide   bool
	// namespace is the one whose pods the server should have, or "" for any.
	namespace string
	// pods are the present pods that are asked about, if the store has only some of them.
	pods []*corev1.Pod
}

// historyLink is the one connection of a collection to Prometheus.
type historyLink struct {
	mu sync.Mutex
	// period is that for which the connection was chosen, or 0 before the first question.
	period     time.Duration
	connection *history.Connection
	pods       []prometheus.PresentPod
	err        error
}

// confirmed is what a read of history starts from.
type confirmed struct {
	history.Server
	// match selects this cluster, and pods are some of its present pods.
	match []string
	pods  []prometheus.PresentPod
}

// readHistory calls read with the collection's connection, which the first question chooses. It also returns the name of the server.
// Failed requests leave no gap by themselves, because only the callers know whether the user asked for history.
func readHistory[T any](ctx context.Context, c *collector, h *History, q historyQuestion, read func(context.Context, confirmed) (T, error)) (T, string, error) {
	ctx = apiclient.WithoutObserver(ctx)
	connection, pods, err := c.connectOnce(ctx, h, q)
	if err != nil {
		var none T
		return none, "", err
	}
	result, err := history.Use(connection, func(server history.Server) (T, error) { return read(ctx, confirmed{server, connection.Match, pods}) })
	return result, connection.Name, withServerName(connection.Name, err)
}

// connectOnce returns the connection. It chooses again only for a much longer period, or if an earlier question ran out of time.
func (c *collector) connectOnce(ctx context.Context, h *History, q historyQuestion) (*history.Connection, []prometheus.PresentPod, error) {
	link := &c.history
	link.mu.Lock()
	defer link.mu.Unlock()
	period := cmp.Or(h.Since, q.Until.Sub(q.From))
	if period > link.period {
		link.connection, link.pods, link.err = c.connect(ctx, h, q, period)
		if link.err == nil || ctx.Err() == nil {
			link.period = period
		}
	}
	return link.connection, link.pods, link.err
}

// candidate is a server that was tried.
type candidate struct {
	*history.Connection
	forwardedTo types.NamespacedName
	err         error
}

// connect returns the user's server, or else the discovered one that has this cluster's pods and the longest history.
func (c *collector) connect(ctx context.Context, h *History, q historyQuestion, period time.Duration) (*history.Connection, []prometheus.PresentPod, error) {
	var services []history.Service
	if h.Server == nil {
		var err error
		services, err = c.client.findPrometheusServices(ctx)
		if err == nil && len(services) == 0 {
			err = errNoService
		}
		if err != nil {
			return nil, nil, c.withWayOut(ctx, h, nil, err)
		}
	}
	cluster := history.Cluster{Until: q.Until, Now: q.now, Period: period, Match: h.Match, Subjects: q.subjects, IsWide: q.isWide}
	var areInScope bool
	cluster.Pods, areInScope = c.witnessPods(ctx, q)
	cluster.MayLackPods = !areInScope || !h.Until.IsZero() || len(h.Match) > 0
	if len(q.subjects) == 0 && (!areInScope || len(cluster.Pods) == 0) { // then earlier pods must prove the period
		cluster.Subjects = usage.Witnesses(usageTargets(c.store, nil, time.Time{}))
	}
	pods := history.PresentPods(cluster.Pods)
	if h.Server != nil {
		connection, err := history.Connect(ctx, c.client.api.WithRetryPolicy(*h.Server), cluster)
		return connection, pods, withServerName(h.Server.Name, err)
	}
	best := c.chooseService(ctx, services[:min(len(services), maxServers)], cluster)
	if best.err != nil {
		return nil, nil, c.withWayOut(ctx, h, services, best.err)
	}
	if best.forwardedTo.Name != "" {
		c.forwarding(best.forwardedTo)
	}
	return best.Connection, pods, nil
}

// chooseService tries all Services at once. Of equally good ones it returns the first, and if none can be used, what each has answered.
func (c *collector) chooseService(ctx context.Context, services []history.Service, cluster history.Cluster) candidate {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tried := make([]chan candidate, len(services))
	for i, service := range services {
		tried[i] = make(chan candidate, 1)
		go func() { tried[i] <- c.tryService(ctx, service, cluster) }()
	}
	var best candidate
	var failures []string
	for i := range tried {
		next := <-tried[i]
		if next.err != nil {
			failures = append(failures, services[i].String()+": "+describeNext(failures, next.err))
		} else if best.Connection == nil || next.IsBetterThan(best.Connection) {
			best = next
		}
		if best.Connection != nil && best.HasWholePeriod() {
			break
		}
	}
	if best.Connection == nil {
		best.err = cmp.Or(ctx.Err(), errors.New(strings.Join(failures, "; ")))
	}
	return best
}

// describeNext returns the text of an error, unless earlier ones have said the same.
func describeNext(earlier []string, next error) string {
	_, text := apiclient.ReasonOf(next, "")
	if slices.ContainsFunc(earlier, func(failure string) bool { return strings.HasSuffix(failure, text) }) {
		return "the same"
	}
	return text
}

// tryService returns the best of the routes to a Service.
func (c *collector) tryService(ctx context.Context, service history.Service, cluster history.Cluster) candidate {
	routes, err := c.reach(ctx, service, cluster.Now)
	best := candidate{err: err}
	if err != nil {
		return best
	}
	for _, r := range routes {
		connection, err := history.Connect(ctx, r.Server, cluster)
		if best.Connection == nil || (err == nil && connection.IsBetterThan(best.Connection)) {
			best = candidate{connection, r.forwardedTo, err}
		}
	}
	return best
}

// witnessPods returns present pods by which this cluster's series are recognized: the stored ones, and for a narrow question some of their
// neighbors. If the question's namespaces have no running pod, it returns some others, which a server need not have.
func (c *collector) witnessPods(ctx context.Context, q historyQuestion) (pods []*corev1.Pod, areInScope bool) {
	isInScope := func(pod *corev1.Pod) bool { return q.namespace == "" || pod.Namespace == q.namespace }
	isRunning := func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning }
	pods = q.pods
	if c.shapes == nil && pods == nil { // a table stores its pods without their identities
		pods = slices.DeleteFunc(storedPodOutlines(c.store), func(pod *corev1.Pod) bool { return !isInScope(pod) })
	}
	if !q.isWide || len(pods) == 0 {
		pods = append(pods, c.listSomePods(ctx, q.namespace)...)
	}
	if q.namespace == "" || slices.ContainsFunc(pods, isRunning) {
		return pods, true
	}
	return append(pods, c.listSomePods(ctx, "")...), false
}

// listSomePods returns the first running pods of a namespace, or of all. It returns none if they cannot be listed.
func (c *collector) listSomePods(ctx context.Context, namespace string) (pods []*corev1.Pod) {
	path := "/api/v1/pods"
	if namespace != "" {
		path = apiclient.PodsPath(namespace)
	}
	query := url.Values{"limit": {fmt.Sprint(maxListedWitnesses)}, "fieldSelector": {"status.phase=" + string(corev1.PodRunning)}}
	_ = eachPod(ctx, c.client, path, query, func(pod *corev1.Pod) error {
		pods = append(pods, pod)
		if len(pods) == maxListedWitnesses {
			return apiclient.ErrStop
		}
		return nil
	})
	return pods
}

// storedPodOutlines returns the stored pods with only what history needs: their metadata, node, limits, and the states of their containers.
func storedPodOutlines(store *objectStore) (pods []*corev1.Pod) {
	for _, stored := range store.all("pods") {
		var pod struct {
			Metadata metav1.ObjectMeta
			Spec     specOutline
			Status   struct {
				Phase                                    corev1.PodPhase
				StartTime                                *metav1.Time
				ContainerStatuses, InitContainerStatuses []corev1.ContainerStatus
			}
		}
		if json.Unmarshal(stored.object, &pod) == nil {
			status := corev1.PodStatus{Phase: pod.Status.Phase, StartTime: pod.Status.StartTime, ContainerStatuses: pod.Status.ContainerStatuses, InitContainerStatuses: pod.Status.InitContainerStatuses}
			pods = append(pods, &corev1.Pod{ObjectMeta: pod.Metadata, Spec: *pod.Spec.spec(), Status: status})
		}
	}
	return pods
}

// withServerName prefixes an error with the server's name. It returns nil if err is nil.
func withServerName(server string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", server, err)
}
