package questions

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The recorded pod has a quota of 5 ms in each period, and samples that are 30 s apart.
const (
	cfsPeriod    = 100 * time.Millisecond
	sampleLength = 30 * time.Second
)

// activity is what a container does in one period.
type activity int

const (
	sleeps activity = iota
	wakes           // and stays below its quota
	saturates
)

// kernelModel counts as cpu.stat and cpu.pressure do.
type kernelModel struct {
	counts               bundletest.CPUCounts
	avg10, avg60, avg300 float64
}

func modelOf(load func(time.Duration) activity, until time.Duration) (k kernelModel) {
	for at := time.Duration(0); at < until; at += cfsPeriod {
		waits := 0.0
		switch load(at) {
		case wakes:
			k.counts.Periods++
			k.counts.UsageUsec += 200
		case saturates:
			k.counts = bundletest.Counts(k.counts.Periods+1, k.counts.Throttled+1, k.counts.ThrottledUsec+95_000, k.counts.UsageUsec+5000)
			waits = 95
		}
		for window, average := range map[float64]*float64{10: &k.avg10, 60: &k.avg60, 300: &k.avg300} {
			*average = waits + (*average-waits)*math.Exp(-cfsPeriod.Seconds()/window)
		}
	}
	return k
}

// livedThrough is the recorded pod at an age, after a load.
func livedThrough(t *testing.T, load func(time.Duration) activity, age time.Duration) *bundletest.Bundle {
	b := bundletest.ThrottledPod(t)
	for sample, at := range []time.Duration{age - sampleLength, age} {
		k := modelOf(load, at)
		line := fmt.Sprintf("avg10=%.2f avg60=%.2f avg300=%.2f total=%d", k.avg10, k.avg60, k.avg300, k.counts.ThrottledUsec)
		for _, group := range []string{"app", bundletest.PodGroup} {
			b.SetAt(sample, group, "cpu.stat", k.counts.Keys())
			b.SetAt(sample, group, "cpu.stat.local", map[string]int64{"throttled_usec": k.counts.ThrottledUsec})
			b.PutAt(sample, group, "cpu.pressure", "some "+line+"\nfull "+line)
		}
	}
	b.Status("app").State.Running.StartedAt = metav1.NewTime(lastSample(b).Add(-age))
	return b
}

func lastSample(b *bundletest.Bundle) time.Time { return b.Open().Node(b.Node).Samples()[1].Time }

// every is a load that saturates its quota for a while in each cycle.
func every(cycle, burst time.Duration, between activity) func(time.Duration) activity {
	return func(at time.Duration) activity {
		if at%cycle < burst {
			return saturates
		}
		return between
	}
}

func saysThrottled(a *report.Answer) bool { return a.Code.Has(report.Throttling) }

func cannotTell(a *report.Answer) bool {
	return a.Role == report.RoleUnknown && a.Confidence != report.Proven && a.Fix != nil && a.Fix.Command != ""
}

func TestSweepPeriodicLoadAtEveryPhase(t *testing.T) {
	for _, cycle := range []time.Duration{time.Minute, 3 * time.Minute} {
		for _, between := range []activity{sleeps, wakes} {
			for _, cycles := range []time.Duration{3, 30} {
				for phase := range time.Duration(10) {
					age := cycles*cycle + phase*cycle/10
					a := explainBundle(t, livedThrough(t, every(cycle, cycle/5, between), age)).Answer
					if !saysThrottled(a) && !cannotTell(a) {
						t.Errorf("a burst every %s, activity %d between, at %s: %s: %s", cycle, between, age, a.Code, a.Headline)
					}
				}
			}
		}
	}
}

func TestThrottledStartIsHealthyAfterwards(t *testing.T) {
	const start = 40 * time.Second
	for _, after := range []activity{sleeps, wakes} {
		for phase := range time.Duration(10) {
			age := start + sampleLength + time.Second + phase*phase*10*time.Second
			if a := explainBundle(t, livedThrough(t, every(time.Hour, start, after), age)).Answer; a.Role != report.RoleHealthy && a.Code != report.CPUInitThrottled {
				t.Errorf("activity %d after the start, at %s: %s: %s", after, age, a.Code, a.Headline)
			}
		}
	}
}

func TestThrottlingWithoutPSIIsUndecided(t *testing.T) {
	b := livedThrough(t, every(time.Minute, 20*time.Second, wakes), time.Hour-time.Second)
	b.Drop("app", "cpu.pressure")
	if a := explainBundle(t, b).Answer; !cannotTell(a) || a.Reason != "ThrottlingMayRecur" {
		t.Errorf("%s/%s: %s", a.Code, a.Reason, a.Headline)
	}
}

func TestLongWaitIsNeverHealthy(t *testing.T) {
	for name, edit := range map[string]func(*bundletest.Bundle){"two samples": func(*bundletest.Bundle) {}, "one sample": (*bundletest.Bundle).OneReading} {
		b := livedThrough(t, func(time.Duration) activity { return wakes }, time.Hour)
		b.Put("app", "cpu.pressure", "some avg10=0.00 avg60=40.00 avg300=50.00 total=1800000000\nfull avg10=0.00 avg60=40.00 avg300=50.00 total=1800000000")
		edit(b)
		if a := explainBundle(t, b).Answer; a.Role == report.RoleHealthy {
			t.Errorf("%s: %s: %s", name, a.Code, a.Headline)
		}
	}
}

// The program is throttled for 50 s, exits with 1, and is restarted after 40 s.
func TestCrashLoopAtEveryPhase(t *testing.T) {
	const (
		run      = 50 * time.Second
		cycle    = 90 * time.Second
		restarts = 4
	)
	for phase := range time.Duration(10) {
		since := time.Second + phase*cycle/10
		b := livedThrough(t, every(cycle, run, sleeps), restarts*cycle+since)
		status := b.Status("app")
		started := lastSample(b).Add(-since)
		lastRun := started.Add(-cycle)
		status.RestartCount = restarts
		status.State.Running.StartedAt = metav1.NewTime(started)
		own := modelOf(every(cycle, run, sleeps), since).counts
		b.SetAt(1, "app", "cpu.stat", own.Keys())
		b.SetAt(0, "app", "cpu.stat", modelOf(every(cycle, run, sleeps), since-sampleLength).counts.Keys())
		if since > run {
			lastRun = started
			status.Ready = false
			status.ContainerID = "containerd://" + fmt.Sprintf("%064d", 1)
			status.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: "back-off 40s restarting failed container"}}
		}
		status.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1, StartedAt: metav1.NewTime(lastRun), FinishedAt: metav1.NewTime(lastRun.Add(run))}
		if a := explainBundle(t, b).Answer; !saysThrottled(a) {
			t.Errorf("%s after a restart: %s: %s", since, a.Code, a.Headline)
		}
	}
}

func TestEvictionPassesWhileThePodIsReplacedOnTime(t *testing.T) {
	controller := []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", Controller: new(true)}}
	for name, tc := range map[string]struct {
		owners  []metav1.OwnerReference
		overdue time.Duration
		passes  bool
	}{
		"in its grace period":  {controller, -20 * time.Second, true},
		"overdue":              {controller, 5 * time.Minute, false},
		"without a controller": {nil, -20 * time.Second, false},
	} {
		b := bundletest.ThrottledPod(t)
		deadline := metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-tc.overdue))
		pod := b.Pod()
		pod.OwnerReferences = tc.owners
		pod.DeletionTimestamp = &deadline
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "EvictionByEvictionAPI"})
		found := explainBundle(t, b).Findings
		i := slices.IndexFunc(found, func(f report.Finding) bool { return f.Code == report.PodDisrupted })
		if i < 0 || found[i].Passing != tc.passes || (found[i].Severity == report.Info) != tc.passes {
			t.Errorf("%s: no pod-disrupted with passing %t in %+v", name, tc.passes, found)
		}
	}
}
