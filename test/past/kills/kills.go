// Package kills checks that a store gives the true number of OOM kills.
package kills

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/test/past"
)

// truth is how often each pod in Series was killed in the 7 hours before its end.
var truth = map[string]int{"early": 6, "late": 1, "steady": 3, "before": 0}

// Series has pods whose OOM kills are easy to miscount: all in the first 8 minutes of a pod that is gone, 5 minutes before the end, or long before
// the server's first sample. It is scraped for the 9 hours before end.
func Series(end time.Time) []past.Series {
	pod := func(name string, began time.Duration, killed ...time.Duration) past.Pod {
		p := past.Pod{Namespace: "kills", Name: name, UID: "uid-" + name, Node: "n1", Began: end.Add(-began), Containers: []past.Container{{Name: "app", MemoryLimit: 256 << 20}}}
		start := p.Began
		for _, ago := range killed {
			life := past.Life{Start: start, End: end.Add(-ago), Reason: "OOMKilled", ExitCode: 137, Anon: past.Held(255 << 20), Use: past.Always(0.1)}
			p.Containers[0].Lives = append(p.Containers[0].Lives, life)
			start = life.End.Add(10 * time.Second)
		}
		p.Containers[0].Lives = append(p.Containers[0].Lives, past.Life{Start: start, Anon: past.Held(100 << 20), Use: past.Always(0.1)})
		return p
	}
	const (
		m    = time.Minute
		long = 100 * 24 * time.Hour
	)
	early := pod("early", 300*m, 299*m, 298*m, 297*m, 296*m, 294*m, 292*m)
	early.Gone = end.Add(-2 * time.Hour)
	world := past.World{Every: 30 * time.Second, Pods: []past.Pod{early, pod("late", long, 5*m), pod("steady", long, 400*m, 200*m, 100*m), pod("before", long, long/2, long/3)}}
	return world.Scrape(end.Add(-9*time.Hour), end)
}

// Check checks that a server that stores Series gives the true number of kills to explain and to top, whatever the step and
// the minute of asking.
func Check(ctx context.Context, server history.Server, end time.Time, minutes ...int) error {
	var errs []error
	for _, minute := range minutes {
		for _, since := range []time.Duration{8 * time.Hour, 24 * time.Hour, 7 * 24 * time.Hour, 31 * 24 * time.Hour} {
			until := end.Add(time.Duration(minute)*time.Minute + 7*time.Second)
			ask := history.Ask{Window: prometheus.NewWindow(until, since), Metrics: prometheus.Metrics(), Subjects: []prometheus.Subject{{Namespace: "kills", Pods: ".+"}}}
			answers, err := history.Read(ctx, server, ask)
			if err != nil {
				return err
			}
			h, err := prometheus.Read(func(file string) ([]byte, error) {
				return answers.Files[path.Base(file)], answers.Failed[path.Base(file)]
			}, 0, time.Time{})
			totals := prometheus.Totals{}
			if err = errors.Join(err, history.Sum(ctx, server, ask, totals)); err != nil {
				return err
			}
			inTop := map[string]int{}
			for _, t := range totals.Sorted() {
				if t.Kills != nil {
					inTop[t.Pod.Name] = int(*t.Kills)
				}
			}
			for name, want := range truth {
				got := 0
				for _, e := range h.Ends(types.NamespacedName{Namespace: "kills", Name: name}, "app") {
					if e.Killed() {
						got += e.Count
					}
				}
				if top, listed := inTop[name]; got != want || top != want || !listed {
					errs = append(errs, fmt.Errorf("%s, --since %s at minute %d: %d kills, %d in top, want %d", name, since, minute, got, top, want))
				}
			}
		}
	}
	return errors.Join(errs...)
}
