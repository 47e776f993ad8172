package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Bounds of an [Advisor], which answers within a fraction of the time of a plan.
const (
	advisedNodes    = 100
	adviceEffort    = 4_000_000 // for one question
	allAdviceEffort = 5 * adviceEffort
)

// Step is a step of a plan, as the fix of an answer.
type Step struct {
	report.Remedy
	// Frees are the nodes that only the step removes.
	Frees []string
	Saves report.PlanSize
	// Starts is when a budget window opens that the step waits for; zero if there is none.
	Starts time.Time
}

// Advisor gives the answers about NodePools and nodes the steps of a plan.
type Advisor struct {
	in *scaledown.Cluster
	// search is made for the first question. It stays nil for a cluster that is too large or cannot be simulated.
	search *search
	asked  bool

	moves []*move
	tried map[*move]*outcome
}

// NewAdvisor simulates nothing yet.
func NewAdvisor(c *scaledown.Cluster) *Advisor { return &Advisor{in: c, tried: map[*move]*outcome{}} }

// ask returns the search with the effort of one question, or nil.
func (a *Advisor) ask(pools []string) *search {
	if !a.asked && len(a.in.Nodes) <= advisedNodes {
		if s := newSearch(a.in, Options{}); s.start.Simulated && !s.start.Bounded {
			a.search = s
		}
	}
	s := a.search
	if a.asked = true; s == nil || s.effort > allAdviceEffort {
		return nil
	}
	s.NodePools, s.bounded, s.oversized, s.oversizedOn, s.limit = pools, false, nil, nil, s.effort+adviceEffort
	return s
}

// muteGaps keeps the gaps of a plan out of the question's report.
func (a *Advisor) muteGaps() (restore func()) {
	gaps := a.in.Gaps
	a.in.NoteIn(&gap.Log{})
	return func() { a.in.NoteIn(gaps) }
}

// FirstStep is that of the plan for some NodePools or node groups; nil without one.
func (a *Advisor) FirstStep(pools ...string) *Step {
	defer a.muteGaps()()
	s := a.ask(pools)
	if s == nil {
		return nil
	}
	s.findOversized()
	if steps, _ := s.run(); len(steps) > 0 {
		return s.advice(steps[0])
	}
	return nil
}

// Freeing is a change of settings after which Karpenter removes a node that is needed alone, such as by merging it with another.
// It is nil without one.
func (a *Advisor) Freeing(node string) *Step {
	defer a.muteGaps()()
	s := a.ask(nil)
	if s == nil || s.start.removed()[node] != nil {
		return nil
	}
	if a.moves == nil {
		a.moves, _ = s.moves(s.start)
		slices.SortStableFunc(a.moves, func(x, y *move) int { return cmp.Or(x.risk.Rank()-y.risk.Rank(), len(x.fixes)-len(y.fixes)) })
	}
	for _, m := range a.moves {
		if !m.nodes[node] || m.risk.Rank() > report.ClusterSetting.Rank() {
			continue
		}
		o, tried := a.tried[m]
		if !tried && !s.exhausted() {
			o = s.try(s.start, m.fixes)
			a.tried[m] = o
		}
		if s.saves(s.start, o) && o.removed()[node] != nil {
			return s.advice(step{fixes: m.fixes, outcome: o})
		}
	}
	return nil
}

// advice is a step from the start.
func (s *search) advice(st step) *Step {
	r, _ := s.describe(st.fixes)
	r = completed(r, s.start, st.outcome)
	out := &Step{Remedy: report.Remedy{Steps: st.steps, Risk: r.Risk, Cautions: r.Warnings}, Saves: r.Saves, Starts: st.world.Starts()}
	if first := st.fixes[0]; len(r.Changes) > 1 {
		out.Summary = "Make these changes together: " + r.Summary + "."
	} else {
		out.Summary, out.Short = cmp.Or(first.advice, check.Sentence(r.Summary)+"."), first.action
	}
	anyway := s.start.removed()
	for _, name := range slices.Sorted(maps.Keys(st.removed())) {
		if anyway[name] == nil && s.facts.NodeNamed(name) != nil {
			out.Frees = append(out.Frees, name)
		}
	}
	return out
}
