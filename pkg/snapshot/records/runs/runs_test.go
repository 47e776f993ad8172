package runs

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	mi     = 1 << 20
	uid    = "11111111-1111-1111-1111-111111111111"
	podDir = cgroupRoot + "/kubepods/burstable/pod" + uid
)

var (
	id    = strings.Repeat("a", 64)
	start = time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)
)

// sampleOf has a pod, and its container unless that holds nothing.
func sampleOf(at time.Duration, held, podPeak uint64, ooms int) NodeSample {
	files := map[string][]byte{}
	write := func(dir string, current, peak uint64) {
		files[dir+"/memory.current"] = fmt.Appendln(nil, current)
		files[dir+"/memory.peak"] = fmt.Appendln(nil, peak)
		files[dir+"/memory.stat"] = fmt.Appendf(nil, "anon %d\nfile 0\n", current)
		files[dir+"/memory.events"] = fmt.Appendf(nil, "oom %d\n", ooms)
		files[dir+"/memory.max"] = fmt.Appendln(nil, 256*mi)
	}
	write(podDir, held+mi, podPeak)
	if held > 0 {
		write(podDir+"/"+id, held, held)
	}
	return NodeSample{Node: "n", Uptime: time.Hour + at, Pods: []string{uid}, Files: files}
}

func endedAfter(d time.Duration) []corev1.Pod {
	end := &corev1.ContainerStateTerminated{ContainerID: "containerd://" + id, StartedAt: metav1.NewTime(start), FinishedAt: metav1.NewTime(start.Add(d))}
	return []corev1.Pod{{UID: uid, Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: end}}}}}}
}

func TestPeakAfterTheLastSample(t *testing.T) {
	for name, c := range map[string]struct {
		before, after uint64 // the pod's peak in Mi
		ooms          int
		peak          uint64
		exact         bool
	}{
		"the pod's peak rose":       {101, 181, 0, 180, true},
		"it did not rise":           {101, 101, 0, 100, true},
		"an earlier run was higher": {200, 200, 0, 100, false},
		"killed as before":          {257, 257, 1, 256, true},
	} {
		var r Recorder
		r.AddNode(sampleOf(0, 0, 0, 0))
		r.AddNode(sampleOf(time.Second, 100*mi, c.before*mi, 0))
		r.AddNode(sampleOf(2*time.Second, 0, c.after*mi, c.ooms))
		r.Observe(endedAfter(time.Second), start)
		if run := r.Runs()[0]; run.Peak != c.peak*mi || run.Exact != c.exact || !run.FromStart() {
			t.Errorf("%s: %+v", name, run)
		}
	}
}

// However long a run is, its record is bounded and valid, and keeps its highest and its last sample.
func TestLongRuns(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		var r Recorder
		var highest, last uint64
		n := 1 + random.IntN(3000)
		for i := range n {
			last = uint64(1+random.IntN(200_000)) << 10
			highest = max(highest, last)
			r.AddNode(sampleOf(time.Duration(i)*200*time.Millisecond, last, 0, 0))
		}
		r.Observe(endedAfter(time.Hour), start)
		record := Record{Runs: r.Runs()}
		run := record.Runs[0]
		if !slices.ContainsFunc(run.Samples, func(s Sample) bool { return s.Held == highest }) || run.Last().Held != last || run.FromStart() || run.Lasted() != time.Hour {
			t.Errorf("seed %d: %+v", seed, run)
		}
		if parsed, err := Parse(record.JSON()); err != nil || !reflect.DeepEqual(parsed, record) {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for _, run := range []string{`{}`, `{"samples":[{"millis":-1}]}`, `{"samples":[{"millis":1},{"millis":1}]}`, `{"samples":[{"held":18446744073709551615}]}`,
		`{"samples":[{"cpu":{"periods":-1}}]}`, `{"missedMillis":-5,"samples":[{}]}`, `{"samples":[{}],"processes":[{"threads":-1}]}`} {
		if _, err := Parse([]byte(`{"runs":[` + run + `]}`)); err == nil {
			t.Error(run)
		}
	}
}

func TestParseReducesCommandLines(t *testing.T) {
	r, err := Parse([]byte(`{"runs":[{"samples":[{}],"processes":[{"command":"java -Dpassword=x -Xmx1g"}]}]}`))
	if err != nil || *r.Runs[0].Processes[0].Command != "java -Xmx1g" {
		t.Errorf("%v: %s", err, r.JSON())
	}
}
