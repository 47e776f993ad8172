package render

import (
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// JUnit writes reports as test results for CI systems: a suite for each subject, and a test for each finding or simulated node. A test fails
// if the kubelet would reject the pod or there is a problem to fix, and is skipped if a check could not run.
func JUnit(w io.Writer, reports []report.Report) error {
	document := junitDocument{Name: "kubectl noderes"}
	for _, r := range reports {
		document.Suites = append(document.Suites, suiteOf(r))
	}
	data, err := xml.MarshalIndent(document, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding JUnit: %w", err)
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, data)
	return err
}

type junitDocument struct {
	XMLName xml.Name     `xml:"testsuites"`
	Name    string       `xml:"name,attr"`
	Suites  []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string       `xml:"classname,attr"`
	Name    string       `xml:"name,attr"`
	Error   *junitResult `xml:"error"`
	Failure *junitResult `xml:"failure"`
	Skipped *junitResult `xml:"skipped"`
}

type junitResult struct {
	Type    string `xml:"type,attr,omitempty"`
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// suiteOf returns the test suite of one report. A failed read is an error or, if it is ignored, a skipped test.
func suiteOf(r report.Report) junitSuite {
	ignored := slices.DeleteFunc(slices.Clone(r.Incomplete), func(read report.FailedRead) bool { return !read.Ignored })
	tests := testsOf(r)
	unread := Incomplete(slices.DeleteFunc(slices.Clone(r.Incomplete), func(read report.FailedRead) bool { return read.Ignored }), true)
	for _, text := range Incomplete(ignored, true) {
		tests = append(tests, testCase{name: "forbidden reads", skipped: text})
	}
	name := qualified(r.Metadata.Namespace, r.Metadata.Name)
	if r.Scan != nil {
		name = r.Scan.Of
	}
	suite := junitSuite{Name: junitText(name), Tests: len(tests) + len(unread), Errors: len(unread)}
	for i, text := range unread {
		result := &junitResult{Type: report.TitleIncomplete, Message: junitText(text)}
		suite.Cases = append(suite.Cases, junitCase{Class: suite.Name, Name: fmt.Sprintf("failed read %d", i+1), Error: result})
	}
	for _, t := range tests {
		element := junitCase{Class: suite.Name, Name: junitText(t.name)}
		switch {
		case t.failure != "":
			suite.Failures++
			element.Failure = &junitResult{Type: junitText(t.kind), Message: junitText(t.failure), Text: junitText(t.text)}
		case t.skipped != "":
			suite.Skipped++
			element.Skipped = &junitResult{Message: junitText(t.skipped)}
		}
		suite.Cases = append(suite.Cases, element)
	}
	return suite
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
		if r.Scan != nil && len(r.Scan.Rows[i].DownWorkloads) > 0 {
			t.failure += "; down: " + downNames(r.Scan.Rows[i].DownWorkloads)
		}
		if r.Scan != nil && r.Scan.Rows[i].Accepted {
			t = testCase{name: t.name, skipped: "accepted: " + t.failure}
		} else if r.Scan != nil && r.Scan.Rows[i].Ungated {
			t = testCase{name: t.name, skipped: t.failure}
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

// fixText returns the fix of finding i as text: the fix of its answer if it has one, and otherwise its leading remedy.
func fixText(r report.Report, i int) string {
	f := r.Findings[i]
	a := r.Answer
	if r.Scan != nil {
		a = r.Scan.Rows[i].Answer
	}

	leading := slices.IndexFunc(f.Remedies, func(remedy report.Remedy) bool { return remedy.Leads })
	hasOwnAnswer := f.Lead || r.Scan != nil
	switch {
	case hasOwnAnswer && a != nil && a.Fix != nil:
		return "\n" + fixAsPlainText(*a.Fix)
	case leading >= 0:
		return "\n" + fixAsPlainText(f.Remedies[leading].AsFix())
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

// junitText escapes terminal controls, some of which XML allows.
func junitText(text string) string {
	return strings.TrimSuffix(escapeLines(strings.TrimSpace(text)), "\n")
}
