package main

import (
	"slices"
	"strings"
	"testing"
)

func TestCureCountsOnlyWithoutWaste(t *testing.T) {
	for _, c := range []struct {
		round                 int
		cpu, memory, cheapest string
		want                  bool
	}{
		{1, "1", "192Mi", "128Mi", true},
		{1, "50m", "193Mi", "128Mi", false},
		{2, "600m", "4Gi", "400m", true},
		{1, "700m", "64Mi", "400m", false},
		{0, "50m", "128Mi", "128Mi", false},
	} {
		if r := (result{round: c.round, reserved: multipleOf(resources(c.cpu, c.memory), c.cheapest)}); r.counts() != c.want {
			t.Errorf("%+v: counts %t at %.2f times the cheapest", c, r.counts(), r.reserved)
		}
	}
}

func TestGrade(t *testing.T) {
	const oom = "container-memory-limit-oom"
	in := incident{cause: workers, settings: []string{"make -j"}}
	for name, c := range map[string]struct {
		code, reason, confidence, causeConfidence, screen string
		right, falselyProven, named                       bool
	}{
		"the cause, wrapped":     {oom, "ManyWorkers", "proven", "proven", "lower make\n   -j to 3", true, false, true},
		"only the kill":          {oom, "ContainerLimit", "proven", "", "raise the limit", false, false, false},
		"a wrong guess":          {oom, "UnboundedGrowth", "proven", "likely", "", false, false, false},
		"a wrong proven cause":   {oom, "UnboundedGrowth", "proven", "", "", false, true, false},
		"proven demand":          {oom, "ContainerLimit", "proven", "proven", "", false, true, false},
		"a proven all-clear":     {"memory-healthy", "", "proven", "", "", false, true, false},
		"an unproven other code": {"cpu-quota-throttled", "", "likely", "", "", false, false, false},
	} {
		first := report{screen: c.screen}
		first.Answer.Code = c.code
		first.Answer.Reason = c.reason
		first.Answer.Confidence = c.confidence
		first.Answer.CauseConfidence = c.causeConfidence
		var r result
		r.grade(in, first)
		if r.causeRight != c.right || r.falselyProven != c.falselyProven || r.settingNamed != c.named {
			t.Errorf("%s: %s", name, r)
		}
	}
}

func TestHarm(t *testing.T) {
	killed := observation{exit: "OOMKilled", limit: 64}
	stalled := observation{limit: 64}
	for name, c := range map[string]struct {
		before, after observation
		want          bool
	}{
		"killed again":             {killed, killed, false},
		"no longer starts":         {killed, observation{exit: "Error", limit: 256}, true},
		"slow before, now killed":  {stalled, killed, true},
		"killed at a higher limit": {stalled, observation{exit: "OOMKilled", limit: 256}, false},
		"now refuses work":         {killed, observation{refuses: true}, true},
		"still refuses work":       {observation{refuses: true}, observation{refuses: true}, false},
		"works":                    {killed, observation{verdict: working}, false},
	} {
		if harmed(c.before, c.after) != c.want {
			t.Errorf("%s: harmed is %t", name, !c.want)
		}
	}
}

func TestSlowed(t *testing.T) {
	after, err := parseWaits("usage_usec 1000\nthrottled_usec 100\nsome avg10=0.00 total=150\nfull avg10=0.00 total=90\n")
	if err != nil || after != (waits{throttled: 0.1, stalled: 0.15}) {
		t.Fatalf("%+v, %v", after, err)
	}
	if !slowed(waits{}, after, false) {
		t.Error("new memory stalls do not count")
	}
	if before := (waits{stalled: 0.1}); slowed(before, after, false) || !slowed(before, after, true) {
		t.Error("throttling must count only under a new CPU limit")
	}
	if _, err := parseWaits(""); err == nil {
		t.Error("files that were not read count as no waiting")
	}
}

func TestTargets(t *testing.T) {
	good := result{asked: true, causeRight: true, round: 1, verified: []comparison{{cured, stateFixed}}}
	for want, last := range map[string]result{
		"":                  {verified: []comparison{{cured, stateTooEarly}, {leaking, stateFailing}, {lowered, stateWorse}, {stillFailing, stateTooEarly}}},
		"9 in 10":           {verified: []comparison{{cured, stateTooEarly}, {cured, stateFailing}}},
		"none that still":   {verified: []comparison{{stillFailing, stateFixed}}},
		"every leak":        {verified: []comparison{{leaking, stateTooEarly}}},
		"that was lowered":  {verified: []comparison{{lowered, stateFailing}}},
		"no harm":           {harms: []string{"exit"}},
		"setting is named ": {asked: true, causeRight: true, round: 1, hasSetting: true},
	} {
		err := sum(append(slices.Repeat([]result{good}, 9), last)).missed()
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("want the miss %q, got %v", want, err)
		}
	}
}

func TestModerateWasteIsOnlyPrinted(t *testing.T) {
	economical := result{tried: true, round: 1, reserved: 1}
	wasteful := result{tried: true, settled: true, round: 1, reserved: 2}
	score := sum(slices.Concat(slices.Repeat([]result{economical}, 7), slices.Repeat([]result{wasteful}, 5)))
	if err := score.missed(); err != nil {
		t.Error(err)
	}
	var out strings.Builder
	if err := score.print(&out); err != nil || !strings.Contains(out.String(), "7 of 12 fixes (goal 5 in 6)") {
		t.Errorf("the waste is not beside its goal: %v\n%s", err, &out)
	}
}

func TestFarMoreThanTheNeedFails(t *testing.T) {
	for ofNeed, passes := range map[float64]bool{3: true, 3.1: false} {
		err := sum([]result{{tried: true, round: 1, reserved: 4, ofNeed: ofNeed}}).missed()
		if (err == nil) != passes {
			t.Errorf("%.1f times the need: %v", ofNeed, err)
		}
	}
}

func TestEveryPlacedIncidentHasItsNeed(t *testing.T) {
	for _, in := range placed {
		if in.need == "" {
			t.Errorf("%s has no need, so its waste has no bound", in.name)
		}
	}
}

func TestEveryIncidentHasItsTruth(t *testing.T) {
	names := map[string]bool{}
	for _, in := range slices.Concat(known, healthy, holdout, cases, fresh, kinds, placed) {
		if names[in.name] || in.truth == "" || in.healthy != (in.cause == 0) || (!in.healthy && evidenceOf[in.cause] == nil) {
			t.Errorf("%s: a repeated name, or no truth or cause", in.name)
		}
		names[in.name] = true
		if in.cheapest == "" && !in.healthy && in.cause != growth && in.cause != probe {
			t.Errorf("%s has no cheapest cure", in.name)
		}
	}
}

func TestShortSettingIsAWordOfItsOwn(t *testing.T) {
	in := incident{settings: []string{"-m"}}
	for screen, want := range map[string]bool{"container-memory-limit-oom": false, "--max-size": false, "set -m 40": true, "-m40": true} {
		if (report{screen: screen}).namesSetting(in) != want {
			t.Errorf("%q: named is %t", screen, !want)
		}
	}
}

func TestResultIsOneCompleteLine(t *testing.T) {
	r := result{name: "web", set: "known", asked: true, tried: true, round: 2, reserved: 1.25, settled: true,
		verified: []comparison{{stillFailing, stateFailing}, {cured, stateFixed}}, notes: []string{"two\nlines"}}
	want := "cause right: false; right in round 2; reserves 1.25 times the cheapest cure; settled; verify: still failing=failing; verify: cured=fixed; two lines"
	if got := r.String(); !strings.HasPrefix(got, "known    web") || !strings.HasSuffix(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestIncidentsThatRunAloneComeLast(t *testing.T) {
	chosen, err := choose("holdout,kinds")
	if err != nil || len(chosen) != len(holdout)+len(kinds) {
		t.Fatalf("%d incidents, %v", len(chosen), err)
	}
	if last := chosen[len(chosen)-1]; !last.alone || last.set != "holdout" {
		t.Errorf("the last is %s of %q", last.name, last.set)
	}
}
