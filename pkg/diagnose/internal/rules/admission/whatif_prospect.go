package admission

import (
	"cmp"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// prospect is how near a node comes to running the pod.
type prospect struct {
	// excluded is set if a selector, taint, port, anti-affinity or cordon rules the node out, whatever the pod requests.
	excluded bool
	// missing is the largest share of a request that exceeds the node's free allocatable.
	missing float64
	// lacks are the pod's extended resources that the node does not advertise.
	lacks []string
}

func (w *whatIf) prospect() prospect {
	var p prospect
	n := w.changed
	if n.Object == nil {
		return p
	}
	misfits, _ := n.fitCheck(w.pod, w.source)
	for _, m := range misfits {
		if m.isPredicate() {
			p.excluded = true
		} else {
			p.missing = max(p.missing, 1-float64(m.allocatable-m.used)/float64(m.requested))
		}
	}
	if w.pod.Spec.NodeName == "" && !p.excluded {
		p.excluded = slices.ContainsFunc(facts.Filter(w.pod, facts.SchedulerFit(n.Object, n.managers.OtherActivePods(w.pod))), func(m facts.Misfit) bool { return m.Predicate != facts.NodeResources })
	}
	for _, name := range slices.Sorted(maps.Keys(devicesOf(w.pod))) {
		if n.managers.LacksResource(string(name)) {
			p.lacks = append(p.lacks, string(name))
		}
	}
	return p
}

// byProspect puts the most promising node first.
func byProspect(nodes []nodeAnswer) []nodeAnswer {
	return slices.SortedStableFunc(slices.Values(nodes), func(left, right nodeAnswer) int {
		switch {
		case left.prospect.excluded == right.prospect.excluded:
			return cmp.Compare(left.prospect.missing, right.prospect.missing)
		case left.prospect.excluded:
			return 1
		}
		return -1
	})
}
