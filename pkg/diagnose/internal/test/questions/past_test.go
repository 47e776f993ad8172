package questions

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	truth "github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/past/worlds"
)

const mebi = 1 << 20

var morning = time.Date(2026, 12, 22, 10, 0, 0, 0, time.UTC)

// ago is a moment of the night before.
func ago(hours float64) time.Time {
	return morning.Add(-time.Duration(hours * float64(time.Hour)))
}

// web is a pod with one container of these lives.
func web(limit, cpus float64, lives ...truth.Life) truth.Pod {
	return truth.Pod{
		Namespace: "shop", Name: "web-0", UID: "0f6d2c3e-0000-4000-8000-000000000001", Node: "n1", Began: ago(100),
		Containers: []truth.Container{{Name: "app", MemoryLimit: limit, CPULimit: cpus, Lives: lives}},
	}
}

// explainPast is the report of a pod of which only its object, its status and the stored past are known.
func explainPast(t *testing.T, world truth.World, since time.Duration, until time.Time) report.Report {
	t.Helper()
	if world.Every == 0 {
		world.Every = 30 * time.Second
	}
	r, err := worlds.Explain(t.Context(), world, since, until, morning)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// steady is a life that nothing happens in.
func steady(from float64) truth.Life {
	return truth.Life{Start: ago(from), Anon: truth.Held(100 * mebi), Use: truth.Always(0.1)}
}

func killedAt(start, end float64, anon func(time.Duration) float64) truth.Life {
	return truth.Life{Start: ago(start), End: ago(end), Reason: "OOMKilled", ExitCode: 137, Anon: anon, Use: truth.Always(0.1)}
}

func TestPast(t *testing.T) {
	full := truth.Held(512 * mebi)
	leaking := func(age time.Duration) float64 { return min(512, 100+50*age.Hours()) * mebi }
	for _, c := range []struct {
		name  string
		world truth.World
		since time.Duration
		until time.Time
		code  report.Code // the first finding's
		// says are parts of the first finding and its remedy, silent are codes that must not be there.
		says   []string
		silent []report.Code
	}{
		{
			name: "killed three times at its own limit", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 9, full), killedAt(9, 5.5, full), killedAt(5.5, 2, full), steady(2))}},
			code:  report.ContainerMemoryLimitOOM, says: []string{"3 kills since 2026-12-21 22:00 UTC at its memory limit of 512Mi", "at 08:00 UTC", "512Mi before the kill", "2Gi"},
		},
		{
			name: "a kill between two scrapes, by a spike that nobody saw", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 3, truth.Held(90*mebi)), steady(3))}, Without: []string{prometheus.Peak}},
			code:  report.OOMCauseUnproven, says: []string{"which limit was hit is unknown"},
		},
		{
			name: "the runtime missed the kill", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, truth.Life{Start: ago(60), End: ago(4), Reason: "Error", ExitCode: 137, Anon: full}, steady(4))}},
			code:  report.ContainerMemoryLimitOOM, says: []string{"killed at 06:00 UTC"},
		},
		{
			name: "page cache up to the limit, and a program that ends with 1", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, truth.Life{Start: ago(60), End: ago(4), Reason: "Error", ExitCode: 1, Anon: truth.Held(50 * mebi), Cache: truth.Held(462 * mebi)}, steady(4))}},
			code:  report.ContainerRestarted, says: []string{"terminated once since", "exit code 1", "Field:reason Value:Error"}, silent: []report.Code{report.ContainerMemoryLimitOOM, report.OOMCauseUnproven},
		},
		{
			name: "a leak", since: 24 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(26, 17, leaking), killedAt(17, 8, leaking), truth.Life{Start: ago(8), Anon: leaking})}},
			code:  report.ContainerMemoryLimitOOM, says: []string{"2 kills", "steadily by 50", "an hour"},
		},
		{
			name: "nothing happened", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 1, steady(60))}},
			code:  report.NothingHappened, says: []string{"no restart and almost no throttling since"}, silent: []report.Code{report.CPUQuotaThrottled, report.ContainerRestarted},
		},
		{
			name: "a restart before the time that is asked about", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 14, full), steady(14))}},
			code:  report.NothingHappened,
		},
		{
			name: "only the night is asked about", since: 6 * time.Hour, until: ago(4),
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 7, full), killedAt(7, 2, full), steady(2))}},
			code:  report.ContainerMemoryLimitOOM, says: []string{"killed at 03:00 UTC", "between 00:00 and 06:00 UTC"},
		},
		{
			name: "a batch at night, throttled for two hours", since: 24 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0.5, truth.Life{
				Start: ago(60), Anon: truth.Held(100 * mebi),
				Use: func(at time.Time) float64 {
					return map[bool]float64{true: 0.5, false: 0.1}[at.Hour() == 2 || at.Hour() == 3]
				},
				Throttled: func(at time.Time) float64 { return map[bool]float64{true: 0.9}[at.Hour() == 2 || at.Hour() == 3] },
				Waiting:   func(at time.Time) float64 { return map[bool]float64{true: 0.6}[at.Hour() == 2 || at.Hour() == 3] },
			})}},
			code: report.CPUQuotaThrottled, says: []string{"2 h", "limit of 500m", "90%", "Field:limits.cpu Old:500m New:1 "}, silent: []report.Code{report.CPUStarvedByWeight},
		},
		{
			name: "throttled while it started, for a minute", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0.5, truth.Life{
				Start: ago(6), Anon: truth.Held(100 * mebi), Use: truth.Always(0.1),
				Throttled: func(at time.Time) float64 { return map[bool]float64{true: 0.9}[at.Before(ago(6).Add(time.Minute))] },
			})}},
			code: report.NothingHappened, silent: []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled},
		},
		{
			name: "scrapes were missing while it was killed", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 5, full), steady(5))}, Gaps: [][2]time.Time{{ago(6), ago(4)}}},
			code:  report.ContainerMemoryLimitOOM, says: []string{"killed at 05:00 UTC", "at 05:00 UTC"},
		},
		{
			name: "kube-state-metrics with labels of its own", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 9, full), steady(9))}, Exported: true},
			code:  report.ContainerMemoryLimitOOM, says: []string{"killed at 01:00 UTC"},
		},
		{
			name: "without kube-state-metrics", since: 12 * time.Hour,
			world: truth.World{Pods: []truth.Pod{web(512*mebi, 0, killedAt(60, 9, full), steady(9))}, Without: []string{
				prometheus.Restarts, prometheus.LastReason, prometheus.LastExitCode, prometheus.LastFinished, prometheus.ResourceLimits, prometheus.PodInfo,
			}},
			code: report.ContainerMemoryLimitOOM, says: []string{"killed between 00:59 and 01:00 UTC"},
		},
		{
			name: "a month", since: 30 * 24 * time.Hour,
			world: truth.World{Every: 5 * time.Minute, Pods: []truth.Pod{func() truth.Pod {
				p := web(512*mebi, 0, killedAt(900, 400, full), killedAt(400, 100, full), steady(100))
				p.Began = ago(900)
				return p
			}()}},
			code: report.ContainerMemoryLimitOOM, says: []string{"2 kills"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			until := c.until
			if until.IsZero() {
				until = morning
			}
			r := explainPast(t, c.world, c.since, until)
			var codes []report.Code
			for _, f := range r.Findings {
				codes = append(codes, f.Code)
			}
			if len(r.Findings) == 0 {
				t.Fatalf("no finding; gaps %v", r.Gaps)
			}
			first := r.Findings[0]
			text := fmt.Sprintf("%+v", first)
			for _, f := range first.Figures {
				if f.Share != nil && (math.IsNaN(*f.Share) || *f.Share < 0 || *f.Share > 1) {
					t.Errorf("figure %s shows %v", f.Name, *f.Share)
				}
			}
			if first.Code != c.code {
				t.Errorf("%s, not %s; all: %v\n%s", first.Code, c.code, codes, text)
			}
			for _, part := range c.says {
				if !strings.Contains(text, part) {
					t.Errorf("does not say %q:\n%s", part, text)
				}
			}
			for _, f := range r.Findings {
				for _, code := range c.silent {
					if f.Code == code {
						t.Errorf("says %s: %s", code, f.Summary)
					}
				}
			}
		})
	}
}

// A pod of the same name in another cluster stands for nothing of this one's.
func TestPastOfSeveralClusters(t *testing.T) {
	ours := web(512*mebi, 0, steady(60))
	theirs := web(512*mebi, 0, killedAt(60, 9, truth.Held(512*mebi)), steady(9))
	theirs.UID = "0f6d2c3e-0000-4000-8000-000000000002"
	here := truth.World{Every: time.Minute, Pods: []truth.Pod{ours}, Labels: map[string]string{"cluster": "here"}}
	there := truth.World{Every: time.Minute, Pods: []truth.Pod{theirs}, Labels: map[string]string{"cluster": "there"}}
	server := truth.Server(append(here.Scrape(ago(13), morning), there.Scrape(ago(13), morning)...))
	read := func(uid string) (*prometheus.History, error) {
		ask := history.Ask{
			Metrics: prometheus.Metrics(), Window: prometheus.NewWindow(morning, 12*time.Hour), Pods: []prometheus.PresentPod{{Namespace: "shop", Name: "web-0", UID: types.UID(uid)}},
			Subjects: []prometheus.Subject{{Namespace: "shop", Pods: "web-0"}},
		}
		answers, err := history.Read(context.Background(), history.Server{Name: "a test", Get: server.Get}, ask)
		if err != nil {
			return nil, err
		}
		return prometheus.Read(func(path string) ([]byte, error) {
			return answers.Files[strings.TrimPrefix(path, prometheus.Folder+"/")], nil
		}, 0, time.Time{})
	}
	name := types.NamespacedName{Namespace: "shop", Name: "web-0"}
	for uid, want := range map[string]int{ours.UID: 0, theirs.UID: 1} {
		h, err := read(uid)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(h.Ends(name, "app")); got != want {
			t.Errorf("pod %s ended %d times, not %d", uid, got, want)
		}
	}
	if _, err := read("another"); err == nil || !strings.Contains(err.Error(), "--prometheus-match cluster=NAME") {
		t.Errorf("two clusters, and neither is meant: %v", err)
	}
}

// What a replaced pod needed is told by what its successors have: its old limit is nothing to go back to.
func TestPastOfGonePod(t *testing.T) {
	gone := web(256*mebi, 0.5, killedAt(60, 30, truth.Held(256*mebi)), killedAt(30, 25, truth.Held(256*mebi)), truth.Life{Start: ago(25), Anon: truth.Held(200 * mebi), Use: truth.Always(0.5), Throttled: truth.Always(0.5)})
	gone.Name = "web-5c8f9d7b66-q9w8t"
	gone.Gone = ago(20)
	there := web(512*mebi, 1, steady(20))
	there.Name = "web-6d4b7c9f8d-x2x4z"
	there.UID = "0f6d2c3e-0000-4000-8000-000000000002"
	there.Began = ago(20)
	for _, c := range []struct {
		name  string
		pods  []truth.Pod
		fixes []string
	}{
		{"its successor has more", []truth.Pod{there, gone}, []string{"newer pods have a memory limit of 512Mi", "newer pods have a cpu limit of 1"}},
		{"no pod is there", []truth.Pod{gone}, []string{"limits: {memory: 1Gi}", "limits: {cpu: 1}"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := worlds.Snapshot(t.Context(), truth.World{Pods: c.pods, Every: time.Minute}, "web-.+", 48*time.Hour, morning, morning)
			if err != nil {
				t.Fatal(err)
			}
			r, err := diagnose.Pod(s, "shop", gone.Name, diagnose.Options{})
			if err != nil {
				t.Fatal(err)
			}
			if len(r.Findings) != 2 || r.Findings[0].Code != report.ContainerMemoryLimitOOM || !strings.Contains(fmt.Sprint(r.Answer.Figures), "last seen at 2026-12-21 14:00 UTC") {
				t.Fatalf("%+v", r.Findings)
			}
			for i, want := range c.fixes {
				if got := r.Findings[i].Remedies[0].Summary; !strings.Contains(got, want) {
					t.Errorf("%s: %q", r.Findings[i].Code, got)
				}
			}
		})
	}
}

// Where the labels of the scraped pod stand in the way of others, what kube-state-metrics tells of all pods is not its own past.
func TestPastOfTheScraper(t *testing.T) {
	own := web(512*mebi, 0, steady(60))
	own.Namespace = "monitoring"
	own.Name = "kube-state-metrics-0"
	own.UID = "0f6d2c3e-0000-4000-8000-000000000003"
	own.Containers[0].Name = "kube-state-metrics"
	other := web(512*mebi, 0, killedAt(60, 9, truth.Held(512*mebi)), killedAt(9, 4, truth.Held(512*mebi)), steady(4))
	if r := explainPast(t, truth.World{Pods: []truth.Pod{other, own}, Exported: true}, 12*time.Hour, morning); r.Findings[0].Code != report.NothingHappened {
		t.Errorf("%s: %s", r.Findings[0].Code, r.Findings[0].Summary)
	}
}

// The pod of a StatefulSet has the name of the one that was evicted, and its status tells nothing of that.
func TestPastOfEvictedPod(t *testing.T) {
	former := web(512*mebi, 0, steady(60))
	former.Evicted = ago(5.1)
	former.Gone = ago(5)
	again := web(512*mebi, 0, steady(5))
	again.UID = "0f6d2c3e-0000-4000-8000-000000000002"
	again.Began = ago(5)
	r := explainPast(t, truth.World{Pods: []truth.Pod{former, again}}, 12*time.Hour, morning)
	if f := r.Findings[0]; f.Code != report.EvictedNodePressure || !strings.Contains(f.Headline, "04:54 UTC, and since recreated") {
		t.Errorf("%s: %s", f.Code, f.Headline)
	}
}
