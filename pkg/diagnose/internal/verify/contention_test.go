package verify

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestReplacementOfTheDebugPodIsNotJudged(t *testing.T) {
	for at := int64(70); at <= 120; at += 10 {
		for serial, want := range []string{report.StateFailing, report.StateFixed} {
			l := raised(2*time.Minute, flat)
			throttledUntil(0)(l)
			eachSample(func(s *Sample, seconds int64) {
				if seconds >= at {
					s.Throttled = 80
					s.DebugPod = serial
				}
			})(l)
			if v := l.Judge(); v.State != want {
				t.Errorf("throttled before %d s, with debug pod %d: %s", at, serial, v.State)
			}
		}
	}
}

func TestThrottlingOfThePodCounts(t *testing.T) {
	l := raised(2*time.Minute, flat)
	throttledUntil(0)(l)
	eachSample(func(s *Sample, seconds int64) {
		s.OfPod = new(*s)
		s.OfPod.Throttled = 5 * seconds
	})(l)
	if v := l.Judge(); v.Reason != Throttled || v.contention.Ratio != 0.5 {
		t.Errorf("%s, throttled in %g", v.Reason, v.contention.Ratio)
	}
}

func TestSamplesDecideOnCPUFindings(t *testing.T) {
	waits := func(percent uint64) edit {
		return eachSample(func(s *Sample, seconds int64) { s.WaitedUsec = uint64(seconds) * percent * 10_000 })
	}
	for name, c := range map[string]struct {
		samples edit
		code    report.Code
		cause   report.Confidence
		remain  int
	}{
		"not throttled in the watch": {throttledUntil(0), report.CPUQuotaThrottled, report.Proven, 0},
		"periods not sampled":        {waits(1), report.CPUQuotaThrottled, report.Proven, 1},
		"no waiting in the watch":    {waits(1), report.CPUStarvedByWeight, report.Proven, 0},
		"waiting in the watch":       {waits(60), report.CPUStarvedByWeight, report.Possible, 1},
		"no pressure, and no rival":  {waits(0), report.CPUStarvedByWeight, report.Possible, 0},
		"no pressure, but a rival":   {waits(0), report.CPUStarvedByWeight, report.Likely, 1},
		"a kill":                     {waits(1), report.OOMVictimChild, report.Proven, 1},
	} {
		l := raised(2*time.Minute, flat)
		c.samples(l)
		v := l.Judge()
		f := check.NewFinding(c.code, report.Proven, report.Subject{Container: "app"}, "")
		f.CapCause(c.cause)
		pod := &facts.Pod{Object: &corev1.Pod{Name: "web-new"}}
		if got := v.DropUnsampledCPUProblems(pod, []check.Finding{f}); len(got) != c.remain {
			t.Errorf("%s: %d findings remain", name, len(got))
		}
	}
}

func TestWatchIsCompleteOnlyWithCountersUntilItsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		change edit
		want   bool
	}{
		"all samples":       {cpuLimit, true},
		"samples end early": {func(l *Log) { l.Now = l.Now.Add(2 * time.Minute) }, false},
		"no counters":       {byMetricsAPI, false},
	} {
		l := raised(3*time.Minute, flat)
		c.change(l)
		if v := l.Judge(); v.State != report.StateFixed || v.IsComplete() != c.want {
			t.Errorf("%s: %s, complete: %t", name, v.State, v.IsComplete())
		}
	}
}
