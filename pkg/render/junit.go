package render

import (
	"fmt"
	"html"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// JUnit writes reports as test results for CI systems: a suite for each subject, and a test for each finding or simulated node. A test fails
// if the kubelet would reject the pod or there is a problem to fix, and is skipped if a check could not run.
func JUnit(w io.Writer, reports []report.Report) error {
	var b strings.Builder
	b.WriteString(`<?xml version="1.0" encoding="UTF-8"?>` + "\n<testsuites name=\"kubectl noderes\">\n")
	for _, r := range reports {
		writeTestSuite(&b, r)
	}
	b.WriteString("</testsuites>\n")
	_, err := io.WriteString(w, b.String())
	return err
}

// writeTestSuite writes the test suite of one report. A failed read is an error or, if it is ignored, a skipped test.
func writeTestSuite(b *strings.Builder, r report.Report) {
	ignored := slices.DeleteFunc(slices.Clone(r.Incomplete), func(read report.FailedRead) bool { return !read.Ignored })
	tests := testsOf(r)
	unread := Incomplete(slices.DeleteFunc(slices.Clone(r.Incomplete), func(read report.FailedRead) bool { return read.Ignored }), true)
	for _, text := range Incomplete(ignored, true) {
		tests = append(tests, testCase{name: "forbidden reads", skipped: text})
	}
	failures := 0
	skipped := 0
	for _, t := range tests {
		if t.failure != "" {
			failures++
		} else if t.skipped != "" {
			skipped++
		}
	}
	suite := qualified(r.Metadata.Namespace, r.Metadata.Name)
	if r.Scan != nil {
		suite = r.Scan.Of
	}
	fmt.Fprintf(b, "  <testsuite name=\"%s\" tests=\"%d\" failures=\"%d\" errors=\"%d\" skipped=\"%d\">\n", xmlText(suite), len(tests)+len(unread), failures, len(unread), skipped)
	for i, text := range unread {
		fmt.Fprintf(b, "    <testcase classname=\"%s\" name=\"failed read %d\">\n      <error type=\"%s\" message=\"%s\"/>\n    </testcase>\n", xmlText(suite), i+1, report.TitleIncomplete, xmlText(text))
	}
	for _, t := range tests {
		writeTestCase(b, suite, t)
	}
	b.WriteString("  </testsuite>\n")
}

// writeTestCase writes the element of a test that failed, was skipped or passed.
func writeTestCase(b *strings.Builder, suite string, t testCase) {
	fmt.Fprintf(b, "    <testcase classname=\"%s\" name=\"%s\"", xmlText(suite), xmlText(t.name))
	switch {
	case t.failure != "":
		fmt.Fprintf(b, ">\n      <failure type=\"%s\" message=\"%s\">%s</failure>\n    </testcase>\n", xmlText(t.kind), xmlText(t.failure), xmlText(t.text))
	case t.skipped != "":
		fmt.Fprintf(b, ">\n      <skipped message=\"%s\"/>\n    </testcase>\n", xmlText(t.skipped))
	default:
		b.WriteString("/>\n")
	}
}

type testCase struct{ name, kind, failure, text, skipped string }

// testsOf returns the JUnit test cases of a report: one for a verification, for each simulated node, or for each problem. A report without
// problems gets one test, which is skipped if data was missing.
func testsOf(r report.Report) []testCase {
	if r.Verification != nil && r.Answer != nil {
		return []testCase{verifiedTest(r)}
	}
	if len(r.WhatIf) > 0 {
		return admissionTests(r)
	}
	tests := problemTests(r)
	if r.Scan != nil && Unmeasured(*r.Scan) != "" {
		return append(tests, testCase{name: "CPU throttling and memory usage", skipped: Unmeasured(*r.Scan)})
	}
	if len(tests) > 0 {
		return tests
	}
	return []testCase{testWithoutProblems(r)}
}

// admissionTests returns a test for each simulated node, which fails if the kubelet would reject the pod.
func admissionTests(r report.Report) []testCase {
	var out []testCase
	for _, whatIf := range r.WhatIf {
		t := testCase{name: "node " + whatIf.Node + " admits the pod"}
		if whatIfReplicas := whatIf.Replicas; whatIfReplicas != nil && whatIfReplicas.Admitted != nil && *whatIfReplicas.Admitted < whatIfReplicas.Wanted {
			t.name = fmt.Sprintf("node %s admits %d of %d replicas", whatIf.Node, *whatIfReplicas.Admitted, whatIfReplicas.Wanted)
		}
		if whatIf.Admitted == nil {
			t.skipped = "the admission could not be replayed"
		} else if !*whatIf.Admitted {
			t.kind = whatIf.Reason
			t.failure = whatIf.Reason
			t.text = whatIf.Message
			if t.failure == "" {
				t.failure = "rejected"
			}
		}
		out = append(out, t)
	}
	return out
}

// problemTests returns a failed test for each finding that is more severe than Info.
func problemTests(r report.Report) []testCase {
	var out []testCase
	for i, f := range r.Findings {
		if f.Severity == report.Info {
			continue
		}
		subject := qualified(f.Subject.Namespace, f.Subject.Name)
		if r.Scan != nil {
			subject = rowSubject(r.Scan.Rows[i])
		}
		t := testCase{name: string(f.Code) + " " + subject, kind: string(f.Severity), failure: f.Heading() + ": " + headlineOf(f), text: f.Summary + fixText(r, i)}
		if r.Scan != nil && r.Scan.Rows[i].Accepted {
			t = testCase{name: t.name, skipped: "accepted: " + t.failure}
		}
		out = append(out, t)
	}
	return out
}

// testWithoutProblems returns the only test of a report that has no problem of its own. The test is skipped if data was missing, fails if
// the subject is a node whose pods have problems, and passes otherwise.
func testWithoutProblems(r report.Report) testCase {
	unchecked := slices.IndexFunc(r.Findings, func(f report.Finding) bool {
		return f.Plays() == report.RoleUnknown && f.Code.Has(report.Coverage)
	})
	switch a := r.Answer; {
	case len(r.Incomplete) > 0 && (a == nil || a.Reason != report.PodsInTrouble):
		return testCase{name: "no problems", skipped: "not everything could be read"}
	case r.Scan != nil && (r.Scan.Pods.AtLeast || r.Scan.Nodes.AtLeast):
		return testCase{name: "no problems", skipped: "not every object could be read"}
	case r.Scan != nil && r.Scan.Pods.Total+r.Scan.Nodes.Total == 0:
		return testCase{name: "no problems", skipped: "nothing to scan"}
	case a != nil && a.Role == report.RoleUnknown:
		return testCase{name: "no problems", skipped: strings.TrimSuffix(a.Headline+"; "+a.Unread, "; ")}
	case a != nil && a.Reason == report.PodsInTrouble:
		return testCase{name: "pods on the node", kind: string(report.Warning), failure: a.Heading() + ": " + a.Headline, text: a.Fix.Command}
	case unchecked >= 0:
		return testCase{name: "no problems", skipped: headlineOf(r.Findings[unchecked])}
	}
	return testCase{name: "no problems"}
}

// fixText returns the fix of finding i as text: the fix of its answer if it has one, and otherwise its first remedy.
func fixText(r report.Report, i int) string {
	f := r.Findings[i]
	a := r.Answer
	if r.Scan != nil {
		a = r.Scan.Rows[i].Answer
	}

	hasOwnAnswer := f.Lead || r.Scan != nil
	switch {
	case hasOwnAnswer && a != nil && a.Fix != nil:
		return "\n" + fixAsPlainText(*a.Fix)
	case len(f.Remedies) > 0:
		return "\n" + fixAsPlainText(f.Remedies[0].AsFix())
	}
	return ""
}

// warningText returns text with the prefix "Warning: ", preceded by separator. It returns "" if text is empty.
func warningText(separator, text string) string {
	if text == "" {
		return ""
	}
	return separator + "Warning: " + text
}

// xmlText escapes text, and replaces the characters that XML forbids even when escaped.
func xmlText(text string) string {
	var lines []string
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		lines = append(lines, strings.Map(func(c rune) rune {
			if c == 0xFFFE || c == 0xFFFF {
				return '\uFFFD'
			}
			return c
		}, html.EscapeString(Escape(line))))
	}
	return strings.Join(lines, "&#10;")
}
