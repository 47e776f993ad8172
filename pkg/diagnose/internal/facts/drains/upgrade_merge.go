package drains

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// sample is the effects of an upgrade in several orders.
type sample []Effects

// count returns in how many orders an effect's workload has its outcome.
func (s sample) count(effect Effect) (orders int) {
	for _, run := range s {
		if slices.ContainsFunc(run[effect.Cause.Workload], func(other Effect) bool { return other.Outcome == effect.Outcome }) {
			orders++
		}
	}
	return orders
}

// isRareHarm holds for less than one order in six. Among enough orders, nearly every busy cluster has an unlucky one.
func (s sample) isRareHarm(effect Effect) bool {
	return effect.Outcome.Severity() == report.Warning && 6*s.count(effect) < len(s)
}

// rareHarmAddsUp reports whether a third of the orders have some rare harm, as when one of many equal workloads finds no room.
func (s sample) rareHarmAddsUp() bool {
	unlucky := 0
	for _, run := range s {
		for _, effects := range run {
			if slices.ContainsFunc(effects, s.isRareHarm) {
				unlucky++
				break
			}
		}
	}
	return 3*unlucky >= len(s)
}

// merged has the harm of all orders, and the other effects of the first. Rare harm counts as an interruption, unless it adds up.
func (s sample) merged() Effects {
	addsUp := s.rareHarmAddsUp()
	all := Effects{}
	for i, run := range s {
		for owner, effects := range run {
			known := all[owner]
			for _, effect := range effects {
				if i > 0 && effect.Outcome.Rank() > report.UpgradeUnknown.Rank() {
					continue
				}
				effect.Possible = s.count(effect) < len(s)
				if !addsUp && s.isRareHarm(effect) {
					effect.Cause.Why = fmt.Sprintf("%s in %d of %d orders: %s", effect.Outcome, s.count(effect), len(s), effect.Cause.Root().Why)
					effect.Cause.Reason = RareHarm
					effect.Cause.Awaits = nil
					effect.Outcome = report.UpgradeInterrupted
				}
				if !slices.ContainsFunc(known, effect.isSame) {
					known = append(known, effect)
				}
			}
			slices.SortStableFunc(known, func(left, right Effect) int { return left.Outcome.Rank() - right.Outcome.Rank() })
			all[owner] = known
		}
	}
	return all
}
