package bundletest

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// snapshots are the archives that were opened, by path.
var snapshots sync.Map

// OpenShared opens a bundle. All tests of a package get the same snapshot of an archive in testdata, and must not change its objects.
func OpenShared(path string) (*snapshot.Snapshot, error) {
	if filepath.IsAbs(path) || !strings.HasSuffix(path, ".tar.gz") {
		return snapshot.Open(path)
	}
	open, _ := snapshots.LoadOrStore(filepath.Clean(path), sync.OnceValues(func() (*snapshot.Snapshot, error) { return snapshot.Open(path) }))
	return open.(func() (*snapshot.Snapshot, error))()
}

// OpenTestBundle calls [OpenShared], and fails the test on an error.
func OpenTestBundle(t testing.TB, path string) *snapshot.Snapshot {
	t.Helper()
	s, err := OpenShared(path)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// caseSnapshots are the bundles of test/cases that were opened, by name.
var caseSnapshots sync.Map

// CaseSnapshot opens a bundle of test/cases, such as "memory/python-leak/bundle". Tests share it, as with [OpenShared].
func CaseSnapshot(bundle string) (*snapshot.Snapshot, error) {
	open, _ := caseSnapshots.LoadOrStore(bundle, sync.OnceValues(func() (*snapshot.Snapshot, error) {
		files, err := cases.Files(bundle)
		if err != nil {
			return nil, err
		}
		tree := newTree(len(files))
		for name, data := range files {
			tree.Add(name, data)
		}
		return snapshot.FromFS(tree)
	}))
	return open.(func() (*snapshot.Snapshot, error))()
}

// OpenCase calls [CaseSnapshot], and fails the test on an error.
func OpenCase(t testing.TB, bundle string) *snapshot.Snapshot {
	t.Helper()
	s, err := CaseSnapshot(bundle)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Family is a group of codes that could explain the same data, with test cases that distinguish them. A case that expects one code also
// checks that the other codes are not reported.
type Family struct {
	Name  string
	Codes []report.Code
	Cases []RuleCase
}

// RuleCase is a data set, most often a recording changed in one datum.
type RuleCase struct {
	Name string
	On   func(testing.TB) *Bundle
	Edit func(*Bundle)
	// Node: the question is about the bundle's node, not about its pod.
	Node bool
	// Want are all findings of the family, "code@container confidence".
	Want []string
	// Loose: want need not be all of them.
	Loose bool
	// Not are findings that must not be there.
	Not []string
	// Reason and CauseConfidence are those of the finding that Want names first.
	Reason          report.Reason
	CauseConfidence report.Confidence
	// Edits must be among the changes of that finding's first remedy. Each is the end of a line of [Changes], such as
	// "limits.memory=256Mi" or "Pod shop/web delete". NoEdits wants that remedy to change nothing.
	Edits   []string
	NoEdits bool
	// Has must be in the findings of the family, and HasNot must not.
	Has, HasNot Details
	// Wording selects sentences that a golden file holds.
	Wording Wording
	// Text must occur in the findings of the family, Lacks must not. New cases use the fields above: see [ForbidProse].
	Text, Lacks []string
	// Bug says what a rule does wrong here. The case is skipped until it does
	// it right.
	Bug string
}

// Explain gives the findings about a bundle's node, or about its pod: those of the rules that a
// package has and of the rules that these rest on.
type Explain func(b *Bundle, node bool) []report.Finding

// Run runs the cases of each family.
func Run(t *testing.T, families []Family, explain Explain) {
	for _, f := range families {
		t.Run(f.Name, func(t *testing.T) {
			seen := map[string]bool{}
			for _, c := range f.Cases {
				if seen[c.Name] {
					t.Errorf("two cases %q", c.Name)
				}
				seen[c.Name] = true
				t.Run(c.Name, func(t *testing.T) { c.run(t, f.Codes, explain) })
			}
		})
	}
}

// run builds the case's bundle, diagnoses it and checks the findings. A case with a known bug is skipped while it fails, and fails once it
// passes.
func (c RuleCase) run(t *testing.T, codes []report.Code, explain Explain) {
	b := c.On(t)
	if c.Edit != nil {
		c.Edit(b)
	}
	if *exportTo != "" {
		b.export(t, *exportTo, c.Node)
		return
	}
	findings := explain(b, c.Node)
	CheckWording(t, withCodes(findings, codes), c.Wording)
	faults := append(c.Check(findings, codes), grammarFaultsOfEach(findings, codes)...)
	switch {
	case c.Bug == "":
		for _, w := range faults {
			t.Error(w)
		}
	case len(faults) == 0:
		t.Errorf("right now, so no longer a bug: %s", c.Bug)
	default:
		t.Skipf("%s\n%s", c.Bug, strings.Join(faults, "\n"))
	}
}

// ForbidProse fails for each case that asserts on sentences.
func ForbidProse(t *testing.T, families []Family) {
	t.Helper()
	for _, f := range families {
		for _, c := range f.Cases {
			if len(c.Text)+len(c.Lacks) > 0 {
				t.Errorf("%s/%s has Text or Lacks: use Reason, Edits, Has, HasNot or Wording", f.Name, c.Name)
			}
		}
	}
}

func withCodes(findings []report.Finding, codes []report.Code) []report.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f report.Finding) bool { return !slices.Contains(codes, f.Code) })
}

// Check compares the findings that have one of the codes with the case's expectations, and returns a message for each mismatch.
func (c RuleCase) Check(findings []report.Finding, codes []report.Code) []string {
	var faults, got []string
	var text strings.Builder
	family := withCodes(findings, codes)
	for _, f := range family {
		got = append(got, FormatFinding(f))
		data, err := json.Marshal(f)
		if err != nil {
			faults = append(faults, err.Error())
		}
		text.Write(data)
	}
	faults = append(faults, Malformed(findings)...)
	faults = append(faults, c.checkFirstWanted(findings)...)
	faults = append(faults, CheckDetails(family, c.Has, c.HasNot)...)
	faults = append(faults, c.checkReportedFindings(got)...)
	for _, s := range c.Text {
		if !strings.Contains(text.String(), s) {
			faults = append(faults, fmt.Sprintf("lacks %q: %s", s, text.String()))
		}
	}
	for _, s := range c.Lacks {
		if strings.Contains(text.String(), s) {
			faults = append(faults, fmt.Sprintf("has %q: %s", s, text.String()))
		}
	}
	return faults
}

// checkReportedFindings compares got, the formatted findings of the family, with Want and Not, and returns the mismatches. A loose case
// allows findings that Want does not name. It sorts got.
func (c RuleCase) checkReportedFindings(got []string) (faults []string) {
	want := slices.Clone(c.Want)
	slices.Sort(want)
	slices.Sort(got)
	for _, w := range want {
		if c.Loose && !slices.Contains(got, w) {
			faults = append(faults, fmt.Sprintf("no %s; got %q", w, got))
		}
	}
	if diff := cmp.Diff(want, got); !c.Loose && diff != "" {
		faults = append(faults, "(-want +got)\n"+diff)
	}
	for _, n := range c.Not {
		if slices.Contains(got, n) {
			faults = append(faults, "unwanted "+n)
		}
	}
	return faults
}

// checkFirstWanted checks the reason, cause confidence and edits of the finding that Want names first, and returns the mismatches. If
// several findings have that name, one match is enough.
func (c RuleCase) checkFirstWanted(findings []report.Finding) (faults []string) {
	if len(c.Want) == 0 {
		if c.Reason != "" || c.CauseConfidence != "" || len(c.Edits) > 0 || c.NoEdits {
			return []string{"Reason, CauseConfidence, Edits and NoEdits need a finding in Want"}
		}
		return nil
	}
	for _, f := range findings {
		if FormatFinding(f) != c.Want[0] {
			continue
		}
		mismatches := c.mismatches(f)
		if len(mismatches) == 0 {
			return nil
		}
		faults = append(faults, mismatches...)
	}
	return faults
}

// mismatches returns a message for each difference between a finding and the case's expected reason, cause confidence and edits.
func (c RuleCase) mismatches(f report.Finding) (faults []string) {
	if c.Reason != "" && f.Reason != c.Reason {
		faults = append(faults, fmt.Sprintf("%s has the reason %q, want %q", FormatFinding(f), f.Reason, c.Reason))
	}
	if c.CauseConfidence != "" && f.CauseConfidence != c.CauseConfidence {
		faults = append(faults, fmt.Sprintf("%s has the cause confidence %q, want %q", FormatFinding(f), f.CauseConfidence, c.CauseConfidence))
	}
	var changes []string
	if len(f.Remedies) > 0 {
		changes = Changes(f.Remedies[0].Steps.Edits())
	}
	if c.NoEdits && len(changes) > 0 {
		faults = append(faults, fmt.Sprintf("%s has the edits %q, want none", FormatFinding(f), changes))
	}
	for _, want := range c.Edits {
		if !HasChange(changes, want) {
			faults = append(faults, fmt.Sprintf("%s lacks the edit %q; got %q", FormatFinding(f), want, changes))
		}
	}
	return faults
}

// Malformed returns a message for each violation of the rules that hold for all findings: their order, severity, required fields, evidence
// sources, and the absence of formatting errors.
func Malformed(findings []report.Finding) []string {
	var faults []string
	sorted := check.FromReport(findings)
	check.Order(sorted)
	for i := range sorted {
		if got := findings[i]; sorted[i].Code != got.Code || sorted[i].Subject != got.Subject {
			faults = append(faults, fmt.Sprintf("%s stands where %s should", FormatFinding(got), FormatFinding(sorted[i].Finding)))
		}
	}
	for _, f := range findings {
		faults = append(faults, faultsOfFinding(f)...)
	}
	return faults
}

// faultsOfFinding returns a message for each fault in one finding's severity, required fields, confidence, evidence or formatting.
func faultsOfFinding(f report.Finding) (faults []string) {
	// A lower rank means a higher severity or confidence.
	entry, ok := report.Lookup(f.Code)
	if !ok || f.Severity.Rank() < entry.Severity.Rank() {
		faults = append(faults, fmt.Sprintf("%s [%s] is not in the catalogue, or is more severe than there", f.Code, f.Severity))
	}
	if f.Confidence.Rank() > report.Possible.Rank() || f.Subject.Kind == "" || f.Subject.Name == "" || !strings.HasSuffix(f.Summary, ".") {
		faults = append(faults, fmt.Sprintf("%s is incomplete: %+v", f.Code, f))
	}
	if f.CauseConfidence != "" && f.CauseConfidence.Rank() < f.Confidence.Rank() {
		faults = append(faults, fmt.Sprintf("%s is more confident of its cause (%s) than of the event", FormatFinding(f), f.CauseConfidence))
	}
	if len(f.Because) == 0 && f.Code != report.EvidenceMissing && f.Code != report.ShrinkBlockerUnknown {
		faults = append(faults, fmt.Sprintf("%s has no evidence", f.Code))
	}
	for _, e := range f.Because {
		if kind, _, ok := strings.Cut(e.Source, ":"); !ok || !slices.Contains([]string{"node", "kubelet", "api", "kernel", "karpenter", "prometheus", "flag", "run"}, kind) {
			faults = append(faults, fmt.Sprintf("%s: source %q", f.Code, e.Source))
		}
	}
	data, err := json.Marshal(f)
	if err != nil {
		faults = append(faults, err.Error())
	}
	for _, s := range []string{"%!", "NaN", "Inf ", "+Inf", "<nil>"} {
		if strings.Contains(string(data), s) {
			faults = append(faults, fmt.Sprintf("%s has %q: %s", f.Code, s, data))
		}
	}
	return faults
}

// FormatFinding formats a finding as "code@container confidence", the form that [RuleCase.Want] uses.
func FormatFinding(f report.Finding) string {
	return fmt.Sprintf("%s@%s %s", f.Code, f.Subject.Container, f.Confidence)
}
