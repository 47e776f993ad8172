package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// held are pools that do not shrink, each with a code that its advice mends; "" where the rest is for time, for Karpenter, which does
// not run here, or for people.
var held = map[string]string{
	"budgets/invalid-cron-day-7/bundle":                            "budget-invalid",
	"budgets/nightly-freeze-and-pool-at-its-limit/bundle":          "nodepool-limit-reached",
	"budgets/expire-ignores-budgets/bundle-a":                      "budget-default-replaced",
	"scale-down/cronjobs-reset-consolidate-after/bundle":           "",
	"scale-down/startup-taint-never-removed/bundle":                "",
	"budgets/two-daily-freezes-also-block-empty-nodes/bundle":      "budget-one-bars-multi-node",
	"recordings/karpenter-do-not-disrupt-values/bundle":            "node-do-not-disrupt",
	"recordings/karpenter-when-empty-policy/bundle":                "policy-when-empty",
	"recordings/karpenter-pod-without-controller/bundle-before":    "",
	"recordings/karpenter-expiration-ignores-a-zero-budget/bundle": "budget-zero-always",
}

// TestPoolsAreMended: what the plugin advises about pools that do not shrink is really done, one command after the other. None is advised
// twice, so that the advice comes to an end, and what it was about is mended.
func TestPoolsAreMended(t *testing.T) {
	s := startStill(t)
	kubeconfig, err := s.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	shell := newTerminal(t, s.plugin, kubeconfig, "")
	for bundle, code := range held {
		t.Run(strings.ReplaceAll(bundle, "/", "-"), func(t *testing.T) {
			recorded, err := snapshot.Open(cases.Path(t, bundle))
			if err != nil {
				t.Fatal(err)
			}
			s.loadWhole(t, recorded)
			pool := names(t, recorded, "cluster/nodepools.karpenter.sh.json")[0]
			ask := func() remedied {
				return s.answered(t, kubeconfig, "nodepool", pool, "--at", recorded.Manifest().CapturedAt.Format(time.RFC3339))
			}
			now := ask()
			if (code != "" && !now.has(code)) || now.change() == "" {
				t.Fatalf("nothing to mend: %+v", now.Findings)
			}
			var done []string
			for command := now.change(); command != ""; command = now.change() {
				if slices.Contains(done, command) {
					t.Fatalf("advised again after %q:\n%s", done, command)
				}
				if out, err := shell.run(t.Context(), command); err != nil {
					t.Fatalf("%v\n%s\n%s", err, command, out)
				}
				done = append(done, command)
				now = ask()
			}
			if now.has(code) {
				t.Errorf("%s is still there after %q: %+v", code, done, now.Findings)
			}
		})
	}
}

func (r remedied) has(code string) bool {
	for _, f := range r.Findings {
		// A budget of 0 that still covers only Drifted remains as a note.
		if note := f.Severity == "info" && len(f.Remedies) == 0; f.Code == code && !note {
			return true
		}
	}
	return false
}

// change is the first command that changes a NodePool, a budget or a mark for good.
func (r remedied) change() string {
	for _, f := range r.Findings {
		for _, remedy := range f.Remedies {
			for _, verb := range []string{" patch nodepools", " annotate ", " patch poddisruptionbudgets", " taint "} {
				if strings.Contains(remedy.Command, verb) {
					return remedy.Command
				}
			}
		}
	}
	return ""
}
