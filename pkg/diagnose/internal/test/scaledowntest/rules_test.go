package scaledowntest

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

type details = bundletest.Details

var _ = flag.Bool("update", false, "rewrite the golden files")

// checkDetails reports the details that findings lack, or have and should not.
func checkDetails(t *testing.T, findings []report.Finding, has, hasNot details) {
	t.Helper()
	for _, wrong := range bundletest.CheckDetails(findings, has, hasNot) {
		t.Error(wrong)
	}
}

func values(entries ...string) details { return details{Values: entries} }

// ruleCase is a question about node x (or another, or a pool) of a world, and
// which of some codes a right answer holds.
type ruleCase struct {
	name  string
	world *world
	node  string // x unless said
	pool  string // asked about instead of a node
	at    time.Time
	// version is Karpenter's, 1.14.3 unless said; "unknown" is none.
	version     string
	want        []string
	has, hasNot details
	wording     bundletest.Wording
	gap         string // part of a gap that the answer leaves
}

// answer are the findings of some codes.
func (c ruleCase) answer(t *testing.T, codes ...report.Code) ([]report.Finding, *gap.Log) {
	t.Helper()
	o := diagnose.RemovalOptions{KarpenterVersion: c.version}
	switch c.version {
	case "":
		o.KarpenterVersion = "1.14.3"
	case "unknown":
		o.KarpenterVersion = ""
	}
	at, gaps := c.at, &gap.Log{}
	if at.IsZero() {
		at = now
	}
	k := read(c.world.open(t), at, gaps, o)
	if c.pool == "" {
		name := c.node
		if name == "" {
			name = "x"
		}
		return codesOf(k.Node(name), codes...), gaps
	}
	answer, ok := k.NodePool(c.pool)
	if !ok {
		t.Fatalf("there is no pool %s", c.pool)
	}
	return codesOf(answer.Findings, codes...), gaps
}

// checkRules asks every question. Evidence and remedies must be there whatever
// the rule.
func checkRules(t *testing.T, cases []ruleCase, codes ...report.Code) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			found, gaps := c.answer(t, codes...)
			slices.Sort(c.want)
			if got := spelled(found); !slices.Equal(got, append([]string{}, c.want...)) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			checkDetails(t, found, c.has, c.hasNot)
			bundletest.CheckWording(t, found, c.wording)
			for _, f := range found {
				if !strings.HasSuffix(f.Summary, ".") || len(f.Because) == 0 {
					t.Errorf("%s has %d pieces of evidence: %s", f.Code, len(f.Because), f.Summary)
				}
				if f.Severity != report.Info && (f.Headline == "" || len(f.Remedies) == 0) {
					t.Errorf("%s has headline %q and %d remedies", f.Code, f.Headline, len(f.Remedies))
				}
				for _, e := range f.Because {
					if e.Source == "" || e.Field == "" || e.Value == "" {
						t.Errorf("%s: evidence without source, field or value: %+v", f.Code, e)
					}
				}
			}
			if c.gap != "" && !strings.Contains(fmt.Sprintf("%+v", gaps.List()), c.gap) {
				t.Errorf("no gap %q: %+v", c.gap, gaps.List())
			}
			noteData(t, found, codes...)
		})
	}
}
