package questions

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// onlyValues ignores where a setting is, and what it was.
var onlyValues = cmpopts.IgnoreFields(report.Setting{}, "Was", "Where", "Source", "In", "Old", "Instruction")

// TestRecordedPrograms replays bundles of `make e2e-programs`. Each fix in cured.json cured its program there, so a change to one
// needs a new run. One that is marked as advice set a variable whose chain the bundle does not show, so it is named, not printed as a command.
func TestRecordedPrograms(t *testing.T) {
	var incidents []struct {
		Bundle   string
		Code     report.Code
		Reason   report.Reason
		Settings []report.Setting
		Edits    any
		Advice   bool
		// Second: the fix that cured now follows a setting, which that run did not try.
		Second bool
	}
	data, err := os.ReadFile(filepath.Join(testdata, "programs", "cured.json"))
	if err == nil {
		err = json.Unmarshal(data, &incidents)
	}
	if err != nil || len(incidents) != 28 {
		t.Fatalf("%d incidents: %v", len(incidents), err)
	}
	// Only verify reads this annotation of a copy, so it has no part in the cure.
	oldLimits := regexp.MustCompile(`"annotations":\{"noderes.dev/old-limits":"[^"]*"\},`)
	for _, c := range incidents {
		t.Run(c.Bundle, func(t *testing.T) {
			r := recordedProgram(t, c.Bundle)
			answer := r.Answer
			if answer.Code != c.Code || answer.Reason != c.Reason || answer.Fix == nil {
				t.Fatalf("answer %+v, want %s/%s with a fix", answer, c.Code, c.Reason)
			}
			if c.Reason == "UnboundedGrowth" {
				testsLeak(t, r)
				return
			}
			if c.Advice {
				advises(t, r, fmt.Sprint(c.Edits))
				return
			}
			if c.Second {
				answer.Fix = check.SelectFix(check.FromReport(r.Findings)[r.LeadIndex()].Remedies[1:])
			}
			// That run mounted its volume at /data, so the rollout that cured no longer leads.
			remedies := r.Findings[r.LeadIndex()].Remedies
			if i := slices.IndexFunc(remedies, func(remedy report.Remedy) bool { return remedy.Harm == report.HarmDeletesData }); i >= 0 && !c.Second {
				answer.Fix = new(remedies[i].AsFix())
			}
			var got struct{ Edits any }
			data, err := json.Marshal(answer.Fix)
			if err == nil {
				err = json.Unmarshal(oldLimits.ReplaceAll(data, nil), &got)
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.Edits, got.Edits) + cmp.Diff(c.Settings, answer.Fix.Settings, onlyValues); diff != "" {
				t.Errorf("(-cured +printed)\n%s", diff)
			}
		})
	}
}

// testsLeak checks the answer for a leak, which nothing cures: one raise as a test, and then a search without a higher limit.
func testsLeak(t *testing.T, r report.Report) {
	t.Helper()
	f := r.Findings[r.LeadIndex()]
	if f.Reason != "UnboundedGrowth" || f.CauseConfidence != report.Likely || len(f.Remedies) != 2 || len(f.Remedies[0].Edits) != 1 || len(f.Remedies[1].Edits) > 0 {
		t.Errorf("%s, %s: %+v", f.Reason, f.CauseConfidence, f.Remedies)
	}
}

// advises checks that the answer names the options of the edit that cured, and that its command does not set that variable.
func advises(t *testing.T, r report.Report, cured string) {
	t.Helper()
	remedies := r.Findings[r.LeadIndex()].Remedies
	var options []string
	for _, s := range remedies[max(0, slices.IndexFunc(remedies, func(r report.Remedy) bool { return len(r.Settings) > 0 }))].Settings {
		options = append(options, s.Argument)
	}
	named := strings.Join(options, " ")
	fix := r.Answer.Fix
	setsVariable := len(fix.Edits) > 0 && slices.ContainsFunc(regexp.MustCompile(`name:([A-Z_]+) `).FindAllStringSubmatch(cured, -1), func(name []string) bool {
		return strings.Contains(string(fix.Edits[0].Patch), `"`+name[1]+`"`)
	})
	if !strings.Contains(cured, "value:"+named+"]") || !strings.Contains(fmt.Sprint(fix.Steps, fix.Instead), named) || setsVariable {
		t.Errorf("advice %q in %+v, but the cure was %s", named, fix, cured)
	}
}

func TestRecordedHealthyPrograms(t *testing.T) {
	for _, bundle := range []string{"archive.healthy", "backup.healthy", "catalog.healthy", "edge.healthy", "prices.healthy", "ranker.cured", "shard.cured"} {
		r := recordedProgram(t, bundle)
		if r.Answer.Code != report.MemoryHealthy || r.Answer.More > 0 {
			t.Errorf("%s: %+v", bundle, r.Answer)
		}
	}
}

// TestRecordedNeighbors asks about other containers that ran while a bundle was recorded.
func TestRecordedNeighbors(t *testing.T) {
	for _, c := range []struct {
		name, bundle, pod string
		lead              report.Code
		noWarning         report.Code
	}{
		{"the pod that fills its node is not starved", "checkout.1", "batch-5f99756f5b-p5sm2", report.NodeCPUBusy, report.CPUStarvedByWeight},
		{"a minute of growth far below the limit is no leak", "tokens.1", "tokens-0", report.ContainerMemoryLimitOOM, report.MemoryNearLimit},
		{"a kill between the samples, before the status shows it", "ledger.1", "carts-0", report.ContainerMemoryLimitOOM, report.MemoryNearLimit},
		{"thrashing leads on a busy node", "portal.1", "stock-0", report.MemoryReclaimThrash, report.MemoryNearLimit},
	} {
		r, err := diagnose.Pod(openProgram(t, c.bundle), "shop", c.pod, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		warns := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == c.noWarning && f.Severity != report.Info })
		if r.Answer.Code != c.lead || warns {
			t.Errorf("%s: %s leads, and a warning of %s: %t", c.name, r.Answer.Code, c.noWarning, warns)
		}
	}
	r, err := diagnose.Pod(openProgram(t, "backup.healthy"), "shop", "prices-0", diagnose.Options{})
	if err != nil || r.Answer.Role != report.RoleUnknown || r.Answer.Unread == "" {
		t.Errorf("a container that exited between the samples: %+v, %v", r.Answer, err)
	}
}

// The pod has no CPU request and little work. It waits 44% of the time and runs 8% of it, and its liveness probe times out.
func TestRecordedStarvedProbeGetsARequest(t *testing.T) {
	r := recordedProgram(t, "scheduler.1")
	for _, code := range []report.Code{report.CPUStarvedByWeight, report.ProbeFailing} {
		i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == code })
		if i < 0 {
			t.Fatalf("no %s", code)
		}
		if changes := r.Findings[i].Remedies[0].Changes; len(changes) != 1 || changes[0].Field != "requests.cpu" || changes[0].New != "700m" {
			t.Errorf("the first fix of %s changes %+v", code, changes)
		}
	}
}

// The console pod has an exec session, which inherited the oom_score_adj of containerd's shim.
func TestRecordedExecSessionIsNoMisconfiguration(t *testing.T) {
	r, err := diagnose.Scan(openProgram(t, "stock.1"), diagnose.Scope{Pods: &workload.Selection{}}, diagnose.Options{})
	if err != nil || slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.OOMScoreAdjDiffers }) {
		t.Errorf("%+v, %v", r.Scan, err)
	}
}

// The kubelet had garbage-collected the killed container, so the status has no lastState.
func TestRecordedLeakWithoutLastState(t *testing.T) {
	testsLeak(t, recordedProgram(t, "feed.no-last-state"))
}

// After a raise, six minutes of steady growth are a warning.
func TestRecordedLeakAfterRaise(t *testing.T) {
	r := recordedProgram(t, "feed.raised")
	if f := r.Findings[r.LeadIndex()]; f.Reason != "UnboundedGrowth" || f.Severity != report.Warning {
		t.Errorf("%s, %s", f.Reason, f.Severity)
	}
}

// Tcl reads random records of a file of twice its limit without mapping it, so it has no major faults. The node is busy too.
func TestRecordedRandomReadsThrash(t *testing.T) {
	if a := recordedProgram(t, "lookup.1").Answer; a.Code != report.MemoryReclaimThrash || a.Reason != "FilesInUse" || a.Fix == nil || len(a.Fix.Edits) == 0 {
		t.Errorf("%s/%s, %+v", a.Code, a.Reason, a.Fix)
	}
}

// The jobs of make hold the memory, and have another name. Three of 24Mi fit in 96Mi.
func TestRecordedBuildNamesItsJobs(t *testing.T) {
	a := recordedProgram(t, "compile.1").Answer
	if want := []report.Setting{{Name: "--jobs", Value: "3", Argument: "--jobs=3"}}; a.Fix == nil || !cmp.Equal(a.Fix.Settings, want, onlyValues) {
		t.Errorf("%s, %+v", a.Reason, a.Fix)
	}
}

// Redis was killed after 6 minutes, which only its events show, and then after 38 s. verify reads those events too.
func TestRecordedWatchCoversEarlierRuns(t *testing.T) {
	if fix := recordedProgram(t, "wishlist.1").Answer.Fix; fix == nil || !strings.HasSuffix(fix.Verify, "--for 13m") {
		t.Errorf("%+v, want a watch of twice 6m14s", fix)
	}
}

// Node.js has a heap of 304Mi under a limit of 64Mi, in which no heap fits. The higher limit holds that heap, so the flag stays.
func TestRecordedHeapThatFitsTheRaiseStays(t *testing.T) {
	fix := recordedProgram(t, "render.lowered").Answer.Fix
	if fix == nil || len(fix.Settings) > 0 || len(fix.Edits) != 1 || !strings.Contains(string(fix.Edits[0].Patch), `"limits":{"memory":"512Mi"}`) {
		t.Errorf("%+v, want only a limit of 512Mi", fix)
	}
}

// Mosquitto exits with code 0 whenever its liveness probe stops it. The events have only the first stop.
func TestRecordedCleanExitAfterAProbeStopIsNotProven(t *testing.T) {
	if a := recordedProgram(t, "broker.1").Answer; a.Code != report.ProgramEnded || a.Confidence != report.Possible {
		t.Errorf("%s is %s", a.Code, a.Confidence)
	}
}

func TestScanLeavesOutDebugPods(t *testing.T) {
	r, err := diagnose.Scan(openProgram(t, "backup.healthy"), diagnose.Scope{Pods: &workload.Selection{}}, diagnose.Options{})
	if err != nil || len(r.Scan.Rows) > 0 {
		t.Errorf("%+v, %v", r.Scan, err)
	}
}

func openProgram(t *testing.T, bundle string) *snapshot.Snapshot {
	t.Helper()
	return bundletest.OpenTestBundle(t, filepath.Join(testdata, "programs", bundle+".tar.gz"))
}

// TestRecordedLimitSettles: after a raise to 512Mi, a program with a peak of 319Mi gets the limit at which it then worked.
func TestRecordedLimitSettles(t *testing.T) {
	var settle []byte
	for _, f := range recordedProgram(t, "ranker.cured").Findings {
		if f.Reason == "LimitAbovePeak" {
			settle = f.Remedies[0].Edits[0].Patch
		}
	}
	if want := `"limits":{"memory":"400Mi"}`; !strings.Contains(string(settle), want) {
		t.Errorf("patch %s lacks %s", settle, want)
	}
}

// recordedProgram explains the newest pod of the workload that a bundle is named after.
func recordedProgram(t *testing.T, bundle string) report.Report {
	t.Helper()
	s := openProgram(t, bundle)
	pods, err := s.Pods()
	if err != nil {
		t.Fatal(err)
	}
	name, _, _ := strings.Cut(bundle, ".")
	var newest corev1.Pod
	for _, pod := range pods {
		if strings.HasPrefix(pod.Name, name+"-") && pod.CreationTimestamp.After(newest.CreationTimestamp.Time) {
			newest = pod
		}
	}
	r, err := diagnose.Pod(s, "shop", newest.Name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSelectionOfABundleFindsThrottledPods(t *testing.T) {
	found, err := diagnose.Select(openProgram(t, "quotes.1"), workload.Selection{Most: 1})
	if err != nil || !strings.HasPrefix(found.Pods[0].Name, "quotes-") {
		t.Errorf("%s, %v", found.Pods[0].Name, err)
	}
}

func TestScanShowsCompletedJobWithKilledChild(t *testing.T) {
	s := bundletest.OpenCase(t, "memory/child-killed-job-completes/bundle")
	r, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}}, diagnose.Options{})
	if err != nil || len(r.Scan.Rows) != 1 || r.Findings[0].Code != report.ContainerMemoryLimitOOM {
		t.Errorf("%+v, %v", r.Scan, err)
	}
}

func TestTimeoutIsNoMissingCgroup(t *testing.T) {
	b := bundletest.ThrottledPod(t)
	for file := range b.Files {
		if strings.Contains(file, "/kubepods") {
			delete(b.Files, file)
		}
	}
	b.Files["gaps.json"] = fmt.Sprintf(`[{"path":"nodes/%[1]s/root","reason":"Timeout"},{"path":"nodes/%[1]s/samples","reason":"Timeout"}]`, b.Node)
	r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{})
	i := slices.IndexFunc(r.Gaps, func(g report.Gap) bool { return strings.HasSuffix(g.Wanted, "sys/fs/cgroup") })
	if err != nil || i < 0 || r.Gaps[i].Failure != report.FailureTimeout {
		t.Errorf("%+v, %v", r.Gaps, err)
	}
}
