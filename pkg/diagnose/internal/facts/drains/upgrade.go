package drains

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// UpgradeRequest is the upgrade of some nodes, one at a time.
type UpgradeRequest struct {
	Nodes []string
	// Strategy is empty for that of each node's platform.
	Strategy report.UpgradeStrategy
	// Karpenter has the NodeClaims, and the pods with their annotations after any fix.
	Karpenter *disruption.Cluster
	// At, Edited and Autoscaler are as in [Request].
	At         time.Time
	Edited     *Edited
	Autoscaler *autoscaler.Settings
	// Spares name the nodes of which a fix adds a copy beforehand, once for each copy.
	Spares []string
	// Progress is called before each node, and its error ends the simulation. It may be nil.
	Progress func(done, of int) error
}

// StrategyOf returns what the upgrade does with a node.
func (r UpgradeRequest) StrategyOf(node *corev1.Node) report.UpgradeStrategy {
	if r.Strategy != "" {
		return r.Strategy
	}
	if platform.UpgraderOf(node).Surges {
		return report.UpgradeSurge
	}
	return report.UpgradeInPlace
}

// ProviderOf returns the provider whose way of upgrading a node applies. That is none if the user says that nodes are upgraded in place.
func (r UpgradeRequest) ProviderOf(node *corev1.Node) platform.Provider {
	if r.Strategy == report.UpgradeInPlace {
		return platform.Provider{}
	}
	return platform.UpgraderOf(node)
}

// DeletesMachine answers whether the disks of a node go with it. A machine that is no cloud's is taken to keep them.
func (r UpgradeRequest) DeletesMachine(node *corev1.Node) facts.Answer {
	provider := r.ProviderOf(node)
	switch {
	case provider.DeletesMachine, r.StrategyOf(node) == report.UpgradeSurge:
		return facts.Yes
	case r.Strategy == "" && platform.MayDeleteMachine(node):
		return facts.Unknown
	}
	return facts.No
}

// IsByKarpenter reports whether Karpenter drains a node. It never upgrades one in place.
func (r UpgradeRequest) IsByKarpenter(node *corev1.Node) bool {
	return node.Labels[karpenter.NodePoolLabel] != "" && r.StrategyOf(node) == report.UpgradeSurge
}

// Effect is one outcome of a workload, with one cause.
type Effect struct {
	Outcome report.UpgradeOutcome
	// Cause is the first pod that showed it. Its Pod is nil for a volume that no pod uses.
	Cause Pod
	// Nodes are those at whose turn it happened.
	Nodes []string
	// Possible is set if some order avoids the outcome.
	Possible bool
}

func (e Effect) isSame(other Effect) bool {
	return e.Outcome == other.Outcome && e.Cause.Reason == other.Cause.Reason && slices.Equal(e.Cause.PDBs, other.Cause.PDBs)
}

// Effects has those of each workload that an upgrade meets, the worst first. A workload without any just moves.
type Effects map[workload.Subject][]Effect

// Upgrade simulates an upgrade in a copy of the cluster. Where the order can matter, it tries several.
func (c *Cluster) Upgrade(request UpgradeRequest) (Effects, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pods := 0
	for _, node := range request.Nodes {
		pods += len(c.podsByNode[node])
	}
	var runs sample
	for tried := orders[:1]; len(runs) < len(tried); {
		u := c.newUpgrade(request, tried[len(runs)])
		if err := u.run(); err != nil {
			return nil, err
		}
		runs = append(runs, u.effects)
		if u.hasThawed || (u.isTight && !u.alwaysSurges) {
			tried = upgradeOrders(pods)
		}
	}
	return runs.merged(), nil
}
