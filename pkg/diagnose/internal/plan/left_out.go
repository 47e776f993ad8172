package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// noteLeftOut names the nodes that only a fix frees which a plan does not make, and says if nodes were not explained.
func (s *search) noteLeftOut(last *outcome) {
	if s.tooSmall {
		s.facts.Gaps.AddText("fixes with small savings", "left out", "the plan leaves out a fix of explain that saves less than its minimum for a step", "")
	}
	_, ownersOnly := s.explainedMoves(last)
	if nodes := s.freedBy(last, ownersOnly); len(nodes) > 0 {
		s.facts.Gaps.AddText("fixes that need the workload's owner", "left out", fmt.Sprintf("the plan leaves out fixes that evict a pod of a Job, of an operator or without a controller; explain node shows them for %s",
			scaledown.Some(nodes)), "")
	}
	if nodes := s.postponedNodes(last); len(nodes) > 0 {
		s.facts.Gaps.AddText("fixes of nodes that wait for a time", "left out", fmt.Sprintf("the plan leaves out fixes for nodes that a budget window or a timed annotation protects now; explain node shows them for %s",
			scaledown.Some(nodes)), "")
	}
	if e := last.explained; e != nil && e.stopped != nil {
		s.facts.Gaps.AddText("the end of the cooldown", "not simulated",
			fmt.Sprintf("no node is removed yet, because %s. %s", e.stopped.Headline, strings.TrimSuffix(e.stopped.Remedies[0].Summary, ".")), "")
	}
	if e := last.explained; e != nil && e.skipped > 0 {
		s.facts.Gaps.AddText("fixes of further causes", "not tried", fmt.Sprintf("explain node may have fixes for %s that the plan did not try: run plan for one pool", check.Plural(e.skipped, "further cause")), "")
	}
}

// postponedNodes wait for a date and also need another fix. The forecast for later covers those that only wait.
func (s *search) postponedNodes(from *outcome) []string {
	nodes := map[string]bool{}
	for _, m := range s.unblockingMoves(from, waiting) {
		if len(m.fixes) > 1 {
			maps.Copy(nodes, m.nodes)
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// freedBy returns the sorted names of the nodes that any of the moves is meant for and removes.
func (s *search) freedBy(from *outcome, moves []*move) []string {
	freed := map[string]bool{}
	for _, m := range moves {
		if s.effort > s.limit {
			break
		}
		if _, o := s.tryMove(from, m); o != nil {
			for name := range o.removed() {
				if m.nodes[name] {
					freed[name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(freed))
}
