package turnover

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Emptier is the cause behind the reasons Empty and ScaleDown.
type Emptier struct {
	Cause report.Reason
	// Actor is empty if no trace shows one.
	Actor string
	// Nodes counts those that it emptied, of all that were removed as unneeded.
	Nodes, Of int
	// Because is the evidence for the last of them.
	Because []report.Evidence
}

// findEmptier sets p.Emptier if turnover is high and one cause emptied at least half of the nodes that were removed as unneeded. A scale-in
// and the end of a Job do not count, because they are pauses of the load.
func (p *Pool) findEmptier(log *removals.Log, lives []*nodeLifecycle) {
	if !p.High {
		return
	}
	unneeded, counts, last := 0, map[report.Reason]int{}, map[report.Reason]removals.Record{}
	for _, l := range lives {
		if l.reason != Empty && l.reason != ScaleDown {
			continue
		}
		unneeded++
		find := log.NodeClaim
		if p.NodeGroup {
			find = log.Node
		}
		r, _ := find(l.name)
		loadPaused := r.EmptiedBy == trace.ScaledIn || r.EmptiedBy == trace.DeletedByOwner || r.EmptiedActor == "Job"
		if r.EmptiedBy == "" || loadPaused {
			continue
		}
		if counts[r.EmptiedBy]++; r.At.After(last[r.EmptiedBy].At.Time) {
			last[r.EmptiedBy] = r
		}
	}
	if causes := ReasonsByFrequency(counts); len(causes) > 0 && 2*counts[causes[0]] >= unneeded {
		r := last[causes[0]]
		p.Emptier = &Emptier{Cause: r.EmptiedBy, Actor: r.EmptiedActor, Nodes: counts[r.EmptiedBy], Of: unneeded, Because: r.Because}
	}
}
