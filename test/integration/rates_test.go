package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// TestRatesAtOnce: with --sample=0, the kubelet's counters and one reading of the node's files show in less than two seconds how a
// container is throttled now, debug pod included.
func TestRatesAtOnce(t *testing.T) {
	defer live.noLeftover(t)
	node, stop, err := live.kubelet.Live(live.recorded.Node(recording), live.uids)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	i := slices.IndexFunc(live.pods, func(p corev1.Pod) bool { return p.Name == "throttled" })
	slice := "pod" + strings.ReplaceAll(string(live.pods[i].UID), "-", "_")
	fastest := time.Hour
	for range 3 { // other tests of a machine take their time too
		for ago := node.Counted(slice); ago < 5*time.Second || ago > 8*time.Second; ago = node.Counted(slice) {
			time.Sleep(50 * time.Millisecond)
		}
		begin := time.Now()
		out, errs, err := live.noderes(t, user, "explain", "pod", "throttled", "-n", live.pods[i].Namespace, "-o", "json", "--access=node", "--sample=0")
		fastest = min(fastest, time.Since(begin))
		if err != nil || len(errs) > 0 {
			t.Fatalf("%v\n%s", err, errs)
		}
		r := mustJSON[rates](t, out)
		if s := r.Resources.SampleSeconds; s < 5 || s > 20 {
			t.Errorf("rates of %v s", s)
		}
		if !slices.ContainsFunc(r.Findings, func(rated rated) bool {
			return rated.Code == "cpu-quota-throttled" && rated.Confidence == "proven" && strings.Contains(rated.Summary, "(100%) within") &&
				slices.ContainsFunc(rated.Because, func(e evidence) bool {
					return e.Source == "kubelet:/metrics/cadvisor" && e.Field == "container_cpu_cfs_throttled_periods_total" && time.Since(e.At) < time.Minute
				})
		}) {
			t.Errorf("no rate of throttling in\n%s", out)
		}
	}
	t.Logf("the fastest of three reports took %s", fastest.Round(time.Millisecond))
	if fastest > 2*time.Second {
		t.Errorf("a report with rates took %s", fastest)
	}
}

type (
	rates struct {
		Findings  []rated
		Resources struct{ SampleSeconds float64 }
	}
	rated struct {
		Code, Confidence, Summary string
		Because                   []evidence
	}
	evidence struct {
		Source, Field string
		At            time.Time
	}
)
