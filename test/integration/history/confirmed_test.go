package history

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

// unneeded are the metrics that no scene looks at.
var unneeded = []string{prometheus.CPUWaiting, prometheus.Peak}

// sizedPods stages api, which uses 1200m except in the last 8 hours, and killed, which was OOMKilled 30 hours ago.
func (s *stage) sizedPods() []past.Pod {
	api := s.deploy("api", past.Life{Anon: past.Held(800 * mebi), Use: func(at time.Time) float64 { return map[bool]float64{true: 1.2, false: 0.2}[at.Before(s.ago(8))] }})
	killed := s.deploy("killed", past.Life{Anon: past.Held(300 * mebi), Use: past.Always(0.2)})
	earlier := past.Life{Start: s.ago(40), End: s.ago(30), Reason: prometheus.OOMKilled, ExitCode: 137, Anon: past.Held(300 * mebi), Use: past.Always(0.2)}
	gone := past.Pod{Namespace: s.namespace, Name: "killed-7c9f8b5d4-ccccc", UID: "gone", Node: "staged", Began: earlier.Start, Gone: s.ago(29), Containers: []past.Container{{Name: "app", Lives: []past.Life{earlier}}}}
	return []past.Pod{api, killed, gone}
}

func (s *stage) scrape(pods []past.Pod, hours float64, labels map[string]string) []past.Series {
	return past.World{Every: 2 * time.Minute, Pods: pods, Labels: labels, Without: unneeded}.Scrape(s.ago(hours), s.now)
}

// isRight reports whether a review of sizedPods has seen the whole history, and nothing else.
func isRight(rows map[string]report.ReviewRow) bool {
	api := rows["api/app"]
	return ptr.Deref(api.CPU.To, 0) == 1240 && ptr.Deref(api.Memory.Used, 0) == 800*mebi && rows["killed/app"].Memory.Reason == prometheus.OOMKilled
}

func isWithheld(rows map[string]report.ReviewRow) bool {
	for _, row := range rows {
		if row.CPU.To != nil || row.Memory.To != nil {
			return false
		}
	}
	return true
}

func direct(server *url.URL) replica { return replica{server, balanced(server)} }

func TestConnection(t *testing.T) {
	s := newStage(t, "connected")
	pods := s.sizedPods()
	long := s.startPrometheus(s.scrape(pods, stagedHours, nil))
	short := s.startPrometheus(s.scrape(pods, 6, nil))
	const runs = 20

	t.Run("unequal replicas behind a Service", func(t *testing.T) {
		s.expose(t, "pair", "prometheus", direct(short), direct(long))
		for run := range runs {
			if rows, said := s.review(t, "--access=api"); !isRight(rows) {
				t.Errorf("run %d: %+v\n%s", run, rows, said)
			}
		}
	})
	t.Run("unequal replicas behind one URL", func(t *testing.T) {
		server := httptest.NewServer(balanced(short, long))
		defer server.Close()
		right := 0
		for run := range runs {
			rows, said := s.review(t, "--prometheus="+server.URL)
			if isRight(rows) {
				right++
			} else if !isWithheld(rows) {
				t.Errorf("run %d: %+v\n%s", run, rows, said)
			}
		}
		for run := range runs / 4 {
			if _, codes := s.explain(t, "deploy/killed", "--prometheus="+server.URL); !slices.Contains(codes, report.OOMCauseUnproven) {
				t.Errorf("run %d: explain finds %v, and no kill", run, codes)
			}
		}
		t.Logf("%d of %d runs are right, and the others withhold", right, runs)
	})
	t.Run("a query that only the young replica answers", func(t *testing.T) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			to := long
			if strings.Contains(r.FormValue("query"), prometheus.LastReason) {
				to = short
			}
			get := must[*http.Request](t)(http.NewRequestWithContext(r.Context(), http.MethodGet, r.URL.Path+"?"+r.Form.Encode(), nil))
			balanced(to).ServeHTTP(w, get)
		}))
		defer server.Close()
		if rows, said := s.review(t, "--prometheus="+server.URL); !isWithheld(rows) {
			t.Errorf("%+v\n%s", rows, said)
		}
	})
	t.Run("a short local history beside a long one", func(t *testing.T) {
		s.expose(t, "local", "prometheus", direct(short))
		s.expose(t, "lasting", "thanos-query", direct(long))
		if rows, said := s.review(t); !isRight(rows) {
			t.Errorf("%+v\n%s", rows, said)
		}
	})
	t.Run("a proxy that never answers", func(t *testing.T) {
		silent := http.HandlerFunc(neverAnswers)
		s.expose(t, "silent", "prometheus", replica{short, silent}, replica{long, silent})
		const allowed = 15 * time.Second
		begin := time.Now()
		if rows, said := s.review(t); !isRight(rows) || !strings.Contains(said, "port-forward to pod connected/silent-1") || time.Since(begin) > allowed {
			t.Errorf("after %s: %+v\n%s", time.Since(begin), rows, said)
		}
		t.Logf("answered by a port-forward after %s", time.Since(begin))
		begin = time.Now()
		if rows, said := s.review(t, "--access=api"); !isWithheld(rows) || !strings.Contains(said, "--prometheus URL") || strings.Contains(said, "Using a port-forward") || time.Since(begin) > allowed {
			t.Errorf("read-only, after %s: %+v\n%s", time.Since(begin), rows, said)
		}
	})
}

func neverAnswers(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestPricesTakeTheSameRoute(t *testing.T) {
	s := newStage(t, "priced")
	var reads atomic.Int32
	karpenter := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reads.Add(1) }))
	defer karpenter.Close()
	labels := map[string]string{"app.kubernetes.io/name": "karpenter", "karpenter.sh/nodepool": "priced"}
	s.serve(t, "karpenter", labels, 8080, replica{must[*url.URL](t)(url.Parse(karpenter.URL)), http.HandlerFunc(neverAnswers)})
	for _, c := range []struct {
		flags []string
		want  int32
	}{{[]string{"--access=api"}, 0}, {nil, 1}} {
		out, said, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), s.kubeconfig, append([]string{"top", "nodepools"}, c.flags...)...)
		if isAnnounced := strings.Contains(string(said), "port-forward to pod priced/karpenter"); reads.Load() != c.want || isAnnounced != (c.want > 0) {
			t.Errorf("%v: %d reads, %v\n%s%s", c.flags, reads.Load(), err, said, out)
		}
	}
}

// namesakesOf returns pods of the same workloads in another cluster, which use far more.
func (s *stage) namesakesOf(pods []past.Pod, suffix string) (others []past.Pod) {
	for i, pod := range pods {
		pod.Name = strings.Replace(pod.Name, "-bbbbb", suffix, 1)
		pod.UID = fmt.Sprintf("0f6d2c3e-0000-4000-8000-%012d", i)
		pod.Node = "elsewhere"
		pod.Containers = []past.Container{{Name: "app", Lives: []past.Life{{Start: pod.Began, Anon: past.Held(2500 * mebi), Use: past.Always(3)}}}}
		others = append(others, pod)
	}
	return others
}

func TestOtherClusters(t *testing.T) {
	s := newStage(t, "twice")
	pods := s.sizedPods()
	staging := map[string]string{"cluster": "main", "location": "west"}
	t.Run("another cluster's server", func(t *testing.T) {
		foreign := s.startPrometheus(s.scrape(s.namesakesOf(pods[:2], "-bbbbb"), stagedHours, staging))
		if rows, said := s.review(t, "--prometheus="+foreign.String()); !isWithheld(rows) || !strings.Contains(said, `location="west"`) {
			t.Errorf("%+v\n%s", rows, said)
		}
		if out, said, err := s.ask(t, "top", "pods", "--prometheus="+foreign.String()); err == nil {
			t.Errorf("top pods shows its pods:\n%s%s", said, out)
		}
	})
	for name, c := range map[string]struct {
		ours    map[string]string
		dropped []string
	}{
		"two clusters of one name":       {ours: map[string]string{"cluster": "main", "location": "east"}},
		"only the other one has a label": {ours: map[string]string{"cluster": "main"}},
		"two clusters without UIDs":      {ours: map[string]string{"cluster": "main", "location": "east"}, dropped: []string{"uid", "id"}},
	} {
		t.Run(name, func(t *testing.T) {
			series := slices.Concat(s.scrape(pods, stagedHours, c.ours), s.scrape(s.namesakesOf(pods[:2], "-ddddd"), stagedHours, staging))
			for _, one := range series {
				for _, label := range c.dropped {
					delete(one.Labels, label)
				}
			}
			if rows, said := s.review(t, "--prometheus="+s.startPrometheus(series).String()); !isRight(rows) {
				t.Errorf("%+v\n%s", rows, said)
			}
		})
	}
}

// explain returns the reports about a workload, and the codes of their leads.
func (s *stage) explain(t *testing.T, args ...string) (reports []report.Report, codes []report.Code) {
	t.Helper()
	out, said, err := s.ask(t, slices.Concat([]string{"explain"}, args, []string{"--access=api"})...)
	var list struct{ Items []report.Report }
	if err != nil || json.Unmarshal(out, &list) != nil {
		t.Fatalf("%v: %v\n%s%s", args, err, said, out)
	}
	for _, r := range list.Items {
		codes = append(codes, r.Answer.Code)
	}
	return list.Items, codes
}

// signalsSeries stages a run of the CronJob nightly and the sidecar of a pod of meshed, which were OOMKilled and are gone. leaky grows by
// 25Mi an hour, and slow was throttled for 18 minutes. The pod of blind is not scraped.
// Each hour, brief uses 2 CPUs for 150 seconds, and then 50m for a minute.
func (s *stage) signalsSeries() []past.Series {
	idle := past.Life{Anon: past.Held(300 * mebi), Use: past.Always(0.2)}
	full := past.Held(3072 * mebi)
	// Just after midnight, where top pods begins to read another day.
	killedRun := s.ago(1).Truncate(24 * time.Hour)
	runs := s.schedule("nightly", func(start time.Time) past.Life {
		if start.Equal(killedRun) {
			return past.Life{Start: start, End: start.Add(4 * time.Minute), Reason: prometheus.OOMKilled, ExitCode: 137, Anon: full, Use: idle.Use}
		}
		return past.Life{Start: start, End: start.Add(4 * time.Minute), Reason: "Completed", Anon: idle.Anon, Use: idle.Use}
	})
	runs = append(runs, s.schedule("brief", func(start time.Time) past.Life {
		use := func(at time.Time) float64 {
			return map[bool]float64{true: 2, false: 0.05}[at.Sub(start) <= 150*time.Second]
		}
		return past.Life{Start: start, End: start.Add(211 * time.Second), Reason: "Completed", Anon: idle.Anon, Use: use}
	})...)
	killed := past.Life{Start: s.ago(40), End: s.ago(30), Reason: prometheus.OOMKilled, ExitCode: 137, Anon: full, Use: idle.Use}
	idle.Start = killed.Start
	restarted := idle
	restarted.Start = killed.End
	gone := past.Pod{Namespace: s.namespace, Name: "meshed-5d4f8b7c9-ccccc", UID: "gone", Node: "staged", Began: killed.Start, Gone: s.ago(29), Containers: []past.Container{
		{Name: "app", MemoryLimit: 3072 * mebi, Lives: []past.Life{idle}}, {Name: "proxy", MemoryLimit: 3072 * mebi, Lives: []past.Life{killed, restarted}},
	}}
	leak := past.Life{Use: idle.Use, Anon: func(age time.Duration) float64 { return (900 + 25*age.Hours()) * mebi }}
	stalled := idle
	stall := s.ago(20).Truncate(5 * time.Minute).Add(2 * time.Minute) // it then fills only two of the server's steps of 5 minutes
	stalled.Throttled = func(at time.Time) float64 {
		return map[bool]float64{true: 0.06}[at.After(stall) && at.Before(stall.Add(18*time.Minute))]
	}
	slow := s.deploy("slow", stalled)
	slow.Containers[0].CPULimit = 4
	blind := s.deploy("blind", idle)
	blind.Name = "blind-5d4f8b7c9-ccccc"
	blind.UID = "scraped"
	series := slices.Concat(s.scrape([]past.Pod{gone, s.deploy("meshed", idle, "proxy"), s.deploy("leaky", leak), slow, blind}, stagedHours, nil),
		past.World{Every: 30 * time.Second, Pods: runs, Without: unneeded}.Scrape(s.ago(stagedHours), s.now))
	for _, one := range series {
		if one.Labels["container"] == "proxy" {
			one.Labels["__name__"] = strings.Replace(one.Labels["__name__"], "kube_pod_container_", "kube_pod_init_container_", 1)
		}
	}
	return series
}

func TestCommandsAgree(t *testing.T) {
	s := newStage(t, "signals")
	server := "--prometheus=" + s.startPrometheus(s.signalsSeries()).String()
	rows, said := s.review(t, server)
	out, _, err := s.ask(t, "top", "pods", "--containers", server)
	var top report.Top
	if err != nil || json.Unmarshal(out, &top) != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	kills := map[string]uint64{}
	for _, row := range top.Pods {
		name, _, _ := strings.Cut(row.Name, "-")
		if count := ptr.Deref(row.OOMKills, 0); count > 0 {
			kills[name+"/"+row.Container] += count
		}
	}
	if got := fmt.Sprint(kills); got != "map[meshed/proxy:1 nightly/app:1]" {
		t.Errorf("top pods counts the kills %s", got)
	}
	for _, c := range []struct {
		subject, row string
		reason       report.Reason
		code         report.Code
		editedKind   string
	}{
		{"cronjob/nightly", "nightly/app", prometheus.OOMKilled, report.ContainerMemoryLimitOOM, "CronJob"},
		{"deploy/meshed", "meshed/proxy", prometheus.OOMKilled, report.ContainerMemoryLimitOOM, "Deployment"},
		{"deploy/leaky", "leaky/app", "Growing", report.MemoryGrows, ""},
		{"deploy/blind", "blind/app", "Unconfirmed", report.EvidenceMissing, ""},
	} {
		if memory := rows[c.row].Memory; memory.Reason != c.reason && memory.LimitHit != c.reason {
			t.Errorf("%s: the review has %+v, want %s\n%s", c.row, memory, c.reason, said)
		}
		reports, codes := s.explain(t, c.subject, server)
		i := slices.Index(codes, c.code)
		if i < 0 {
			t.Errorf("%s: explain finds %v, want %s", c.subject, codes, c.code)
		} else if fix := reports[i].Answer.Fix; c.editedKind != "" && (len(fix.Edits) != 1 || fix.Edits[0].Kind != c.editedKind) {
			t.Errorf("%s: the fix does not edit the %s: %+v", c.subject, c.editedKind, fix)
		}
	}
	_, codes := s.explain(t, "deploy/slow", server)
	inLongSteps, _ := s.review(t, server, "--since=14d")
	if hit := inLongSteps["slow/app"].CPU.LimitHit; hit != "Throttled" || !codes[0].Has(report.Throttling) {
		t.Errorf("a short episode of throttling is %q for the review, and %v for explain", hit, codes)
	}
	if cpu := rows["brief/app"].CPU; ptr.Deref(cpu.Used, 0) != 2000 || cpu.To != nil {
		t.Errorf("a CronJob that works for 150 seconds an hour uses %dm: %+v", ptr.Deref(cpu.Used, 0), cpu)
	}
}
