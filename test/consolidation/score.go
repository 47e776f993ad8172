package consolidation

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// What is scored.
const (
	Empty       = "empty"
	Delete      = "delete"
	Replace     = "replace"
	Priced      = "price of the replacement"
	Blocked     = "blocked, for the same reason"
	Needed      = "needed, for the same reason"
	PoolChanges = "pools that change"
	PoolRests   = "pools at rest"
	PoolVaries  = "pools where Karpenter varies" // shown, and held to no bound
)

// least is the share of each that must be right. Not all can be: Karpenter breaks ties at random, and the allocatable resources of an
// instance type without a node are an estimate.
var least = map[string]float64{Empty: 1, Blocked: 1, Delete: 0.97, Replace: 0.9, Priced: 0.9, Needed: 0.95, PoolChanges: 0.9, PoolRests: 0.98}

// Score counts how often the simulator agrees with the real code.
type Score struct {
	Right, Total map[string]int
	// FalseProofs are nodes that were proven to stay and went.
	FalseProofs int
	Differences []string
}

// Add scores one record.
func (s *Score) Add(h Header, r *Record) error {
	planner, nodes, err := r.In.Planner(h)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if want, judged := r.Out.Nodes[n.Name()]; judged && n.Managed() && !want.Unstable {
			s.addNode(r.In.ID+"/"+n.Name(), planner, n, want)
		}
	}
	for _, pool := range planner.Settle().Pools {
		before := r.Out.Before[pool.Name]
		want := r.Out.After[pool.Name]
		got := Size{pool.Settled.Nodes, pool.Settled.Cost}
		kind := PoolChanges
		right := Near(got, want)
		switch {
		case slices.Contains(r.Out.Unstable, pool.Name):
			kind = PoolVaries
		case same(before, want):
			kind = PoolRests
			right = same(got, want)
		}
		s.count(kind, right, "%s/%s: from %+v to %+v, simulated %+v", r.In.ID, pool.Name, before, want, got)
	}
	return nil
}

// Near reports whether a size is within one node and a tenth of the cost.
func Near(got, want Size) bool {
	return max(got.Nodes-want.Nodes, want.Nodes-got.Nodes) <= 1 && math.Abs(got.Price-want.Price) <= 1e-6+0.1*want.Price
}

func same(left, right Size) bool {
	return left.Nodes == right.Nodes && math.Abs(left.Price-right.Price) <= 1e-6
}

func (s *Score) addNode(id string, planner *placement.Planner, n *disruption.Node, want Verdict) {
	v := planner.Consolidate(n)
	got := spell(v)
	kind := want.Verdict
	right := got.Verdict == want.Verdict
	if want.Verdict == "stays" {
		kind = Needed
		right = right && (got.Reason == want.Reason || (want.Reason == "min-values" && got.Reason == "no-cheaper"))
		if !slices.Contains(slices.Collect(maps.Values(whys)), want.Reason) {
			// Karpenter names the first pod that it comes across.
			kind = Blocked
			right = right || slices.ContainsFunc(v.Blockers, func(b disruption.Blocker) bool { return checks[b.Check] == want.Reason })
		}
	}
	s.count(kind, right, "%s: Karpenter %+v, simulated %+v", id, want, got)
	if right && want.Price > 0 {
		s.count(Priced, math.Abs(got.Price-want.Price) < 1e-9, "%s: Karpenter %v, simulated %+v", id, want.Price, v.Replacement)
	}
	if a := planner.Of(n); (want.Verdict == Delete && a.Outcome == placement.CannotDelete) || (want.Verdict == Replace && (len(a.Nowhere()) > 0 || a.NowhereTogether())) {
		s.FalseProofs++
		s.Differences = append(s.Differences, id+": proven to stay, and Karpenter says "+want.Verdict)
	}
}

var whys = map[placement.Why]string{placement.NoPlace: "no-place", placement.SeveralNodes: "several-new", placement.SpotToSpotOff: "spot-to-spot", placement.TooFewSpot: "spot-to-spot",
	placement.TooFewValues: "min-values", placement.NoCheaper: "no-cheaper", placement.BelowThreshold: "balanced"}

var checks = map[disruption.Check]string{disruption.CheckPDB: "pdb", disruption.CheckSeveralPDBs: "several-pdbs", disruption.CheckPodDoNotDisrupt: "pod-annotation",
	disruption.CheckNodeDoNotDisrupt: "node-annotation", disruption.CheckConsolidationNever: "never", disruption.CheckPolicyWhenEmpty: "when-empty",
	disruption.CheckStaticNodePool: "static", disruption.CheckNotConsolidatable: "timer"}

// spell is a verdict in the words of a record.
func spell(v *placement.Verdict) Verdict {
	switch {
	case len(v.Blockers) > 0:
		return Verdict{Verdict: "stays", Reason: checks[v.Blockers[0].Check]}
	case v.NoBudget:
		return Verdict{Verdict: "stays", Reason: "budget"}
	case v.Decision == placement.Needed:
		return Verdict{Verdict: "stays", Reason: whys[v.Why]}
	case v.Decision == placement.Replace:
		return Verdict{Verdict: Replace, Price: v.Replacement.Price}
	case v.Decision == placement.Undecided:
		return Verdict{Verdict: "undecided", Reason: string(v.Doubts[0].Why)}
	case v.Reason == karpenter.Empty:
		return Verdict{Verdict: Empty}
	}
	return Verdict{Verdict: Delete}
}

func (s *Score) count(kind string, right bool, format string, args ...any) {
	if s.Total == nil {
		s.Right = map[string]int{}
		s.Total = map[string]int{}
	}
	s.Total[kind]++
	if right {
		s.Right[kind]++
		return
	}
	s.Differences = append(s.Differences, kind+": "+fmt.Sprintf(format, args...))
}

// Failures are the scores below their bounds. A random sample may miss a bound by three standard deviations, so that chance does not
// fail it.
func (s *Score) Failures(random bool) []string {
	var out []string
	if s.FalseProofs > 0 {
		out = append(out, fmt.Sprintf("%d false proofs", s.FalseProofs))
	}
	for _, kind := range slices.Sorted(maps.Keys(least)) {
		share := least[kind]
		total := float64(s.Total[kind])
		want := share * total
		if random {
			want -= 3 * math.Sqrt(total*share*(1-share))
		}
		if float64(s.Right[kind]) < want {
			out = append(out, fmt.Sprintf("%s: %d of %d, want %.0f%%", kind, s.Right[kind], s.Total[kind], 100*share))
		}
	}
	return out
}

func (s *Score) String() string {
	var b strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(s.Total)) {
		fmt.Fprintf(&b, "%-30s %5d of %5d right (%.1f%%)\n", kind, s.Right[kind], s.Total[kind], 100*float64(s.Right[kind])/float64(s.Total[kind]))
	}
	fmt.Fprintf(&b, "%d false proofs\n", s.FalseProofs)
	return b.String()
}
