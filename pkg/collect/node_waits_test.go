package collect

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
)

const defaultSample = 5 * time.Second

// The variables of the node script that hold its pause before the sample.
const (
	pauseWithThreads    = "thread_pause"
	pauseWithoutThreads = "min_pause"
)

// The sample is due one interval after the kubelet's counters, and one pause after the first reading of a throttled container's threads.
// It is taken when the longer of these waits ends, and does not wait for the kubelet's summary.
func TestWaitsBeforeTheSampleOverlap(t *testing.T) {
	for _, access := range []Access{AccessNode, AccessExec} {
		for throttledPercent, pause := range map[int]time.Duration{0: 0, 100: threadPause} {
			for age := time.Duration(0); age < defaultSample+time.Second; age += 700 * time.Millisecond {
				want := max(defaultSample-age, pause)
				if got := timeUntilSample(t, access, age, throttledPercent, pauseWithThreads); got != want {
					t.Errorf("access %v, %d%% throttled, counters %s old: sampled after %s, want %s", access, throttledPercent, age, got, want)
				}
			}
		}
	}
}

// The script sleeps for whole seconds, so the sample can be less than one second late.
func TestSampleWithoutThreadsOnlyWaitsForTheInterval(t *testing.T) {
	for _, access := range []Access{AccessNode, AccessExec} {
		for age := time.Duration(0); age < defaultSample+time.Second; age += 700 * time.Millisecond {
			due := max(defaultSample-age, 0)
			if got := timeUntilSample(t, access, age, 100, pauseWithoutThreads); got < due || got >= due+time.Second {
				t.Errorf("access %v, counters %s old: sampled after %s, want %s", access, age, got, due)
			}
		}
	}
}

// timeUntilSample reads a pod whose kubelet has counters of the given age and a slow summary.
func timeUntilSample(t *testing.T, access Access, age time.Duration, throttledPercent int, pauseVariable string) (elapsed time.Duration) {
	t.Helper()
	s := newPodServer(t)
	s.withContainers("app")
	s.kubelet[metricsEndpoint] = countersOfWeb(age, throttledPercent)
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/stats/summary") {
			time.Sleep(defaultSample + time.Second)
		}
		return s.podAnswer(w, r)
	}
	s.atNoon()
	want := web
	want.Access = access
	want.NodePods = NodePods{Sample: defaultSample, AsNeeded: true, RunID: func() string { return "run" }}
	want.NodePods.Namespace = nodepod.DefaultNamespace
	synctest.Test(t, func(t *testing.T) {
		s.unwired()
		start := time.Now()
		elapsed = -1
		s.exec = func(_ context.Context, _ apiclient.ExecTarget, script io.Reader, _, _ io.Writer) error {
			pause, err := pauseOfScript(script, pauseVariable)
			if err == nil && elapsed < 0 {
				elapsed = time.Since(start) + pause
			}
			return err
		}
		snap, _, err := Collect(t.Context(), s.client, want)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := snap.File("nodes/n1/stats-summary.json"); err != nil {
			t.Errorf("the slow summary was lost: %v", err)
		}
	})
	return elapsed
}

func pauseOfScript(script io.Reader, variable string) (time.Duration, error) {
	text, err := io.ReadAll(script)
	if err != nil {
		return 0, err
	}
	seconds := regexp.MustCompile(variable + `=(\d+)`).FindStringSubmatch(string(text))[1]
	return time.ParseDuration(seconds + "s")
}

// countersOfWeb returns a kubelet's metrics at noon, for the pod of withContainers and its first container.
func countersOfWeb(age time.Duration, throttledPercent int) string {
	const pod = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod00000000_1111_2222_3333_444444444444.slice"
	var metrics strings.Builder
	add := func(series, cgroup string, value int, at time.Time) {
		fmt.Fprintf(&metrics, "%s{id=%q} %d %d\n", series, cgroup, value, at.UnixMilli())
	}
	add(kubeletstats.UsageSeconds, "/", 7, noon)
	counted := noon.Add(-age)
	for _, cgroup := range []string{pod, path.Join(pod, "cri-containerd-"+containerID[:63]+"0.scope")} {
		add(kubeletstats.UsageSeconds, cgroup, 7, counted)
		add("container_cpu_cfs_periods_total", cgroup, 100, counted)
		add("container_cpu_cfs_throttled_periods_total", cgroup, throttledPercent, counted)
	}
	return metrics.String()
}
