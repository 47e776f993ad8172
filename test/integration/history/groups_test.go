package history

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

// autoscaler is three days of Cluster Autoscaler's metrics, from a leader that changes 10 hours ago. At half past each hour, group flap
// loses its second node for 6 minutes.
func (s *stored) autoscaler() (out []past.Series) {
	// In minutes before the hour.
	const (
		removal = 30
		scaleUp = 24
	)
	for pod, hours := range map[string][2]int{"autoscaler-a": {72, 10}, "autoscaler-b": {10, 0}} {
		add := func(name string, labels map[string]string, value func(minute int) int) {
			series := past.Series{Labels: map[string]string{"__name__": name, "pod": pod}}
			maps.Copy(series.Labels, labels)
			for minute := 60*hours[0] - 1; minute >= 60*hours[1]; minute-- {
				series.Samples = append(series.Samples, past.Sample{At: s.now.Add(-time.Duration(minute) * time.Minute), Value: float64(value(minute))})
			}
			out = append(out, series)
		}
		hourly := func(at int) func(int) int {
			return func(minute int) int { return (60*hours[0] - minute + at) / 60 }
		}
		add(prometheus.NodesScaledDown, map[string]string{"reason": "empty"}, hourly(removal))
		add("cluster_autoscaler_scaled_up_nodes_total", nil, hourly(scaleUp))
		add(prometheus.GroupTarget, map[string]string{"node_group": "flap"}, func(minute int) int { return 2 - hourly(removal)(minute) + hourly(scaleUp)(minute) })
		add(prometheus.GroupTarget, map[string]string{"node_group": sizedGroup}, func(int) int { return 2 })
	}
	return out
}

// createStatus writes Cluster Autoscaler's status with one node group, until the test ends.
func createStatus(t *testing.T, group string, nodes int) {
	t.Helper()
	status := fmt.Sprintf("time: %s\nautoscalerStatus: Running\nclusterWide:\n  health: {status: Healthy}\nnodeGroups:\n- name: %s\n"+
		"  health: {status: Healthy, nodeCounts: {registered: {total: %[3]d, ready: %[3]d}}, cloudProviderTarget: %[3]d, minSize: 1, maxSize: 9}\n", time.Now().UTC().Format(time.RFC3339), group, nodes)
	configMaps := admin(t).CoreV1().ConfigMaps("kube-system")
	stored := must[*corev1.ConfigMap](t)(configMaps.Create(t.Context(), &corev1.ConfigMap{Name: "cluster-autoscaler-status", Data: map[string]string{"status": status}}, metav1.CreateOptions{}))
	t.Cleanup(func() { _ = configMaps.Delete(context.Background(), stored.Name, metav1.DeleteOptions{}) })
}

func TestTurnoverOfANodeGroup(t *testing.T) {
	createStatus(t, "flap", 2)
	nodes := admin(t).CoreV1().Nodes()
	for _, name := range []string{"flap-0", "flap-1"} {
		must[*corev1.Node](t)(nodes.Create(t.Context(), &corev1.Node{Name: name}, metav1.CreateOptions{}))
		t.Cleanup(func() { _ = nodes.Delete(context.Background(), name, metav1.DeleteOptions{}) })
	}
	kubeconfig := must[string](t)(live.Kubeconfig("groups", "system:masters"))
	explain := func(args ...string) (r report.Report, out []byte) {
		t.Helper()
		out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, append([]string{"explain", "nodepool", "flap", "-o=json"}, args...)...)
		if err != nil || json.Unmarshal(out, &r) != nil || r.Pool == nil || r.Pool.Turnover == nil {
			t.Fatalf("%v: %v\n%s%s", args, err, errs, out)
		}
		return r, out
	}
	for since, want := range map[string]int{"6h": 6, "24h": 24, "7d": 72} {
		bundle := filepath.Join(t.TempDir(), "flap.tar.gz")
		r, out := explain("--since="+since, "--prometheus="+live.address, "--until="+live.now.Format(time.RFC3339), "--save-bundle="+bundle)
		if got := r.Pool.Turnover; got.Nodes["ScaleDown"] != want || got.Launched != want || r.Answer.Code != report.HighTurnover {
			t.Errorf("%s: %s, %+v", since, r.Answer.Code, got)
		}
		if _, again := explain("--prometheus="+live.address, "--from="+bundle); !bytes.Equal(out, again) {
			t.Errorf("%s: the bundle gives another report:\n%s\n%s", since, out, again)
		}
	}
}
