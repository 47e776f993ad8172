package cli

import (
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxRepeatedRemovals is how many removal records every replica's report repeats in a list. Without a bound, the list would grow with the
// product of replicas and removals. docs/automation.md states it.
const maxRepeatedRemovals = 200

// withoutRepeatedRemovals returns a copy of the report list in which a workload's long series of removals appears once, instead of in each
// replica's report. Later reports keep only the latest removal and those that no earlier report has.
func withoutRepeatedRemovals(list report.List) report.List {
	listed := map[removalKey]bool{}
	list.Items = slices.Clone(list.Items)
	for i := range list.Items {
		findings := slices.Clone(list.Items[i].Findings)
		for j, finding := range findings {
			if finding.OfWorkload && len(finding.Removals) > maxRepeatedRemovals {
				findings[j] = withoutListedRemovals(finding, listed)
			}
		}
		list.Items[i].Findings = findings
	}
	return list
}

// removalKey has the time, because a StatefulSet reuses the names of its pods.
type removalKey struct {
	pod types.NamespacedName
	at  int64
}

// withoutListedRemovals returns the finding without the removals that are already in listed, except the latest, and adds its removals to
// listed. If it drops any, it also clears the finding's timeline.
func withoutListedRemovals(finding report.Finding, listed map[removalKey]bool) report.Finding {
	var kept []report.Removal
	for i, removal := range finding.Removals {
		key := removalKey{types.NamespacedName{Namespace: removal.Subject.Namespace, Name: removal.Subject.Name}, removal.At.Unix()}
		if isLatest := i == len(finding.Removals)-1; isLatest || !listed[key] {
			kept = append(kept, removal)
		}
		listed[key] = true
	}
	if len(kept) < len(finding.Removals) {
		finding.Course = nil
	}
	finding.Removals = kept
	return finding
}
