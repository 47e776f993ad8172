package cli

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// poolScene serves demo/karpenter. If emptiedAfter is not 0, its nodes and pods are gone from then on.
func poolScene(t *testing.T, emptiedAfter time.Duration) *scene {
	t.Helper()
	s, err := demo.Open("karpenter")
	if err != nil {
		t.Fatal(err)
	}
	recorded := filesOf(t, s)
	return &scene{start: s.Manifest().CapturedAt, at: func(elapsed time.Duration, files map[string][]byte) {
		clear(files)
		maps.Copy(files, recorded)
		if emptiedAfter > 0 && elapsed >= emptiedAfter {
			for _, list := range []string{"nodes", "pods", "nodeclaims.karpenter.sh"} {
				files["cluster/"+list+".json"] = []byte(`{"items":[]}`)
			}
		}
	}}
}

func TestVerifyPool(t *testing.T) {
	for state, c := range map[string]struct {
		emptiedAfter, took time.Duration
		status             int
	}{
		report.StateFailing: {0, 30 * time.Second, ExitFinding},
		report.StateFixed:   {20 * time.Second, 20 * time.Second, ExitReport},
	} {
		s := poolScene(t, c.emptiedAfter)
		bundle := filepath.Join(t.TempDir(), "b.tar.gz")
		live, errOut, err := s.verify(t.Context(), t, "nodepool", "np-ceil", "--target=nodes=2", "--access=node", "-o=json", "--save-bundle", bundle)
		var r report.Report
		if json.Unmarshal([]byte(live), &r) != nil || r.Answer.State != state || s.elapsed != c.took || s.writes > 0 {
			t.Fatalf("want %s; %v after %s, with %d writes: %s%.900s", state, err, s.elapsed, s.writes, errOut, live)
		}
		from := func(format, input string) string {
			out, _ := run(t, c.status, "verify", "nodepool/np-ceil", "--context=", "-o", format, "--from", input)
			return out
		}
		page := filepath.Join(t.TempDir(), "report.html")
		write(t, page, from("html", bundle))
		if saved := from("json", bundle); saved != connectionFlag.ReplaceAllString(live, "") || saved != from("json", page) {
			t.Errorf("%s: the bundle or the page gives another report", state)
		}
		for _, format := range []string{"wide", "markdown", "junit"} {
			if out := from(format, bundle); !strings.Contains(out, "np-ceil") {
				t.Errorf("-o %s:\n%s", format, out)
			}
		}
		golden := filepath.Join("testdata", "verify", "pool-"+state+".txt")
		screen := from("text", bundle)
		if *update {
			write(t, golden, screen)
		}
		if want, _ := os.ReadFile(golden); string(want) != screen {
			t.Errorf("%s is not\n%s", golden, screen)
		}
	}
}

func TestVerifyPoolInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := poolScene(t, 0)
	serve := s.at
	s.at = func(elapsed time.Duration, files map[string][]byte) {
		serve(elapsed, files)
		if elapsed > 10*time.Second {
			cancel()
		}
	}
	out, _, err := s.verify(ctx, t, "nodepool/np-ceil", "-o", "jsonpath={.verification.interrupted} {.verification.watchedSeconds} {.verification.nodes.now.nodes}")
	if err == nil || strings.TrimSpace(out) != "true 10 5" {
		t.Errorf("%v: %s", err, out)
	}
}

// A list that cannot be read must not look like nodes that went.
func TestVerifyPoolWithoutAList(t *testing.T) {
	for _, list := range []string{"nodes", "pods", "nodeclaims.karpenter.sh"} {
		s := poolScene(t, 0)
		serve := s.at
		s.at = func(elapsed time.Duration, files map[string][]byte) {
			serve(elapsed, files)
			delete(files, "cluster/"+list+".json")
		}
		if out, _, err := s.verify(t.Context(), t, "nodepool/np-ceil", "--target=drifted=0"); err == nil || out != "" {
			t.Errorf("without %s: %v\n%s", list, err, out)
		}
	}
}

func TestVerifyNodeArguments(t *testing.T) {
	for args, status := range map[string]int{
		"node/typo": ExitError, "nodepool/typo": ExitError, "nodepool/typo --target nodes=2": ExitError, "node/old --target gone": ExitReport,
		"node/old --target nodes=1": ExitError, "nodepool/np-ceil --target gone": ExitError, "nodepool/np-ceil --target nodes=3-2": ExitError,
		"deploy/web --target gone": ExitError, "nodepool/np-ceil --since 1h": ExitError, "nodegroup/np-ceil --target nodes=5": ExitReport,
		"nodepool/np-ceil --target quiet=10": ExitError, "nodepool/np-ceil --target quiet=0m": ExitError, "node/old --target quiet=5m": ExitError,
	} {
		run(t, status, slices.Concat([]string{"verify", "--from", "demo/karpenter"}, strings.Fields(args))...)
	}
}

// In this recording of a running Karpenter, the fix starts a timer of 5 minutes, or releases drifted nodes without known prices.
func TestVerifyIsPrintedForALaterGain(t *testing.T) {
	for pool, target := range map[string]string{"never": "nodes=1", "drift": "drifted=0"} {
		const from = "--from=testdata/verify/tutorial-pools.tar.gz"
		printed, _ := run(t, ExitReport, "explain", "nodepool", pool, from, "--context=", "-o=jsonpath={.answer.fix.verify}")
		if !strings.Contains(printed, "--target "+target+" ") {
			t.Fatalf("%s: %q", pool, printed)
		}
		if state, _ := run(t, ExitFinding, append(strings.Fields(printed)[2:], from, "-o=jsonpath={.answer.state}")...); strings.TrimSpace(state) != report.StateFailing {
			t.Errorf("%s without the fix: %s", pool, state)
		}
	}
}

func TestVerifyWaitsForARestartingAutoscaler(t *testing.T) {
	s := poolScene(t, 0)
	serve := s.at
	s.at = func(elapsed time.Duration, files map[string][]byte) {
		serve(elapsed, files)
		if elapsed < 20*time.Second {
			files["cluster/nodepools.karpenter.sh.json"] = []byte(`{"items":[]}`)
			files["cluster/cluster-autoscaler-status.yaml"] = []byte("Initializing")
		}
	}
	if _, errOut, err := s.verify(t.Context(), t, "nodepool/np-ceil", "--target=nodes=5"); err != nil || s.elapsed != 20*time.Second {
		t.Errorf("%v after %s: %s", err, s.elapsed, errOut)
	}
}
