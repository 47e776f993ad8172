package plan

import (
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// limits bound how much the search tries. They are lower in a large cluster, where each simulation costs more.
type limits struct {
	// maxSingleSets is how many fix sets of one level are tried one by one. More are tried as one.
	maxSingleSets int
	// followUps is how many unblocking fix sets are simulated to find out what else their nodes need.
	followUps int
	// severalConstraints lets a search for pools lift the scheduling constraints of several workloads on one node. One for a node always does.
	severalConstraints bool
	// trims is how many fixes of a plan are each left out, to see whether it needs them.
	trims int
	// timers is how many timers a forecast lets end one by one. The others end together with the last.
	timers int
	// postpone puts off the fix sets that are unlikely to help until nothing else does: those that failed before the last step, and
	// the mild fixes for the needs of a node that is still blocked.
	postpone bool
	// brief ends the search for a pool's answer before a later step that is costly to find, and that the answer does not show.
	brief bool
}

var (
	smallLimits = limits{maxSingleSets: math.MaxInt, followUps: 6, severalConstraints: true, timers: 8, trims: math.MaxInt}
	largeLimits = limits{maxSingleSets: 6, followUps: 1, postpone: true, brief: true}
)

// Planner simulates scale-down fixes in one cluster. It tries those that rules propose, and searches for others. It answers each question
// at most once, and all questions of a command share its limits. plan, explain and scan show its results.
type Planner struct {
	Options
	cluster *scaledown.Cluster
	effort  *scaledown.Effort
	limits  limits
	// baseline is the forecast without any change once the running timers have elapsed, against which savings are judged. present is the
	// one with the timers as they are. Both are nil until a question needs them.
	baseline, present *forecast
	// measure returns the cost of a size, and minDifference is the smallest difference in cost that counts. A step has to save
	// minStepSaving, which is higher in a large cluster, because any change there shifts the cost by a fraction of a node.
	measure                      func(placement.Size) float64
	minDifference, minStepSaving float64

	// lowersRequests is set for the plan command. No other reads the history of a live cluster, so none has such steps for a bundle.
	lowersRequests bool
	usage          usage
	hpas           facts.HPAs

	results map[question]*result
	trials  map[string]*Trial // by editsKey
	// laterBaselines are the forecasts without any change at later times.
	laterBaselines        map[time.Time]*forecast
	simulations, searches int
	err                   error // why the search was cancelled
}

// question is what a search is for: to shrink some pools, whose names are joined by newlines, or to free one node.
type question struct {
	pools, node string
	brief       bool // see limits
}

// NewPlanner returns a planner that shares its forecast, and its limit on simulation work, with the diagnostic rules for the cluster.
func NewPlanner(c *scaledown.Cluster) *Planner {
	return newPlanner(c, Options{}, scaledown.EffortOf(c))
}

func newPlanner(c *scaledown.Cluster, o Options, effort *scaledown.Effort) *Planner {
	p := &Planner{Options: o, cluster: c, effort: effort, limits: smallLimits,
		results: map[question]*result{}, trials: map[string]*Trial{}, laterBaselines: map[time.Time]*forecast{}}
	if len(c.Nodes) > scaledown.LargeCluster {
		p.limits = largeLimits
	}
	return p
}

// prepare makes the cluster's own forecast the start of all questions, unless the planner has a start already.
func (p *Planner) prepare() {
	if p.baseline == nil {
		p.startFrom(p.cluster.Settlement(), p.cluster.SettlementAfterTimers())
	}
}

// startFrom sets the forecasts without a change, and derives the thresholds for savings from them.
func (p *Planner) startFrom(present, afterTimers *scaledown.Settlement) {
	cluster := editedClusterOf(new(scaledown.OverlayOf(p.cluster)))
	p.present = p.newForecast(cluster, present)
	p.baseline = new(*p.present) // shares the verdicts
	if afterTimers != present {
		p.baseline = p.newForecast(cluster, afterTimers)
	}
	p.baseline.cluster = editedCluster{cluster.AfterTimers()}
	now := p.baseline.initialSize()
	p.measure = scaledown.SizeScorer(now)
	averageNodeCost := p.measure(now) / float64(max(now.Nodes, 1))
	// A difference counts from a tenth of an average node. A step must also save 0.25% of the cluster, because any change in a large
	// cluster shifts the cost slightly, but 90% of an average node is always enough.
	p.minDifference = max(averageNodeCost/10, 1e-6)
	p.minStepSaving = max(p.minDifference, min(p.measure(now)/400, averageNodeCost*0.9))
}

// Each search or trial passes over the whole cluster, so a command about many pools or nodes gets only its first ones: minPasses of each
// kind, or in a small cluster as many as pass over maxPassedObjects objects in all.
const (
	minPasses        = 8
	maxPassedObjects = 10_000
)

// passLimit returns how many searches, and how many trials, one command may run.
func (p *Planner) passLimit() int { return max(minPasses, p.affordablePasses()) }

// affordablePasses returns how many passes over the cluster stay within maxPassedObjects.
func (p *Planner) affordablePasses() int {
	return maxPassedObjects / (1 + len(p.cluster.Pods) + len(p.cluster.Nodes) + len(p.cluster.Karpenter.Pools))
}

// AllowsOptionalTrials reports whether the cluster is small enough to try fixes that the user did not ask about.
func (p *Planner) AllowsOptionalTrials() bool { return p.affordablePasses() > 0 }

// solve searches for the steps that shrink the pools or free the node in q, and caches the result. Each search may use half of the
// remaining simulation budget, so that some is left for later searches.
func (p *Planner) solve(q question) *result {
	p.prepare()
	if p.results[q] == nil {
		p.searches++
		if p.searches > p.passLimit() {
			// The command has used up its searches, so the result is empty.
			return &result{search: &search{Planner: p, goal: goal{before: p.baseline}, bounded: true}}
		}
		gaps := p.cluster.Gaps
		p.cluster.NoteIn(&gap.Log{}) // gaps about other nodes do not belong in this report
		p.results[q] = p.newSearch(q, (p.effort.Spent+p.effort.Limit)/2).solve()
		p.cluster.NoteIn(gaps)
	}
	return p.results[q]
}

// StepsFor returns the plan steps that shrink some NodePools or node groups. bounded is true if the search stopped at its work limit.
func (p *Planner) StepsFor(pools []string) (steps []Step, bounded bool) {
	r := p.solve(question{pools: strings.Join(pools, "\n"), brief: p.limits.brief})
	current := r.goal.before
	for _, st := range r.steps {
		steps = append(steps, r.toStep(current, st))
		current = st.forecast
	}
	return steps, r.bounded
}

// StepFor returns the least risky change after which the autoscaler can remove a node. The step has no edits if waiting is enough. It is
// nil if no change is known or the node is removed anyway. bounded is true if the search stopped at its work limit.
func (p *Planner) StepFor(node string) (step *Step, bounded bool) {
	switch found := p.solve(question{node: node}); {
	case len(found.steps) > 0:
		return new(found.toStep(found.goal.before, found.steps[0])), false
	case found.goal.before.Removed(node) && !p.present.Removed(node): // the node is removed at a later time without any change
		later := found.goal.before
		timing := p.timingOf(later.cluster, p.effect(later, later), node)
		return &Step{Timing: timing.notBefore(found.goal.wait.at).notBefore(p.present.Until)}, false
	default:
		return nil, found.bounded
	}
}

// forecast is the result of simulating a cluster until the autoscalers have nothing left to do.
type forecast struct {
	cluster editedCluster
	*scaledown.Settlement
	size placement.Size
	// steps made the world from the one before.
	steps change.Steps
	// verdicts are on the nodes that are left.
	verdicts func() ([]*placement.Verdict, []*placement.GroupVerdict)
}

// complete reports whether the simulation ran to its end. f may be nil.
func (f *forecast) complete() bool { return f != nil && f.Complete() }

// realDoubts returns the doubts that are not about a replica that a fix has added.
func (f *forecast) realDoubts() []placement.Doubt {
	return slices.DeleteFunc(slices.Clone(f.Doubts), func(doubt placement.Doubt) bool { return doubt.Pod != nil && f.cluster.IsAddedReplica(doubt.Pod) })
}

// initialSize returns the size of the cluster before the simulation.
func (f *forecast) initialSize() placement.Size {
	now, _ := scaledown.TotalSizes(f.Settlement.Settlement)
	return now
}

// simulate runs the autoscalers on cluster until they have nothing left to do.
func (p *Planner) simulate(cluster editedCluster) *forecast {
	return p.newForecast(cluster, scaledown.Forecast(&cluster.Overlay, nil, p.effort))
}

// forecastAfter simulates the edited cluster, which was made from the cluster of from. Every fix is simulated here.
func (p *Planner) forecastAfter(from *forecast, cluster editedCluster) *forecast {
	return p.newForecast(cluster, scaledown.Forecast(&cluster.Overlay, from.Settlement, p.effort))
}

// newForecast wraps the simulator's result in a forecast, counts the simulation and reports progress.
func (p *Planner) newForecast(cluster editedCluster, settlement *scaledown.Settlement) *forecast {
	f := &forecast{cluster: cluster, Settlement: settlement, size: settledSize(settlement.Settlement)}
	f.verdicts = sync.OnceValues(func() ([]*placement.Verdict, []*placement.GroupVerdict) { return f.Verdicts(), f.GroupVerdicts() })
	p.simulations++
	if p.Progress != nil && p.err == nil {
		p.err = p.Progress(p.simulations)
	}
	return f
}

// settledSize returns the size of the cluster once the simulated autoscalers have nothing left to do.
func settledSize(s *placement.Settlement) placement.Size {
	_, settled := scaledown.TotalSizes(s)
	return settled
}

// effect returns the saving and the freed nodes of forecast to, compared with from. It is empty if to is nil.
func (p *Planner) effect(from, to *forecast) scaledown.Effect {
	if to == nil {
		return scaledown.Effect{}
	}
	return scaledown.Judge(p.cluster, from.Settlement, to.Settlement)
}

func (p *Planner) saving(from, to *forecast) float64 { return p.effect(from, to).Saving }
