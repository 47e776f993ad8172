package diagnose

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// contradictions are pairs of statements that a reader cannot both believe or both follow. They read the text, as the reader does.
var contradictions = []struct{ name, first, second string }{
	{"a second Missing block", `\n  Missing `, `\n  Missing `},
	{"proven beside evidence-missing", `\n  Evidence  proven`, `evidence-missing`},
	{"usage that was not checked", `memory usage (was|were) not (checked|read)`, `\n  (Memory|Peak) `},
	{"usage that was not read", `\n  (Memory|Peak|Usage) `, `its\s+usage\s+was\s+not\s+read`},
	{"a change where none is needed", `\n  Fix       No change is needed`, `\n  Fix       Allow `},
	{"an uncordon of a node that must stay cordoned", `Keep the node cordoned`, `\n  Fix       Uncordon`},
	{"a fix beside no change", `\n  Note      No change is needed`, `\nAlso: Consolidation blocked[^\n]*\n  Fix `},
	{"a node that is removed and blocked", `^Being removed`, `\n(Also: )?Consolidation blocked +NodePool`},
	{"an uncordon during a drain", `^Stuck|first step of a drain`, `\n  Fix       Uncordon`},
	{"one OOM kill twice", `^OOM kill[^\n]*container`, `\n(Also: )?OOM kill +container \S+\n  the container keeps running`},
	{"the status twice", `\n  Status    [^\n]*restarts`, `\n  Note      exited with code \d+, \d+ restarts`},
	{"a running container that is terminated", `^Terminated  [^\n]*, container`, `\n  Status    Running[^\n]*restart`},
}

var (
	contradictionPatterns = func() (out []*regexp.Regexp) {
		for _, c := range contradictions {
			out = append(out, regexp.MustCompile(`(?s)(`+c.first+`).*(`+c.second+`)`))
		}
		return out
	}()
	shareOfTime = regexp.MustCompile(`([\d.]+)% of (the time|the last|CFS periods|the \S+ \S+ sample)`)
	measuredAt  = regexp.MustCompile(`\b(now|(at|before) the kill)\b`)
	labelledRow = regexp.MustCompile(`(?m)^  [A-Z]\w+ {2,}(.{30,})$`)
)

// checkScreen reports where a screen contradicts or repeats itself, or has a figure that cannot be read.
func checkScreen(t *testing.T, at string, r report.Report, screen string) {
	t.Helper()
	var faults []string
	for i, pattern := range contradictionPatterns {
		if pattern.MatchString(screen) {
			faults = append(faults, contradictions[i].name)
		}
	}
	unwrapped := strings.ReplaceAll(screen, "\n            ", " ")
	for _, m := range shareOfTime.FindAllStringSubmatch(unwrapped, -1) {
		if percent, _ := strconv.ParseFloat(m[1], 64); percent > 100 {
			faults = append(faults, "a share above 100%")
		}
	}
	var rows []string
	for _, m := range labelledRow.FindAllStringSubmatch(unwrapped, -1) {
		if slices.Contains(rows, m[1]) && !strings.HasPrefix(m[0], "  Warning") && !strings.HasPrefix(m[0], "  NUMA") {
			faults = append(faults, "one row twice")
		}
		rows = append(rows, m[1])
	}
	for _, f := range r.Answer.Figures {
		switch {
		case f.Share == nil:
			continue
		case *f.Share > 1:
			faults = append(faults, "a share above 100%")
		case f.Name == "memory" && !measuredAt.MatchString(f.Text):
			faults = append(faults, "a memory bar without its time")
		}
	}
	for _, fault := range faults {
		t.Errorf("%s: %s:\n%s", at, fault, screen)
	}
}

func TestScreenOfAStarvedPod(t *testing.T) {
	for name, edit := range map[string]func(*bundletest.Bundle){
		// The kernel's counter is read a little after the clock, so it can grow by more than the 38.3 s between the samples.
		"waits longer than the sample": func(b *bundletest.Bundle) { b.Waits("app", 40_200_000) },
		"requests more than it needs":  func(b *bundletest.Bundle) { b.Container("app").Resources.Requests = bundletest.Amounts("cpu", "2") },
	} {
		b := bundletest.Recorded("numa4-k61/bundle", "mill", "starved")(t)
		edit(b)
		r, err := Pod(b.Open(), "mill", "starved", Options{})
		if err != nil || r.Answer.Code != report.CPUStarvedByWeight {
			t.Fatalf("%s: %v, answer %+v", name, err, r.Answer)
		}
		checkScreen(t, name, r, screenOf(t, r))
	}
}

// A pod has all of its requests written out, so its patch needs no value that stays. A template may, where a request would
// default to the new limit.
func TestSweepPatchOfAPodOnlyChanges(t *testing.T) {
	patches := 0
	sweepReports(func(at string, recording recorded, r report.Report) {
		if r.Answer.Fix == nil || r.Answer.Fix.Command == "" {
			return
		}
		pods, _ := recording.s.Pods()
		for _, e := range r.Answer.Fix.Edits {
			i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Namespace == e.Namespace && (p.Name == e.Name || p.Name == e.CopyOf) })
			var patch corev1.Pod
			if e.Kind != "Pod" || i < 0 || json.Unmarshal(e.Patch, &patch) != nil {
				continue
			}
			patches++
			present := amountsOf(pods[i].Spec)
			for _, amount := range amountsOf(patch.Spec) {
				if slices.Contains(present, amount) {
					t.Errorf("%s: the patch sets %s, as it is now", at, amount)
				}
			}
		}
	})
	atLeast(t, patches, 50, "patches of pods")
}

// amountsOf lists the requests and limits of a pod and of its containers.
func amountsOf(spec corev1.PodSpec) (out []string) {
	containers := slices.Concat(spec.InitContainers, spec.Containers)
	if spec.Resources != nil {
		containers = append(containers, corev1.Container{Resources: *spec.Resources})
	}
	for _, container := range containers {
		for kind, list := range map[string]corev1.ResourceList{"requests": container.Resources.Requests, "limits": container.Resources.Limits} {
			for name, q := range list {
				out = append(out, container.Name+" "+kind+"."+string(name)+"="+q.String())
			}
		}
	}
	return out
}

func TestCalendarFollowsTheAnswerAndMergesEqualDays(t *testing.T) {
	for _, c := range []struct {
		bundle, pool string
		runs         int
	}{
		{"karpenter-02-reasons-ceil/bundle", "np-ceil", 1},
		// The window is on weekdays, and the calendar starts on a Wednesday.
		{"58-expire-ignores-budgets/bundle-a", "default", 3},
	} {
		s, err := snapshot.Open("testdata/cases/" + c.bundle + ".tar.gz")
		if err != nil {
			t.Fatal(err)
		}
		r, err := Budgets(s, c.pool, Options{Shrink: RemovalOptions{Ahead: 7 * 24 * time.Hour}})
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := render.BudgetAnswer(&out, []report.Report{r}, true, render.Style{Width: 80}); err != nil {
			t.Fatal(err)
		}
		answer, calendar, _ := strings.Cut(out.String(), "TIMELINE")
		if !strings.Contains(answer, string(r.Answer.Code)) {
			t.Errorf("%s: the answer is not before the calendar:\n%s", c.bundle, &out)
		}
		if runs := strings.Count(calendar, "\n  Empty "); runs != c.runs {
			t.Errorf("%s: %d runs of equal days, want %d:\n%s", c.bundle, runs, c.runs, &out)
		}
	}
}
