package impact

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// reportDrift counts the drifted nodes that the forecast does not replace, and adds the consequences of certain and possible drift.
func (a *assessment) reportDrift(outlook *plan.Outlook) {
	for i, drift := range a.applied.Drift {
		a.applied.Drift[i].Remaining = len(slices.DeleteFunc(slices.Clone(drift.Nodes), outlook.After.Removed))
	}
	if len(a.applied.Drift) > 0 {
		a.add(describeDrift(a.applied.Drift, a.Cluster.At, "replaces", "drifts"))
	}
	if len(a.applied.MayDrift) > 0 {
		possible := describeDrift(a.applied.MayDrift, a.Cluster.At, "may replace", "may drift")
		possible.Cause += " Only the cloud provider knows what the new terms select."
		a.add(possible)
	}
}

// stuckNodes counts the drifted nodes that the forecast did not replace, although their budgets are open and nothing protects them.
func stuckNodes(drift report.PlanDrift, now time.Time) int {
	if drift.AtOnce == 0 || drift.Starts.After(now) {
		return 0
	}
	return max(drift.Remaining-drift.Held, 0)
}

// driftTally sums the drift of several NodePools.
type driftTally struct {
	nodes, held, stuck            int
	pools, causes, moves, holders []string
	// closed is set if the budgets of a pool allow no replacement.
	closed bool
}

func tallyDrift(all []report.PlanDrift, now time.Time) (tally driftTally) {
	for _, drift := range all {
		tally.nodes += len(drift.Nodes)
		tally.held += drift.Held
		tally.stuck += stuckNodes(drift, now)
		tally.closed = tally.closed || drift.AtOnce == 0
		tally.pools = append(tally.pools, drift.NodePool)
		tally.causes = sortedUnion(tally.causes, driftCauses(drift))
		tally.holders = sortedUnion(tally.holders, drift.HeldBy)
		if drift.AtOnce > 0 {
			tally.moves = sortedUnion(tally.moves, drift.Moves)
		}
	}
	return tally
}

// describeDrift uses the verb replaces, unless some of the nodes would stay.
func describeDrift(all []report.PlanDrift, now time.Time, replaces, drifts string) report.PlanConsequence {
	tally := tallyDrift(all, now)
	verb := replaces
	if tally.closed || tally.held+tally.stuck > 0 {
		verb = drifts
	}
	consequence := report.PlanConsequence{
		Kind: report.ConsequenceDrift, Severity: report.Warning, Title: "Drift",
		Headline: fmt.Sprintf("this change %s %s of %s %s", verb, check.Plural(tally.nodes, "node"), check.Noun(len(all), "NodePool"), someOf(tally.pools)),
		Cause:    "It edits " + someOf(tally.causes) + ".",
		Pods:     describeMoves(tally.moves),
	}
	if tally.held > 0 {
		consequence.Pods = check.Sentences(consequence.Pods, fmt.Sprintf("%s cannot be replaced: %s.", check.Plural(tally.held, "node"), someOf(tally.holders)))
	}
	if tally.stuck > 0 {
		consequence.Pods = check.Sentences(consequence.Pods, fmt.Sprintf("The simulation found no replacement for %s.", check.Plural(tally.stuck, "node")))
	}
	if len(all) == 1 {
		consequence.Headline += driftPace(all[0], now)
		return consequence
	}
	for _, drift := range all {
		consequence.Details = append(consequence.Details, fmt.Sprintf("NodePool %s: %s%s.", drift.NodePool, check.Plural(len(drift.Nodes), "node"), driftPace(drift, now)))
	}
	return consequence
}

func driftCauses(drift report.PlanDrift) (causes []string) {
	if len(drift.Fields) > 0 {
		causes = append(causes, strings.Join(drift.Fields, ", ")+" in the NodePool's template")
	}
	if drift.NodeClass != "" {
		causes = append(causes, strings.Join(drift.NodeClassFields, ", ")+" in "+drift.NodeClass)
	}
	return causes
}

// driftPace continues a sentence about a pool's drifted nodes.
func driftPace(drift report.PlanDrift, now time.Time) string {
	switch {
	case drift.AtOnce == 0:
		return ", and its budgets allow no replacement within a week"
	case drift.Held == len(drift.Nodes):
		return ""
	case drift.Starts.After(now):
		return fmt.Sprintf(", %d at a time, from %s", drift.AtOnce, drift.Starts.UTC().Format("Mon 15:04 UTC"))
	}
	return fmt.Sprintf(", %d at a time, starting now", drift.AtOnce)
}
