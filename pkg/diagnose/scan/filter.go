package scan

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Filter keeps some rows of a scan. What is not set keeps all.
type Filter struct {
	Codes    []report.Code
	Severity report.Severity // or more severe
	Owner    string
	Names    []Name
}

// Name selects a subject or an affected workload. An empty Kind matches any.
type Name struct{ Kind, Name string }

// Keep removes the rows that do not match the filter from a scan's report, and updates the report's answer and totals.
func Keep(r *report.Report, f Filter) {
	if f.empty() {
		return
	}
	var rows []report.ScanRow
	var findings []report.Finding
	for i, row := range r.Scan.Rows {
		if f.keeps(&row) {
			row.Ungated = f.showsOnlyForItsOwner(&row)
			rows = append(rows, row)
			findings = append(findings, r.Findings[i])
		}
	}
	r.Scan.Protected = slices.DeleteFunc(slices.Clone(r.Scan.Protected), f.dropsProtected)
	r.Scan.Filtered += len(r.Scan.Rows) - len(rows)
	r.Scan.Rows = append([]report.ScanRow{}, rows...)
	r.Findings = append([]report.Finding{}, findings...)
	r.Answer = Answer(r.Scan.Rows)
	summarize(r.Scan)
	// A pod can be in several rows, so each subject counts with its largest row.
	pods := map[report.Subject]int{}
	nodes := map[report.Subject]int{}
	uncreated := 0
	for _, row := range rows {
		if row.Code == report.PodNotCreated {
			uncreated += row.Pods
		}
		pods[row.Subject] = max(pods[row.Subject], row.Pods)
		if row.Pods == 0 {
			nodes[row.Subject] = max(nodes[row.Subject], row.Nodes)
		}
	}
	r.Scan.Pods.Hurt = sum(pods)
	r.Scan.Pods.Uncreated = min(uncreated, r.Scan.Pods.Uncreated)
	r.Scan.Nodes.Hurt = min(sum(nodes), r.Scan.Nodes.Hurt) // a node can have several blockers
}

// Sought returns the names and the owner of the filter, which some object should have.
func (f *Filter) Sought(ownerLabel string) (all []workload.Sought) {
	for _, name := range f.Names {
		all = append(all, workload.Sought{Kind: name.Kind, Name: name.Name})
	}
	if f.Owner != "" {
		all = append(all, workload.Sought{Owner: f.Owner, OwnerLabel: ownerLabel})
	}
	return all
}

// HasRowFor reports whether a filter by one name or owner would keep a row. The row's object may be gone.
func HasRowFor(s *report.Scan, sought workload.Sought) bool {
	f := Filter{Owner: sought.Owner}
	if sought.Name != "" {
		f.Names = []Name{{Kind: sought.Kind, Name: sought.Name}}
	}
	return slices.ContainsFunc(s.Rows, func(row report.ScanRow) bool { return f.keeps(&row) })
}

func sum(counts map[report.Subject]int) int {
	total := 0
	for _, n := range counts {
		total += n
	}
	return total
}

func (f *Filter) keeps(row *report.ScanRow) bool {
	switch {
	case len(f.Codes) > 0 && !slices.Contains(f.Codes, row.Code),
		f.Severity != "" && row.Severity.Rank() > f.Severity.Rank(),
		f.Owner != "" && f.Owner != row.Owner && !slices.Contains(row.Owners, f.Owner):
		return false
	}
	return len(f.Names) == 0 || slices.ContainsFunc(f.Names, func(n Name) bool { return n.matchesRow(row) })
}

// showsOnlyForItsOwner reports whether a row is about scale-down, and the filter asks about an owner or workload instead of about nodes.
func (f *Filter) showsOnlyForItsOwner(row *report.ScanRow) bool {
	if f.Owner != "" {
		return row.ExplainedBy != "" || len(row.KeptBy) > 0
	}
	isOfWorkload := row.ExplainedBy != "" && row.Subject.Namespace != ""
	return len(f.Names) > 0 && isOfWorkload && !slices.ContainsFunc(f.Names, func(n Name) bool { return n.Kind == PDBKind || n.matchesNodeOf(row) })
}

// dropsProtected reports whether the filter leaves out a workload that keeps nodes. It is filtered as an informational row would be.
func (f *Filter) dropsProtected(protected report.ProtectedWorkload) bool {
	row := report.ScanRow{Severity: report.Info, Subject: protected.Subject, Owner: protected.Owner}
	if name, scheduled := workload.CronJobOf(row.Subject.Name); scheduled && row.Subject.Kind == workload.Job.Kind {
		row.TopWorkloads = []report.Subject{{Kind: workload.CronJob.Kind, Name: name}}
	}
	return !slices.ContainsFunc(protected.Codes, func(code report.Code) bool {
		row.Code = code
		return f.keeps(&row)
	})
}

func (f *Filter) empty() bool {
	return len(f.Codes)+len(f.Names) == 0 && f.Severity == "" && f.Owner == ""
}

// matchesRow reports whether the name is that of a row's subject, of the node that shows it, or of one of its workloads or example pods.
func (n Name) matchesRow(row *report.ScanRow) bool {
	isExample := func(m report.Metadata) bool { return n.matches(report.Subject{Kind: "Pod", Name: m.Name}) }
	return n.matches(row.Subject) || n.matchesNodeOf(row) || slices.ContainsFunc(slices.Concat(row.Workloads, row.TopWorkloads), n.matches) || slices.ContainsFunc(row.Examples, isExample)
}

func (n Name) matchesNodeOf(row *report.ScanRow) bool {
	node, isOnNode := strings.CutPrefix(row.ExplainedBy, "node/")
	return isOnNode && n.matches(report.Subject{Kind: "Node", Name: node})
}

func (n Name) matches(s report.Subject) bool {
	return n.Name == s.Name && (n.Kind == "" || strings.EqualFold(n.Kind, s.Kind))
}

// Answer returns the answer of the first row, with the number of further rows. It returns nil if there are no rows.
func Answer(rows []report.ScanRow) *report.Answer {
	if len(rows) == 0 {
		return nil
	}
	first := *rows[0].Answer
	first.More = len(rows) - 1
	return &first
}
