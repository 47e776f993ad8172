package history

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

// karpenter is three days of its metrics, from a leader that changes 10 hours ago. A counter exists only once it has counted, and each
// counts at half past its hours, after the first step of any query: that step is the baseline, as older data may have expired. NodePool
// busy loses a node to consolidation every hour and to drift every 6 hours, calm one in 12.
func (s *stored) karpenter() (out []past.Series) {
	for pod, hours := range map[string][2]int{"karpenter-a": {72, 10}, "karpenter-b": {10, 0}} {
		add := func(name string, labels map[string]string, value func(minute int) float64) {
			series := past.Series{Labels: map[string]string{"__name__": name, "pod": pod}}
			maps.Copy(series.Labels, labels)
			for minute := 60*hours[0] - 1; minute >= 60*hours[1]; minute-- {
				if v := value(minute); v > 0 {
					series.Samples = append(series.Samples, past.Sample{At: s.now.Add(-time.Duration(minute) * time.Minute), Value: v})
				}
			}
			out = append(out, series)
		}
		every := func(period int) func(int) float64 {
			return func(minute int) (count float64) {
				for hour := hours[1]; hour < hours[0]; hour++ {
					if hour%period == 0 && 60*hour+30 >= minute {
						count++
					}
				}
				return count
			}
		}
		for _, c := range []struct {
			pool, reason string
			period       int
		}{{"busy", "underutilized", 1}, {"busy", "drifted", 6}, {"calm", "underutilized", 12}} {
			for _, name := range []string{"karpenter_nodeclaims_disrupted_total", "karpenter_nodeclaims_created_total"} {
				add(name, map[string]string{"nodepool": c.pool, "reason": c.reason}, every(c.period))
			}
		}
		add("operator_nodeclaim_status_condition_transitions_total", map[string]string{"karpenter_sh_nodepool": "busy", "type": "Drifted", "status": "True", "reason": "AMIDrift"}, every(6))
		add("operator_nodeclaim_status_condition_transitions_total", map[string]string{"karpenter_sh_nodepool": "busy", "type": "Ready", "status": "True", "reason": "Ready"}, every(1))
		for _, pool := range []string{"busy", "calm"} {
			add("karpenter_nodepools_usage", map[string]string{"nodepool": pool, "resource_type": "nodes"}, func(int) float64 { return 3 })
			add("karpenter_nodepools_usage", map[string]string{"nodepool": pool, "resource_type": "cpu"}, func(int) float64 { return 48 })
		}
	}
	return out
}

// createNodePools defines Karpenter's kinds without a schema, and creates NodePools with one node each.
func createNodePools(t *testing.T, names ...string) {
	t.Helper()
	client := admin(t).Discovery().RESTClient()
	create := func(path, object string) {
		t.Helper()
		var last error
		if err := wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
			last = client.Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body([]byte(object)).Do(ctx).Error()
			return last == nil || apierrors.IsAlreadyExists(last), nil
		}); err != nil {
			t.Fatal(last)
		}
	}
	for plural, kind := range map[string]string{"nodepools": "NodePool", "nodeclaims": "NodeClaim"} {
		create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
			"metadata":{"name":"`+plural+`.karpenter.sh"},"spec":{"group":"karpenter.sh","scope":"Cluster","names":{"plural":"`+plural+`","kind":"`+kind+`"},
			"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`)
	}
	for _, name := range names {
		metadata := `"metadata":{"name":"` + name + `-b2c4d","labels":{"karpenter.sh/nodepool":"` + name + `","karpenter.sh/registered":"true","karpenter.sh/initialized":"true"}}`
		create("/apis/karpenter.sh/v1/nodepools", `{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"`+name+`"},
			"spec":{"disruption":{"consolidateAfter":"0s"},"template":{"spec":{}}}}`)
		create("/apis/karpenter.sh/v1/nodeclaims", `{"apiVersion":"karpenter.sh/v1","kind":"NodeClaim",`+metadata+`,"status":{"providerID":"test:///`+name+`"}}`)
		create("/api/v1/nodes", `{"apiVersion":"v1","kind":"Node",`+metadata+`,"spec":{"providerID":"test:///`+name+`"}}`)
	}
}

func TestTurnover(t *testing.T) {
	createNodePools(t, "busy", "calm")
	kubeconfig, err := live.Kubeconfig("turnover", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	run := func(kubeconfig string, args ...string) (r report.Report, out []byte) {
		t.Helper()
		out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, append([]string{"explain", "nodepool", "-o=json"}, args...)...)
		if err != nil || json.Unmarshal(out, &r) != nil || r.Pool == nil || r.Pool.Turnover == nil {
			t.Fatalf("%v: %v\n%s%s", args, err, errs, out)
		}
		return r, out
	}
	// The stored data end before the tests begin.
	source := []string{"--prometheus=" + live.address, "--until=" + live.now.Format(time.RFC3339)}
	for _, c := range []struct {
		pool, since            string
		underutilized, drifted int
		perDay                 float64
	}{{"busy", "24h", 24, 4, 9.3}, {"busy", "6h", 6, 1, 9.3}, {"busy", "7d", 72, 12, 9.3}, {"calm", "24h", 2, 0, 0}} {
		r, _ := run(kubeconfig, append(source, c.pool, "--since="+c.since)...)
		got := r.Pool.Turnover
		high := c.perDay > 0
		if got.Nodes["Underutilized"] != c.underutilized || got.Nodes["Drifted"] != c.drifted || got.Launched != c.underutilized+c.drifted ||
			max(got.PerDay-c.perDay, c.perDay-got.PerDay) > 0.15 || (r.Answer.Code == report.HighTurnover) != high || slices.Equal(got.Drift, []string{"AMIDrift"}) != high {
			t.Errorf("%+v: %s, %+v", c, r.Answer.Code, got)
		}
	}
	bundle := filepath.Join(t.TempDir(), "busy.tar.gz")
	_, first := run(kubeconfig, append(source, "busy", "--since=24h", "--save-bundle="+bundle)...)
	if _, again := run("", "busy", "--prometheus="+live.address, "--from="+bundle); !bytes.Equal(first, again) {
		t.Errorf("the bundle gives another report:\n%s\n%s", first, again)
	}
	if r, _ := run("", "busy", "--from="+bundle, "--since=12h"); r.Pool.Turnover.Nodes["Underutilized"] != 12 {
		t.Errorf("half of the bundle's range: %+v", r.Pool.Turnover)
	}
}
