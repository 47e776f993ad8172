package top

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"path"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func isAbout(got *float64, want float64) bool { return got != nil && math.Abs(*got-want) < 1e-4 }

func TestCostsAddUpToThePriceOfTheNodes(t *testing.T) {
	rates, _, err := price.ReadRates("per-cpu=0.03,per-gib=0.004")
	if err != nil {
		t.Fatal(err)
	}
	priced := scaledown.Options{Rates: rates}
	for seed := range uint64(100) {
		_, s := generateCluster(t, seed)
		var want float64
		for _, pool := range tableOf(t, NodePools, s, Options{Shrink: priced}).NodePools {
			want += *pool.HourlyCost
		}
		for _, table := range []report.Top{
			tableOf(t, Workloads, s, Options{Shrink: priced}), tableOf(t, Namespaces, s, Options{Shrink: priced}), tableOf(t, Namespaces, s, Options{Shrink: priced, OwnerLabel: "team"}),
		} {
			sum := table.Cost.Unrequested
			for _, row := range append(table.Workloads, table.Namespaces...) {
				sum += *row.HourlyCost
			}
			if want == 0 || !isAbout(&sum, want) || !isAbout(&table.Cost.HourlyCost, want) {
				t.Fatalf("seed %d: the rows cost %v, the nodes %v, and the pools %v", seed, sum, table.Cost.HourlyCost, want)
			}
		}
	}
}

// billedNode has 4 CPUs and 16Gi. Its price may be "".
func billedNode(name, hourly string) corev1.Node {
	return corev1.Node{Name: name, Labels: map[string]string{scaledown.OwnPriceLabel: hourly},
		Status: corev1.NodeStatus{Allocatable: amountsOf(4000, 16<<10)}}
}

func replicaOf(deployment, suffix, node string, milliCPU, mebibytes int64) corev1.Pod {
	const hash = "7f8dfb69df"
	return corev1.Pod{Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{requesting("app", milliCPU, mebibytes)}},
		Namespace: "shop", Name: deployment + "-" + hash + "-" + suffix, Labels: map[string]string{"pod-template-hash": hash, "team": "sales"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: deployment + "-" + hash, Controller: new(true)}}}
}

func costsByName(rows []report.TopOwner) map[string]report.OwnerCost {
	costs := map[string]report.OwnerCost{}
	for _, row := range rows {
		costs[row.Name] = row.OwnerCost
	}
	return costs
}

func TestPodCostsTheShareThatItRequests(t *testing.T) {
	const node = 4*0.031611 + 16*0.004237
	withGPU := billedNode("gpu", "3")
	withGPU.Status.Allocatable["nvidia.com/gpu"] = resource.MustParse("2")
	trainer := replicaOf("train", "bbbbb", "gpu", 0, 0)
	trainer.Spec.Containers[0].Resources.Requests["nvidia.com/gpu"] = resource.MustParse("1")
	s := snapshotOfLists(t, map[string]any{
		"nodes": []corev1.Node{billedNode("a", "1"), billedNode("b", "2"), billedNode("unpriced", ""), withGPU},
		"pods": []corev1.Pod{
			replicaOf("cpu", "bbbbb", "a", 1000, 0), replicaOf("memory", "bbbbb", "a", 0, 1024), trainer, replicaOf("pending", "bbbbb", "", 1000, 0),
			replicaOf("overbooked", "bbbbb", "b", 3000, 12<<10), replicaOf("overbooked", "ccccc", "b", 3000, 12<<10),
			replicaOf("mixed", "bbbbb", "a", 1000, 4096), replicaOf("mixed", "ccccc", "unpriced", 1000, 4096), replicaOf("unknown", "bbbbb", "unpriced", 1000, 0),
		},
	})
	table := tableOf(t, Workloads, s, Options{})
	got := costsByName(table.Workloads)
	for name, want := range map[string]float64{"cpu": 0.031611 / node, "memory": 0.004237 / node, "train": 3 * 0.95 / (node + 2*0.95), "pending": 0, "overbooked": 2, "mixed": 0.25} {
		if !isAbout(got[name].HourlyCost, want) {
			t.Errorf("%s: got %+v, want %v", name, got[name], want)
		}
	}
	if got["mixed"].UnpricedPods != 1 || got["unknown"].HourlyCost != nil || table.Cost.UnpricedNodes != 1 {
		t.Errorf("an unpriced node must leave a lower bound: %+v, %+v", got, table.Cost)
	}
	if selected := tableOf(t, Workloads, s, Options{Names: []string{"cpu"}}); selected.Cost != nil || !isAbout(selected.Workloads[0].HourlyCost, 0.031611/node) {
		t.Errorf("one workload: %+v, %+v", selected.Workloads, selected.Cost)
	}
}

// snapshotWithRequests has one Deployment, and a history of requested CPUs by stem. Each is a pair of the start and the end.
func snapshotWithRequests(t *testing.T, hourly string, cpus map[string][2]float64) *snapshot.Snapshot {
	t.Helper()
	now := time.Date(2026, 7, 14, 12, 0, 0, 0, time.UTC)
	index := prometheus.Index{Window: prometheus.RequestsWindow(now, 14*24*time.Hour)}
	all := prometheus.RequestsQueries(index.Window, prometheus.UsualLabels, "", nil)
	index.Queries = all[:2]
	series := func(labels string, values [2]float64) string {
		return fmt.Sprintf(`{"metric":{%s},"values":[[%d,"%f"],[%d,"%f"]]}`, labels, index.From.Unix(), values[0], now.Unix(), values[1])
	}
	var requests []string
	for stem, values := range cpus {
		requests = append(requests, series(fmt.Sprintf(`"namespace":"shop","pod_stem":%q,"resource":"cpu"`, stem), values))
	}
	builder := snapshot.NewBuilder()
	add := func(name string, content any) {
		data, err := json.Marshal(content)
		if err == nil {
			err = builder.Add(name, data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for i, result := range []string{strings.Join(requests, ","), series("", [2]float64{1, 1})} {
		add(path.Join(path.Dir(prometheus.RequestsIndexFile), all[i].File), json.RawMessage(`{"status":"success","data":{"resultType":"matrix","result":[`+result+`]}}`))
	}
	add(prometheus.RequestsIndexFile, index)
	add("cluster/nodes.json", map[string]any{"kind": "List", "items": []corev1.Node{billedNode("a", hourly)}})
	add(podsFile, map[string]any{"kind": "List", "items": []corev1.Pod{replicaOf("web", "bbbbb", "a", 3000, 0)}})
	s, err := builder.Build(snapshot.Manifest{CapturedAt: now})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestGrowthIncludesWorkloadsThatAreGone(t *testing.T) {
	history := map[string][2]float64{
		"web-5c4d-xxxxx": {1, 0}, "web-7f8dfb69df-xxxxx": {0, 3}, "old-6d5f7c9b84-xxxxx": {0.5, 0}, "db-0": {2, 0}, "db-1": {2, 0},
		"report-29700000-xxxxx": {1, 0}, "report-29720160-xxxxx": {0, 1},
	}
	const since = 14 * 24 * time.Hour
	s := snapshotWithRequests(t, "0.194236", history) // the node costs what OpenCost assumes
	for name, test := range map[string]struct {
		table report.Top
		want  map[string]int64
	}{
		"workloads":  {tableOf(t, Workloads, s, Options{Since: since}), map[string]int64{"web": 2000, "old": -500, "db": -4000}},
		"selector":   {tableOf(t, Workloads, s, Options{Since: since, Labels: labels.SelectorFromSet(labels.Set{"team": "sales"})}), map[string]int64{"web": 2000}},
		"namespaces": {tableOf(t, Namespaces, s, Options{Since: since}), map[string]int64{"shop": -2500}},
		"teams":      {tableOf(t, Namespaces, s, Options{Since: since, OwnerLabel: "team"}), map[string]int64{"sales": 2000, "shop": -4500}},
	} {
		got := map[string]int64{}
		for owner, cost := range costsByName(append(test.table.Workloads, test.table.Namespaces...)) {
			got[owner] = cost.Growth.CPU
			if !isAbout(cost.Growth.HourlyCost, float64(cost.Growth.CPU)/1000*0.031611) {
				t.Errorf("%s, %s: got %+v", name, owner, cost.Growth)
			}
		}
		if !maps.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
	unpriced := tableOf(t, Namespaces, snapshotWithRequests(t, "", history), Options{Since: since})
	if row := unpriced.Namespaces[0]; row.Growth.CPU != -2500 || row.Growth.HourlyCost != nil || row.HourlyCost != nil || unpriced.Cost != nil {
		t.Errorf("without prices: %+v", unpriced)
	}
}

func TestGrowthWithoutHistoryIsAGap(t *testing.T) {
	_, s := generateCluster(t, 1)
	table := tableOf(t, Namespaces, s, Options{Since: time.Hour})
	if table.Namespaces[0].Growth != nil || !table.GrowthSince.IsZero() || !strings.Contains(fmt.Sprint(table.Gaps), prometheus.RequestsIndexFile) {
		t.Errorf("got %+v", table)
	}
}
