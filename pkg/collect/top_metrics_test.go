package collect

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// namespaceUser may not reach kubelets. Pod web-0 has one container with a limit of 512Mi.
func namespaceUser(t *testing.T, metrics int) *podServer {
	s := newPodServer(t)
	s.withContainers("app")
	s.objects["pods"][0]["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any)["resources"] = map[string]any{"limits": map[string]any{"memory": "512Mi"}}
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case strings.Contains(r.URL.Path, "/proxy/"):
			refuse(w, http.StatusForbidden)
		case !strings.Contains(r.URL.Path, "metrics.k8s.io"):
			return s.podAnswer(w, r)
		case metrics != http.StatusOK:
			refuse(w, metrics)
		case strings.HasSuffix(r.URL.Path, "/nodes"):
			fmt.Fprint(w, `{"items":[{"metadata":{"name":"n1"},"usage":{"cpu":"2","memory":"1Gi"}}]}`)
		default:
			fmt.Fprint(w, `{"items":[{"metadata":{"name":"web-0","namespace":"shop"},"containers":[{"name":"app","usage":{"cpu":"500m","memory":"384Mi"}}]}]}`)
		}
		return true
	}
	return s
}

func webRow(t *testing.T, s *podServer, access Access) (report.TopPod, []report.Gap) {
	t.Helper()
	reading, err := NewTop(s.client, TopRequest{Namespace: "shop", Names: []string{"web-0"}, MostNodes: 5, Access: access}).Read(t.Context(), noon)
	if err != nil {
		t.Fatal(err)
	}
	table, err := top.Pods(reading.Snapshot, top.Options{})
	if err != nil || len(table.Pods) != 1 {
		t.Fatal(table, err)
	}
	return table.Pods[0], table.Gaps
}

func is[T comparable](p *T, want T) bool { return p != nil && *p == want }

func TestTopFallsBackToMetricsAPI(t *testing.T) {
	s := namespaceUser(t, http.StatusOK)
	// The pod has no CPU limit, so it is not throttled.
	if row, _ := webRow(t, s, AccessAPI); !is(row.CPU.Used, 0.5) || !is(row.Memory.Current, 384<<20) || !is(row.Memory.Share, 0.75) || row.CPU.Throttled == nil || !row.CPU.Throttled.Unlimited {
		t.Errorf("%+v", row)
	}
	reading, err := NewTop(s.client, TopRequest{OfNodes: true, MostNodes: 5}).Read(t.Context(), noon)
	if err != nil {
		t.Fatal(err)
	}
	if table, err := top.Nodes(reading.Snapshot, top.Options{Names: []string{"n1"}}); err != nil || !is(table.Nodes[0].CPU.Used, 2) || !is(table.Nodes[0].Memory.WorkingSet, 1<<30) {
		t.Errorf("%+v, %v", table, err)
	}
	row, gaps := webRow(t, namespaceUser(t, http.StatusForbidden), AccessAPI)
	if row.CPU.Used != nil || !strings.Contains(fmt.Sprint(gaps), "needs list pods.metrics.k8s.io in namespace shop") {
		t.Errorf("%+v, %v", row, gaps)
	}
}

func TestEndlessUsageIsAGap(t *testing.T) {
	s := namespaceUser(t, http.StatusOK)
	others := s.answer
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "metrics.k8s.io") {
			return others(w, r)
		}
		fmt.Fprint(w, `{"items":[{"metadata":{"name":"web-0","namespace":"shop"},"containers":[{"name":"app","usage":{"cpu":"1e-999999999"}}]}]}`)
		return true
	}
	if row, gaps := webRow(t, s, AccessAPI); row.CPU.Used != nil || !strings.Contains(fmt.Sprint(gaps), "1e-999999999") {
		t.Errorf("%+v, %v", row, gaps)
	}
}

func TestTopAndScanByExec(t *testing.T) {
	s := namespaceUser(t, http.StatusNotFound)
	var execs atomic.Int32
	s.exec = func(_ context.Context, _ apiclient.ExecTarget, _ io.Reader, out, _ io.Writer) error {
		execs.Add(1)
		const (
			group = "/sys/fs/cgroup/"
			clock = "clock 1784030400 100"
		)
		_, err := io.WriteString(out, wire("once", "/proc/self/cgroup\n0::/\n", "done", "sample 0", clock, group+"cpu.max\n5000 100000\n",
			group+"cpu.stat\nusage_usec 500000\nnr_periods 100\nnr_throttled 90\nthrottled_usec 8000000\n", group+"memory.current\n268435456\n", group+"memory.max\n536870912\n", clock, "done", "end"))
		return err
	}
	if row, _ := webRow(t, s, AccessExec); row.CPU.Throttled == nil || !is(row.CPU.Throttled.Share, 0.9) || !is(row.Memory.Share, 0.5) {
		t.Errorf("%+v", row)
	}
	snap, _, err := Collect(t.Context(), s.client, Request{Access: AccessExec, Census: &Census{Pods: &workload.Selection{Namespace: "shop"}, MostNodes: 5}})
	if err != nil {
		t.Fatal(err)
	}
	table, err := top.Pods(snap, top.Options{Names: []string{"web-0"}})
	if err != nil || execs.Load() != 2 || !is(table.Pods[0].Memory.Current, 256<<20) {
		t.Errorf("%d commands, %+v, %v", execs.Load(), table.Pods, err)
	}
	s.gone(t, 0)
}
