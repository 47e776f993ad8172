package questions

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// TestMoments asks about rounds that `make soak MOMENTS=DIRECTORY` saved. The NodePool general and its pods are healthy.
func TestMoments(t *testing.T) {
	files, err := filepath.Glob(testdata + "moments/*.tar.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("no moments: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := bundletest.OpenTestBundle(t, file)
			for pool, want := range map[string]report.Code{"ledger": report.PDBBlocks, "frozen": report.BudgetZeroAlways, "pinned": report.PodDoNotDisrupt} {
				if r, err := diagnose.NodePool(s, pool, diagnose.Options{}); err != nil || r.Answer.Code != want {
					t.Errorf("NodePool %s: %+v, %v; want %s", pool, r.Answer, err, want)
				}
			}
			findings := findingsAboutHealthy(t, s)
			// A CronJob runs every minute, and in some moments always on one node.
			timerRestarts := slices.ContainsFunc(findings, func(f report.Finding) bool { return f.Reason == "TimerKeepsRestarting" })
			for _, f := range findings {
				if f.Severity != report.Info {
					t.Errorf("%s %s: %s", f.Severity, f.Code, f.Summary)
				}
				if f.Code == report.DestinationConsolidateAfter && !f.Passing && !timerRestarts {
					t.Errorf("a timer of 30 s is a lasting cause: %s", f.Summary)
				}
			}
		})
	}
}

// TestPhases asks about moments that `make e2e-programs PROGRAMS_FLAGS=-phases` saved. In warmup's phase 8, the container restarted
// after the node's files were read.
func TestPhases(t *testing.T) {
	for moment, want := range map[string]report.Reason{
		"exporter.phase-0": "SustainedThrottling", "exporter.phase-5": "SustainedThrottling",
		"warmup.phase-5": "SustainedThrottling", "warmup.phase-8": "SustainedThrottling", "starter.phase-7": "ProbeFailed",
	} {
		t.Run(moment, func(t *testing.T) {
			s := bundletest.OpenTestBundle(t, testdata+"phases/"+moment+".tar.gz")
			pods, err := s.Pods()
			app, _, _ := strings.Cut(moment, ".")
			i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return strings.HasPrefix(p.Name, app+"-") })
			if i < 0 {
				t.Fatalf("no pod of %s: %v", app, err)
			}
			if r, err := diagnose.Pod(s, pods[i].Namespace, pods[i].Name, diagnose.Options{}); err != nil || r.Answer.Reason != want {
				t.Errorf("%+v, %v; want %s", r.Answer, err, want)
			}
		})
	}
}

// The pool replaces its empty nodes every five minutes, while do-not-disrupt pods hold two others.
func TestBlockerLeadsItsNodeInAPoolWithHighTurnover(t *testing.T) {
	s := bundletest.OpenTestBundle(t, testdata+"churn-beside-blocker.tar.gz")
	if r, err := diagnose.NodePool(s, "pinned", diagnose.Options{}); err != nil || r.Answer.Code != report.HighTurnover {
		t.Errorf("the pool: %+v, %v", r.Answer, err)
	}
	if r, err := diagnose.Node(s, "kwok-pinned-gkb55-voleglacier-7-yu5htdz9ck-3294322792", diagnose.Options{}); err != nil || r.Answer.Code != report.PodDoNotDisrupt {
		t.Errorf("the node: %+v, %v", r.Answer, err)
	}
}

func findingsAboutHealthy(t *testing.T, s *snapshot.Snapshot) (found []report.Finding) {
	t.Helper()
	add := func(r report.Report, err error) {
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Findings {
			name, _, _ := strings.Cut(strings.TrimPrefix(f.Subject.Name, "kwok-"), "-")
			if name == "general" || name == "web" || name == "api" {
				found = append(found, f)
			}
		}
	}
	add(diagnose.NodePool(s, "general", diagnose.Options{}))
	add(diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}, Nodes: true}, diagnose.Options{}))
	pods, err := s.Pods()
	if err != nil {
		t.Fatal(err)
	}
	for i := range pods {
		if pods[i].Labels["app"] == "api" {
			add(diagnose.Pod(s, pods[i].Namespace, pods[i].Name, diagnose.Options{}))
		}
	}
	if len(found) == 0 {
		t.Fatal("no finding, not even an info")
	}
	return found
}
