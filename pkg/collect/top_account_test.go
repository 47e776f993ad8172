package collect

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// serverOf serves the objects, the prices and the kubelets' stats of a snapshot, and no Metrics API.
func serverOf(t *testing.T, recorded *snapshot.Snapshot) *server {
	t.Helper()
	s := newServer(t)
	s.absent = nil
	for _, name := range []string{"nodes", "pods", pdbs, NodePools, NodeClaims} {
		var list struct{ Items []map[string]any }
		data, err := recorded.CustomList(name)
		if err := errors.Join(err, json.Unmarshal(data, &list)); err != nil {
			t.Fatal(err)
		}
		for _, object := range list.Items {
			metadata := object["metadata"].(map[string]any)
			if metadata["namespace"] == nil {
				metadata["namespace"] = ""
			}
			metadata["labels"], _, _ = unstructured.NestedStringMap(metadata, "labels") // the type by which the server selects
		}
		s.objects[strings.TrimSuffix(name, ".karpenter.sh")] = list.Items
	}
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/leases/"+leaderLease) {
			pods, _ := recorded.Pods()
			leader := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return strings.HasPrefix(pod.Name, "karpenter") })
			_, _ = fmt.Fprintf(w, `{"spec":{"holderIdentity":"%s_0"}}`, pods[leader].Name)
			return true
		}
		if strings.HasSuffix(r.URL.Path, "/proxy/metrics") {
			data, _ := recorded.File(karpenterMetrics)
			_, _ = w.Write(data)
			return true
		}
		node, isSummary := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, "/api/v1/nodes/"), "/proxy/stats/summary")
		if !isSummary && !strings.HasPrefix(r.URL.Path, metricsAPI) {
			return false
		}
		if data, err := recorded.Node(node).File("stats-summary.json"); err == nil {
			_, _ = w.Write(data)
		} else {
			refuse(w, http.StatusNotFound)
		}
		return true
	}
	return s
}

func openFleet(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	fleet, err := demo.Open(demo.Priced)
	if err != nil {
		t.Fatal(err)
	}
	return fleet
}

// forbid makes the server deny the requests whose path contains one of the texts.
func (s *server) forbid(texts ...string) {
	answer := s.answer
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(r.URL.Path, text) }) {
			refuse(w, http.StatusForbidden)
			return true
		}
		return answer(w, r)
	}
}

func liveTable(t *testing.T, s *server, want TopRequest, table func(*snapshot.Snapshot, top.Options) (report.Top, error)) report.Top {
	t.Helper()
	want.FoldReplicas = true
	reading, err := NewTop(s.client(t), want).Read(t.Context(), noon)
	if err != nil {
		t.Fatal(err)
	}
	result, err := table(reading.Snapshot, top.Options{Namespace: want.Namespace, Labels: want.Labels})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestLiveAccountEqualsTheRecording(t *testing.T) {
	fleet := openFleet(t)
	s := serverOf(t, fleet)
	pools, _ := top.NodePools(fleet, top.Options{})
	if got := liveTable(t, s, TopRequest{OfPools: true, MostNodes: 50}, top.NodePools); !reflect.DeepEqual(got.Account, pools.Account) {
		t.Errorf("got %+v, want %+v", got.Account, pools.Account)
	}
	for _, namespace := range []string{"", "data"} {
		want, _ := top.Workloads(fleet, top.Options{Namespace: namespace})
		if got := liveTable(t, s, TopRequest{OfOwners: true, Namespace: namespace, MostNodes: 50}, top.Workloads); !reflect.DeepEqual(got.Workloads, want.Workloads) {
			t.Errorf("namespace %q: got %+v, want %+v", namespace, got.Workloads, want.Workloads)
		}
	}
	limited := liveTable(t, s, TopRequest{OfPools: true, MostNodes: 1}, top.NodePools).Account
	if limited.Resources["cpu"].Requested != 137550 || limited.MeasuredPods >= pools.Account.MeasuredPods {
		t.Errorf("--max-nodes must limit usage, and only that: %+v", limited)
	}
}

// The controller is outside the selection, whichever label has its name.
func TestCostStaysInASelection(t *testing.T) {
	costOfSearch := func(s *server, want TopRequest) float64 {
		want.OfOwners = true
		for _, row := range liveTable(t, s, want, top.Workloads).Workloads {
			if row.Name == "search" && row.HourlyCost != nil {
				return *row.HourlyCost
			}
		}
		return 0
	}
	for _, key := range []string{"app.kubernetes.io/name", "k8s-app", "app"} {
		s := serverOf(t, openFleet(t))
		for _, pod := range s.objects["pods"] {
			if metadata := pod["metadata"].(map[string]any); strings.HasPrefix(metadata["name"].(string), "karpenter") {
				metadata["labels"] = map[string]string{key: "karpenter"}
			}
		}
		inAll := costOfSearch(s, TopRequest{})
		for flag, want := range map[string]TopRequest{"-n": {Namespace: "shop"}, "-l": {Labels: labels.SelectorFromSet(labels.Set{"app": "search"})}} {
			if got := costOfSearch(s, want); got == 0 || got != inAll {
				t.Errorf("label %s: search costs %v with %s, and %v with -A", key, got, flag, inAll)
			}
		}
	}
}

func TestPlanAsksKubeletsWithoutMetricsAPI(t *testing.T) {
	for _, denied := range []bool{false, true} {
		s := serverOf(t, openFleet(t))
		if denied {
			s.forbid("/stats/summary")
		}
		collected, _, err := Collect(t.Context(), s.client(t), Request{Removal: WholeCluster, Plan: true, UsageKubelets: 50})
		if err != nil {
			t.Fatal(err)
		}
		r, err := diagnose.Plan(collected, diagnose.PlanOptions{}, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if isMeasured := r.Plan.Requests.Used != nil; isMeasured == denied || strings.Contains(fmt.Sprint(r.Incomplete), "proxy") {
			t.Errorf("denied %t: got %+v, incomplete by %v", denied, r.Plan.Requests, r.Incomplete)
		}
	}
}

func TestWorkloadsNeedOnlyTheirPods(t *testing.T) {
	s := serverOf(t, openFleet(t))
	s.forbid("/apis/", "/api/v1/nodes", "/api/v1/pods", "/configmaps")
	table := liveTable(t, s, TopRequest{OfOwners: true, Namespace: "chat", MostNodes: 1}, top.Workloads)
	row := table.Workloads[0]
	if row.AtLeast || row.Resources["cpu"].Requested != 2000 || row.Blocks.Nodes != 8 || row.Blocks.Confirmed || len(table.Gaps) != 2 {
		t.Errorf("got %+v, %+v and the gaps %v", row, row.Blocks, table.Gaps)
	}
}

func TestOwnerSeesItsPDBLive(t *testing.T) {
	for _, denied := range []bool{false, true} {
		s := serverOf(t, openFleet(t))
		if denied {
			s.forbid(pdbs)
		}
		selection := &workload.Selection{Namespace: "data", Most: 20}
		for _, want := range []Request{{Select: selection}, {Census: &Census{Pods: selection, MostNodes: 50}}} {
			collected, _, err := Collect(t.Context(), s.client(t), want)
			if err != nil {
				t.Fatal(err)
			}
			r, err := diagnose.Pod(collected, "data", "postgres-0", diagnose.Options{})
			keepsAll := r.Protected != nil && r.Protected.Nodes == 3 && r.Protected.Confirmed
			if err != nil || keepsAll == denied || strings.Contains(fmt.Sprint(r.Incomplete), pdbs) {
				t.Errorf("denied %t: got %+v, incomplete by %v, and %v", denied, r.Protected, r.Incomplete, err)
			}
		}
	}
}

// The filter has field numbers, so it is compared with the generated decoder.
func TestShapeKeepsWhatProtectsAPod(t *testing.T) {
	var want corev1.Pod
	err := json.Unmarshal([]byte(`{
"metadata":{"namespace":"shop","name":"web","uid":"u","creationTimestamp":"2026-07-14T10:00:00Z","deletionTimestamp":"2026-07-14T11:00:00Z","labels":{"app":"web"},
  "annotations":{"cluster-autoscaler.kubernetes.io/safe-to-evict":"false","kubernetes.io/config.mirror":"x"},"ownerReferences":[{"kind":"Job","name":"web"}]},
"spec":{"nodeName":"n1","priority":-20,"terminationGracePeriodSeconds":9,"tolerations":[{"operator":"Exists"}],"volumes":[{"name":"a","emptyDir":{}},{"name":"b","hostPath":{"path":"/b"}}]},
"status":{"phase":"Running","startTime":"2026-07-14T10:01:00Z","conditions":[{"type":"Ready","status":"False"}]}}`), &want)
	if err != nil {
		t.Fatal(err)
	}
	sent := want.DeepCopy()
	sent.Annotations["secret"] = "hush"
	sent.Spec.Volumes = append(sent.Spec.Volumes, corev1.Volume{Name: "token", Projected: &corev1.ProjectedVolumeSource{}})
	sent.Status.PodIP = "192.0.2.1"
	message, _ := sent.Marshal()
	listed, err := newPodShapes(TopRequest{OfOwners: true}).read(apiclient.ListItem{Data: message, Protobuf: true})
	if err != nil {
		t.Fatal(err)
	}
	var got corev1.Pod
	err = got.Unmarshal([]byte(listed.shape.fields))
	listed.Apply(&got)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v and %v, want %v", &got, err, &want)
	}
}
