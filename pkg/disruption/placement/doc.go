// Package placement simulates consolidation: whether the pods of a node can run elsewhere, what would replace the node, and where a
// cluster settles. It is pure and deterministic.
//
// There are two kinds of answer. A proof that a pod fits on no other node counts only checks that cannot be wrong, and leaves out of
// a node's use what may be gone in a moment. A simulation schedules the pods as Karpenter does, with topology spread, affinities and
// their relaxation, volumes, DaemonSets, limits and prices; it is probable and never proven, because Karpenter breaks ties at random
// and only its provider knows the instance types exactly. What the simulation does not model is a [Doubt].
//
// Start at [New]. [Planner.Of] answers whether a node can be deleted, [Planner.Consolidate] what Karpenter does with it, and
// [Planner.Settle] where the cluster ends up. The rules are those of pkg/controllers/disruption and
// pkg/controllers/provisioning/scheduling in sigs.k8s.io/karpenter v1.16.0; test/karpenter compares the two.
package placement
