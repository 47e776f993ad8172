package questions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	truth "github.com/noderes/kubectl-noderes/test/past"
)

func nearLimitIn(r report.Report) *report.Finding {
	if i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.MemoryNearLimit }); i >= 0 {
		return &r.Findings[i]
	}
	return nil
}

// TestMemoryFromEverySource gives each source the same anonymous memory under a limit of 128Mi.
func TestMemoryFromEverySource(t *testing.T) {
	live := func(edit func(b *bundletest.Bundle, bytes int64)) func(*testing.T, int64) report.Report {
		return func(t *testing.T, bytes int64) report.Report {
			b := bundletest.CachePod(t)
			edit(b, bytes)
			r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{})
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
	}
	// only leaves one file, in which NODE, UID, PATH and BYTES are replaced.
	only := func(file, text string) func(*testing.T, int64) report.Report {
		return live(func(b *bundletest.Bundle, bytes int64) {
			fill := strings.NewReplacer("NODE", "nodes/"+b.Node, "UID", string(b.Pod().UID), "PATH", "/"+strings.TrimPrefix(b.Dir("app"), "/"), "BYTES", fmt.Sprint(bytes))
			bundletest.OnlyAPI(b)
			b.Files[fill.Replace(file)] = fill.Replace(text)
		})
	}
	for name, source := range map[string]struct {
		explain func(*testing.T, int64) report.Report
		most    report.Confidence
	}{
		"cgroup": {live(func(b *bundletest.Bundle, bytes int64) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.Put(who, "memory.current", fmt.Sprint(bytes))
				b.Set(who, "memory.stat", map[string]int64{"anon": bytes, "file": 0, "shmem": 0, "kernel": 0, "sock": 0, "inactive_file": 0, "active_file": 0})
			}
			b.Processes("app", bundletest.Process{Name: "server"})
			b.OneReading()
		}), report.Proven},
		"cAdvisor":    {only("NODE/metrics-cadvisor.txt", "container_memory_rss{id=\"PATH\"} BYTES 1796022413135\n"), report.Likely},
		"summary":     {only("NODE/stats-summary.json", `{"pods":[{"podRef":{"uid":"UID"},"containers":[{"name":"app","memory":{"workingSetBytes":BYTES,"rssBytes":BYTES}}]}]}`), report.Likely},
		"Metrics API": {only(facts.PodMetricsFile, `{"kind":"List","items":[{"metadata":{"namespace":"shop","name":"cache"},"containers":[{"name":"app","usage":{"memory":"BYTES"}}]}]}`), report.Possible},
		"history": {func(t *testing.T, bytes int64) report.Report {
			return explainPast(t, truth.World{Pods: []truth.Pod{web(128*mebi, 0, truth.Life{Start: ago(0.5), Anon: truth.Held(float64(bytes))})}}, time.Hour, morning)
		}, report.Likely},
	} {
		t.Run(name, func(t *testing.T) {
			if f := nearLimitIn(source.explain(t, 115*mebi)); f != nil {
				t.Errorf("just below 90%%: %s", f.Summary)
			}
			f := nearLimitIn(source.explain(t, 116*mebi))
			if f == nil {
				t.Fatal("no finding just above 90%")
			}
			changes := bundletest.Changes(f.Remedies[0].Edits)
			if f.Severity != report.Warning || f.Confidence != source.most || f.Harm != 116.0/128 || !bundletest.HasChange(changes, "limits.memory=192Mi") {
				t.Errorf("%s, %s, harm %g, changes %q", f.Severity, f.Confidence, f.Harm, changes)
			}
		})
	}
}

func TestNearLimitInHistory(t *testing.T) {
	for name, c := range map[string]struct {
		anon func(age time.Duration) float64
		want report.Severity
	}{
		"full but flat":     {truth.Held(120 * mebi), report.Info},
		"still growing":     {func(age time.Duration) float64 { return (60 + 10*age.Hours()) * mebi }, report.Warning},
		"flat at the limit": {truth.Held(127 * mebi), report.Warning},
		"a peak that is over": {func(age time.Duration) float64 {
			if age < time.Hour {
				return 125 * mebi
			}
			return 40 * mebi
		}, report.Info},
	} {
		var got report.Severity
		if f := nearLimitIn(explainPast(t, truth.World{Pods: []truth.Pod{web(128*mebi, 0, truth.Life{Start: ago(6), Anon: c.anon})}}, 12*time.Hour, morning)); f != nil {
			got = f.Severity
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
