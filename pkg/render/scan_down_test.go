package render

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// scanOfOutages is a scan whose rows each leave one workload down.
func scanOfOutages(rows int) report.Report {
	r := scanOf("web")
	row := r.Scan.Rows[0]
	finding := r.Findings[0]
	r.Scan.Rows = nil
	r.Findings = nil
	for i := range rows {
		down := report.DownWorkload{Subject: report.Subject{Kind: "Deployment", Namespace: "edge", Name: fmt.Sprint("ingress-", i)}, Wanted: 1, Code: row.Code, Cause: row.Subject}
		row.DownWorkloads = []report.DownWorkload{down}
		r.Scan.Down = append(r.Scan.Down, down)
		r.Scan.Rows = append(r.Scan.Rows, row)
		r.Findings = append(r.Findings, finding)
	}
	return r
}

func TestEveryFormatOfAScanSaysWhatIsDown(t *testing.T) {
	for name, write := range map[string]func(io.Writer, report.Report) error{
		"csv": ScanCSV, "jsonl": ScanLines, "prometheus": ScanMetrics, "markdown": ScanMarkdown,
		"text":  func(w io.Writer, r report.Report) error { return Scan(w, r, false, Style{}) },
		"wide":  func(w io.Writer, r report.Report) error { return Scan(w, r, true, Style{}) },
		"junit": func(w io.Writer, r report.Report) error { return JUnit(w, []report.Report{r}) },
	} {
		var b strings.Builder
		if err := write(&b, scanOfOutages(30)); err != nil || !strings.Contains(b.String(), "ingress-0") || !strings.Contains(b.String(), "ingress-29") {
			t.Errorf("%s: %v\n%s", name, err, &b)
		}
	}
}

func TestScanMarkdownFitsAMessage(t *testing.T) {
	for rows := range 30 {
		r := scanOfOutages(rows)
		r.Scan.Context = "prod-eu"
		r.Scan.Next = "kubectl noderes explain deployment/web -n shop"
		r.Scan.KeptBy = make([]report.ScanBlocker, rows)
		r.Scan.Skipped = []report.ScanGap{{What: "drains", Command: "a\nb"}, {What: "pools", Command: "c\nd"}, {What: "the last"}}
		r.Incomplete = []report.FailedRead{{Request: "list events", Error: "timeout"}, {Request: "list nodes", Error: "reset"}}
		var b strings.Builder
		if err := ScanMarkdown(&b, r); err != nil {
			t.Fatal(err)
		}
		posted, _, _ := strings.Cut(b.String(), "</summary>")
		title, _, _ := strings.Cut(posted, "\n")
		if strings.Count(posted, "\n") >= 25 || !strings.Contains(title, "prod-eu") || !strings.Contains(title, "2026-07-14 09:00") {
			t.Errorf("%d rows:\n%s", rows, posted)
		}
		hasRow := strings.Contains(posted, "edge/ingress-0") && strings.Contains(posted, "raise the memory limit")
		if hasRow != (rows > 0) || !strings.Contains(b.String(), "the last") {
			t.Errorf("%d rows: something is lost:\n%s", rows, &b)
		}
	}
}

func TestLongNamesKeepTheFix(t *testing.T) {
	for _, long := range []report.Subject{
		{Kind: "Node", Name: "ip-10-123-145-167.eu-central-1.compute.internal"},
		{Kind: "Deployment", Namespace: "openshift-kube-storage-version-migrator-operator", Name: "migrator"},
	} {
		r := scanOf("web")
		r.Scan.Rows[0].Answer = &report.Answer{Title: "CrashLoopBackOff"}
		r.Scan.Rows = append(r.Scan.Rows, r.Scan.Rows[0])
		r.Scan.Rows[1].Subject = long
		var b strings.Builder
		if err := ScanTable(&b, r, ScanOptions{Namespaces: true}, Style{Width: 80}); err != nil {
			t.Fatal(err)
		}
		if strings.Count(b.String(), "raise the memory limit") != 2 || !strings.Contains(b.String(), long.Name) || !strings.Contains(b.String(), long.Namespace) {
			t.Errorf("a fix or a name is missing:\n%s", &b)
		}
		for line := range strings.Lines(b.String()) {
			if len(line) > len("\n")+80 {
				t.Errorf("too wide: %s", line)
			}
		}
	}
}
