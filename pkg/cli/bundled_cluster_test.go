package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/test/cases"
)

// ofKubelet are the files of a bundle that a kubelet's endpoints give.
var ofKubelet = map[string]string{"configz": "configz.json", "stats/summary": "stats-summary.json", "metrics/cadvisor": "metrics-cadvisor.txt"}

// A bundledCluster answers as the API server of the cluster would that a bundle is of.
type bundledCluster struct {
	files map[string][]byte
	at    time.Time
	// version is the API server's.
	version string
	// hasNoKarpenter makes discovery say so, whatever the bundle records.
	hasNoKarpenter bool
}

func bundled(t *testing.T, archive string) *bundledCluster {
	t.Helper()
	files, err := cases.Unpack(archive)
	if err != nil {
		t.Fatal(err)
	}
	return clusterOfFiles(t, files)
}

func clusterOfFiles(t *testing.T, files map[string][]byte) *bundledCluster {
	t.Helper()
	c := &bundledCluster{files: files}
	var manifest struct {
		CapturedAt time.Time
		Server     string
	}
	if err := json.Unmarshal(c.files["bundle.json"], &manifest); err != nil {
		t.Fatal(err)
	}
	c.at = manifest.CapturedAt
	c.version = manifest.Server
	return c
}

func (c *bundledCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Date", c.at.UTC().Format(http.TimeFormat))
	if r.URL.Path == "/version" {
		fmt.Fprintf(w, `{"gitVersion":%q}`, c.version)
		return
	}
	if node, endpoint, ok := strings.Cut(strings.TrimPrefix(r.URL.Path, "/api/v1/nodes/"), "/proxy/"); ok {
		if data, ok := c.files["nodes/"+node+"/"+ofKubelet[endpoint]]; ok {
			_, _ = w.Write(data)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"kind":"Status","message":"no"}`)
		return
	}
	if status, ok := c.files["cluster/cluster-autoscaler-status.yaml"]; ok && r.URL.Path == "/api/v1/namespaces/kube-system/configmaps/cluster-autoscaler-status" {
		_ = json.NewEncoder(w).Encode(map[string]any{"kind": "ConfigMap", "data": map[string]string{"status": string(status)}})
		return
	}
	if c.serveAutoscalerLease(w, r) {
		return
	}
	if strings.HasSuffix(r.URL.Path, "/selfsubjectrulesreviews") {
		// A review shows for which namespace an empty list of policies was read. A bundle without one knows no permission.
		var status any = map[string]any{"incomplete": true}
		if reviews, _ := c.items("cluster/selfsubjectrulesreviews.authorization.k8s.io.json"); len(reviews) > 0 {
			status = reviews[0].Object["status"]
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectRulesReview", "status": status})
		return
	}
	if r.URL.Path == "/apis/karpenter.sh" {
		if c.hasNoKarpenter || c.lacksKarpenter() {
			http.NotFound(w, r)
			return
		}
		served := "v1"
		if _, ok := c.files["cluster/provisioners.karpenter.sh.json"]; ok {
			served = "v1alpha5"
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"kind": "APIGroup", "versions": []any{map[string]string{"groupVersion": "karpenter.sh/" + served}}})
		return
	}
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	group := ""
	if parts[0] == "apis" && len(parts) > 1 {
		group = parts[1]
		parts = parts[1:]
	}
	parts = parts[min(2, len(parts)):]
	namespace := ""
	if len(parts) > 2 && parts[0] == "namespaces" {
		namespace = parts[1]
		parts = parts[2:]
	}
	if len(parts) == 0 || len(parts) > 2 {
		http.NotFound(w, r)
		return
	}
	file := "cluster/" + parts[0]
	if (strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io")) || group == "metrics.k8s.io" {
		file += "." + group
	}
	items, known := c.items(file + ".json")
	if _, old := c.files["cluster/provisioners.karpenter.sh.json"]; old && !known && group == "karpenter.sh" {
		http.NotFound(w, r)
		return
	}
	if !known {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"kind":"Status","message":"no"}`)
		return
	}
	if len(parts) == 2 {
		for _, item := range items {
			if item.GetNamespace() == namespace && item.GetName() == parts[1] {
				_ = json.NewEncoder(w).Encode(item.Object)
				return
			}
		}
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"kind":"Status","message":"not found"}`)
		return
	}
	byField, err := fields.ParseSelector(r.URL.Query().Get("fieldSelector"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	byLabel, err := labels.Parse(r.URL.Query().Get("labelSelector"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	out := []map[string]any{}
	for _, item := range items {
		set := fields.Set{}
		for _, need := range byField.Requirements() {
			path := strings.Split(need.Field, ".")
			if need.Field == "source" {
				path = []string{"source", "component"}
			}
			set[need.Field], _, _ = unstructured.NestedString(item.Object, path...)
		}
		in := item.GetNamespace()
		if of, _, _ := unstructured.NestedString(item.Object, "involvedObject", "kind"); parts[0] == "events" && (in == "" || of == "Node") {
			in = "default" // where those about nodes are
		}
		if (namespace == "" || in == namespace) && byField.Matches(set) && byLabel.Matches(labels.Set(item.GetLabels())) {
			out = append(out, item.Object)
		}
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"kind": "List", "apiVersion": "v1", "metadata": map[string]any{}, "items": out})
}

// lacksKarpenter reports whether the bundle says that its API server has neither NodePools nor Provisioners.
func (c *bundledCluster) lacksKarpenter() bool {
	type gap struct{ Path, Reason string }
	var gaps []gap
	_, old := c.files["cluster/provisioners.karpenter.sh.json"]
	return json.Unmarshal(c.files["gaps.json"], &gaps) == nil && !old && slices.Contains(gaps, gap{"cluster/nodepools.karpenter.sh.json", "NotFound"})
}

func (c *bundledCluster) items(file string) ([]unstructured.Unstructured, bool) {
	var list struct{ Items []map[string]any }
	data, ok := c.files[file]
	if !ok || json.Unmarshal(data, &list) != nil {
		return nil, false
	}
	var out []unstructured.Unstructured
	for _, item := range list.Items {
		out = append(out, unstructured.Unstructured{Object: item})
	}
	return out, true
}

// serveAutoscalerLease stands in for a Cluster Autoscaler outside kube-system that writes no status. Bundles do not record its lease.
func (c *bundledCluster) serveAutoscalerLease(w http.ResponseWriter, r *http.Request) bool {
	asksStatus := strings.HasSuffix(r.URL.Path, "/configmaps/cluster-autoscaler-status")
	asksLease := r.URL.Path == "/apis/coordination.k8s.io/v1/leases"
	if !asksStatus && !asksLease {
		return false
	}
	pods, _ := c.items("cluster/pods.json")
	for _, pod := range pods {
		if !strings.HasPrefix(pod.GetName(), "cluster-autoscaler-") || pod.GetNamespace() == "kube-system" {
			continue
		}
		if asksStatus {
			http.NotFound(w, r)
		} else {
			fmt.Fprintf(w, `{"kind":"LeaseList","items":[{"metadata":{"name":"cluster-autoscaler","namespace":%q}}]}`, pod.GetNamespace())
		}
		return true
	}
	return false
}
