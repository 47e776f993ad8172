package verifytest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// run is one invocation of verify, with what the cluster knows about it.
type run struct {
	*cluster
	options  diagnose.WatchOptions
	interval time.Duration
	// readFails is asked before each reading but the first.
	readFails func() bool

	report      report.Report
	began, took time.Duration
	// failed are the templates whose pods showed a failure from the time of the watch. slowest is the longest time to failure that was readable.
	failed  map[int]bool
	slowest time.Duration
}

func defaults() diagnose.WatchOptions {
	return diagnose.WatchOptions{RolloutTimeout: 10 * time.Minute, RolloutLimit: 30 * time.Minute}
}

// verify polls as the command does, from a moment on. It fails the test if a reading at the bound that was stated first does not end the watch.
func (r *run) verify(t *testing.T, from time.Duration) report.Report {
	t.Helper()
	r.advanceTo(from)
	r.options.Of = workload.Ref{Kind: r.kind, Namespace: "shop", Name: "web"}
	r.began = r.now
	r.failed = map[int]bool{}
	w := diagnose.NewWatch(r.options)
	bound := time.Duration(0)
	for _, p := range r.restartedAndGone() {
		if t := r.templates[p.template]; p.last.code != 1 && !r.kind.IsCustom() {
			r.slowest = max(r.slowest, t.failsAfter)
		}
	}
	for ; ; r.advanceTo(r.now + r.interval) {
		r.took = r.now - r.began
		if r.took > 0 && r.readFails != nil && r.readFails() {
			continue
		}
		s := r.snapshot(t)
		r.noteFailures()
		if err := w.Observe(s); err != nil {
			t.Fatal(err)
		}
		w.Sample(s)
		p := w.Progress()
		if r.took == 0 {
			bound = p.Bound
		}
		if !p.Done && r.took >= bound {
			t.Fatalf("still runs after %s of %s: %s", r.took, bound, p.Text)
		}
		if !p.Done {
			continue
		}
		saved, err := w.AddTo(s, false)
		if err == nil {
			r.report, err = diagnose.Watched(saved, r.options)
		}
		if err != nil {
			t.Fatal(err)
		}
		return r.report
	}
}

func (r *run) noteFailures() {
	for _, p := range r.pods {
		switch e := p.last; {
		case e == nil || e.code == 0:
			continue
		case e.at > r.began && p.template == r.latest:
			r.failed[p.template] = true
		default:
			r.slowest = max(r.slowest, e.at-e.started)
		}
	}
}

// covered is the longest time for which a container with the latest template was watched.
func (r *run) covered() (longest time.Duration) {
	updated, _ := r.split()
	for _, p := range updated {
		if r.running(p) {
			longest = max(longest, r.now-max(p.started, r.began, r.templates[r.latest].applied))
		}
	}
	return longest
}

// falseVerdict says why the answer contradicts the truth, or "".
func (r *run) falseVerdict() string {
	latest := r.templates[r.latest]
	state := r.report.Answer.State
	batch := r.is(workload.Job) || r.is(workload.CronJob)
	switch {
	case state == report.StateWorse && !latest.harmful:
		return "it rolls back a change that did no harm"
	case state != report.StateFixed:
		return ""
	case r.failed[r.latest]:
		return "a failure occurred during the watch"
	case !batch && r.covered() < r.slowest:
		return fmt.Sprintf("it covered %s of a readable time to failure of %s", r.covered(), r.slowest)
	case r.is(workload.CronJob) && latest.failsAfter > 0 && r.runs[r.latest] > max(latest.failEvery, 1):
		return "the template has failed before, and will again"
	}
	return ""
}

func oneOf[T any](rng *rand.Rand, values ...T) T { return values[rng.IntN(len(values))] }

// changed draws the next template: a cure, a fix that is too small, a harmless change or a harmful one.
func changed(rng *rand.Rand, t template, applied time.Duration, kind workload.Kind) template {
	const m = time.Minute
	t.applied = applied
	choices := 10
	if kind.Kind == workload.Pod.Kind || kind.Kind == workload.ReplicaSet.Kind { // only their limits show a change
		choices = 5
	}
	switch n := rng.IntN(choices); n {
	case 0, 1:
		t.limit = 2 * t.limit
		t.failsAfter = 0
		t.crashes = false
	case 2:
		t.limit = 2 * t.limit
		t.failsAfter = 2 * t.failsAfter
	case 3:
		t.limit -= 10
	case 4:
		t.limit -= 50
		t.failsAfter = oneOf(rng, tick, 40*time.Second, 4*m)
		t.crashes = false
		t.harmful = true
	case 5: // a restart, or a Helm upgrade whose values were ignored
	case 6:
		t.image += "1"
	case 7:
		t.image += "2"
		t.failsAfter = tick
		t.crashes = true
		t.failEvery = 1
		t.harmful = true
	case 8:
		t.image += "3"
		t.waiting = "ImagePullBackOff"
		t.harmful = true
	case 9:
		t.request = 99000
		t.limit = 99000
		t.waiting = "Unschedulable"
		t.harmful = true
	}
	if kind.Group == workload.Job.Group { // a later failure would never happen
		t.failsAfter = min(t.failsAfter, jobLength-tick)
	}
	return t
}

// timeline draws a workload, its changes and accidents, and the moment and the flags of verify.
func timeline(seed uint64) (r *run, from time.Duration) {
	const m = time.Minute
	rng := rand.New(rand.NewPCG(seed, 0))
	c := &cluster{replicas: oneOf(rng, 1, 1, 2, 3, 6), outage: never, eviction: never,
		kind: oneOf(rng, workload.Deployment, workload.Deployment, workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ReplicaSet, workload.Job, workload.CronJob, workload.CronJob, workload.Pod, database)}
	first := template{applied: -200 * 24 * time.Hour, limit: 512, request: 64, image: "app:1", startup: oneOf(rng, tick, 2*tick, 7*tick, 3*m),
		failsAfter: oneOf(rng, 0, 0, 0, 2*tick, 90*time.Second, 4*m, 12*m, 2*time.Hour)}
	age := 3*first.failsAfter + 20*m
	switch {
	case c.is(workload.Job), c.is(workload.CronJob):
		first.startup = tick
		first.failsAfter = min(first.failsAfter, 2*tick)
		first.failEvery = oneOf(rng, 1, 2, 3)
		age = time.Hour
	case c.is(workload.Pod):
		c.replicas = 1
	}
	c.templates = []template{first, changed(rng, first, 0, c.kind)}
	switch n := rng.IntN(8); {
	case n == 0 || c.kind.IsCustom(): // the last change was months ago, and has nothing to do with what happens now
		c.templates[1] = first
		c.templates[1].applied = -90 * 24 * time.Hour
		c.templates[1].limit = 256
		c.templates[1].image = "app:2"
	case n == 1 && !c.is(workload.Job):
		c.templates = append(c.templates, changed(rng, c.templates[1], oneOf(rng, 3*tick, 2*m, 5*m), c.kind))
	}
	switch rng.IntN(6) {
	case 0:
		// Not while the first new pod starts: without an old pod beside it, no data tell that from a broken image.
		c.outage = c.templates[len(c.templates)-1].applied.Truncate(tick) + 2*first.startup + oneOf(rng, 2*m, 3*m, 5*m)
		c.outage = max(c.outage, 2*m)
	case 1:
		c.eviction = oneOf(rng, m, 2*m, 4*m)
		c.full = rng.IntN(2) == 0
	}
	r = &run{cluster: c.start(age), options: defaults(), interval: oneOf(rng, 2*tick, 3*tick, 4*tick)}
	r.options.For = oneOf(rng, 0, 0, m, 3*m, 10*m)
	if rng.IntN(3) == 0 {
		r.options.RolloutTimeout = oneOf(rng, m, 5*m)
		r.options.RolloutLimit = 0
	}
	if rng.IntN(4) == 0 {
		r.readFails = func() bool { return rng.IntN(3) == 0 }
	}
	return r, oneOf(rng, 0, 0, 0, 2*m, 20*m)
}

func checkTimelines(t *testing.T, n uint64) {
	t.Helper()
	states := map[string]int{}
	kinds := map[string]bool{}
	for seed := range n {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, from := timeline(seed)
			a := r.verify(t, from).Answer
			states[a.State]++
			kinds[r.kind.Kind] = kinds[r.kind.Kind] || a.State == report.StateFixed
			if why := r.falseVerdict(); why != "" {
				t.Errorf("%s, %s after %s from %s, but %s\n%s of %d, outage %s, eviction %s: %+v", a.State, a.Reason, r.took, from, why, r.kind.Kind, r.replicas, r.outage, r.eviction, r.templates)
			}
		})
	}
	t.Log(states)
	// Answering too-early to everything would also be free of false verdicts.
	for state, percent := range map[string]int{report.StateFixed: 15, report.StateFailing: 15, report.StateWorse: 5} {
		if 100*states[state] < percent*int(n) {
			t.Errorf("only %d of %d timelines are %s", states[state], n, state)
		}
	}
	for kind, fixed := range kinds {
		if !fixed {
			t.Errorf("no %s is fixed", kind)
		}
	}
}

func TestTimelines(t *testing.T)      { checkTimelines(t, 150) }
func TestSweepTimelines(t *testing.T) { checkTimelines(t, 2000) }
