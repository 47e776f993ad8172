package worlds

import (
	"flag"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/past"
)

var morning = time.Date(2026, 12, 22, 10, 0, 0, 0, time.UTC)

var count = regexp.MustCompile(`(?:^|terminated )([0-9]+) (?:kills|times)`)

// counted is how often a headline says that something happened.
func counted(f report.Finding) int {
	if m := count.FindStringSubmatch(f.Headline); m != nil {
		n, _ := strconv.Atoi(m[1])
		return n
	}
	return 1
}

var lasted = regexp.MustCompile(`^(?:([0-9]+) d ?)?(?:([0-9]+) h ?)?(?:([0-9]+) min)?`)

func duration(text string) time.Duration {
	m := lasted.FindStringSubmatch(strings.TrimPrefix(text, "throttled for "))
	sum := time.Duration(0)
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute} {
		n, _ := strconv.Atoi(m[i+1])
		sum += time.Duration(n) * unit
	}
	return sum
}

var worlds = flag.Uint64("worlds", 100, "how many random worlds are checked")

// What is said of random pods is true: no kill, end or throttling that was not there, and none left out that was stored.
func TestSweepRandomWorlds(t *testing.T) {
	for seed := range *worlds {
		c := Random(seed, morning)
		r, err := Explain(t.Context(), c.World, c.Since, c.Until, morning)
		if err != nil {
			t.Fatal(err)
		}
		var wrong []string
		if kills := check(c, r, &wrong); len(wrong) > 0 {
			t.Errorf("seed %d, %s\n%d kills said\n  %s", seed, c, kills, strings.Join(wrong, "\n  "))
			for _, f := range r.Findings {
				t.Logf("    %s (%s) %s: %s", f.Code, f.Confidence, f.Subject.Container, f.Summary)
			}
		}
	}
}

func check(c *Case, r report.Report, wrong *[]string) int {
	say := func(parts ...string) { *wrong = append(*wrong, strings.Join(parts, " ")) }
	w := prometheus.NewWindow(c.Until, c.Since)
	killed := func(l past.Life) bool { return l.Reason == "OOMKilled" }
	other := func(l past.Life) bool { return l.Reason != "OOMKilled" }
	kills := 0
	ends := 0
	throttled := time.Duration(0)
	for _, f := range r.Findings {
		if f.Subject.Container != "app" && f.Severity != report.Info {
			say(string(f.Code), "of container", f.Subject.Container)
			continue
		}
		switch f.Code {
		case report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM:
			kills += counted(f)
			if strings.Contains(f.Remedies[0].Summary, "memory leak") && !c.Leaks {
				say("a leak that is none:", f.Remedies[0].Summary)
			}
		case report.ContainerRestarted:
			ends += counted(f)
		case report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled:
			throttled += duration(f.Headline)
		case report.CPUStarvedByWeight, report.EvictedNodePressure:
			say(string(f.Code), "was not there")
		}
	}
	within := func(name string, said int, is func(past.Life) bool) {
		most := len(c.Ends(w.From.Add(-2*w.Step), w.Until, is))
		begin := w.From
		if c.Began.After(begin) { // how often it had ended when it was first seen is not known to be of this time
			begin = c.Began
		}
		least := len(c.Ends(begin.Add(2*w.Step), w.Until.Add(-2*w.Step-5*time.Minute), func(l past.Life) bool { return is(l) && !c.InGap(l.End, 10*time.Minute) }))
		if c.Blind && !c.Began.IsZero() { // a cgroup of seconds is in no scrape
			least = 0
		}
		if said < least || said > most {
			say(strconv.Itoa(said), name+", not", strconv.Itoa(least), "to", strconv.Itoa(most))
		}
	}
	if c.Blind { // then nobody knows why it ended
		size := c.Pods[len(c.Pods)-1].Containers[0].MemoryLimit
		if most := len(c.Ends(w.From.Add(-2*w.Step), w.Until, func(l past.Life) bool { return killed(l) || l.Anon(l.End.Sub(l.Start)) > 0.9*size })); kills > most {
			say(strconv.Itoa(kills), "kills of", strconv.Itoa(most))
		}
		within("ends", kills+ends, func(past.Life) bool { return true })
	} else if !c.Began.IsZero() { // why each ended is not told where several did between two readings
		if most := len(c.Ends(w.From.Add(-2*w.Step), w.Until, killed)); kills > most {
			say(strconv.Itoa(kills), "kills of", strconv.Itoa(most))
		}
		within("ends", kills+ends, func(past.Life) bool { return true })
	} else {
		within("kills", kills, killed)
		within("other ends", ends, other)
	}
	batch := time.Duration(0)
	app := c.Pods[len(c.Pods)-1].Containers[0]
	for _, l := range app.Lives {
		for at := w.From; at.Before(w.Until); at = at.Add(time.Minute) {
			if at.Sub(l.Start) > 5*time.Minute && (l.End.IsZero() || at.Before(l.End)) && !c.InGap(at, 0) && l.Throttled(at) >= 0.05 {
				batch += time.Minute
			}
		}
	}
	if slack := 8*w.Step + batch/10; throttled > batch+slack || throttled < batch-slack-10*time.Minute || (batch == 0 && throttled > 0) {
		say("throttled", throttled.String()+", not", batch.String())
	}
	return kills
}
