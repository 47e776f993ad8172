package scaledowntest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// cronSchedule is a CronJob that puts a pod on every node. The pods of its last kept runs exist, and events record the others.
type cronSchedule struct {
	period, runTime, sinceStart time.Duration
	runs, kept                  int
}

func (s cronSchedule) addTo(w *world, edits ...func(*corev1.Pod)) *world {
	for i, node := range w.Nodes {
		for run := range s.runs {
			ago := s.sinceStart + time.Duration(run)*s.period
			job := fmt.Sprint("poll-", 29400000-run)
			name := job + "-bbbb" + string("bcd"[i])
			if run >= s.kept {
				w.event("Pod", name, "Scheduled", "Successfully assigned shop/"+name+" to "+node.Name, ago)
				w.Events[len(w.Events)-1].InvolvedObject.Namespace = "shop"
				continue
			}
			own := []func(*corev1.Pod){cpus("10m"), owned("batch/v1", "Job"), bound(ago), func(pod *corev1.Pod) { pod.OwnerReferences[0].Name = job }}
			if ago >= s.runTime {
				own = append(own, ended(ago-s.runTime))
			}
			w.pod(node.Name, name, append(own, edits...)...)
		}
		last := s.sinceStart
		if last >= s.runTime {
			last -= s.runTime
		}
		recorded(last)(nil, &w.Claims[i])
	}
	return w
}

// At any moment of a CronJob's period, and however many of its pods were deleted, no node is forecast to go, and the fix frees two.
func TestRestartingTimerIsALastingBlocker(t *testing.T) {
	for seed := range uint64(24) {
		random := rand.New(rand.NewPCG(seed, 113))
		period := minutes(1 + random.IntN(10))
		schedule := cronSchedule{period: period, runTime: 10 * time.Second, sinceStart: time.Duration(random.IntN(int(period.Seconds()))) * time.Second, runs: 3, kept: random.IntN(4)}
		if schedule.kept < 2 { // no pod shows how long a run takes until the latest has ended
			schedule.sinceStart = max(schedule.sinceStart, schedule.runTime)
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := schedule.addTo(threeThinNodes().edit(after(period * time.Duration(1+random.IntN(5)))))
			r := w.explainPool(t)
			if r.Answer.Reason != scaledown.ReasonTimerRestarts || r.Findings[r.LeadIndex()].Key != "CronJob shop/poll" || len(r.Pool.Forecast) > 0 || len(fixCheck(r).Frees) != 2 {
				t.Fatalf("%+v: %+v, check %+v", schedule, r.Answer, fixCheck(r))
			}
			fixed := must[*scaledown.Cluster](t)(w.read(t).Cluster.After(r.Answer.Fix.Edits))
			if timer := fixed.Karpenter.Pools["a"].Disruption().ConsolidateAfter.Duration; timer+passing.DisruptionPass > period-schedule.runTime {
				t.Errorf("%+v: %s leaves no room for a pass", schedule, timer)
			}
			checkPrintedVerify(t, w, r.Answer.Fix)
		})
	}
}

func TestTimersBesideACronJob(t *testing.T) {
	everyMinute := cronSchedule{period: time.Minute, runTime: 10 * time.Second, sinceStart: 45 * time.Second, runs: 3, kept: 3}
	suspended := everyMinute
	suspended.sinceStart = minutes(4)
	once := everyMinute
	once.runs = 1
	halfTheTime := everyMinute
	halfTheTime.runTime = 30 * time.Second
	pool := func(timer time.Duration) *world { return threeThinNodes().edit(after(timer)) }
	for name, c := range map[string]struct {
		world    *world
		restarts bool
		advised  string
	}{
		"it elapses too late for a pass": {everyMinute.addTo(pool(30 * time.Second)), true, "10s"},
		"it leaves room":                 {everyMinute.addTo(pool(10 * time.Second)), false, ""},
		"it replaces Never":              {everyMinute.addTo(threeThinNodes().edit(never)), false, "10s"},
		"the runs have stopped":          {suspended.addTo(pool(time.Hour)), false, ""},
		"one run":                        {once.addTo(pool(time.Hour)), false, ""},
		"no value is short enough":       {halfTheTime.addTo(pool(time.Minute)), true, ""},
		"each run would launch a node":   {everyMinute.addTo(pool(time.Minute), cpus("3500m")), true, ""},
	} {
		answer := c.world.explainPool(t).Answer
		var patched karpenter.NodePool
		advised := ""
		if answer.Fix != nil && len(answer.Fix.Edits) > 0 && json.Unmarshal(answer.Fix.Edits[0].Patch, &patched) == nil {
			advised = patched.Disruption().ConsolidateAfter.Text
		}
		if (answer.Reason == scaledown.ReasonTimerRestarts) != c.restarts || advised != c.advised {
			t.Errorf("%s: %s (%s) advises %q", name, answer.Code, answer.Reason, advised)
		}
	}
}

// Since 1.14, such a node takes no pods either, so it also keeps a quiet neighbor.
func TestRestartingTimerOfADestination(t *testing.T) {
	schedule := cronSchedule{period: time.Minute, runTime: 10 * time.Second, sinceStart: 20 * time.Second, runs: 3, kept: 3}
	w := schedule.addTo(newWorld().pool("a", after(time.Minute)).node("a", "busy").pod("busy", "web-0", cpus("2"))).node("a", "quiet").pod("quiet", "web-1")
	if r := w.explain(t, "quiet"); r.Answer.Code != report.DestinationConsolidateAfter || !slices.Equal(fixCheck(r).Frees, []string{"quiet"}) {
		t.Errorf("the quiet node: %+v, check %+v", r.Answer, fixCheck(r))
	}
	r := w.explainPool(t)
	if len(fixCheck(r).Frees) != 1 {
		t.Fatalf("the pool: %+v, check %+v", r.Answer, fixCheck(r))
	}
	checkPrintedVerify(t, w, r.Answer.Fix)
}
