package sweeps

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/docs/findings"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var update = flag.Bool("update", false, "rewrite the examples of the finding pages")

// The example on a finding's page is the screen of a recorded case in which it leads, or else would lead.
func TestSweepFindingPagesShowRealOutput(t *testing.T) {
	examples := map[report.Code]report.Report{}
	for _, leading := range []bool{true, false} {
		eachReport(t, func(_ string, r report.Report) {
			for _, f := range r.Findings {
				entry, _ := report.Lookup(f.Code)
				lacksFix := f.Code.Has(report.Liftable) && r.Kind == report.NodeReport && r.Answer.Action == report.ActionNext
				isException := len(r.Incomplete) > 0 || lacksFix || (f.Passing && entry.Severity != report.Info)
				isTypical := f.Lead && r.Answer.Reason != report.PodsInTrouble && !isException
				if _, known := examples[f.Code]; known || (leading && !isTypical) {
					continue
				}
				alone := r
				answer := *r.Answer
				alone.Findings = []report.Finding{f}
				if !leading {
					answer = *check.NewAnswer(check.NewDraft(check.FromReport(alone.Findings), 0))
				}
				answer.More = 0
				answer.Unread = ""
				alone.Answer = &answer
				examples[f.Code] = alone
			}
		})
	}
	if len(examples) < 130 {
		t.Errorf("only %d codes have an example", len(examples))
	}
	section := regexp.MustCompile(`(?s)\n## Example\n.*?(\n## |$)`)
	for code, r := range examples {
		path := root + "docs/findings/" + string(code) + ".md"
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		m := section.FindSubmatchIndex(page)
		if m == nil {
			m = []int{len(page), len(page), len(page)}
		}
		want := string(page[:m[0]]) + "\n## Example\n\n```\n" + screenOf(t, r) + "```\n" + string(page[m[2]:])
		if *update {
			err = os.WriteFile(path, []byte(want), 0o644)
		} else if want != string(page) {
			t.Errorf("%s: the example is not the real output; run make update-golden", path)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// What a page says about confidence holds for every recorded finding of its code, and so for its example.
func TestSweepFindingPagesStateConfidence(t *testing.T) {
	type rating struct {
		code       report.Code
		confidence report.Confidence
	}
	seen := map[rating]bool{}
	eachReport(t, func(at string, r report.Report) {
		for _, f := range r.Findings {
			if seen[rating{f.Code, f.Confidence}] {
				continue
			}
			seen[rating{f.Code, f.Confidence}] = true
			if page, _ := findings.Page(string(f.Code)); !allowsConfidence(page, f.Confidence) {
				t.Errorf("%s is %s in %s, which its page does not allow", f.Code, f.Confidence, at)
			}
		}
	})
}

var absoluteConfidence = regexp.MustCompile(`\b(always|never) (proven|likely|possible)\b`)

// allowsConfidence reports whether a page's "always" and "never" hold for a rating. A rating below proven must be named.
func allowsConfidence(page string, c report.Confidence) bool {
	_, section, _ := strings.Cut(page, "\n## Confidence\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section = strings.Join(strings.Fields(strings.ToLower(strings.ReplaceAll(section, "`", ""))), " ")
	for _, claim := range absoluteConfidence.FindAllStringSubmatch(section, -1) {
		if (claim[1] == "always") != (claim[2] == string(c)) {
			return false
		}
	}
	return c == report.Proven || strings.Contains(section, string(c))
}

func TestAllowsConfidence(t *testing.T) {
	for section, want := range map[string][2]bool{ // proven, likely
		"Always `proven`. The cause is likely.": {true, false},
		"Always\nlikely.":                       {false, true},
		"Never proven, and at most likely.":     {false, true},
		"Likely without the kernel log.":        {true, true},
		"Not reported without nodes.":           {true, false},
	} {
		page := "# code\n\n## Confidence\n\n" + section + "\n\n## Fix\n\nAlways likely to help.\n"
		if got := [2]bool{allowsConfidence(page, report.Proven), allowsConfidence(page, report.Likely)}; got != want {
			t.Errorf("%q allows %v, want %v", section, got, want)
		}
	}
}
