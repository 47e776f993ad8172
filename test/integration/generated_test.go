package main

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

var (
	generatedWorkloads = flag.Int("workloads", 300, "how many workloads TestGeneratedFixes generates")
	generatedSeed      = flag.Uint64("seed", 1, "the seed of those workloads")
)

// shownFix is what the screen promises.
type shownFix struct {
	printedFix
	Changes []struct {
		Object                     struct{ Kind string }
		Container, Field, Old, New string
	}
}

// TestGeneratedFixes pastes the fix of each generated workload, and then its undo. The API server's dry run of the next pod is the judge
// of what it changes, and the real controllers of what it sets off.
func TestGeneratedFixes(t *testing.T) {
	t.Run("changes", generatedChanges)
	t.Run("outcomes", generatedOutcomes)
}

func generatedChanges(t *testing.T) {
	g := startGuarded(t)
	flags := []string{"--access=api", "--sample=0", "--timeout=2m", "-o", "json"}
	if help, _, _ := g.noderes(t, "", "options"); bytes.Contains(help, []byte("--check")) { // an earlier release can be scored too
		flags = append(flags, "--check=server")
	}
	var mu sync.Mutex
	outcomes := map[string]int{}
	sequences := map[int]int{}
	t.Run("workload", func(t *testing.T) {
		for i := range *generatedWorkloads {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				generated := generate(*generatedSeed, i)
				outcome := "wrong"
				sequential := 0
				defer func() {
					mu.Lock()
					defer mu.Unlock()
					if t.Failed() {
						outcome = "wrong"
					}
					outcomes[outcome]++
					outcomes[outcome+" "+generated.problem]++
					sequences[sequential]++
				}()
				outcome, sequential = g.paste(t, generated, flags, i%5 == 0)
			})
		}
	})
	delete(sequences, 0)
	t.Logf("outcomes: %v; accepted fixes by the sequential requests of their check: %v", outcomes, sequences)
	if outcomes["pasted"] < *generatedWorkloads/2 {
		t.Error("too few workloads got a command")
	}
	for requests, checks := range sequences {
		if requests > 2 {
			t.Errorf("%d checks took %d sequential requests", checks, requests)
		}
	}
}

// paste returns whether there was a command, and the sequential requests of the check if it accepted the first fix. Only a
// thorough run counts these, and compares the answer with that from its bundle.
func (g *guarded) paste(t *testing.T, generated *generated, flags []string, thorough bool) (outcome string, sequential int) {
	ctx := t.Context()
	g.create(t, generated)
	t.Log(generated)
	before, err := g.nextPod(ctx, generated, "")
	noError(t, err)
	generated.podCharge = generated.charged(before)
	var running int64 // MiB
	if generated.kind != "CronJob" || generated.problem == "cpu" {
		running = generated.podCharge
	}
	g.chargeQuota(t, generated, running)

	proxy := g.record(t, thorough, func() string { return g.cadvisor(ctx, generated) })
	bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
	ask := slices.Concat([]string{"explain", "pod", generated.failed, "-n", generated.namespace}, flags, g.restrict(t, generated))
	out, errs, err := g.noderes(t, proxy.kubeconfig, append(slices.Clip(ask), "--save-bundle", bundle)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	if thorough {
		if again, _, _ := g.noderes(t, "", append(ask, "--from", bundle)...); !bytes.Equal(out, again) {
			t.Errorf("live:\n%s\nfrom its bundle:\n%s", out, again)
		}
	}
	writes, dryRuns, sequential := proxy.summary()
	const (
		first  = 3 // the control, the new pod and the command
		search = 8 // for the fix, and perhaps the next one
	)
	if len(writes) > 0 || dryRuns > 2*(first+search) {
		t.Errorf("%d dry runs, and these requests without dryRun=All: %v", dryRuns, writes)
	}
	if dryRuns > first || !thorough {
		sequential = 0
	}
	fix := mustJSON[struct{ Answer struct{ Fix shownFix } }](t, out).Answer.Fix
	t.Logf("%s\n%s", fix.Summary, fix.Command)
	if fix.Command == "" || len(fix.Edits) == 0 {
		if generated.unhindered() {
			t.Error("no command")
		}
		return "no command", sequential
	}

	if generated.unhindered() && strings.Contains(fix.Command, "resourcequota") {
		t.Error("the fix raises a quota that a higher limit does not need")
	}
	g.shell.must(t, fix.Command)
	if generated.kind != "Deployment" || generated.recreate {
		running = 0 // the old pod goes first
	}
	g.chargeQuota(t, generated, running)
	copied := ""
	for _, e := range fix.Edits {
		if e.Type == "create" {
			copied = e.Name
		}
	}
	after, err := g.nextPod(ctx, generated, copied)
	if err != nil {
		t.Fatalf("the new pod is rejected: %v", err)
	}
	generated.compare(t, fix, fieldsOfPod(before), fieldsOfPod(after))
	generated.wantAllRaised(t, out, before, after)

	if fix.Undo.Command == "" {
		if fix.Undo.Irreversible == "" && !maps.Equal(fieldsOfPod(before), fieldsOfPod(after)) {
			t.Error("no undo")
		}
		return "pasted", sequential
	}
	g.shell.must(t, fix.Undo.Command)
	g.chargeQuota(t, generated, 0)
	restored, err := g.nextPod(ctx, generated, "")
	noError(t, err)
	got := fieldsOfPod(restored)
	want := fieldsOfPod(before)
	if !maps.Equal(got, want) {
		t.Errorf("after the undo %v, want %v", got, want)
	}
	return "pasted", sequential
}

// unhindered reports whether nothing keeps the workload from getting a higher memory limit.
func (g *generated) unhindered() bool {
	return g.admission == "" && g.limitRange != "max" && !g.quota && g.drift == "" && g.problem == "memory"
}

// wantAllRaised expects a higher limit in each container that the report names as killed. A heap that was too large may shrink instead.
func (g *generated) wantAllRaised(t *testing.T, report []byte, before, after *corev1.Pod) {
	t.Helper()
	type finding struct {
		Code    string
		Subject struct{ Container string }
	}
	findings := mustJSON[struct{ Findings []finding }](t, report).Findings
	killed := 0
	for i, container := range before.Spec.Containers {
		if !slices.ContainsFunc(findings, func(f finding) bool { return f.Subject.Container == container.Name && strings.Contains(f.Code, "oom") }) {
			continue
		}
		killed++
		old := container.Resources.Limits.Memory()
		limit := after.Spec.Containers[i].Resources.Limits.Memory()
		if hasOtherFix := i == 0 && g.problem != "memory"; limit.Cmp(*old) <= 0 && !hasOtherFix {
			t.Errorf("killed container %s has a limit of %s after the paste, want more than %s", container.Name, limit, old)
		}
	}
	if g.problem == "memory" && killed != 1+len(g.others) {
		t.Errorf("the report names %d killed containers, want %d", killed, 1+len(g.others))
	}
}

// compare expects that the pods differ exactly by Changes.
func (g *generated) compare(t *testing.T, fix shownFix, before, after map[string]string) {
	t.Helper()
	shown := map[string]bool{}
	for _, c := range fix.Changes {
		field := cmp.Or(c.Container, "app") + " " + strings.TrimPrefix(c.Field, "args ")
		ofPod := slices.Contains([]string{"", g.kind}, c.Object.Kind) && c.Field != "name" && c.Field != "nodeName"
		if byHand := c.Object.Kind == "" && after[field] == ""; !ofPod || byHand {
			continue
		}
		shown[field] = true
		if old, _, _ := strings.Cut(c.Old, " ("); !sameValue(old, before[field]) || !sameValue(c.New, after[field]) {
			t.Errorf("%s: shown %s → %s, real %s → %s", field, c.Old, c.New, before[field], after[field])
		}
	}
	all := maps.Clone(before)
	maps.Copy(all, after)
	for field := range all {
		if before[field] == after[field] {
			continue
		}
		if !shown[field] {
			t.Errorf("%s: hidden change %s → %s", field, before[field], after[field])
		}
		if g.drift == "corrected" && strings.HasPrefix(field, "app ") { // other killed containers still need their fix
			t.Errorf("%s: the fix overrides a correction: %s → %s", field, before[field], after[field])
		}
	}
	if maps.Equal(before, after) && g.drift != "corrected" && g.problem != "configmap" {
		t.Error("the command changes nothing in the pod")
	}
}

func sameValue(shown, actual string) bool {
	quantity, errA := resource.ParseQuantity(shown)
	actualQuantity, errB := resource.ParseQuantity(actual)
	return shown == cmp.Or(actual, "<none>") || (errA == nil && errB == nil && quantity.Equal(actualQuantity))
}

// fieldsOfPod names the fields of the containers as Changes does.
func fieldsOfPod(pod *corev1.Pod) map[string]string {
	fields := map[string]string{}
	for _, container := range pod.Spec.Containers {
		fields[container.Name+" image"] = container.Image
		fields[container.Name+" command"] = strings.Join(container.Command, " ")
		for side, list := range map[string]corev1.ResourceList{"limits": container.Resources.Limits, "requests": container.Resources.Requests} {
			for name, q := range list {
				fields[fmt.Sprintf("%s %s.%s", container.Name, side, name)] = q.String()
			}
		}
		for _, e := range container.Env {
			fields[container.Name+" env "+e.Name] = e.Value
		}
		for i, argument := range container.Args {
			if heap, ok := strings.CutPrefix(argument, "-Xmx"); ok {
				fields[container.Name+" -Xmx"] = heap
			} else {
				fields[fmt.Sprintf("%s args[%d]", container.Name, i)] = argument
			}
		}
	}
	return fields
}
