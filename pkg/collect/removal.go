package collect

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/nodeclass"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// Removal is how much of what decides whether nodes go is read: Karpenter's
// objects, the Cluster Autoscaler's status, and what they look at.
type Removal int

const (
	// NoRemoval leaves it all out.
	NoRemoval Removal = iota
	// BudgetsOnly are NodePools with their nodes and NodeClaims, by label: what
	// budgets are counted over. It does not grow with the rest of the cluster.
	BudgetsOnly
	// WholeCluster has besides what tells where pods could go: every node and
	// pod. Where neither Karpenter nor the autoscaler is there, only what
	// a drain asks is read.
	WholeCluster
)

// NodePools is the subject of the error where NodePools cannot be read.
const NodePools = "nodepools.karpenter.sh"

const nodePoolsPath = "/apis/karpenter.sh/v1/nodepools"

const (
	poolLabel  = "karpenter.sh/nodepool"
	statusFile = "cluster/cluster-autoscaler-status.yaml"
)

// The autoscaler's status, by its default name.
const (
	autoscalerSource    = "cluster-autoscaler"
	autoscalerNamespace = "kube-system"
	autoscalerStatus    = "cluster-autoscaler-status"
)

// cluster are the lists of the whole cluster that WholeCluster reads, besides
// Karpenter's own.
var cluster = []struct{ resource, path string }{
	{"nodes", "/api/v1/nodes"},
	{"pods", "/api/v1/pods"},
	{"persistentvolumes", "/api/v1/persistentvolumes"},
	{"persistentvolumeclaims", "/api/v1/persistentvolumeclaims"},
	{"poddisruptionbudgets", "/apis/policy/v1/poddisruptionbudgets"},
	{"deployments", "/apis/apps/v1/deployments"},
	{"daemonsets", "/apis/apps/v1/daemonsets"},
}

// nodesAndPods are the lists that show where a pod fits.
var nodesAndPods = cluster[:2]

// volumesAndClaims are the lists that show local PersistentVolumes.
var volumesAndClaims = cluster[2:4]

// forPlan are the lists that Request.Plan adds.
var forPlan = []struct{ resource, path string }{
	statefulSetList,
	{"limitranges", "/api/v1/limitranges"},
}

// removalShare is the part of --timeout for which one of these lists may stay silent.
const removalShare = 2

// removal reads what decides whether nodes go, as much as is wanted.
func (c *collector) removal(ctx context.Context, want Request) {
	// These lists are the subject of the question, and large.
	ctx = apiclient.WithIdleTimeout(ctx, removalShare, nil)
	autoscaler := sync.OnceValue(func() bool { return c.autoscaler(apiclient.WithNarrowPolicy(ctx)) })
	if want.Removal == WholeCluster {
		defer c.readVirtualMachines(ctx) // once the pods have been read
	}
	var part sync.WaitGroup
	defer part.Wait()
	if want.Removal == WholeCluster {
		part.Go(func() { autoscaler() })
		part.Go(func() { _ = c.whole(ctx, hpas, policyAPIPath(hpas)+hpas, "") }) // one would undo a fix that adds a replica
	}
	version, karpenter := c.readNodePools(apiclient.WithNarrowPolicy(ctx))
	if err := karpenter; err != nil && !apiclient.HasStatus(err, http.StatusNotFound) {
		c.failed.record(NodePools, apiclient.WrapError(err, "", "list "+NodePools))
	}
	served := !apiclient.HasStatus(karpenter, http.StatusNotFound)
	if want.Removal == BudgetsOnly {
		c.counting.setKeepAll(false)
		if served {
			c.budgets(ctx, version, want.NodePools)
		} else {
			autoscaler() // without NodePools the question is of its node groups
		}
		return
	}
	autoscaled := autoscaler()
	old := version == provisionersAPIPath
	comparesFiles := want.Plan && want.Compared != nil // the part about pods needs no autoscaler
	if !served && !old && !autoscaled && !comparesFiles && !want.Drain {
		c.counting.setKeepAll(false)
		if len(want.Nodes) > 0 || want.NodeLabels != nil {
			part.Go(func() { c.readWhereDrainedPodsGo(ctx) })
		}
		_ = c.whole(ctx, "poddisruptionbudgets", "/apis/policy/v1/poddisruptionbudgets", "") // a drain asks them too
		return
	}
	for _, list := range cluster {
		if list.resource == "pods" && c.counting != nil {
			c.counting.setKeepAll(true)
			part.Go(c.counting.waitUntilCounted)
			continue
		}
		if list.resource == "deployments" && want.Plan { // untrimmed: a plan lowers the requests in their templates
			part.Go(func() { c.settle(list.resource, c.list(ctx, list.resource, list.path, url.Values{}, ofNode)) })
			continue
		}
		part.Go(func() { c.listWholeOnce(ctx, list.resource, list.path) })
	}
	if want.Plan {
		for _, list := range forPlan {
			part.Go(func() { _ = c.whole(ctx, list.resource, list.path, "") })
		}
	}
	var usageErr error
	if want.Plan && !want.Drain {
		part.Go(func() { usageErr = c.whole(ctx, kubeletstats.PodMetrics, metricsAPI+"/pods", "") })
	}
	if want.Drain {
		part.Go(func() { c.readDrainInputs(ctx) })
	}
	if comparesFiles && !slices.Contains(want.Compared, "ResourceQuota") {
		part.Go(func() { c.readAllQuotas(ctx) })
	}
	if want.PriorityClasses && !want.Drain { // a drain reads them anyway
		part.Go(func() { c.readPriorityClasses(ctx) })
	}
	for _, kind := range want.Compared {
		part.Go(func() { c.readComparedKind(ctx, kind) })
	}
	if autoscaled {
		part.Go(func() { c.readMatchingEvents(ctx, "", fromSource(autoscalerSource)) })
	}
	if served {
		part.Go(func() {
			_ = c.whole(ctx, "nodeclaims.karpenter.sh", version+"/nodeclaims", "")
			c.readNodeClasses(ctx, want.NodeClasses)
		})
	}
	if served && len(want.Nodes) > 0 { // an earlier debug pod may have restarted consolidateAfter
		part.Go(func() { c.readDebugPodEvents(ctx) })
	}
	if served && want.NodeUsage {
		part.Go(func() {
			_ = c.list(ctx, kubeletstats.NodeMetrics, "/apis/metrics.k8s.io/v1beta1/nodes", url.Values{}, own)
		})
	}
	if served || old {
		part.Go(func() { c.readMatchingEvents(ctx, "", trace.IsFromKarpenter) })
		part.Go(func() { c.controllers(ctx, true) })
	}
	part.Wait()
	if h := want.History; h != nil && h.Since > 0 && !want.Removals { // the pods show which server and series are ours
		if served {
			part.Go(func() { c.readControllerHistory(ctx, want, karpenterHistory, h.NodePools) })
		}
		if autoscaled {
			part.Go(func() { c.readControllerHistory(ctx, want, autoscalerHistory, h.NodePools && !served) })
		}
	}
	if autoscaled {
		c.readClusterAutoscalerInputs(ctx)
	}
	if usageErr != nil {
		c.readKubeletUsage(ctx, want.UsageKubelets)
	}
	if served && c.store.anyContains("events", amiDrift) { // the drifted NodeClaims may be gone
		c.listNodeClasses(ctx, nodeclass.EC2)
	}
	if served {
		c.readCronRuns(ctx)
	}
	c.readEmptiedNodeEvents(ctx, want.NodeUsage)
}

// budgets reads what the budgets of some pools, or of all, are counted over.
func (c *collector) budgets(ctx context.Context, version string, pools []string) {
	selector := poolLabel
	// The name of a node group need not be a label value.
	if len(pools) > 0 && !slices.ContainsFunc(pools, func(name string) bool { return strings.Contains(name, "/") }) {
		pools = slices.Sorted(slices.Values(pools))
		selector += " in (" + strings.Join(slices.Compact(pools), ",") + ")"
	}
	var part sync.WaitGroup
	defer part.Wait()
	part.Go(func() { _ = c.whole(ctx, "nodes", "/api/v1/nodes", selector) })
	part.Go(func() {
		_ = c.whole(ctx, "nodeclaims.karpenter.sh", version+"/nodeclaims", selector)
		c.readPodsOfShortLivedNodes(ctx)
	})
	for _, kind := range []string{"NodePool", "NodeClaim"} {
		part.Go(func() { c.readMatchingEvents(ctx, metav1.NamespaceDefault, ofKind(kind)) })
	}
	part.Go(func() { c.controllers(ctx, false) })
}

// whole reads a list of all there is, or of all that a label selects. It is not
// marked as a part then, and an error leaves a gap; of a resource that the API
// server does not know the gap says so.
func (c *collector) whole(ctx context.Context, resource, path, selector string) error {
	query := url.Values{}
	if selector != "" {
		query.Set("labelSelector", selector)
	}
	err := c.list(ctx, resource, path, query, ofCluster)
	c.settle(resource, err)
	return err
}

// settle notes whether a list was read whole.
func (c *collector) settle(resource string, err error) {
	c.store.setComplete(resource, err == nil)
	file := "cluster/" + resource + ".json"
	switch {
	case err == nil:
	case apiclient.HasStatus(err, http.StatusNotFound):
		c.builder.Gap(snapshot.Gap{Path: file, Reason: snapshot.ReasonNotFound, Detail: "the API server does not serve it"})
	default:
		c.recordGap(file, err, rightToList(resource))
	}
}

// rightToList names the right in full, and how far it has to reach.
func rightToList(resource string) string {
	right := "list " + resource
	if group, _, ok := strings.Cut(kinds[resource].APIVersion, "/"); ok {
		right += "." + group
	}
	if isNamespaced(resource) {
		right += " of all namespaces"
	}
	return right
}

func isNamespaced(resource string) bool {
	return slices.Contains([]string{"pods", "events", "persistentvolumeclaims", pdbs, "deployments", "daemonsets", "replicasets", "jobs", "replicationcontrollers",
		resourceClaims, hpas, kubeletstats.PodMetrics}, resource)
}

// autoscaler reads the Cluster Autoscaler's status, and reports whether it has one or holds a lease.
// It is the only ConfigMap that is ever read. It stands where the autoscaler keeps
// its lease, which charts and OpenShift have in a namespace of their own.
func (c *collector) autoscaler(ctx context.Context) bool {
	namespace := autoscalerNamespace
	data, err := fetchAutoscalerStatus(ctx, c.client, namespace)
	leased := ""
	if apiclient.HasStatus(err, http.StatusNotFound) {
		if leased = c.leasedIn(ctx); leased != "" && leased != namespace {
			namespace = leased
			data, err = fetchAutoscalerStatus(ctx, c.client, namespace)
		}
	}
	if err == nil {
		err = c.builder.Add(statusFile, data)
	}
	switch {
	case err == nil:
		return true
	case apiclient.HasStatus(err, http.StatusNotFound):
		c.builder.Gap(snapshot.Gap{Path: statusFile, Reason: snapshot.ReasonNotFound, Detail: "there is no such ConfigMap in " + namespace})
	default:
		c.recordGap(statusFile, err, "get configmaps/"+autoscalerStatus+" in namespace "+namespace)
	}
	return leased != "" // --write-status-configmap=false leaves only its arguments and events
}

// fetchAutoscalerStatus is the status as a bundle has it: its text, or a ConfigMap with nothing else
// where its namespace has to be told.
func fetchAutoscalerStatus(ctx context.Context, client *Client, namespace string) ([]byte, error) {
	data, err := client.api.Get(ctx, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/configmaps/"+autoscalerStatus, nil)
	if err != nil {
		return nil, err
	}
	status, err := statusOf(data)
	if err != nil || namespace == autoscalerNamespace {
		return []byte(status), err
	}
	return json.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]string{"name": autoscalerStatus, "namespace": namespace}, "data": map[string]string{"status": status}})
}

// leasedIn is the namespace in which a Cluster Autoscaler has its lease, "" where none has
// or that cannot be read.
func (c *collector) leasedIn(ctx context.Context) string {
	data, err := c.client.api.Get(ctx, "/apis/coordination.k8s.io/v1/leases", url.Values{"fieldSelector": {"metadata.name=" + autoscalerSource}})
	if err != nil {
		if !apiclient.HasStatus(err, http.StatusNotFound) {
			c.recordGap("cluster/leases.json", err, "list leases.coordination.k8s.io of all namespaces")
		}
		return ""
	}
	var leases struct {
		Items []struct {
			Metadata struct {
				Name      string `json:"name"`
				Namespace string `json:"namespace"`
			} `json:"metadata"`
		} `json:"items"`
	}
	if json.Unmarshal(data, &leases) != nil {
		return ""
	}
	namespace := ""
	for _, l := range leases.Items {
		if l.Metadata.Name == autoscalerSource && (namespace == "" || namespace == autoscalerNamespace) {
			namespace = l.Metadata.Namespace
		}
	}
	return namespace
}

func statusOf(configMap []byte) (string, error) {
	var o struct {
		Data struct {
			Status *string `json:"status"`
		} `json:"data"`
	}
	if err := json.Unmarshal(configMap, &o); err != nil {
		return "", errors.New("the response is not a ConfigMap")
	}
	if o.Data.Status == nil {
		return "", errors.New("the ConfigMap has no status")
	}
	return *o.Data.Status, nil
}
