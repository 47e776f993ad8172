package questions

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	truth "github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/past/worlds"
)

func TestHistoryStandsInForAWatch(t *testing.T) {
	leaking := steady(20)
	throttled := steady(20)
	leaking.Anon = func(age time.Duration) float64 { return (20 + 20*age.Hours()) * mebi }
	throttled.Throttled = truth.Always(0.5)
	for want, life := range map[string]truth.Life{"fixed NoFailure": steady(20), "too-early TooShort": steady(3), "failing MemoryLeak": leaking, "failing Throttled": throttled} {
		pod := web(512*mebi, 1, life)
		pod.Began = life.Start
		s, err := worlds.Snapshot(t.Context(), truth.World{Pods: []truth.Pod{pod}, Every: time.Minute}, pod.Name, 24*time.Hour, morning, morning)
		if err != nil {
			t.Fatal(err)
		}
		r, err := diagnose.Watched(s, diagnose.WatchOptions{Of: workload.Ref{Kind: workload.Pod, Name: pod.Name}, For: 12 * time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Answer.State + " " + string(r.Answer.Reason); got != want {
			t.Errorf("%s, want %s: %+v", got, want, r.Verification)
		}
	}
}

// One moment of a real program can show that it fails, but neither that it works nor that an undo is due.
func TestOneMomentOfRecordedPrograms(t *testing.T) {
	files, _ := filepath.Glob(testdata + "programs/*.tar.gz")
	failing := 0
	for _, file := range files {
		s := bundletest.OpenTestBundle(t, file)
		parts := strings.Split(filepath.Base(file), ".")
		for _, kind := range workload.Kinds() {
			r, err := diagnose.Watched(s, diagnose.WatchOptions{Of: workload.Ref{Kind: kind, Name: parts[0]}, RolloutTimeout: time.Hour})
			switch works := parts[1] == "healthy" || parts[1] == "cured"; {
			case err != nil:
				continue
			case r.Answer.State == report.StateFailing && !works:
				failing++
			case r.Answer.State != report.StateTooEarly:
				t.Errorf("%s: %s, %s", file, r.Answer.State, r.Answer.Reason)
			}
		}
	}
	if failing < 25 {
		t.Errorf("only %d of %d bundles are failing", failing, len(files))
	}
}

// The program served all its work under the raised CPU limit, while other pods filled the node.
func TestBusyNodeDoesNotOverruleAWatch(t *testing.T) {
	s := bundletest.OpenTestBundle(t, filepath.Join(testdata, "watched", "resize.tar.gz"))
	r, err := diagnose.Watched(s, diagnose.WatchOptions{Of: workload.Ref{Kind: workload.Deployment, Name: "resize"}, RolloutTimeout: time.Hour})
	busy := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.NodeCPUBusy })
	if err != nil || r.Answer.State != report.StateFixed || !busy {
		t.Errorf("%s/%s, busy node reported: %t, %v", r.Answer.State, r.Answer.Reason, busy, err)
	}
}
