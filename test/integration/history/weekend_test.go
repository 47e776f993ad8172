package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

const (
	weekendPool = "weekend"
	stagedLimit = 3072 * mebi
)

var calm = past.Life{Anon: past.Held(800 * mebi), Use: past.Always(0.4), Throttled: past.Always(0.002)}

// killedRuns returns runs that each end at the limit, at so many hours ago, and a last one that goes on.
func (s *stage) killedRuns(limit, start float64, kills ...float64) (lives []past.Life) {
	for _, kill := range kills {
		lives = append(lives, past.Life{Start: s.ago(start), End: s.ago(kill), Reason: prometheus.OOMKilled, ExitCode: 137, Anon: past.Held(0.99 * limit), Use: calm.Use})
		start = kill - 0.01
	}
	last := calm
	last.Start = s.ago(start)
	return append(lives, last)
}

// predecessor returns a pod of a Deployment that is gone.
func (s *stage) predecessor(name string, limit, gone float64, lives ...past.Life) past.Pod {
	return past.Pod{Namespace: s.namespace, Name: name, UID: name, Node: "staged", Began: lives[0].Start, Gone: s.ago(gone),
		Containers: []past.Container{{Name: "app", MemoryLimit: limit, Lives: lives}}}
}

// crashing stages a Deployment whose pod is in back-off after its third OOM kill.
func (s *stage) crashing(name string) past.Pod {
	pod := s.deploy(name, calm)
	lives := s.killedRuns(stagedLimit, stagedHours, 0.7, 0.4, 0.1)
	pod.Containers[0].Lives = append(lives[:3], past.Life{Start: s.now.Add(time.Hour)})
	pods := s.client.CoreV1().Pods(s.namespace)
	object := must[*corev1.Pod](s.t)(pods.Get(s.t.Context(), pod.Name, metav1.GetOptions{}))
	object.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(lives[2].End)}}
	end := &corev1.ContainerStateTerminated{Reason: prometheus.OOMKilled, ExitCode: 137, StartedAt: metav1.NewTime(lives[2].Start), FinishedAt: metav1.NewTime(lives[2].End)}
	object.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", RestartCount: 2, LastTerminationState: corev1.ContainerState{Terminated: end},
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}
	must[*corev1.Pod](s.t)(pods.UpdateStatus(s.t.Context(), object, metav1.UpdateOptions{}))
	return pod
}

// repacked returns Karpenter's counters for 14 nodes that came and went in six hours, in a pool of 40.
func (s *stage) repacked() (all []past.Series) {
	for _, name := range []string{"karpenter_nodeclaims_created_total", prometheus.ClaimsDisrupted, "karpenter_nodepools_usage"} {
		series := past.Series{Labels: map[string]string{"__name__": name, "nodepool": weekendPool, "reason": "underutilized", "resource_type": "nodes"}}
		for at := s.ago(stagedHours); !at.After(s.now); at = at.Add(2 * time.Minute) {
			count := math.Floor(14 * min(max(at.Sub(s.ago(46)).Hours()/6, 0), 1))
			series.Samples = append(series.Samples, past.Sample{At: at, Value: map[bool]float64{true: 40, false: count}[strings.HasSuffix(name, "usage")]})
		}
		all = append(all, series)
	}
	return all
}

// stageWeekend stages the incidents in two namespaces, among 100 healthy pods.
func stageWeekend(shop, data *stage) []past.Series {
	var pods []past.Pod
	shop.cpuLimit = 2
	data.cpuLimit = 2
	for i := range 50 {
		daily := calm
		daily.Anon = func(age time.Duration) float64 {
			return (1200 + 400*math.Sin(2*math.Pi*(age.Hours()+float64(i))/24)) * mebi
		}
		pods = append(pods, shop.deploy(fmt.Sprint("healthy", i), calm), data.deploy(fmt.Sprint("healthy", i), daily))
	}
	throttled := calm
	isBusy := func(at time.Time) bool { return at.After(shop.ago(20)) && !at.After(shop.ago(15)) }
	throttled.Throttled = func(at time.Time) float64 { return map[bool]float64{true: 0.7}[isBusy(at)] }
	throttled.Use = func(at time.Time) float64 { return map[bool]float64{true: 1.98, false: 0.4}[isBusy(at)] }
	leaking := calm
	leaking.Anon = func(age time.Duration) float64 { return (900 + 24*age.Hours()) * mebi }
	evicted := data.predecessor("cache-5d4f8b7c9-ccccc", stagedLimit, 34, past.Life{Start: data.ago(50), Anon: calm.Anon, Use: calm.Use})
	evicted.Evicted = data.ago(35)
	failedRun := data.ago(24).Truncate(time.Hour)
	runs := data.schedule("report", func(start time.Time) past.Life {
		if start.Equal(failedRun) {
			return past.Life{Start: start, End: start.Add(10 * time.Minute), Reason: prometheus.OOMKilled, ExitCode: 137, Anon: past.Held(0.99 * stagedLimit), Use: calm.Use}
		}
		return past.Life{Start: start, End: start.Add(5 * time.Minute), Reason: "Completed", Anon: calm.Anon, Use: calm.Use}
	})
	pods = slices.Concat(pods, runs, []past.Pod{
		shop.crashing("checkout"), data.deploy("indexer", leaking), shop.deploy("api", throttled), data.deploy("cache", calm), evicted,
		shop.deploy("worker", calm), shop.predecessor("worker-5d4f8b7c9-ccccc", stagedLimit, 27, shop.killedRuns(stagedLimit, 50, 31, 30, 29, 28)...),
		shop.predecessor("worker-5d4f8b7c9-ddddd", stagedLimit, 39, shop.killedRuns(stagedLimit, 50, 41, 40)...),
		shop.deploy("raised", calm), shop.predecessor("raised-7c9f8b5d4-ccccc", 1024*mebi, 9, shop.killedRuns(1024*mebi, 50, 11, 10)...),
	})
	return append(shop.scrape(pods, stagedHours, nil), shop.repacked()...)
}

// weekendRow is what a row of the scan must say.
type weekendRow struct {
	subject string
	code    report.Code
	phase   report.Phase
	count   int
}

var weekendRows = []weekendRow{
	{"deployment/checkout", report.ContainerMemoryLimitOOM, report.PhaseNow, 3},
	{"deployment/indexer", report.MemoryGrows, report.PhaseComing, 0},
	{"cronjob/report", report.ContainerMemoryLimitOOM, report.PhaseOver, 1},
	{"deployment/worker", report.ContainerMemoryLimitOOM, report.PhaseOver, 6},
	{"deployment/cache", report.EvictedNodePressure, report.PhaseOver, 1},
	{"deployment/api", report.CPUQuotaThrottled, report.PhaseOver, 0},
	{"nodepool/" + weekendPool, report.NodesReplaced, report.PhaseOver, 14},
	{"deployment/raised", report.ContainerMemoryLimitOOM, report.PhaseOver, 2},
}

func TestWeekend(t *testing.T) {
	shop := newStage(t, "weekend-shop")
	data := newStage(t, "weekend-data")
	data.now = shop.now
	createNodePools(t, weekendPool)
	source := "--prometheus=" + shop.startPrometheus(stageWeekend(shop, data)).String()
	run := func(t *testing.T, args ...string) (out []byte, status int) {
		t.Helper()
		out, said, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), shop.kubeconfig, slices.Concat(args, []string{"--since=3d", source})...)
		if failure, hasFailed := errors.AsType[*exec.ExitError](err); hasFailed {
			t.Logf("%v: %s", args, said)
			return out, failure.ExitCode()
		}
		return out, 0
	}
	scan := func(t *testing.T, args ...string) (rows []report.ScanRow) {
		t.Helper()
		out, _ := run(t, append([]string{"scan", "--access=api", "-o=json"}, args...)...)
		var r report.Report
		if err := json.Unmarshal(out, &r); err != nil || r.Scan == nil || r.Scan.Period == nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return slices.DeleteFunc(r.Scan.Rows, func(row report.ScanRow) bool { // other tests share the cluster
			return len(row.KeptBy) > 0 || !strings.HasPrefix(row.Subject.Namespace+row.Subject.Name, "weekend")
		})
	}
	bundle := filepath.Join(t.TempDir(), "weekend.tar.gz")
	rows := scan(t, "-A", "--save-bundle="+bundle)
	screen, _ := run(t, "scan", "-A", "--access=api")
	t.Logf("\n%s", screen)

	t.Run("rows", func(t *testing.T) {
		if got := summarize(rows); !slices.Equal(got, weekendRows) {
			t.Errorf("got  %v\nwant %v", got, weekendRows)
		}
		for _, row := range rows {
			if isResolved := row.Subject.Name == "raised"; row.Over != isResolved || (row.Severity == report.Info) != (isResolved || row.Subject.Name == weekendPool) {
				t.Errorf("%s: resolved %t, %s", row.Subject.Name, row.Over, row.Severity)
			}
		}
	})
	t.Run("explain agrees", func(t *testing.T) {
		for i, row := range summarize(rows) {
			args := []string{"explain", row.subject, "--access=api", "-o=json"}
			if namespace := rows[i].Subject.Namespace; namespace != "" {
				args = append(args, "-n", namespace)
			}
			out, _ := run(t, args...)
			compareWithExplain(t, rows[i], out)
		}
	})
	t.Run("bundle", func(t *testing.T) {
		first := must[[]byte](t)(json.Marshal(rows))
		again := must[[]byte](t)(json.Marshal(scan(t, "-A", "--from="+bundle)))
		if got := summarize(scan(t, "-A", "--from="+bundle)); !slices.Equal(got, summarize(rows)) || !bytes.Equal(withoutSource(first, bundle), withoutSource(again, bundle)) {
			t.Errorf("the bundle gives other rows:\n%s\n%s", first, again)
		}
	})
	t.Run("selectors", func(t *testing.T) {
		if got := summarize(scan(t, "-n", data.namespace)); !slices.Equal(got, []weekendRow{weekendRows[1], weekendRows[2], weekendRows[4]}) {
			t.Errorf("-n: %v", got)
		}
		if got := summarize(scan(t, "-A", "-l", "app=worker")); !slices.Equal(got, weekendRows[3:4]) {
			t.Errorf("-l: %v", got)
		}
		if got := summarize(scan(t, "-n", shop.namespace, "--until="+shop.ago(14).Format(time.RFC3339))); !slices.Equal(got, []weekendRow{weekendRows[3], weekendRows[5]}) {
			t.Errorf("--until: %v", got)
		}
	})
	t.Run("gate", func(t *testing.T) {
		if _, status := run(t, "scan", "-n", shop.namespace, "--access=api", "deploy/worker", "--fail-on=critical"); status != 2 {
			t.Errorf("past kills give status %d", status)
		}
		if _, status := run(t, "scan", "--from="+bundle, "-n", shop.namespace, "deploy/raised", "--fail-on=warning"); status == 2 {
			t.Error("resolved kills fail the gate")
		}
	})
}

// withoutSource removes the flag that printed commands have for a bundle.
func withoutSource(rows []byte, bundle string) []byte {
	return bytes.ReplaceAll(rows, []byte(" --from "+bundle), nil)
}

func summarize(rows []report.ScanRow) (out []weekendRow) {
	for _, row := range rows {
		summary := weekendRow{subject: strings.ToLower(row.Subject.Kind) + "/" + row.Subject.Name, code: row.Code, phase: row.Phase}
		if row.Episode != nil {
			summary.count = row.Episode.Count
		}
		out = append(out, summary)
	}
	return out
}

// compareWithExplain checks that explain has a row's count in all of its pods, and leads with the row's fix.
func compareWithExplain(t *testing.T, row report.ScanRow, explained []byte) {
	t.Helper()
	var list struct {
		report.Report
		Items []report.Report `json:"items"`
	}
	if err := json.Unmarshal(explained, &list); err != nil || row.Episode == nil {
		t.Errorf("%s: %v, episode %v\n%s", row.Subject.Name, err, row.Episode, explained)
		return
	}
	reports := append(list.Items, list.Report)
	var total report.Episode
	for _, r := range reports {
		for _, f := range r.Findings {
			if f.Code == row.Code && f.Episode != nil {
				total = total.With(*f.Episode)
			}
		}
	}
	if total.Count != row.Episode.Count || math.Abs(float64(total.ThrottledSeconds-row.Episode.ThrottledSeconds)) > 60 {
		t.Errorf("%s: scan has %+v, and explain %+v", row.Subject.Name, row.Episode, total)
	}
	lead := reports[0].Answer
	if row.Code == report.NodesReplaced { // what keeps the nodes can lead
		return
	}
	if lead == nil || lead.Code != row.Code || lead.Action != row.Answer.Action || editsOf(lead) != editsOf(row.Answer) {
		t.Errorf("%s: scan has %+v with %s, and explain %+v with %s", row.Subject.Name, row.Answer, editsOf(row.Answer), lead, editsOf(lead))
	}
}

func editsOf(answer *report.Answer) string {
	if answer == nil || answer.Fix == nil {
		return ""
	}
	edits, _ := json.Marshal(answer.Fix.Edits) // they were decoded from JSON
	return string(edits)
}
