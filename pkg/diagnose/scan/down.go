package scan

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// attributeOutages gives the workloads that are down to the row of the report's lead or, if that has none, to its first current problem.
func (j *Judged) attributeOutages(rows []*row) {
	if len(j.Outages) == 0 || len(rows) == 0 {
		return
	}
	lead := j.Report.Findings[j.Report.LeadIndex()]
	var cause *row
	for _, r := range rows {
		isLead := r.Code == lead.Code && r.finding.Subject == lead.Subject
		if isCurrent := !r.Over && r.Severity != report.Info; isCurrent && (cause == nil || isLead) {
			cause = r
		}
	}
	if cause != nil {
		cause.DownWorkloads = slices.Clone(j.Outages)
	}
}

// listOutages sorts the workloads that a merged row leaves down, and names the row as their cause.
func (r *row) listOutages() {
	slices.SortFunc(r.DownWorkloads, func(left, right report.DownWorkload) int {
		return cmp.Or(cmp.Compare(left.Subject.Namespace, right.Subject.Namespace), compareSubjects(left.Subject, right.Subject))
	})
	r.DownWorkloads = slices.CompactFunc(r.DownWorkloads, func(left, right report.DownWorkload) bool { return left.Subject == right.Subject })
	for i := range r.DownWorkloads {
		r.DownWorkloads[i].Code = r.Code
		r.DownWorkloads[i].Cause = r.Subject
	}
}

// downWorkloads returns each workload that the rows leave down once, in the order of the rows.
func downWorkloads(rows []report.ScanRow) (all []report.DownWorkload) {
	listed := map[report.Subject]bool{}
	for _, row := range rows {
		for _, down := range row.DownWorkloads {
			if !listed[down.Subject] {
				listed[down.Subject] = true
				all = append(all, down)
			}
		}
	}
	return all
}
