package render

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"encoding/xml"
	"io"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// scanOf is a scan with one row whose texts try to be more than text.
func scanOf(text string) report.Report {
	at := time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)
	answer := &report.Answer{State: text, Subject: text, Headline: text, Confidence: report.Proven, Proof: "pod", Fix: &report.Fix{Summary: text, Command: "kubectl get pods\nkubectl get nodes"}}
	subject := report.Subject{Kind: "Deployment", Namespace: "shop", Name: text}
	return report.Report{
		Kind: report.ScanReport, ObservedAt: metav1.NewTime(at), Answer: answer,
		Findings: []report.Finding{{Code: report.ContainerMemoryLimitOOM, Severity: report.Critical, Subject: subject, Summary: text, Headline: text}},
		Scan: &report.Scan{Of: text, Pods: report.ScanCount{Total: 9, Hurt: 3}, Rows: []report.ScanRow{{
			Code: report.ContainerMemoryLimitOOM, Severity: report.Critical, Subject: subject, Owner: text, Pods: 3, Down: 1, Nodes: 2, Since: metav1.NewTime(at.Add(-3 * time.Hour)), Fix: "raise the memory limit", Answer: answer,
		}}},
	}
}

var texts = []string{"=cmd()|x", "a\"b\\c\nd", "</failure><script>", "\x1b[31mred\u202e", "a,b;c", "`|*_[x](y)", "\x00\ufffe"}

func TestScanCSV(t *testing.T) {
	for _, text := range texts {
		var b bytes.Buffer
		if err := ScanCSV(&b, scanOf(text)); err != nil {
			t.Fatal(err)
		}
		rows, err := csv.NewReader(&b).ReadAll()
		if err != nil || len(rows) != 2 || rows[1][6] != "3" || rows[1][9] != "2026-07-14T06:00:00Z" || rows[1][14] != "kubectl get pods\nkubectl get nodes" {
			t.Errorf("%q: %v, %q", text, err, rows)
		}
		for _, cell := range rows[1] {
			if strings.HasPrefix(cell, "=") || strings.ContainsAny(cell, "\x1b\u202e") {
				t.Errorf("%q: cell %q", text, cell)
			}
		}
	}
}

// Each line is a comment or a sample, whatever the names are, and no two have the same labels.
func TestScanMetrics(t *testing.T) {
	for _, text := range texts {
		r := scanOf(text)
		r.Scan.Rows = append(r.Scan.Rows, r.Scan.Rows[0])
		var b bytes.Buffer
		if err := ScanMetrics(&b, r); err != nil {
			t.Fatal(err)
		}
		seen := map[string]bool{}
		for line := range strings.Lines(b.String()) {
			if strings.HasPrefix(line, "# HELP noderes_") || strings.HasPrefix(line, "# TYPE noderes_") {
				continue
			}
			name, value, ok := strings.Cut(line, "} ")
			if !ok {
				name, value, ok = strings.Cut(line, " ")
			}
			if !ok || !strings.HasPrefix(name, "noderes_") || strings.Contains(value, " ") || seen[name] {
				t.Errorf("%q: line %q", text, line)
			}
			seen[name] = true
		}
		if !strings.Contains(b.String(), "} 6\n") || !strings.HasSuffix(b.String(), "noderes_scan_timestamp_seconds 1784019600\n") {
			t.Errorf("%q: %s", text, b.String())
		}
	}
}

func TestJUnit(t *testing.T) {
	refused := false
	whatIf := report.Report{Kind: report.WhatIfReport, WhatIf: []report.WhatIf{{Node: "n1", Admitted: &refused, Reason: "SMTAlignmentError"}, {Node: "n2"}}}
	for _, text := range texts {
		var b bytes.Buffer
		if err := JUnit(&b, []report.Report{scanOf(text), whatIf, {}}); err != nil {
			t.Fatal(err)
		}
		var suites struct {
			Suites []struct {
				Tests    int `xml:"tests,attr"`
				Failures int `xml:"failures,attr"`
				Cases    []struct {
					Failure *struct {
						Message string `xml:"message,attr"`
						Text    string `xml:",chardata"`
					} `xml:"failure"`
				} `xml:"testcase"`
			} `xml:"testsuite"`
		}
		d := xml.NewDecoder(&b)
		if err := d.Decode(&suites); (err != nil && err != io.EOF) || len(suites.Suites) != 3 {
			t.Fatalf("%q: %v, %+v", text, err, suites)
		}
		for i, want := range [][2]int{{2, 1}, {2, 1}, {1, 0}} {
			s := suites.Suites[i]
			if s.Tests != want[0] || s.Failures != want[1] || len(s.Cases) != s.Tests || (s.Cases[0].Failure == nil) != (s.Failures == 0) {
				t.Errorf("%q: suite %d: %+v", text, i, s)
			}
		}
	}
}

// No line of the table is wider than the screen but one with a name and its reason alone.
func TestScanTableFits(t *testing.T) {
	r := scanOf(strings.Repeat("long-", 20) + "name")
	r.Scan.Rows[0].Answer = &report.Answer{State: "OOM-killed", Headline: "killed"}
	for _, width := range []int{40, 80, 200} {
		var b bytes.Buffer
		if err := Scan(&b, r, false, Style{Width: width}); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(b.String()) {
			if n := len(strings.TrimRight(line, "\n")); n > max(width, answerWidth) && len(strings.Fields(strings.Replace(line, "OOM kill", "reason", 1))) > 2 {
				t.Errorf("width %d: %d cells: %s", width, n, line)
			}
		}
	}
}

// Each line is the row of a document, with its finding.
func TestScanLines(t *testing.T) {
	for _, text := range texts {
		r := scanOf(text)
		r.Scan.Rows = append(r.Scan.Rows, r.Scan.Rows[0])
		r.Findings = append(r.Findings, r.Findings[0])
		var b bytes.Buffer
		if err := ScanLines(&b, r); err != nil {
			t.Fatal(err)
		}
		lines := bytes.Split(bytes.TrimSpace(b.Bytes()), []byte("\n"))
		for _, line := range lines {
			var row struct {
				Code    report.Code
				Pods    int
				Finding report.Finding
			}
			if err := json.Unmarshal(line, &row); err != nil || row.Pods != 3 || row.Code != row.Finding.Code {
				t.Errorf("%q: %v, %+v", text, err, row)
			}
		}
		if len(lines) != 2 || bytes.ContainsAny(b.Bytes(), "\x1b\u202e") {
			t.Errorf("%q: %d lines", text, len(lines))
		}
	}
}

func TestJUnitSkipsWhatWasNotChecked(t *testing.T) {
	for want, r := range map[string]report.Report{
		`failures="0" errors="0" skipped="1"`:           {Answer: &report.Answer{Role: report.RoleUnknown, Headline: "not checked"}},
		`failures="0" errors="0" skipped="0"`:           {Answer: &report.Answer{Role: report.RoleHealthy}},
		`failures="1" errors="0" skipped="0"`:           {Answer: &report.Answer{Reason: report.PodsInTrouble, Fix: &report.Fix{}}},
		`tests="1" failures="0" errors="0" skipped="1"`: {Scan: &report.Scan{Pods: report.ScanCount{Total: 2}}},
	} {
		var b bytes.Buffer
		if err := JUnit(&b, []report.Report{r}); err != nil || !strings.Contains(b.String(), want) {
			t.Errorf("%v, want %s in\n%s", err, want, &b)
		}
	}
}

// A narrow terminal drops columns, and keeps each row on one line.
func TestScanTableDropsColumns(t *testing.T) {
	r := scanOf("web")
	r.Scan.Rows[0].Owner = ""
	r.Scan.Rows[0].Answer = &report.Answer{Title: "TopologyAffinityError"}
	const whole = "NAME PODS REASON AGE FIX deploy/web 3 TopologyAffinityError 3h raise the memory limit"
	for width, want := range map[int]string{0: whole, 80: whole, 40: "NAME PODS REASON deploy/web 3 TopologyAffinityError"} {
		var b bytes.Buffer
		if err := Scan(&b, r, false, Style{Width: width}); err != nil {
			t.Fatal(err)
		}
		table, _, _ := strings.Cut(b.String(), "\n\n")
		if strings.Count(table, "\n") != 1 || strings.Join(strings.Fields(table), " ") != want {
			t.Errorf("width %d:\n%s", width, table)
		}
	}
}

func TestScanTellsContainersApart(t *testing.T) {
	r := scanOf("web")
	r.Scan.Rows = append(r.Scan.Rows, r.Scan.Rows[0])
	r.Findings = append(r.Findings, r.Findings[0])
	r.Findings[0].Subject.Container = "app"
	r.Findings[1].Subject.Container = "proxy"
	var b strings.Builder
	if err := ScanTable(&b, r, ScanOptions{}, Style{}); err != nil || !strings.Contains(b.String(), "(app)") || !strings.Contains(b.String(), "(proxy)") {
		t.Errorf("%v\n%s", err, &b)
	}
}
