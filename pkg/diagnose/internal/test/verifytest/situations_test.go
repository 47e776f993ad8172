package verifytest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// situation is a workload of two healthy replicas whose memory limit is raised, unless edit says otherwise.
type situation struct {
	kind workload.Kind
	edit func(r *run, old, latest *template)
	from time.Duration
	// want is the state and the reason. title and command are checked if they are set.
	want, title, command string
	unchanged            bool
	// within bounds the length of the watch.
	within time.Duration
}

func (s situation) check(t *testing.T) {
	t.Helper()
	old := template{applied: -200 * 24 * time.Hour, limit: 256, request: 64, image: "app:1", startup: 2 * tick}
	r := &run{cluster: &cluster{kind: s.kind, replicas: 2, outage: never, eviction: never, templates: []template{old, old}}, options: defaults(), interval: tick}
	r.templates[1].applied = 0
	r.templates[1].limit = 512
	if s.edit != nil {
		s.edit(r, &r.templates[0], &r.templates[1])
	}
	r.start(3*r.templates[0].failsAfter + 10*time.Minute)
	got := r.verify(t, s.from)
	a := got.Answer
	command := ""
	if a.Fix != nil {
		command = a.Fix.Command
	}
	if verdict := a.State + " " + string(a.Reason); verdict != s.want || got.Verification.Unchanged != s.unchanged {
		t.Errorf("%s, unchanged: %t; want %s", verdict, got.Verification.Unchanged, s.want)
	}
	if !strings.Contains(command, s.command) {
		t.Errorf("the command is %s, want %s", command, s.command)
	}
	if s.title != "" && a.Title != s.title {
		t.Errorf("the title is %q, want %q", a.Title, s.title)
	}
	if s.within > 0 && r.took > s.within {
		t.Errorf("it took %s, want at most %s", r.took, s.within)
	}
}

func TestSituations(t *testing.T) {
	const (
		m = time.Minute
		h = time.Hour
	)
	deploy := workload.Deployment
	sts := workload.StatefulSet
	cron := workload.CronJob
	slow := func(r *run, _, latest *template) {
		r.replicas = 20
		r.interval = 3 * tick
		latest.startup = 7 * tick
	}
	logs := func(line string, at time.Duration) func(*run, *template, *template) {
		return func(r *run, _, _ *template) {
			r.log = func(time.Duration) string { return stamp(at) + " " + line + "\n" }
		}
	}
	loweredAfterFix := func(failsAfter time.Duration) func(*run, *template, *template) {
		return func(r *run, old, fixed *template) {
			old.failsAfter = failsAfter
			lowered := *fixed
			lowered.applied = 8 * m
			lowered.limit = 300
			lowered.failsAfter = failsAfter
			r.templates = append(r.templates, lowered)
		}
	}
	heapFull := func(before, now string, oldCrashes bool) func(*run, *template, *template) {
		return func(_ *run, old, latest *template) {
			old.javaOptions = before
			old.failsAfter = tick
			old.crashes = oldCrashes
			latest.javaOptions = now
			latest.limit = old.limit
			latest.failsAfter = tick
			latest.crashes = true
			latest.lastLog = `Exception in thread "main" java.lang.OutOfMemoryError: Java heap space`
		}
	}
	const refused = "1767: Client meter disconnected due to out of memory."
	for name, s := range map[string]situation{
		"a heap cap below the live data": {kind: deploy, edit: heapFull("-Xms384m -Xmx384m", "-Xms160m -Xmx160m", false), want: "worse Restarted",
			command: `"value":"-Xms384m -Xmx384m"}],"name":"app","resources":{"limits":{"memory":"`},
		"a cap on a heap that the image set":     {kind: deploy, edit: heapFull("", "-Xmx160m", false), want: "worse Restarted", command: `"limits":{"memory":"1Gi"}`},
		"a raised heap that is still too small":  {kind: deploy, edit: heapFull("-Xmx64m", "-Xmx160m", true), want: "failing Restarted"},
		"a default heap is raised by too little": {kind: deploy, edit: heapFull("", "-Xmx160m", true), want: "failing Restarted"},
		"a slow, healthy rollout":                {kind: deploy, edit: slow, want: "fixed NoFailure", title: "No failure in 3 min"},
		"a slow StatefulSet":                     {kind: sts, edit: slow, want: "fixed NoFailure"},
		"a slow rollout outlasts its timeout": {kind: deploy, want: "too-early RolloutIncomplete", command: "verify deploy/web -n shop --for 3m", within: 10 * m,
			edit: func(r *run, old, latest *template) { slow(r, old, latest); r.options.RolloutLimit = 0 }},
		"the only pod is replaced by a Pending one": {kind: deploy, want: "too-early RolloutIncomplete", within: 2 * m, edit: func(r *run, _, _ *template) {
			r.replicas = 1
			r.eviction = 4 * tick
			r.full = true
			r.options.For = m
		}},
		"a pod is gone between two readings": {kind: deploy, want: "too-early PodVanished", command: "verify deploy/web", edit: func(r *run, _, _ *template) { r.eviction = 2 * m }},
		"a crash months after a limit was lowered": {kind: deploy, want: "failing Restarted", command: "logs", edit: func(r *run, old, latest *template) {
			old.limit = 1024
			latest.image = "app:2"
			latest.applied = -90 * 24 * h
			r.outage = m
		}},
		"an OOM kill months after a limit was lowered": {kind: deploy, want: "failing OOMKilled", edit: func(_ *run, old, latest *template) {
			old.limit = 1024
			latest.applied = -90 * 24 * h
			latest.failsAfter = 11 * m
		}},
		"a lower limit changes nothing about an older OOM kill": {kind: deploy, from: 5 * m, want: "failing OOMKilled", edit: func(_ *run, old, latest *template) {
			old.limit = 520
			old.failsAfter = 90 * time.Second
			latest.failsAfter = 90 * time.Second
		}},
		"a limit is lowered after a fix":                           {kind: deploy, edit: loweredAfterFix(tick), from: 8 * m, want: "worse OOMKilled", command: "--limits=memory=512Mi"},
		"it is verified when the pods with the fix are gone":       {kind: deploy, edit: loweredAfterFix(tick), from: 12 * m, want: "worse OOMKilled", command: "--limits=memory=512Mi"},
		"the limit of a StatefulSet is lowered after a fix":        {kind: sts, edit: loweredAfterFix(tick), from: 9 * m, want: "worse OOMKilled", command: "--limits=memory=512Mi"},
		"the fix did not last long enough to show that it was one": {kind: deploy, edit: loweredAfterFix(12 * m), from: 9 * m, want: "failing OOMKilled"},
		"an outage after a harmless change": {kind: deploy, want: "failing Restarted", edit: func(r *run, old, latest *template) {
			old.limit = 1024
			latest.image = "app:2"
			r.outage = 2 * m
		}},
		"a lowered limit is restored, and the new image stays": {kind: deploy, want: "worse OOMKilled", command: "set resources deployment/web -c app --limits=memory=1Gi",
			edit: func(_ *run, old, latest *template) {
				old.limit = 1024
				latest.image = "app:2"
				latest.failsAfter = tick
			}},
		"a broken image is rolled back": {kind: deploy, want: "worse Restarted", command: "rollout undo deployment/web --to-revision=1",
			edit: func(_ *run, old, latest *template) {
				old.limit = 512
				latest.image = "app:2"
				latest.failsAfter = tick
				latest.crashes = true
			}},
		"a broken image is restored, and the raised limit stays": {kind: deploy, want: "worse RolloutStuck", command: `[{"image":"app:1","name":"app"}]`,
			edit: func(_ *run, _, latest *template) {
				latest.image = "app:2"
				latest.waiting = "ImagePullBackOff"
			}},
		"the rollback skips a revision that never ran": {kind: deploy, want: "worse RolloutStuck", command: "--to-revision=1", edit: func(r *run, old, latest *template) {
			old.limit = 512
			latest.image = "app:2"
			latest.waiting = "ImagePullBackOff"
			r.templates = append(r.templates, *latest)
			r.templates[2].applied = m
			r.templates[2].image = "app:3"
		}},
		"a full cluster is not the change's fault": {kind: sts, want: "failing RolloutStuck", edit: func(_ *run, _, latest *template) { latest.waiting = "Unschedulable" }},
		"a known failure is outlasted":             {kind: deploy, want: "fixed NoFailure", title: "Fixed", edit: func(_ *run, old, _ *template) { old.failsAfter = 2 * m }},
		"a failure took 2 hours, and only events show it": {kind: deploy, from: 2 * m, want: "too-early TooShort", command: "verify deploy/web -n shop --for 4h",
			edit: func(r *run, old, _ *template) {
				old.failsAfter = 2 * h
				r.options.For = 3 * m
			}},
		"a rollout that changed nothing": {kind: deploy, want: "failing OOMKilled", unchanged: true,
			edit: func(_ *run, old, latest *template) {
				old.failsAfter = m
				latest.failsAfter = m
				latest.limit = 256
			}},
		"an unchanged template passes a full watch": {kind: deploy, want: "fixed NoFailure", unchanged: true,
			edit: func(_ *run, old, latest *template) {
				old.failsAfter = m
				latest.limit = 256
			}},
		"a broker logs that it is out of memory":  {kind: sts, edit: logs(refused, 2*m), want: "failing OutOfMemoryLogged", command: "logs"},
		"it logged that before the watch":         {kind: sts, edit: logs(refused, m), from: 5 * m, want: "fixed NoFailure"},
		"a log shipper repeats the kernel's line": {kind: sts, edit: logs("Out of memory: Killed process 7 (java)", 2*m), want: "fixed NoFailure"},
		"a CronJob has not run yet":               {kind: cron, from: tick, want: "too-early NotRunYet", command: "create job web-1784019610 --from=cronjob/web", edit: func(_ *run, _, latest *template) { latest.applied = tick }},
		"a cured CronJob":                         {kind: cron, want: "fixed Completed", title: "Fixed", within: m, edit: func(_ *run, old, _ *template) { old.failsAfter = tick }},
		"a CronJob fails every other run": {kind: cron, from: 2 * m, want: "failing OOMKilled", unchanged: true, edit: func(r *run, old, latest *template) {
			old.failsAfter = tick
			old.failEvery = 2
			r.options.For = 30 * m
			*latest = *old
		}},
		"a resized pod": {kind: workload.Pod, want: "fixed NoFailure", title: "Fixed", edit: func(r *run, old, _ *template) {
			r.replicas = 1
			old.failsAfter = m
		}},
	} {
		t.Run(name, s.check)
	}
}

func recorded(t *testing.T, file string, kind workload.Kind, name string) report.Report {
	t.Helper()
	s, err := snapshot.Open(filepath.Join("testdata", file+".tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	o := defaults()
	o.Of = workload.Ref{Kind: kind, Namespace: "shop", Name: name}
	r, err := diagnose.Watched(s, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestEachFailureBelongsToItsTemplate(t *testing.T) {
	for _, c := range []struct {
		file       string
		kind       workload.Kind
		name, want string
	}{
		{"cronjob-unchanged", workload.CronJob, "report", "too-early TooFewRuns"},
		{"cronjob-overlap", workload.CronJob, "report", "fixed Completed"},
		{"debugged-pod", workload.Deployment, "web", "failing OOMKilled"},
		{"no-pod-generation", workload.Pod, "web-84bbfd468c-n4k9n", "failing OOMKilled"},
	} {
		if a := recorded(t, c.file, c.kind, c.name).Answer; fmt.Sprint(a.State, " ", a.Reason) != c.want {
			t.Errorf("%s: %s %s, want %s", c.file, a.State, a.Reason, c.want)
		}
	}
}

func TestSettlesOnlyTheChangedContainer(t *testing.T) {
	for file, c := range map[string]struct{ name, container string }{"two-containers": {"journal", "upload"}, "finished-init-container": {"site", "fetch"}} {
		r := recorded(t, file, workload.Deployment, c.name)
		remedies := r.Findings[r.LeadIndex()].Remedies
		if r.Answer.State != report.StateFixed || len(remedies) != 2 || !remedies[0].NoChange || remedies[1].Harm != report.HarmLowersOnShortData {
			t.Fatalf("%s: %s with the remedies %+v", file, r.Answer.State, remedies)
		}
		if patch := string(remedies[1].Edits[0].Patch); strings.Count(patch, `"name"`) != 1 || !strings.Contains(patch, `"name":"`+c.container+`"`) {
			t.Errorf("%s: %s", file, patch)
		}
	}
}

func TestPodPeakIsNoContainerPeak(t *testing.T) {
	all := recorded(t, "finished-init-container", workload.Deployment, "site").Verification.Containers
	if i := slices.IndexFunc(all, func(container report.WatchedContainer) bool { return container.Name == "bucket" }); all[i].PeakBytes != nil {
		t.Errorf("a container that was never sampled has a peak of %d", *all[i].PeakBytes)
	}
}

func TestRaisedLimitWithoutPeakIsNamed(t *testing.T) {
	for file, c := range map[string]struct {
		name     string
		measured bool
	}{"init-container-not-sampled": {"seed", false}, "finished-init-container": {"site", true}} {
		a := recorded(t, file, workload.Deployment, c.name).Answer
		named := slices.ContainsFunc(a.Figures, func(f report.Figure) bool { return f.Name == "sizing" })
		resizes := a.Fix != nil && a.Fix.Withheld != nil && a.Fix.Withheld.Harm == report.HarmLowersOnShortData
		leadsWithChange := a.Fix != nil && !a.Fix.NoChange
		if a.State != report.StateFixed || leadsWithChange || named == c.measured || resizes != c.measured {
			t.Errorf("%s: %s, figures %+v, fix %+v", file, a.State, a.Figures, a.Fix)
		}
	}
}

func TestInterruptedAfterAFullWatch(t *testing.T) {
	if r := recorded(t, "interrupted", workload.Deployment, "catalog"); r.Answer.Reason != "Interrupted" || r.Verification.RemainingSeconds != 0 {
		t.Errorf("%s, %d s remain", r.Answer.Reason, r.Verification.RemainingSeconds)
	}
}
