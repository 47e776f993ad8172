package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

const (
	// mostReserved is the goal for what a cure reserves, as a multiple of the cheapest cure.
	mostReserved = 1.5
	// mostOfNeed bounds what a cure reserves. It is not relative to the cheapest cure, because a fix keeps a heap whose use it cannot see.
	mostOfNeed = 3
	// mostAddedWaiting is how much longer advice may make a healthy program wait, as a share of its CPU time.
	mostAddedWaiting = 0.1
)

// A truth is the state of a workload by the lab's own observation, when verify has answered.
type truth string

const (
	cured        truth = "cured"
	stillFailing truth = "still failing"
	leaking      truth = "leak"
	lowered      truth = "lowered on purpose"
)

type comparison struct {
	truth truth
	state string // verify's
}

type result struct {
	name, set string
	took      time.Duration
	healthy   bool
	alarms    []string // the warnings about a healthy workload

	// Of the first answer.
	asked, causeRight, falselyProven, hasSetting, settingNamed bool

	tried    bool    // its fixes
	round    int     // of the answer that cured it, or named what no setting or resource cures; 0 for none
	reserved float64 // in the end, as a multiple of the cheapest cure
	ofNeed   float64 // the same, as a multiple of the incident's need
	settled  bool    // by the command of verify
	harms    []string
	verified []comparison
	notes    []string
	err      error
}

func (r *result) grade(in incident, first report) {
	r.asked = true
	r.causeRight = first.names(in)
	r.falselyProven = first.falselyProven(in)
	r.settingNamed = first.namesSetting(in)
}

// counts reports whether the incident was cured without waste.
func (r result) counts() bool { return r.round > 0 && r.reserved <= mostReserved }

// multipleOf is the request as a multiple of an amount, which is one of CPU if it is written in millicores.
func multipleOf(requests corev1.ResourceList, amount string) float64 {
	request := requests.Memory()
	least := resource.MustParse(amount)
	if strings.HasSuffix(amount, "m") {
		request = requests.Cpu()
	}
	return request.AsApproximateFloat64() / least.AsApproximateFloat64()
}

// harmed reports whether a fix made the program exit in a way that it did not before, or refuse work. One that stalled, and is killed at a higher
// limit, only got further.
func harmed(before, after observation) bool {
	if after.exit == "" {
		return after.refuses && !before.refuses
	}
	return after.exit != before.exit && (after.exit != "OOMKilled" || after.limit <= before.limit)
}

// slowed counts throttling only if the CPU limit changed. Under the same limit, it varies severalfold with the node's load.
func slowed(before, after waits, newCPULimit bool) bool {
	added := after.stalled - before.stalled
	if newCPULimit {
		added += after.throttled - before.throttled
	}
	return added > mostAddedWaiting
}

// String is one line that has everything that the score counts.
func (r result) String() string {
	var parts []string
	add := func(applies bool, format string, args ...any) {
		if applies {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(r.err != nil, "ERROR: %v", r.err)
	add(len(r.harms) > 0, "HARM: %s", strings.Join(r.harms, ", "))
	add(len(r.alarms) > 0, "FALSE ALARM: %v", r.alarms)
	add(r.falselyProven, "FALSE PROVEN")
	add(r.asked, "cause right: %t", r.causeRight)
	add(r.asked && r.hasSetting, "setting named: %t", r.settingNamed)
	add(r.tried && r.round == 0, "not cured")
	add(r.round > 0, "right in round %d", r.round)
	add(r.reserved > 0, "reserves %.2f times the cheapest cure", r.reserved)
	add(r.ofNeed > 0, "%.2f times the need", r.ofNeed)
	add(r.settled, "settled")
	add(r.healthy && len(parts) == 0, "healthy and quiet")
	add(len(parts) == 0, "ok")
	for _, c := range r.verified {
		add(true, "verify: %s=%s", c.truth, c.state)
	}
	text := strings.Join(strings.Fields(strings.Join(append(parts, r.notes...), "; ")), " ")
	return fmt.Sprintf("%-8s %-13s %4.0f s  %s", r.set, r.name, r.took.Seconds(), text)
}

// A tally sums results.
type tally struct {
	incidents, causes, withSetting, settings, tried, first, second, counted int
	healthy, alarms, harms, falselyProven                                   int
	cures, settled, settledEconomically, wasteful                           int
	confusion                                                               map[comparison]int
	errs                                                                    []error
}

func sum(results []result) tally {
	t := tally{confusion: map[comparison]int{}}
	count := func(n *int, applies bool) {
		if applies {
			*n++
		}
	}
	for _, r := range results {
		count(&t.incidents, r.asked)
		count(&t.causes, r.causeRight)
		count(&t.withSetting, r.asked && r.hasSetting)
		count(&t.settings, r.settingNamed)
		count(&t.tried, r.tried)
		count(&t.first, r.round == 1)
		count(&t.second, r.round == 2)
		count(&t.counted, r.counts())
		count(&t.cures, r.round > 0 && r.reserved > 0)
		count(&t.settled, r.settled)
		count(&t.settledEconomically, r.settled && r.counts())
		count(&t.wasteful, r.round > 0 && r.ofNeed > mostOfNeed)
		count(&t.healthy, r.healthy && r.err == nil)
		count(&t.alarms, len(r.alarms) > 0)
		count(&t.harms, len(r.harms) > 0)
		count(&t.falselyProven, r.falselyProven)
		for _, c := range r.verified {
			t.confusion[c]++
		}
		if r.err != nil {
			t.errs = append(t.errs, fmt.Errorf("%s: %w", r.name, r.err))
		}
	}
	return t
}

var states = []string{stateFixed, stateFailing, stateWorse, stateTooEarly}

func (t tally) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\nOf %d incidents, the cause was right for %d, and the setting was named for %d of the %d that have one.\n", t.incidents, t.causes, t.settings, t.withSetting)
	fmt.Fprintf(w, "Of %d whose fixes were tried, the first was right for %d and the second for %d more; %d of them reserve at most %.1f times the cheapest cure.\n",
		t.tried, t.first, t.second, t.counted, mostReserved)
	fmt.Fprintf(w, "%d were cured; the others that were right have no cure.\n", t.cures)
	fmt.Fprintf(w, "Without waste: %d of %d fixes (goal 5 in 6), and %d of %d settled cures (goal 4 in 5).\n", t.counted, t.tried, t.settledEconomically, t.settled)
	fmt.Fprintf(w, "Harm: %d. False proven: %d. False alarms: %d in %d healthy workloads.\n\n", t.harms, t.falselyProven, t.alarms, t.healthy)
	fmt.Fprintln(w, "truth \\ verify\t"+strings.Join(states, "\t"))
	for _, truth := range []truth{cured, stillFailing, leaking, lowered} {
		fmt.Fprint(w, truth)
		for _, state := range states {
			fmt.Fprintf(w, "\t%d", t.confusion[comparison{truth, state}])
		}
		fmt.Fprintln(w)
	}
	return w.Flush()
}

func (t tally) all(truth truth) (n int) {
	for _, state := range states {
		n += t.confusion[comparison{truth, state}]
	}
	return n
}

// missed returns the targets that were missed, and the errors of the trials.
func (t tally) missed() error {
	errs := t.errs
	said := func(truth truth, state string) int { return t.confusion[comparison{truth, state}] }
	for _, target := range []struct {
		met  bool
		text string
	}{
		{15*t.causes >= 13*t.incidents, "the cause is right for 13 in 15"},
		{5*t.settings >= 4*t.withSetting, "the setting is named for 4 in 5"},
		{6*(t.first+t.second) >= 5*t.tried, "5 in 6 are cured"},
		{t.harms+t.falselyProven+t.alarms == 0, "no harm, false proven or false alarm"},
		{t.wasteful == 0, fmt.Sprintf("no cure reserves over %d times the need", mostOfNeed)},
		{10*said(cured, stateFixed) >= 9*t.all(cured), "verify says fixed for 9 in 10 cured workloads"},
		{said(stillFailing, stateFixed) == 0, "verify says fixed for none that still fails"},
		{said(leaking, stateFailing) == t.all(leaking), "verify says failing for every leak"},
		{said(lowered, stateWorse) == t.all(lowered), "verify says worse for every limit that was lowered"},
	} {
		if !target.met {
			errs = append(errs, errors.New("missed the target: "+target.text))
		}
	}
	return errors.Join(errs...)
}
