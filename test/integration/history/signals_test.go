package history

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/past"
)

// borderlinePods stages workloads on both sides of each threshold. An earlier pod of unreported, and one of probed, exited with code 137,
// but only the first had filled its limit. level stays at 93% of its limit, and cached fills it with page cache. grazed is always
// throttled a little, and an earlier pod of starting was throttled for its first four minutes.
func (s *stage) borderlinePods() []past.Pod {
	idle := past.Life{Anon: past.Held(300 * mebi), Use: past.Always(0.2)}
	earlier := func(workload string, lives ...past.Life) past.Pod {
		name := workload + "-7c9f8b5d4-ccccc"
		return past.Pod{Namespace: s.namespace, Name: name, UID: name, Node: "staged", Began: lives[0].Start, Gone: s.ago(29),
			Containers: []past.Container{{Name: "app", MemoryLimit: 3072 * mebi, CPULimit: 4, Lives: lives}}}
	}
	sigkilled := func(mebibytes float64) past.Life {
		return past.Life{Start: s.ago(40), End: s.ago(35), Reason: "Error", ExitCode: 137, Anon: past.Held(mebibytes * mebi), Use: idle.Use}
	}
	restarted := idle
	restarted.Start = s.ago(35)
	started := idle
	started.Start = s.ago(29.5)
	started.Throttled = func(at time.Time) float64 {
		return map[bool]float64{true: 0.9}[at.Sub(started.Start) <= 4*time.Minute]
	}
	grazed := s.deploy("grazed", past.Life{Anon: idle.Anon, Use: idle.Use, Throttled: past.Always(0.02)})
	grazed.Containers[0].CPULimit = 4
	return []past.Pod{
		s.deploy("unreported", idle), earlier("unreported", sigkilled(3070), restarted),
		s.deploy("probed", idle), earlier("probed", sigkilled(300), restarted),
		s.deploy("level", past.Life{Anon: past.Held(2860 * mebi), Use: idle.Use}),
		s.deploy("cached", past.Life{Anon: idle.Anon, Cache: past.Held(2760 * mebi), Use: idle.Use}),
		s.deploy("starting", idle), earlier("starting", started), grazed,
	}
}

func TestSignalsHaveOneThreshold(t *testing.T) {
	s := newStage(t, "borderline")
	server := "--prometheus=" + s.startPrometheus(s.scrape(s.borderlinePods(), stagedHours, nil)).String()
	rows, said := s.review(t, server)
	out, _, err := s.ask(t, "top", "pods", server)
	var top report.Top
	if err != nil || json.Unmarshal(out, &top) != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	signals := map[report.Code]report.Reason{
		report.ContainerMemoryLimitOOM: "OOMKilled", report.MemoryNearLimit: "NearLimit", report.CPUQuotaThrottled: "Throttled", report.CPUQuotaBurstThrottled: "Throttled",
	}
	for name, want := range map[string]report.Reason{"unreported": "OOMKilled", "probed": "", "level": "NearLimit", "cached": "", "grazed": "", "starting": ""} {
		row := rows[name+"/app"]
		if got := row.CPU.LimitHit + row.Memory.LimitHit; got != want || row.CPU.To == nil {
			t.Errorf("%s: the review has %q, want %q and a lower CPU request: %+v\n%s", name, got, want, row, said)
		}
		_, leads := s.explain(t, "deploy/"+name, server)
		var got report.Reason
		for _, code := range leads {
			got += signals[code]
		}
		if got != want {
			t.Errorf("%s: explain finds %v, want %q", name, leads, want)
		}
		hasKill := func(pod report.TopPod) bool {
			return strings.HasPrefix(pod.Name, name+"-") && ptr.Deref(pod.OOMKills, 0) > 0
		}
		if isCounted := slices.ContainsFunc(top.Pods, hasKill); isCounted != (want == "OOMKilled") {
			t.Errorf("%s: top pods counts a kill: %t", name, isCounted)
		}
	}
}
