package collect

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	metricsAPI = "/apis/metrics.k8s.io/v1beta1"
	// maxMetricsLists is the largest number of namespaces that are listed one by one. Above it, a cluster-wide list is tried first.
	maxMetricsLists = 20
)

// readFallbackMetrics reads pod usage from the Metrics API for the nodes where neither the kubelet nor a debug pod reported usage.
// It covers the selected pods and, in a scan, all scanned pods on those nodes.
func (c *collector) readFallbackMetrics(ctx context.Context) {
	var wanted []types.NamespacedName
	for node := range c.unmeasured {
		wanted = append(wanted, c.nodes.subjects.on(node)...)
	}
	if c.counting != nil && len(c.unmeasured) > 0 {
		c.mu.Lock()
		for _, it := range c.lists["pods"] {
			var pod corev1.Pod
			if json.Unmarshal(it.object, &pod) == nil && c.unmeasured[pod.Spec.NodeName] && c.counting.selectsPod(&pod) {
				wanted = append(wanted, types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name})
			}
		}
		c.mu.Unlock()
	}
	c.readPodMetrics(ctx, wanted)
}

// readPodMetrics reads the pods' usage from the Metrics API, which the built-in view role allows, and skips pods that were read before.
// It sends one list per namespace. For many namespaces, it tries a cluster-wide list first.
func (c *collector) readPodMetrics(ctx context.Context, pods []types.NamespacedName) {
	ctx, cancel := context.WithTimeout(ctx, kubeletTimeout) // metrics-server may be down
	defer cancel()
	wanted := map[types.NamespacedName]bool{}
	namesByNamespace := map[string][]string{}
	for _, pod := range pods {
		if validatePathSegments(pod.Namespace) == nil && c.firstTime(kubeletstats.PodMetrics+"/"+pod.String()) {
			wanted[pod] = true
			namesByNamespace[pod.Namespace] = append(namesByNamespace[pod.Namespace], pod.Name)
		}
	}
	read := func(path string, query url.Values) error {
		items, err := c.earlyUsage.resultOr(path, query, func() ([]json.RawMessage, error) { return listPodMetrics(ctx, c.client, path, query, wanted) })
		for _, item := range items {
			if err := c.keep(kubeletstats.PodMetrics, item); err != nil {
				return err
			}
		}
		return err
	}
	if len(namesByNamespace) > maxMetricsLists {
		if err := read("/pods", nil); !hasStatus(err, http.StatusForbidden) {
			c.recordMetricsGap(kubeletstats.PodMetrics, err, " of all namespaces")
			return
		}
	}
	namespaces := slices.Sorted(maps.Keys(namesByNamespace))
	errs := make([]error, len(namespaces))
	var reading sync.WaitGroup
	for i, namespace := range namespaces {
		reading.Go(func() { errs[i] = read(podMetricsRequest(namespace, namesByNamespace[namespace])) })
	}
	reading.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		c.recordMetricsGap(kubeletstats.PodMetrics, errs[i], " in namespace "+namespaces[i])
	}
}

// podMetricsRequest returns the path below metricsAPI and the query that list the usage of the named pods.
func podMetricsRequest(namespace string, names []string) (path string, query url.Values) {
	query = url.Values{}
	if len(names) == 1 {
		query.Set("fieldSelector", fields.OneTermEqualSelector("metadata.name", names[0]).String())
	}
	return "/namespaces/" + url.PathEscape(namespace) + "/pods", query
}

// listPodMetrics returns the items of a list of the Metrics API that are about the wanted pods, including those before a failure.
func listPodMetrics(ctx context.Context, client *Client, path string, query url.Values, wanted map[types.NamespacedName]bool) ([]json.RawMessage, error) {
	var items []json.RawMessage
	err := client.each(ctx, metricsAPI+path, query, wholeObjects, func(l listed) error {
		var item metav1.PartialObjectMetadata
		if err := json.Unmarshal(l.data, &item); err != nil {
			return err
		}
		if wanted[types.NamespacedName{Namespace: item.Namespace, Name: item.Name}] {
			items = append(items, slices.Clone(l.data))
		}
		return nil
	})
	return items, err
}

// earlyPodUsage is a request to the Metrics API that was sent before its response was known to be needed.
type earlyPodUsage struct {
	path  string
	query url.Values
	// done is closed when items and err are set.
	done  chan struct{}
	items []json.RawMessage
	err   error
}

// requestUsageEarly asks the Metrics API together with the kubelet, if the question is about one pod and may use only the API. Such a user
// often may not read the kubelet, and the request is small. The response is stored only if readFallbackMetrics needs it.
func requestUsageEarly(ctx context.Context, c *collector, nodes map[string]nodeObject) (cancel func()) {
	var pods []types.NamespacedName
	for node := range nodes {
		pods = append(pods, c.nodes.subjects.on(node)...)
	}
	if c.nodes.access != AccessAPI || len(pods) != 1 || validatePathSegments(pods[0].Namespace) != nil {
		return func() {}
	}
	pod := pods[0]
	early := &earlyPodUsage{done: make(chan struct{})}
	early.path, early.query = podMetricsRequest(pod.Namespace, []string{pod.Name})
	c.earlyUsage = early
	ctx, cancel = context.WithTimeout(ctx, kubeletTimeout)
	go func() {
		defer close(early.done)
		early.items, early.err = listPodMetrics(ctx, c.client, early.path, early.query, map[types.NamespacedName]bool{pod: true})
	}()
	return cancel
}

// resultOr returns the response of the early request if it had this path and query, and otherwise calls list.
func (e *earlyPodUsage) resultOr(path string, query url.Values, list func() ([]json.RawMessage, error)) ([]json.RawMessage, error) {
	if e == nil || e.path != path || e.query.Encode() != query.Encode() {
		return list()
	}
	<-e.done
	return e.items, e.err
}

// recordMetricsGap records in the snapshot why a Metrics API read failed, if err is not nil. where is the scope, such as " in namespace x".
func (c *collector) recordMetricsGap(resource string, err error, where string) {
	switch file := "cluster/" + resource + ".json"; {
	case hasStatus(err, http.StatusNotFound):
		c.builder.Gap(snapshot.Gap{Path: file, Reason: snapshot.ReasonNotFound, Detail: "the cluster has no metrics-server"})
	case err != nil:
		c.recordGap(file, err, "list "+resource+where)
	}
}

// storedPodMetrics returns the usage that has been read from the Metrics API so far, by container.
func (c *collector) storedPodMetrics() map[kubeletstats.Cgroup]corev1.ResourceList {
	c.mu.Lock()
	defer c.mu.Unlock()
	var items []json.RawMessage
	for _, it := range c.lists[kubeletstats.PodMetrics] {
		items = append(items, it.object)
	}
	data, err := json.Marshal(map[string]any{"items": items})
	if err != nil || snapshot.CheckQuantities(data) != nil {
		return nil // the report says why
	}
	usage, _ := kubeletstats.ParseMetrics(data)
	return usage
}
