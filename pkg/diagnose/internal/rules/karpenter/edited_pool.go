package karpenter

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// readyLag is how long after a NodePool became Ready an event can still come from a simulation without it. Karpenter reads from a cache.
const readyLag = 10 * time.Second

// unsuitablePool matches the failures of a NodePool that is not meant for a pod. Karpenter checks limits before taints and labels.
var unsuitablePool = lazyregexp.New(`incompatible requirements|did not tolerate|exceed limits|limits have been exhausted`)

// simulatedWithoutPool reports whether Karpenter found no place for a pod only because the node's NodePool was not Ready then. That
// happens for a few seconds after every edit of a NodePool, and the event hides the next results for 15 minutes.
func simulatedWithoutPool(pool *karpenter.NodePool, result *reportedResult) bool {
	if result.why != placement.NoPlace || !placement.PoolReady(pool) {
		return false
	}
	changedSince := slices.ContainsFunc(pool.Status.Conditions, func(c metav1.Condition) bool {
		return c.Type == "Ready" && !c.LastTransitionTime.Add(readyLag).Before(facts.LastSeen(result.Event))
	})
	return changedSince && mentionsOnlyUnsuitablePools(result.Message, pool.Name)
}

// mentionsOnlyUnsuitablePools reports whether a scheduling message lists only failures of NodePools that are not meant for the pod, and
// does not name ownPool.
func mentionsOnlyUnsuitablePools(message, ownPool string) bool {
	namesOwnPool := strings.Contains(message, "(NodePool="+ownPool+")") || strings.Contains(message, `nodepool "`+ownPool+`"`)
	suitablePoolFailed := unsatisfiable().MatchString(message) || containsFold(message, "no instance type")
	return unsuitablePool().MatchString(message) && !namesOwnPool && !suitablePoolFailed
}
