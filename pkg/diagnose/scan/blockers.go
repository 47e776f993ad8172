package scan

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// blocksScaleDown reports whether a row of this report belongs in the table of blockers. A stuck removal is a failure instead.
func (j *Judged) blocksScaleDown(r *row) bool {
	return j.Report.Pool != nil && r.Code.Has(report.Blocker|report.Budgeted) && r.Severity != report.Critical
}

// withRowPerCause replaces the rows of a pool's blocked nodes with one row for each of the pool's causes, so that all formats have the
// same blockers and numbers of nodes.
func (j *Judged) withRowPerCause(rows []*row) []*row {
	if j.Report.Pool == nil {
		return rows
	}
	var causes []*row
	findings := check.FromReport(j.Report.Findings)
	for _, cause := range j.Report.Pool.Causes {
		if i := slices.IndexFunc(rows, func(r *row) bool { return r.blocks && r.Code == cause.Code }); i >= 0 {
			r := j.rowOfCause(cause, rows[i], findings)
			hasSameFinding := func(other *row) bool {
				return other.Code == r.Code && other.finding.Key == r.finding.Key && other.finding.Culprit == r.finding.Culprit
			}
			if slices.ContainsFunc(causes, hasSameFinding) {
				r.Answer = new(*r.Answer) // one finding is about several causes, and its headline names the first
				r.Answer.Headline = check.Headline(cause.Summary)
				r.finding.Headline = r.Answer.Headline
			}
			r.KeptBy = []report.ScanBlocker{{Pool: j.Pool, PoolCause: cause}}
			r.objects = j.objectsOfCause(cause, r, rows)
			r.AcceptedBy = j.valuesOfCause(cause, rows)
			r.Nodes = cause.Nodes
			r.nodes = nil
			causes = append(causes, r)
		}
	}
	isReplaced := func(r *row) bool {
		return r.blocks && slices.ContainsFunc(causes, func(cause *row) bool {
			covers := r.Subject.Kind == "Node" || cause.finding.Key == r.finding.Key
			return covers && cause.Code == r.Code && cause.Severity.Rank() <= r.Severity.Rank()
		})
	}
	return append(slices.DeleteFunc(slices.Clone(rows), isReplaced), causes...)
}

// rowOfCause returns the row with the finding about a cause. alike is a row with the same code.
func (j *Judged) rowOfCause(cause report.PoolCause, alike *row, findings []check.Finding) *row {
	isAbout := func(f report.Finding) bool { return cause.Key == "" || cause.Key == f.Key }
	if named := namespacedObjects(cause.Object); cause.Code.Has(report.Need) && len(named) > 0 { // a need has no key
		isAbout = func(f report.Finding) bool { return slices.Equal(j.objectsOf(f), named) }
	}
	if isAbout(alike.finding) {
		return new(*alike)
	}
	if i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == cause.Code && isAbout(f.Finding) && len(f.Folded) == 0 }); i >= 0 {
		return j.rowOf(findings, i)
	}
	if alike.finding.Subject.Kind != "Node" { // one finding is about all causes with this code
		return new(*alike)
	}
	// The report of a large pool has findings for only some of its causes.
	text := check.Plural(cause.Nodes, "node") + " kept by " + cause.Summary
	f := check.NewFinding(cause.Code, alike.finding.Confidence, j.poolSubject(), text+".")
	f.Severity = alike.Severity
	f.Title = alike.finding.Title
	f.Key = cause.Key
	f.Headline = check.Headline(text)
	f.Remedies = []check.Remedy{{Summary: "Find the changes that free nodes of this pool.", Steps: change.Plugin("plan", j.Pool)}}
	return j.newRow(f.Output(), check.NewAnswer(check.NewDraft([]check.Finding{f}, 0)))
}

// listAsBlocker gives a blocker that is none of its pool's causes, such as a risky budget, its entry in the table. It adds the owner
// to each entry.
func (r *row) listAsBlocker() {
	if r.blocks && r.KeptBy == nil {
		cause := report.PoolCause{Code: r.Code, Summary: r.Answer.Headline, Nodes: r.Nodes, Object: objectText(r.Subject)}
		r.KeptBy = []report.ScanBlocker{{Pool: r.reportedBy, PoolCause: cause}}
	}
	if len(r.KeptBy) > 0 && r.Owner != r.Subject.Namespace {
		r.KeptBy[0].Owner = r.Owner
	}
}

// objectText names an object as the cause of a pool does.
func objectText(object report.Subject) string {
	kind := object.Kind
	if kind == PDBKind {
		kind = "PDB"
	}
	if object.Namespace == "" {
		return kind + " " + object.Name
	}
	return kind + " " + object.Namespace + "/" + object.Name
}
