package scaledowntest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// rhythm is a day in which group a loses its third node once in each period, for a pause. Both are in minutes.
type rhythm struct {
	period, pause int
	// target exports the group's size. With byOthers, the autoscaler counts none of the changes.
	target, byOthers bool
	stepSeconds      int
}

func (w *world) resized(r rhythm) *world {
	const (
		day   = 24 * 60
		first = 10
	)
	from := now.Add(-day * time.Minute)
	times := func(minute int) int {
		if minute < first {
			return 0
		}
		return 1 + (minute-first)/r.period
	}
	series := map[string]func(int) int{prometheus.NodesScaledDown: func(int) int { return 7 }}
	if !r.byOthers {
		series[prometheus.NodesScaledDown] = func(minute int) int { return 7 + times(minute) }
		series["cluster_autoscaler_scaled_up_nodes_total"] = func(minute int) int { return 7 + times(minute-r.pause) }
	}
	if r.target {
		series[prometheus.GroupTarget] = func(minute int) int { return 3 - times(minute) + times(minute-r.pause) }
	}
	var queries []string
	for metric, value := range series {
		var points []string
		for minute := range day + 1 {
			points = append(points, fmt.Sprintf(`[%d,"%d"]`, from.Unix()+60*int64(minute), value(minute)))
		}
		queries = append(queries, fmt.Sprintf(`{"file":%q,"metric":%q,"stepSeconds":%d}`, metric+".json", metric, max(r.stepSeconds, 60)))
		w.files[prometheus.AutoscalerFolder+"/"+metric+".json"] = `{"status":"success","data":{"resultType":"matrix","result":[{"metric":{"node_group":"a"},"values":[` + strings.Join(points, ",") + `]}]}}`
	}
	w.files[prometheus.AutoscalerIndexFile] = fmt.Sprintf(`{"from":%q,"until":%q,"queries":[%s]}`, from.Format(time.RFC3339), now.Format(time.RFC3339), strings.Join(queries, ","))
	return w
}

func threeWorkers(wait string, others ...string) *world {
	w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler", "--scale-down-unneeded-time="+wait).status(append(others, group("a", 3, 1))...)
	d := newDeployment("cluster-autoscaler")
	d.Spec.Template.Spec = w.Pods[0].Spec
	w.Deployments = append(w.Deployments, d)
	for _, name := range []string{"n0", "n1", "n2"} {
		w.node("", name, inGroup("a")).pod(name, "web-"+name, cpus("3"))
	}
	return w
}

func TestHistoryOfNodeGroups(t *testing.T) {
	other := group("b", 0, 0)
	for name, c := range map[string]struct {
		world           *world
		removed         int
		perDay          float64
		patch, gapNames string
	}{
		"the group's target":          {world: threeWorkers("10m", other).resized(rhythm{period: 120, pause: 4, target: true}), removed: 12, perDay: 4, patch: "unneeded-time=30m"},
		"the counters of one group":   {world: threeWorkers("10m").resized(rhythm{period: 120, pause: 4}), removed: 12, perDay: 4, patch: "unneeded-time=30m"},
		"long pauses":                 {world: threeWorkers("10m").resized(rhythm{period: 120, pause: 60}), removed: 12},
		"few loops":                   {world: threeWorkers("10m").resized(rhythm{period: 360, pause: 4}), removed: 4},
		"a rolling upgrade":           {world: threeWorkers("10m").resized(rhythm{period: 120, pause: 4, target: true, byOthers: true})},
		"the counters of two groups":  {world: threeWorkers("10m", other).resized(rhythm{period: 120, pause: 4}), gapNames: "--emit-per-nodegroup-metrics"},
		"steps that would hide loops": {world: threeWorkers("10m").resized(rhythm{period: 120, pause: 4, stepSeconds: 1800}), gapNames: "--since=7d"},
		"no history":                  {world: threeWorkers("10m"), gapNames: "Cluster Autoscaler's metrics"},
	} {
		t.Run(name, func(t *testing.T) {
			c.world.Pods[0].CreationTimestamp = metav1.NewTime(now.Add(-48 * time.Hour))
			r := must[report.Report](t)(diagnose.NodePool(c.world.open(t), "a", diagnose.Options{Shrink: diagnose.RemovalOptions{Since: 24 * time.Hour}}))
			got := r.Pool.Turnover
			if c.gapNames != "" {
				if got != nil || !strings.Contains(figureOf(r, "note"), c.gapNames) {
					t.Errorf("%+v, with the rows %+v", got, r.Answer.Figures)
				}
				return
			}
			if got.Nodes["ScaleDown"] != c.removed || got.PerDay != c.perDay || (r.Answer.Code == report.HighTurnover) != (c.perDay > 0) {
				t.Errorf("%s: %+v", r.Answer.Code, got)
			}
			if !strings.Contains(patchOf(r), c.patch) {
				t.Errorf("patch %s", patchOf(r))
			}
		})
	}
}
