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
		return c.client.each(ctx, metricsAPI+path, query, wholeObjects, func(l listed) error {
			var item metav1.PartialObjectMetadata
			if err := json.Unmarshal(l.data, &item); err != nil || !wanted[types.NamespacedName{Namespace: item.Namespace, Name: item.Name}] {
				return err
			}
			return c.keep(kubeletstats.PodMetrics, l.data)
		})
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
		query := url.Values{}
		if names := namesByNamespace[namespace]; len(names) == 1 {
			query.Set("fieldSelector", fields.OneTermEqualSelector("metadata.name", names[0]).String())
		}
		reading.Go(func() { errs[i] = read("/namespaces/"+url.PathEscape(namespace)+"/pods", query) })
	}
	reading.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		c.recordMetricsGap(kubeletstats.PodMetrics, errs[i], " in namespace "+namespaces[i])
	}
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
