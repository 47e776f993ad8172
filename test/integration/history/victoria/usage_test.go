package victoria

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/past"
)

// MetricsQL computes rates and increases in its own way, and the review's queries must still find the same signals.
func TestUsage(t *testing.T) {
	const (
		namespace = "kills"
		mebi      = 1 << 20
	)
	address := start(t)
	end := time.Now().UTC().Truncate(time.Minute).Add(-15 * time.Minute)
	ago := func(hours float64) time.Time { return end.Add(-time.Duration(hours * float64(time.Hour))) }
	steady := past.Life{Start: ago(30), Anon: past.Held(300 * mebi), Use: past.Always(0.2)}
	sigkilled := func(mebibytes float64) []past.Life {
		first := past.Life{Start: ago(30), End: ago(9), Reason: "Error", ExitCode: prometheus.ExitSIGKILL, Anon: past.Held(mebibytes * mebi), Use: steady.Use}
		return []past.Life{first, {Start: first.End, Anon: steady.Anon, Use: steady.Use}}
	}
	throttled := func(share float64) []past.Life {
		life := steady
		life.Throttled = func(at time.Time) float64 {
			return map[bool]float64{true: share}[at.After(ago(9)) && at.Before(ago(8.5))]
		}
		return []past.Life{life}
	}
	scenes := map[string]struct {
		lives                 []past.Life
		wasKilled, hadEpisode bool
	}{
		"steady": {lives: []past.Life{steady}}, "unreported": {lives: sigkilled(1020), wasKilled: true}, "probed": {lives: sigkilled(300)},
		"stalled": {lives: throttled(0.3), hadEpisode: true}, "grazed": {lives: throttled(0.02)},
	}
	world := past.World{Every: time.Minute}
	targets := usage.Targets{}
	for name, scene := range scenes {
		world.Pods = append(world.Pods, past.Pod{Namespace: namespace, Name: name + "-0", UID: name, Node: "n1", Began: steady.Start,
			Containers: []past.Container{{Name: "app", MemoryLimit: 1024 * mebi, CPULimit: 1, Lives: scene.lives}}})
		targets.Add(workload.Subject{Kind: workload.StatefulSet.Kind, Namespace: namespace, Name: name}, &corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}}, "")
	}
	load(t, address, world.Scrape(steady.Start, end))
	server, err := history.AtURL(address, history.Credentials{})
	if err != nil {
		t.Fatal(err)
	}
	ask := history.UsageAsk{Window: usage.NewWindow(end, 24*time.Hour), Targets: targets.Sorted()}
	connection, err := history.Connect(t.Context(), server, history.Cluster{Until: end, Now: end, Period: 24 * time.Hour, Subjects: usage.Witnesses(ask.Targets), IsWide: true})
	if err != nil {
		t.Fatal(err)
	}
	record, err := history.Use(connection, func(server history.Server) (*usage.History, error) {
		return history.ReadUsage(t.Context(), server, ask)
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range record.Workloads {
		want := scenes[w.Name]
		c := w.Container("app")
		hadEpisode, isKnown := c.HadEpisode()
		if w.Unread != "" || c.OOMKilled != want.wasKilled || hadEpisode != want.hadEpisode || !isKnown {
			t.Errorf("%s: killed %t, episode %t, known %t, unread %q", w.Name, c.OOMKilled, hadEpisode, isKnown, w.Unread)
		}
		if c.MilliCPUP99 == nil || *c.MilliCPUP99 != 200 {
			t.Errorf("%s: no percentile of 200m, with the peaks %v", w.Name, c.MilliCPU)
		}
	}
}
