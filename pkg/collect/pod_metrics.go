package collect

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

const (
	metricsAPI = "/apis/metrics.k8s.io/v1beta1"
	// maxMetricsLists is the largest number of namespaces that are listed one by one. Above it, a cluster-wide list is tried first.
	maxMetricsLists = 20
)

// usageReader reads the usage of pods from the Metrics API.
type usageReader struct {
	client  *Client
	builder *snapshot.Builder
	store   *objectStore
	// early is nil unless the usage of a pod was requested together with its kubelet's.
	early *earlyPodUsage
	// requested has the pods whose usage was read, or tried.
	requested sync.Map

	mu sync.Mutex
	// unmeasured has the nodes for which neither the kubelet nor a debug pod reported usage.
	unmeasured map[string]bool
}

func (u *usageReader) markUnmeasured(node string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.unmeasured[node] = true
}

// readFallback reads from the Metrics API the usage of the selected pods on nodes that reported none. If scan is not nil, it includes all
// scanned pods on those nodes. Call it after all nodes have been read.
func (u *usageReader) readFallback(ctx context.Context, selected *subjects, scan *censusState) {
	var wanted []types.NamespacedName
	for node := range u.unmeasured {
		wanted = append(wanted, selected.on(node)...)
	}
	if scan != nil && len(u.unmeasured) > 0 {
		for _, stored := range u.store.all("pods") {
			var pod corev1.Pod
			if json.Unmarshal(stored.object, &pod) == nil && u.unmeasured[pod.Spec.NodeName] && scan.selectsPod(&pod) {
				wanted = append(wanted, types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name})
			}
		}
	}
	u.read(ctx, wanted)
}

// startNodeUsageReads starts reading from the Metrics API the usage of those nodes that reported none. The kubelet's gap already
// says that the usage is missing.
func (c *collector) startNodeUsageReads(ctx context.Context, nodes []string) {
	ctx = c.readingFor(ctx, unread.ForCheck)
	for _, node := range nodes {
		if c.usage.unmeasured[node] {
			c.work.Go(func() {
				_ = c.list(ctx, kubeletstats.NodeMetrics, metricsAPI+"/nodes", url.Values{"fieldSelector": {"metadata.name=" + node}}, own)
			})
		}
	}
}

// read reads the pods' usage from the Metrics API, which the built-in view role allows, and skips pods that were read before.
// It sends one list per namespace. For many namespaces, it tries a cluster-wide list first.
func (u *usageReader) read(ctx context.Context, pods []types.NamespacedName) {
	ctx, cancel := withKubeletTimeout(ctx) // metrics-server may be down
	defer cancel()
	wanted := map[types.NamespacedName]bool{}
	namesByNamespace := map[string][]string{}
	for _, pod := range pods {
		_, readBefore := u.requested.LoadOrStore(pod, true)
		if !readBefore && apiclient.ValidatePathSegments(pod.Namespace) == nil {
			wanted[pod] = true
			namesByNamespace[pod.Namespace] = append(namesByNamespace[pod.Namespace], pod.Name)
		}
	}
	read := func(path string, query url.Values) error {
		items, err := u.early.resultOr(path, query, func() ([]json.RawMessage, error) { return listPodMetrics(ctx, u.client, path, query, wanted) })
		for _, item := range items {
			if err := u.store.redactAndPut(kubeletstats.PodMetrics, item); err != nil {
				return err
			}
		}
		return err
	}
	if len(namesByNamespace) > maxMetricsLists {
		err := read("/pods", nil)
		if !apiclient.HasStatus(err, http.StatusForbidden) {
			recordMetricsGap(u.builder, kubeletstats.PodMetrics, err, " of all namespaces")
			return
		}
		apiclient.Account(err) // the lists of the namespaces take its place
	}
	namespaces := slices.Sorted(maps.Keys(namesByNamespace))
	errs := make([]error, len(namespaces))
	var reading sync.WaitGroup
	for i, namespace := range namespaces {
		reading.Go(func() { errs[i] = read(podMetricsRequest(namespace, namesByNamespace[namespace])) })
	}
	reading.Wait()
	for i, err := range errs {
		recordMetricsGap(u.builder, kubeletstats.PodMetrics, err, " in namespace "+namespaces[i])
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
	err := client.api.Each(ctx, metricsAPI+path, query, apiclient.WholeObjects, func(l apiclient.ListItem) error {
		var item metav1.PartialObjectMetadata
		if err := json.Unmarshal(l.Data, &item); err != nil {
			return err
		}
		if wanted[types.NamespacedName{Namespace: item.Namespace, Name: item.Name}] {
			items = append(items, slices.Clone(l.Data))
		}
		return nil
	})
	return items, err
}

// recordMetricsGap records in the snapshot why a Metrics API read failed, if err is not nil. where is the scope, such as " in namespace x".
func recordMetricsGap(builder *snapshot.Builder, resource string, err error, where string) {
	switch file := "cluster/" + resource + ".json"; {
	case apiclient.HasStatus(err, http.StatusNotFound):
		builder.Gap(snapshot.Gap{Path: file, Reason: snapshot.ReasonNotFound, Detail: "the cluster has no metrics-server"})
	case err != nil:
		builder.FailedRead(newFailedRead(file, err, "list "+resource+where))
	}
}

// storedPodMetrics returns the usage that has been read from the Metrics API so far, by container.
func storedPodMetrics(store *objectStore) map[kubeletstats.Cgroup]corev1.ResourceList {
	var items []json.RawMessage
	for _, it := range store.all(kubeletstats.PodMetrics) {
		items = append(items, it.object)
	}
	data, err := json.Marshal(map[string]any{"items": items})
	if err != nil || snapshot.CheckQuantities(data) != nil {
		return nil // the report says why
	}
	usage, _ := kubeletstats.ParseMetrics(data)
	return usage
}

// readKubeletUsage asks up to limit kubelets of the stored nodes for the usage of their pods. A failure makes no report
// incomplete: one sample yields no step, the Metrics API has its gap already, and the report counts the pods that were not measured.
func (c *collector) readKubeletUsage(ctx context.Context, limit int) {
	ctx = apiclient.WithoutObserver(ctx)
	names := slices.Sorted(maps.Keys(maps.Collect(c.store.all("nodes"))))
	var reads sync.WaitGroup
	for _, key := range names[:min(len(names), limit)] {
		reads.Go(func() {
			node := strings.TrimPrefix(key, "/")
			if !isPlainName(node) {
				return
			}
			if data, err := getFromKubelet(ctx, c.client.api, node, topSummary.endpoint, topSummary.query); err == nil {
				c.keepAnswer(node, topSummary, data, nil)
			}
		})
	}
	reads.Wait()
}
