package questions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	truth "github.com/noderes/kubectl-noderes/test/past"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// counters are 30 seconds of a container with a limit of 50m.
type counters struct {
	// throttled is the share of the periods, used that of the limit.
	throttled, used float64
}

func (c counters) counts() bundletest.CPUCounts {
	return bundletest.Counts(300, int64(300*c.throttled), 0, int64(1_500_000*c.used))
}

// sources explain a pod from one source each.
var sources = map[string]func(*testing.T, counters) report.Report{
	"two samples": func(t *testing.T, c counters) report.Report { return explainBundle(t, sampled(t, c)) },
	"one sample": func(t *testing.T, c counters) report.Report {
		b := sampled(t, c)
		b.OneReading()
		return explainBundle(t, b)
	},
	"kubelet counters": func(t *testing.T, c counters) report.Report {
		b := bundletest.ThrottledPod(t)
		text := ""
		for series, value := range map[string]float64{kubeletstats.Periods: 300, kubeletstats.ThrottledPeriods: 300 * c.throttled, kubeletstats.UsageSeconds: 1.5 * c.used} {
			text += fmt.Sprintf("%s{container=\"app\",id=%q} %g 1796022413135\n", series, "/"+strings.TrimPrefix(b.Dir("app"), "/"), value)
		}
		b.Files["nodes/"+b.Node+"/"+facts.CadvisorFile] = text
		return explainBundle(t, withoutCgroups(b))
	},
	"history": func(t *testing.T, c counters) report.Report {
		life := truth.Life{Start: ago(60), Anon: truth.Held(100 * mebi), Use: truth.Always(0.05 * c.used), Throttled: truth.Always(c.throttled)}
		return explainPast(t, truth.World{Pods: []truth.Pod{web(512*mebi, 0.05, life)}}, 2*time.Hour, morning)
	},
}

func sampled(t *testing.T, c counters) *bundletest.Bundle {
	b := bundletest.ThrottledPod(t)
	for _, group := range []string{"app", bundletest.PodGroup} {
		b.CPU(group, bundletest.CPUCounts{}, c.counts())
	}
	b.SetLocalThrottling("app", 0)
	b.Drop("app", "cpu.pressure")
	return b
}

func withoutCgroups(b *bundletest.Bundle) *bundletest.Bundle {
	b.ForgetTree()
	b.Forget(b.Root("sys/fs/cgroup"))
	return b
}

func explainBundle(t *testing.T, b *bundletest.Bundle) report.Report {
	t.Helper()
	r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// throttlingIn is the finding about the container's own limit; it has no code if there is none.
func throttlingIn(r report.Report) report.Finding {
	for _, f := range r.Findings {
		if f.Code == report.CPUQuotaThrottled || f.Code == report.CPUQuotaBurstThrottled {
			return f
		}
	}
	return report.Finding{}
}

func raisesToOneCPU(f report.Finding) bool {
	return len(f.Remedies) > 0 && bundletest.HasChange(bundletest.Changes(f.Remedies[0].Steps.Edits()), "limits.cpu=1")
}

func TestSameCountersFromEverySource(t *testing.T) {
	const (
		sustained  = check.ReasonSustainedThrottling
		occasional = check.ReasonOccasionalThrottling
	)
	for _, tc := range []struct {
		counters
		code   report.Code
		reason report.Reason
	}{
		{counters{1, 1}, report.CPUQuotaThrottled, sustained},
		{counters{0.3, 0.97}, report.CPUQuotaThrottled, sustained},
		{counters{0.98, 0.5}, report.CPUQuotaThrottled, sustained},
		{counters{0.6, 0.9}, report.CPUQuotaBurstThrottled, sustained},
		{counters{0.1, 0.3}, report.CPUQuotaBurstThrottled, occasional},
		{counters{0, 0.3}, "", ""},
	} {
		for name, explain := range sources {
			t.Run(fmt.Sprint(name, tc.counters), func(t *testing.T) {
				f := throttlingIn(explain(t, tc.counters))
				if f.Code != tc.code || f.Reason != tc.reason {
					t.Fatalf("%q/%q, want %q/%q", f.Code, f.Reason, tc.code, tc.reason)
				}
				if f.Code == "" {
					return
				}
				if !raisesToOneCPU(f) || f.Harm <= 0 || f.CauseConfidence == "" || (f.Confidence == report.Proven) != (name == "two samples") {
					t.Errorf("%s, cause %q, harm %g, remedies %+v", f.Confidence, f.CauseConfidence, f.Harm, f.Remedies)
				}
			})
		}
	}
}

// The Metrics API has no counters: it shows steady demand, but neither bursts nor an all-clear.
func TestThrottlingByUsageAlone(t *testing.T) {
	for usage, want := range map[string]report.Code{"50m": report.CPUQuotaThrottled, "45m": "", "100m": ""} {
		b := withoutCgroups(bundletest.ThrottledPod(t))
		b.Forget("nodes/" + b.Node + "/stats-summary.json")
		b.Forget("nodes/" + b.Node + "/" + facts.CadvisorFile)
		b.Files[facts.PodMetricsFile] = fmt.Sprintf(`{"apiVersion":"metrics.k8s.io/v1beta1","kind":"PodMetricsList","items":[{"metadata":{"namespace":%q,"name":%q},"containers":[{"name":"app","usage":{"cpu":%q}}]}]}`,
			b.Pod().Namespace, b.Pod().Name, usage)
		r := explainBundle(t, b)
		cleared := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.CPUNotThrottled })
		if f := throttlingIn(r); f.Code != want || cleared || (want != "" && (f.Confidence != report.Likely || !raisesToOneCPU(f))) {
			t.Errorf("%s: %q %s, want %q; cleared: %t", usage, f.Code, f.Confidence, want, cleared)
		}
	}
}

// A quiet container is proven quiet only while every counter of its own and its pod's quota was read twice.
func TestMissingCountersProveNoAllClear(t *testing.T) {
	proven := func(b *bundletest.Bundle) bool {
		return slices.ContainsFunc(explainBundle(t, b).Findings, func(f report.Finding) bool {
			return (f.Code == report.CPUNotThrottled || f.Code == report.CPUThrottleHistoryOnly) && f.Confidence == report.Proven
		})
	}
	for _, earlier := range []bundletest.CPUCounts{{}, bundletest.Counts(400, 300, 28_000_000, 2_000_000)} {
		quiet := func() *bundletest.Bundle {
			b := sampled(t, counters{0, 0.3})
			b.CPU("app", earlier, counters{0, 0.3}.counts())
			return b
		}
		if !proven(quiet()) {
			t.Fatal("not proven with all files")
		}
		for _, group := range []string{"app", bundletest.PodGroup} {
			for _, samples := range [][]int{{0}, {1}, {0, 1}} {
				b := quiet()
				for _, k := range samples {
					delete(b.Files, b.File(k, b.Dir(group), "cpu.stat"))
				}
				if proven(b) {
					t.Errorf("proven without cpu.stat of %s in samples %v, after %+v", group, samples, earlier)
				}
			}
		}
	}
}
