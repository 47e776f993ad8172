package scan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A scale-down finding is about the node on which it shows, and that is another node after each rollout. This file finds the object that
// has to change instead, so that a row can be routed to its owner and matched with the row of an earlier scan.

// PDBKind is the kind of a row's subject if that is a PodDisruptionBudget.
const PDBKind = "PodDisruptionBudget"

// objectsOf returns the objects to change for a finding, or nil if that is its subject.
func (j *Judged) objectsOf(f report.Finding) []report.Subject {
	if f.Subject.Kind != "Node" || f.Code.Group() != report.GroupShrinking {
		return nil
	}
	isOfPool := f.Code.Has(report.PoolWide) || f.Code == report.NodePoolLimitReached
	switch {
	case f.Culprit != (report.Subject{}):
		return []report.Subject{Lasting(f.Culprit)}
	case f.Code.Has(report.BlocksEviction), f.Code == report.DrainStuck && f.Reason == "PDBPreventsEviction":
		return namespacedObjects("PDB " + f.Key)
	case isOfPool && j.Pool != "":
		return []report.Subject{j.poolSubject()}
	}
	return namespacedObjects(f.Key)
}

// objectsOfCause returns the objects to change for a cause of a pool, or nil if that is the subject of its row r. rows are those of the
// report's findings.
func (j *Judged) objectsOfCause(cause report.PoolCause, r *row, rows []*row) (objects []report.Subject) {
	if named := namespacedObjects(cause.Object); len(named) > 0 {
		return named
	}
	if r.Subject.Kind != "Node" || strings.HasPrefix(cause.Object, "Node ") {
		return nil
	}
	for _, other := range rows {
		if cause.Object == "" && other.Code == cause.Code { // one cause, such as zonal volumes, stands for several workloads
			objects = append(objects, other.objects...)
		}
	}
	if len(objects) == 0 {
		return []report.Subject{j.poolSubject()}
	}
	return objects
}

func (j *Judged) poolSubject() report.Subject {
	if j.IsNodeGroup {
		return report.Subject{Kind: "NodeGroup", Name: j.Pool}
	}
	return report.Subject{Kind: "NodePool", Name: j.Pool}
}

// namespacedObjects parses the key of a finding or the object of a cause, if that has the form KIND NAMESPACE/NAME. Further names follow
// after commas, with or without their namespace.
func namespacedObjects(key string) (objects []report.Subject) {
	kind, list, _ := strings.Cut(key, " ")
	if kind == "Node" || !strings.Contains(list, "/") || strings.Contains(list, " ") { // the key of a static pod has its node
		return nil
	}
	if kind == "PDB" {
		kind = PDBKind
	}
	namespace := ""
	for name := range strings.SplitSeq(list, ",") {
		if before, after, isQualified := strings.Cut(name, "/"); isQualified {
			namespace = before
			name = after
		}
		objects = append(objects, Lasting(report.Subject{Kind: kind, Namespace: namespace, Name: name}))
	}
	return objects
}

// Lasting is [workload.Subject.Lasting] for the subject of a report.
func Lasting(object report.Subject) report.Subject {
	lasting := SubjectOf(workload.Subject{Kind: object.Kind, Namespace: object.Namespace, Name: object.Name}.Lasting())
	if lasting.Kind == object.Kind {
		return object
	}
	return lasting
}

// keepSelected removes the objects of a row that are in an excluded namespace, and reports whether anything is left of the row.
func (r *row) keepSelected(allows func(namespace string) bool) bool {
	isExcluded := func(object report.Subject) bool { return object.Namespace != "" && !allows(object.Namespace) }
	if len(r.objects) == 0 {
		return !isExcluded(r.Subject)
	}
	r.objects = slices.DeleteFunc(slices.Clone(r.objects), isExcluded)
	return len(r.objects) > 0
}

// nameObjects makes the first object to change the subject of a merged row, and sets the owners of a row that has none.
func (r *row) nameObjects(ownerOf func(report.Subject) string) {
	slices.SortFunc(r.objects, compareSubjects)
	r.objects = slices.Compact(r.objects)
	if len(r.objects) == 0 {
		if r.Owner == "" {
			r.Owner = ownerOf(r.Subject)
		}
		return
	}
	if shownOn := r.Subject; shownOn != r.objects[0] {
		r.ExplainedBy = cmp.Or(r.ExplainedBy, strings.ToLower(shownOn.Kind)+"/"+shownOn.Name)
	}
	r.Subject = r.objects[0]
	r.Workloads = r.objects
	r.Owner = ownerOf(r.Subject)
	r.Owners = nil
	for _, object := range r.objects[1:] {
		r.addOwner(ownerOf(object))
	}
}

func (r *row) addOwner(owner string) {
	if owner != "" && owner != r.Owner && !slices.Contains(r.Owners, owner) {
		r.Owners = append(r.Owners, owner)
	}
}

// maxBarePodRows is how many pods of one owner and namespace get a row each. More are most likely started by a program, such as a CI runner.
const maxBarePodRows = 3

// mergeManyBarePods merges the rows of an owner's bare pods if they would flood the table.
func mergeManyBarePods(rows []*row, ownerOf func(report.Subject) string) []*row {
	keys := map[*row]string{}
	counts := map[string]int{}
	for _, r := range rows {
		if r.Code == report.BarePodLost && len(r.objects) > 0 {
			keys[r] = r.objects[0].Namespace + "\x00" + ownerOf(r.objects[0])
			counts[keys[r]]++
		}
	}
	return mergeByKey(rows, func(r *row) (string, report.Subject, bool) {
		return keys[r], report.Subject{}, counts[keys[r]] > maxBarePodRows
	})
}
