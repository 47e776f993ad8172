package termination_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/memory"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/removed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Recorded pods.
var (
	initPod    = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-init")  // init container migrate, 64Mi; app, 64Mi
	tmpfsPod   = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-tmpfs") // cannot start: 59 of 64Mi are tmpfs
	sigkillPod = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "sigkill")   // exit 137 after a liveness probe, no OOM
)

type details = bundletest.Details

var _ = flag.Bool("update", false, "rewrite the golden files")

func families() []bundletest.Family {
	return []bundletest.Family{endsFamily(), backOffFamily(), keepsEndingFamily(), notGoneFamily(), gateFamily(), sidecarFamily()}
}

// findings are those of this room and of memory, which stays silent or speaks beside them.
func findings(b *bundletest.Bundle, node bool) []report.Finding {
	b.T.Helper()
	var found []check.Finding
	if node {
		found = check.Apply(memory.NodeRules, facts.NewNode(b.Open(), b.Node, time.Time{}))
	} else {
		n := facts.NewNode(b.Open(), b.Pod().Spec.NodeName, time.Time{})
		found = check.Apply(slices.Concat(termination.PodRules, removed.PodRules, memory.PodRules), facts.NewPod(n, b.Pod()))
	}
	check.Order(found)
	out := check.Output(found)
	bundletest.Answered(b.T, out)
	return out
}

func TestRules(t *testing.T) { bundletest.Run(t, families(), findings) }

func TestCasesAssertNoProse(t *testing.T) { bundletest.ForbidProse(t, families()) }

// Every code has data of its own and a neighbour where it stays silent.
func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, bundletest.Codes(termination.PodRules, memory.NodeRules[:0]), families())
}
