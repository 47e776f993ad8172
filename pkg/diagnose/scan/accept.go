package scan

import (
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// AcceptObjects marks the rows that match a value as accepted. They keep their place and their severity. A value is CODE,
// CODE@NAMESPACE/NAME or CODE@NAME. A row about several objects is accepted only if all of them are. A pool's name accepts the reasons
// for which its nodes are needed. The values that are given are removed from each row's AcceptedBy.
func AcceptObjects(s *report.Scan, values []string) {
	if len(values) == 0 {
		return
	}
	given := map[string]bool{}
	for _, value := range values {
		given[value] = true
	}
	isGiven := func(value string) bool {
		code, _, _ := strings.Cut(value, "@")
		return given[value] || given[code]
	}
	for i := range s.Rows {
		row := &s.Rows[i]
		open := slices.DeleteFunc(slices.Clone(row.AcceptedBy), isGiven)
		hasAllObjects := len(row.AcceptedBy) > 0 && len(open) == 0
		hasPool := row.Code.Has(report.Need) && len(row.KeptBy) > 0 && given[acceptValue(row.Code, "", row.KeptBy[0].Pool)]
		hasSubject := row.Subject.Kind == "NodePool" && row.Code == report.WorkloadEvicted && given[acceptValue(row.Code, "", row.Subject.Name)]
		row.Accepted = given[string(row.Code)] || hasAllObjects || hasPool || hasSubject
		row.AcceptedBy = open
	}
	summarize(s)
}

// acceptValue returns the value of --accept for one object's finding. Only its code can accept an object without a name.
func acceptValue(code report.Code, namespace, name string) string {
	switch {
	case name == "" || fragment.IsUnknown(name):
		return string(code)
	case namespace == "" || fragment.IsUnknown(namespace):
		return string(code) + "@" + name
	}
	return string(code) + "@" + namespace + "/" + name
}

// valuesOfRow returns the values that accept a row that has not been merged.
func (j *Judged) valuesOfRow(r *row) []string {
	subject := r.Subject
	if subject.Kind == "Node" && len(r.nodes) > 0 {
		return valuesOfNodes(r.Code, r.nodes)
	}
	if subject == j.Of && j.Report.Workload.Kind == workload.CronJob.Kind { // each of its Jobs has another name
		subject = j.Report.Workload
	}
	return []string{acceptValue(r.Code, subject.Namespace, subject.Name)}
}

// valuesOfCause returns the values that accept a blocker of a pool: its nodes if all are named, or else the pool. rows are those of the
// report's findings.
func (j *Judged) valuesOfCause(cause report.PoolCause, rows []*row) []string {
	kind, _, _ := strings.Cut(cause.Object, " ")
	nodes := map[string]bool{}
	for _, r := range rows {
		if r.Code == cause.Code {
			maps.Copy(nodes, r.nodes)
		}
	}
	if kind == "Node" && len(nodes) >= cause.Nodes {
		return valuesOfNodes(cause.Code, nodes)
	}
	return []string{acceptValue(cause.Code, "", j.Report.Metadata.Name)}
}

// acceptByObjects sets the values of --accept that match the row to one CODE=NAME for each object that its fix changes, such as a
// PodDisruptionBudget. They replace the values that name a node or pool. A row without such objects keeps its values.
func (r *row) acceptByObjects() {
	if len(r.objects) == 0 {
		return
	}
	r.AcceptedBy = nil
	for _, object := range r.objects {
		r.AcceptedBy = append(r.AcceptedBy, acceptValue(r.Code, object.Namespace, object.Name))
	}
}

func valuesOfNodes(code report.Code, nodes map[string]bool) (values []string) {
	for name := range nodes {
		values = append(values, acceptValue(code, "", name))
	}
	return values
}
