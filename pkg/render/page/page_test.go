package page_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render/page"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var update = flag.Bool("update", false, "rewrite the expected pages")

func open(t testing.TB, recording string) *snapshot.Snapshot {
	t.Helper()
	s, err := demo.Open(recording)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestGolden has the pages of recordings, without their data.
func TestGolden(t *testing.T) {
	pod := func(recording, namespace, name string) func(*testing.T) (report.Report, error) {
		return func(t *testing.T) (report.Report, error) {
			return diagnose.Pod(open(t, recording), namespace, name, diagnose.Options{})
		}
	}
	seoul, err := time.LoadLocation("Asia/Seoul")
	if err != nil {
		t.Fatal(err)
	}
	for name, explain := range map[string]func(*testing.T) (report.Report, error){
		"oom":             pod("smt2", "shop", "oom"),
		"throttled":       pod("smt2", "shop", "throttled"),
		"reject-topology": pod("smt2", "shop", "reject-topology"),
		"placement": func(t *testing.T) (report.Report, error) {
			return diagnose.Placement(open(t, "numa4"), "numa4", diagnose.Options{})
		},
		"budgets": func(t *testing.T) (report.Report, error) {
			s := open(t, "karpenter")
			o := diagnose.Options{Shrink: diagnose.RemovalOptions{Zone: seoul, Ahead: 24 * time.Hour}}
			o.Removal = diagnose.ReadRemoval(s, o)
			return diagnose.Budgets(s, "np-ceil", o)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := explain(t)
			if err != nil {
				t.Fatal(err)
			}
			got := written(t, []report.Report{r}, page.Options{})
			file := filepath.Join("testdata", name+".html")
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got != string(want) {
				t.Errorf("differs from %s: read the difference after make update-golden", file)
			}
			if again := written(t, []report.Report{r}, page.Options{}); again != got {
				t.Error("the same report gave another page")
			}
		})
	}
}

// written leaves out the style sheet, which is a file of its own.
func written(t testing.TB, reports []report.Report, o page.Options) string {
	t.Helper()
	var out bytes.Buffer
	if err := page.Write(&out, reports, o); err != nil {
		t.Fatal(err)
	}
	head, rest, ok := strings.Cut(out.String(), "<style>")
	_, body, ended := strings.Cut(rest, "</style>")
	if !ok || !ended {
		t.Fatal("no style sheet")
	}
	return head + body
}

func TestOnlyAnswerHasNoTableOfContents(t *testing.T) {
	r, err := diagnose.Pod(open(t, "smt2"), "shop", "oom", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	selection := &report.Selection{Of: "deployment shop/oom", Pods: 1, Explained: 1, Verdicts: []report.Verdict{{}}}
	got := written(t, []report.Report{r}, page.Options{Selection: selection})
	if strings.Contains(got, "<nav") || strings.Contains(got, "limit reached") || !strings.Contains(got, "OOM events") {
		t.Error(got)
	}
}

func TestBudgetsPage(t *testing.T) {
	s := open(t, "karpenter")
	o := diagnose.Options{Shrink: diagnose.RemovalOptions{Ahead: 24 * time.Hour}}
	o.Removal = diagnose.ReadRemoval(s, o)
	blocked, err := diagnose.Budgets(s, "np-ceil", o)
	if err != nil {
		t.Fatal(err)
	}
	at := func(hour int) metav1.Time { return metav1.Date(2026, time.March, 2, hour, 0, 0, 0, time.UTC) }
	blocked.Timeline = nil
	blocked.Calendar = []report.CalendarSegment{{From: at(3), To: at(9), Nodes: "0"}, {From: at(9), To: at(27), Nodes: "10%"}}
	healthy := report.Report{Kind: report.BudgetReport, Metadata: report.Metadata{Name: "np-healthy"}}
	got := written(t, []report.Report{healthy, blocked}, page.Options{})
	if !strings.Contains(got, "<title>Disruption budgets of 2 NodePools") || strings.Index(got, "np-healthy") < strings.Index(got, "np-ceil") {
		t.Errorf("wrong title or order:\n%s", got)
	}
	_, axis, _ := strings.Cut(got, `class="axis"`)
	if first, _, _ := strings.Cut(axis, "</text>"); !strings.Contains(first, `x1="0.000%"`) || !strings.HasSuffix(first, "00:00") {
		t.Errorf("a day does not start at midnight: %s", first)
	}
}
