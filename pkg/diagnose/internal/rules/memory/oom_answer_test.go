package memory

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TestClocks names the date of what is no longer of the last day, once for each day.
func TestClocks(t *testing.T) {
	at := func(text string) time.Time {
		moment, err := time.Parse(time.DateTime, text)
		if err != nil {
			t.Fatal(err)
		}
		return moment
	}
	kills := []time.Time{at("2026-11-29 23:58:00"), at("2026-11-30 06:44:05"), at("2026-11-30 06:44:50"), at("2026-11-30 07:00:00")}
	if got := (&facts.Node{At: at("2026-11-30 07:05:00")}).Clocks(kills[1:]); got != "06:44  07:00 UTC" {
		t.Errorf("on the same day: %q", got)
	}
	for now, want := range map[string]string{
		"2026-11-30 07:05:00": "2026-11-29 23:58  2026-11-30 06:44  07:00 UTC",
		"2026-12-01 07:05:00": "2026-11-29 23:58  2026-11-30 06:44  07:00 UTC",
	} {
		pod := &facts.Pod{Node: &facts.Node{At: at(now)}}
		if got := pod.Clocks(kills); got != want {
			t.Errorf("at %s: %q, want %q", now, got, want)
		}
	}
}

func TestLasted(t *testing.T) {
	for d, want := range map[time.Duration]string{
		6 * time.Second: "6 s", 5*time.Minute + 30*time.Second: "5 min", 65 * time.Minute: "1 h 5 min", 3 * time.Hour: "3 h", 49 * time.Hour: "2 d 1 h",
	} {
		if got := check.Duration(d); got != want {
			t.Errorf("%s: %q, want %q", d, got, want)
		}
	}
}

// Containers that share a limit are each told how often they died, the most often first,
// where the pod's kills
// account for all of their ends; a container that outlived its processes' kills is told once.
func TestKillsAreToldOnce(t *testing.T) {
	headlines := func(b *bundletest.Bundle) string {
		var out []string
		for _, f := range findings(b, false) {
			if f.Code == report.PodMemoryLimitOOM || f.Code == report.ContainerMemoryLimitOOM || f.Code == report.OOMVictimChild {
				out = append(out, f.Headline)
			}
		}
		return strings.Join(out, "; ")
	}
	shared := bundletest.PodLimitPod(t)
	if got := headlines(shared); got != "hit the pod's 160Mi memory limit 15 times; hit the pod's 160Mi memory limit 14 times" {
		t.Error(got)
	}
	shared.Status("a").RestartCount++ // for another reason
	if got := headlines(shared); got != "hit the pod's 160Mi memory limit; hit the pod's 160Mi memory limit" {
		t.Error(got)
	}
	if got := headlines(childPod(t)); got != "lost 2 processes at its 128Mi memory limit; the container keeps running without 2 processes that the kernel killed" {
		t.Error(got)
	}
}
