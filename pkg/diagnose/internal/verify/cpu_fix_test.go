package verify

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func higherCPURequest(l *Log) {
	l.Previous.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m")}
	l.Workload.Template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m")}
}

func TestSlightGrowthIsANoteOnlyAfterACPUFix(t *testing.T) {
	lateStepFrom := func(base float64) usage {
		return func(seconds float64) float64 { return base + 2*float64(int(seconds)/170) }
	}
	higherLimit := previousLimit(corev1.ResourceCPU, "100m", "500m")
	for name, c := range map[string]struct {
		held  usage
		edits []edit
		want  report.Reason
	}{
		"a higher limit":        {lateStepFrom(4), []edit{sameLimit, higherLimit}, NoFailure},
		"a higher request":      {lateStepFrom(4), []edit{sameLimit, higherCPURequest}, NoFailure},
		"near the memory limit": {lateStepFrom(400), []edit{sameLimit, higherLimit}, StillGrowing},
		"fast growth":           {func(seconds float64) float64 { return 4 + seconds }, []edit{sameLimit, higherLimit}, StillGrowing},
		"more memory too":       {lateStepFrom(4), []edit{higherLimit}, StillGrowing},
		"after an OOM kill":     {lateStepFrom(4), []edit{sameLimit, higherLimit, killedAfter(time.Minute)}, StillGrowing},
		"no CPU fix":            {lateStepFrom(4), []edit{sameLimit, newImage}, StillGrowing},
	} {
		v := judged(raised(3*time.Minute, c.held), append(c.edits, cpuLimit, throttledUntil(0))...)
		if noted := len(v.slightGrowthFigure()) > 0; v.Reason != c.want || noted != (c.want == NoFailure) {
			t.Errorf("%s: got %s, want %s; growth noted: %t", name, v.Reason, c.want, noted)
		}
	}
}

func TestAHigherRequestIsJudgedByTheWait(t *testing.T) {
	for percent, fixed := range map[uint64]bool{5: true, 75: false} {
		waits := eachSample(func(s *Sample, seconds int64) { s.WaitedUsec = uint64(seconds) * percent * 10_000 })
		v := judged(raised(3*time.Minute, flat), sameLimit, higherCPURequest, waits)
		figures := v.waitFigure()
		if len(figures) != 1 || *figures[0].Share != float64(percent)/100 || (v.title() == "Fixed") != fixed {
			t.Errorf("waiting %d%%: the title %q with %+v", percent, v.title(), figures)
		}
	}
}

func TestAShortWaitIsNoFailureIfTheRaisedRequestCoversTheDemand(t *testing.T) {
	starved := check.Finding{Code: report.CPUStarvedByWeight}
	for _, c := range []struct {
		used, waited, raisedRequest float64
		refuted                     bool
	}{
		{0.4, 0.13, 0.61, true},
		{0.42, 0.2, 0.6, true},
		{0.55, 0.45, 0.8, false},
		{0.4, 0.13, 0, false},
		{0.4, 0.13, 0.45, false},
		{0.1, 0.3, 0.61, false},
	} {
		measured := contention{UsedCPUs: c.used, waited: c.waited, hasWaited: true}
		if got := measured.contradicts(starved, c.raisedRequest); got != c.refuted {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestTheFixOfAProbeIsJudgedByRestarts(t *testing.T) {
	longerTimeout := func(l *Log) { l.Workload.Template.Spec.Containers[0].LivenessProbe = &corev1.Probe{TimeoutSeconds: 40} }
	for name, c := range map[string]struct {
		usedMilliCPU uint64
		edits        []edit
		want         report.Reason
	}{
		"bursts":           {150, []edit{longerTimeout}, NoFailure},
		"at its CPU limit": {490, []edit{longerTimeout}, Throttled},
		"another change":   {150, []edit{longerTimeout, newImage}, Throttled},
		"no change":        {150, nil, Throttled},
	} {
		uses := eachSample(func(s *Sample, seconds int64) {
			s.UsageUsec = uint64(seconds) * c.usedMilliCPU * 1000
			s.ThrottledUsec = uint64(seconds) * 200_000
		})
		v := judged(raised(3*time.Minute, flat), append(c.edits, sameLimit, cpuLimit, throttledUntil(180), uses)...)
		if noted := v.toleratedBurstsFigure() != nil; v.Reason != c.want || noted != (c.want == NoFailure) {
			t.Errorf("%s: got %s, want %s; bursts noted: %t", name, v.Reason, c.want, noted)
		}
	}
}
