package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// shopReport is the report of explain or verify about a Deployment with one pod.
func shopReport(t *testing.T, command, deployment, from string, status int) report.Report {
	t.Helper()
	out, _ := run(t, status, command, "deploy/"+deployment, "--from", from, "-o", "json")
	var document struct {
		report.Report
		Items []report.Report
	}
	if err := json.Unmarshal([]byte(out), &document); err != nil {
		t.Fatal(err)
	}
	if len(document.Items) == 1 {
		return document.Items[0]
	}
	return document.Report
}

func openDemo(t *testing.T, name string) *snapshot.Snapshot {
	t.Helper()
	s, err := demo.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestShopIsExplained(t *testing.T) {
	for _, want := range []struct {
		name         string
		code         report.Code
		reason       report.Reason
		verb, inEdit string
	}{
		{"checkout", report.ContainerMemoryLimitOOM, "HeapExceedsLimit", " set resources ", `"limits":{"memory":"864Mi"}`},
		{"search", report.CPUQuotaThrottled, "SustainedThrottling", " set resources ", `"cpu":"1"`},
	} {
		a := shopReport(t, "explain", want.name, "demo/shop", ExitReport).Answer
		if a.Code != want.code || a.Reason != want.reason || a.Confidence != report.Proven || (a.CauseConfidence != "" && a.CauseConfidence != report.Proven) {
			t.Errorf("%s: %s/%s, %s, cause %s", want.name, a.Code, a.Reason, a.Confidence, a.CauseConfidence)
		}
		if a.More != 0 || a.Unread != "" {
			t.Errorf("%s: %d more findings, missing %q", want.name, a.More, a.Unread)
		}
		if a.Fix == nil || len(a.Fix.Edits) != 1 || a.Fix.Check == nil || a.Fix.Undo == nil {
			t.Fatalf("%s: fix %+v", want.name, a.Fix)
		}
		var patch bytes.Buffer
		if err := json.Compact(&patch, a.Fix.Edits[0].Patch); err != nil || !strings.Contains(patch.String(), want.inEdit) || !strings.Contains(a.Fix.Command, want.verb) {
			t.Errorf("%s: %s makes the edit %s: %v", want.name, a.Fix.Command, &patch, err)
		}
		if c := a.Fix.Check; c.Outcome != report.Admissible || !slices.Contains(c.Passed, report.CheckLimitRanges) || !slices.Contains(c.Passed, report.CheckResourceQuotas) {
			t.Errorf("%s: check %+v", want.name, c)
		}
	}
	if a := shopReport(t, "explain", "storefront", "demo/shop", ExitReport).Answer; a.Role != report.RoleHealthy {
		t.Errorf("storefront: %s", a.Code)
	}
	// Without a name, all pods are meant, as in any bundle.
	if out, _ := run(t, ExitReport, "explain", "pods", "--from", "demo/shop", "-o", "name"); strings.Count(out, "pod/") != 3 {
		t.Errorf("explain pods:\n%s", out)
	}
	run(t, ExitFinding, "scan", "--from", "demo/shop", "--fail-on", "warning")
	run(t, ExitReport, "scan", "--from", "demo/shop-fixed", "--fail-on", "warning")
}

// The second recording differs from the first by the fixes that are printed today.
func TestShopFixesWereApplied(t *testing.T) {
	fixed := openDemo(t, demo.Shop)
	for _, name := range []string{"checkout", "search"} {
		r := shopReport(t, "explain", name, "demo/shop", ExitReport)
		var err error
		fixed, err = fixed.With(r.Answer.Fix.Edits...)
		if err != nil {
			t.Fatal(err)
		}
	}
	templates := func(s *snapshot.Snapshot) map[string]corev1.PodSpec {
		deployments, err := s.Deployments()
		if err != nil || len(deployments) != 3 {
			t.Fatalf("%d Deployments: %v", len(deployments), err)
		}
		specs := map[string]corev1.PodSpec{}
		for _, d := range deployments {
			specs[d.Name] = d.Spec.Template.Spec
		}
		return specs
	}
	if diff := cmp.Diff(templates(fixed), templates(openDemo(t, demo.ShopFixed))); diff != "" {
		t.Errorf("(-with the printed fixes +recorded):\n%s", diff)
	}
}

func TestShopIsVerified(t *testing.T) {
	for _, name := range []string{"checkout", "search"} {
		if a := shopReport(t, "verify", name, "demo/shop", ExitFinding).Answer; a.State != report.StateFailing || a.Fix == nil || len(a.Fix.Edits) != 1 {
			t.Errorf("%s before the fix: %s, %+v", name, a.State, a.Fix)
		}
		r := shopReport(t, "verify", name, "demo/shop-fixed", ExitReport)
		v := r.Verification
		if r.Answer.State != report.StateFixed || r.Answer.Unread != "" || v.WatchedSeconds < 120 || len(v.Containers) != 1 {
			t.Fatalf("%s after the fix: %s, missing %q, %+v", name, r.Answer.State, r.Answer.Unread, v)
		}
		container := v.Containers[0]
		if container.Source != "cgroup" || container.Restarts != 0 || container.Growth != "flat" || *container.PeakBytes >= container.LimitBytes || (container.Throttled != nil && *container.Throttled > 0.01) {
			t.Errorf("%s: %+v", name, container)
		}
		// Only the fix of a CPU limit shows throttling below what was applied, and only a crash has a time to failure.
		if throttling := name == "search"; (r.Answer.Figures[1].Name == "throttled") != throttling || (v.FailedAfterSeconds == nil) != throttling {
			t.Errorf("%s: figures %+v, failed after %v", name, r.Answer.Figures, v.FailedAfterSeconds)
		}
	}
	if a := shopReport(t, "verify", "storefront", "demo/shop-fixed", ExitFinding).Answer; a.State != report.StateTooEarly {
		t.Errorf("storefront, which was not watched: %s", a.State)
	}
}

// A damaged record is an error, also behind the one that is asked for.
func TestDamagedWatchRecords(t *testing.T) {
	s := openDemo(t, demo.ShopFixed)
	records, err := s.File(workload.WatchFile)
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{"empty": {'\n'}, "cut": records[:len(records)-20], "trailing": append(slices.Clone(records), "[]"...)} {
		var archive bytes.Buffer
		if err := s.WriteArchiveOf(&archive, func(file string, kept []byte) []byte {
			if file == workload.WatchFile {
				return data
			}
			return kept
		}); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), name+".tar.gz")
		if err := os.WriteFile(path, archive.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, errs := run(t, ExitError, "verify", "deploy/checkout", "--from", path); !strings.Contains(errs, workload.WatchFile) {
			t.Errorf("%s: %s", name, errs)
		}
	}
}
