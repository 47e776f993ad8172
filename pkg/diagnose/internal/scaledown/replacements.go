package scaledown

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// launchIndex has Karpenter's nodes in the order of their creation. No object links a node to its replacement, so times have to.
type launchIndex []*disruption.Node

func indexLaunches(nodes []*disruption.Node) launchIndex {
	index := slices.DeleteFunc(slices.Clone(nodes), func(node *disruption.Node) bool { return !node.Managed() || node.MarkedForDeletion() })
	slices.SortStableFunc(index, func(left, right *disruption.Node) int {
		return compareCreation(left, right.NodeClaim.CreationTimestamp.Time)
	})
	return index
}

func compareCreation(node *disruption.Node, at time.Time) int {
	return node.NodeClaim.CreationTimestamp.Compare(at)
}

func (index launchIndex) between(from, before time.Time) []*disruption.Node {
	first, _ := slices.BinarySearchFunc(index, from, compareCreation)
	end, _ := slices.BinarySearchFunc(index, before, compareCreation)
	return index[first:end]
}

// replacing returns the nodes that were launched for one that is leaving. Karpenter creates them right after it marks the node, and
// deletes the node only once they are initialized (Karpenter 1.14, pkg/controllers/disruption/queue.go).
func (index launchIndex) replacing(node *disruption.Node) (replacements []*disruption.Node) {
	const creationDelay = 5 * time.Second
	if !node.Managed() || !node.NodeClaim.IsTrue(karpenter.ConditionDisruptionReason) {
		return nil
	}
	marked := node.NodeClaim.Condition(karpenter.ConditionDisruptionReason).LastTransitionTime
	if marked.IsZero() {
		return nil
	}
	deleted := node.NodeClaim.DeletionTimestamp
	for _, launched := range index.between(marked.Add(-time.Second), marked.Add(creationDelay)) {
		if deleted == nil || initializedJustBefore(launched, deleted.Time) {
			replacements = append(replacements, launched)
		}
	}
	return replacements
}

// replacingGone returns the remaining nodes that were launched for one that no longer exists.
func (index launchIndex) replacingGone(gone turnover.Disruption, launchReasons map[string]report.Reason) (replacements []*disruption.Node) {
	for _, launched := range index.between(gone.At.Add(-passing.NewNode), gone.At) {
		if launchReasons[launched.NodeClaim.Name] == gone.Reason && initializedJustBefore(launched, gone.At) {
			replacements = append(replacements, launched)
		}
	}
	return replacements
}

func initializedJustBefore(node *disruption.Node, at time.Time) bool {
	if !node.NodeClaim.IsTrue(karpenter.ConditionInitialized) {
		return false
	}
	waited := at.Sub(node.NodeClaim.Condition(karpenter.ConditionInitialized).LastTransitionTime.Time)
	return waited >= -time.Second && waited <= passing.DisruptionPass
}
