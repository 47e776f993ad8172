package scaledown

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Settlement is a forecast: the state that the autoscalers bring the cluster to if nobody intervenes.
type Settlement struct {
	*placement.Settlement
	// Removes has the index of the command that removes each of the cluster's nodes, by name.
	Removes map[string]int
	// Until is the last simulated time.
	Until time.Time

	cluster *disruption.Cluster
}

// ResumeWith continues the forecast with other inputs, such as a later time. The receiver is not changed.
func (s *Settlement) ResumeWith(known placement.Known) *placement.Settlement {
	return s.Resume(s.cluster, known)
}

// Removed reports whether an autoscaler removes the node in the simulation.
func (s *Settlement) Removed(node string) bool {
	_, removed := s.Removes[node]
	return removed
}

// RemovesOnlyOthers reports whether the simulation keeps the node to its end, and removes other nodes.
func (s *Settlement) RemovesOnlyOthers(node string) bool {
	return s.Complete() && !s.Removed(node) && len(s.Removes) > 0
}

// Complete reports whether the simulation ran until the autoscalers had nothing left to do.
func (s *Settlement) Complete() bool { return s.Simulated && !s.Bounded }

// TotalSizes returns the combined size of all NodePools and node groups, before and after the simulation.
func TotalSizes(s *placement.Settlement) (now, settled placement.Size) {
	for _, pool := range slices.Concat(s.Pools, s.Groups) {
		now = now.Plus(pool.Now)
		settled = settled.Plus(pool.Settled)
	}
	return now, settled
}

// Effort limits how much simulation one command may run, in the simulator's unit of work. 10 million units take about a second of CPU time.
type Effort struct {
	Limit, Spent int
	// PerForecast bounds one forecast. Zero is the simulator's own limit.
	PerForecast int
}

// Limits of the effort of explain and scan. They grow in proportion to the cluster.
const (
	minForecastEffort = 20_000_000
	effortPerObject   = 600
	forecastsInBudget = 3
	// baseVerdictEffort is added for the verdicts of all nodes together, each of which looks at every other node.
	baseVerdictEffort = 2_300_000
)

// effortBySize returns a simulation budget in proportion to the number of pods and nodes.
func (c *Cluster) effortBySize() int { return effortPerObject * (len(c.Pods) + len(c.Nodes)) }

// EffortOf returns the simulation budget that the cluster shares with its edited copies, and sets its limits on first use.
func EffortOf(c *Cluster) *Effort {
	if c.effort.Limit == 0 {
		c.effort.PerForecast = max(minForecastEffort, c.effortBySize())
		c.effort.Limit = forecastsInBudget * c.effort.PerForecast
	}
	return c.effort
}

// LargeCluster is the number of nodes above which a forecast with edits continues the one without, which takes less effort.
const LargeCluster = 50

// Forecast simulates Karpenter and Cluster Autoscaler on the edited cluster o, and adds the work done to effort. before is the forecast
// without o's last edits, or nil. In a large cluster, the simulation resumes from it.
//
// It runs through short timers, so that its result does not depend on the second at which it is made.
func Forecast(o *Overlay, before *Settlement, effort *Effort) *Settlement {
	known := InputsWithGroups(o)
	out := &Settlement{Removes: map[string]int{}, cluster: withReplacementsStarted(o)}
	times := []time.Time{known.Now}
	if !o.timersElapsed {
		times = forecastTimes(out.cluster, known.Now)
	}
	known.Now = times[0]
	switch {
	case before != nil && before.Complete() && len(o.Cluster.Nodes) > LargeCluster:
		out.Settlement = before.Resume(out.cluster, known)
	case effort.PerForecast > 0:
		out.Settlement = o.origin.Planner().With(out.cluster, known).SettleWithin(effort.PerForecast)
	default:
		out.Settlement = o.origin.Planner().SettleVariant(out.cluster, known)
	}
	out.account(times[0], effort)
	for _, at := range times[1:] {
		out.AdvanceTo(at, effort)
	}
	return out
}

// AdvanceTo continues a complete forecast at a later time, and adds the work done to effort.
func (s *Settlement) AdvanceTo(at time.Time, effort *Effort) {
	if s.Complete() {
		s.Settlement = s.Continue(at)
		s.account(at, effort)
	}
}

// account records the time, the work and the removals of the last run of the simulator.
func (s *Settlement) account(at time.Time, effort *Effort) {
	s.Until = at
	effort.Spent += s.Effort
	for i, command := range s.Commands {
		for _, n := range command.Removed {
			s.Removes[n.Name()] = i
		}
	}
}

func boundedSettlement() *Settlement {
	return &Settlement{Settlement: &placement.Settlement{Bounded: true}}
}

// RecordedForecast is a [Forecast] whose commands have the records that [ForecastSteps] needs.
func RecordedForecast(o Overlay, effort *Effort) *Settlement {
	o.Known.Record = true
	return Forecast(&o, nil, effort)
}

// InputsWithGroups returns o's simulator inputs with Cluster Autoscaler's node groups added, using the flags that o's edits have set.
func InputsWithGroups(o *Overlay) placement.Known {
	known := o.Known
	known.EndlessDrains = o.endlessDrains()
	if len(o.origin.Autoscaler().Status.Groups) == 0 {
		return known
	}
	groups := GroupsOf(o.origin).SimulatorInputs()
	known.Groups = groups.Groups
	known.NodeClaimsUnknown = groups.NodeClaimsUnknown
	known.PoolsUnknown = groups.PoolsUnknown
	if o.scalesUp {
		known.Groups = withRoomToGrow(o.origin, known.Groups)
	}
	if o.autoscaler != nil {
		known.Groups = slices.Clone(known.Groups)
		for i := range known.Groups {
			known.Groups[i].Settings = o.autoscaler.Settings
		}
	}
	return known
}

// Settlement returns the cached forecast of what the autoscalers will do to the cluster. For an edited copy of the cluster, it returns an
// empty forecast marked Bounded if the simulation budget is already spent.
func (c *Cluster) Settlement() *Settlement {
	switch effort := EffortOf(c); {
	case c.settlement != nil:
		return c.settlement
	case c.base != nil && effort.Spent >= effort.Limit:
		c.settlement = boundedSettlement()
	case c.forecast != nil:
		c.settlement = c.forecast(OverlayOf(c))
	default:
		c.settlement = RecordedForecast(OverlayOf(c), effort)
	}
	return c.settlement
}

// AfterFix is like [Cluster.After], but the copy calls forecast to get its [Cluster.Settlement].
func AfterFix(c *Cluster, edits []change.Edit, forecast func(Overlay) *Settlement) (*Cluster, error) {
	after, err := c.After(edits)
	if err == nil {
		after.forecast = forecast
	}
	return after, err
}

// FigureSaving is the kind of the figure that has the saving of one node.
const FigureSaving report.FigureKind = "saving"
