package diagnose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// UpgradeOptions say which nodes to upgrade, and how.
type UpgradeOptions struct {
	// Pools name NodePools, node groups or the pools of a provider. Without any, all nodes are upgraded.
	Pools []string
	// Strategy is empty for that of each node's platform.
	Strategy report.UpgradeStrategy
	// Accept are the outcomes that do not count for the severity, each alone or as OUTCOME@NAMESPACE/NAME.
	Accept []string
	// OwnerLabel is the label of pods that names the owner of each workload. Without it, the report has no owners.
	OwnerLabel string
	// Progress is called before each node of each simulation, and its error ends the run. It may be nil.
	Progress func(done, of int) error
}

var upgradeStrategies = []report.UpgradeStrategy{report.UpgradeInPlace, report.UpgradeSurge}

// Validate returns an error for an unknown strategy or outcome.
func (u UpgradeOptions) Validate() error {
	if u.Strategy != "" && !slices.Contains(upgradeStrategies, u.Strategy) {
		return fmt.Errorf("unknown strategy %.80q: write --upgrade=in-place or --upgrade=surge", u.Strategy)
	}
	for _, value := range u.Accept {
		outcome, subject, hasSubject := strings.Cut(value, "@")
		if report.UpgradeOutcome(outcome).Rank() > report.UpgradeWaits.Rank() {
			return fmt.Errorf("for an upgrade, --accept %.80q must be one of: lost, blocked, down, unknown, interrupted, waits", outcome)
		}
		if parts := strings.Split(subject, "/"); hasSubject && (len(parts) != 2 || slices.Contains(parts, "")) {
			return fmt.Errorf("--accept %.80q must name its workload as OUTCOME@NAMESPACE/NAME", value)
		}
	}
	return nil
}

// Upgrade simulates the upgrade of the nodes in turn, and says what becomes of each workload. An unknown pool is a *NotFoundError.
func Upgrade(s *snapshot.Snapshot, u UpgradeOptions, o Options) (report.Report, error) {
	if err := u.Validate(); err != nil {
		return report.Report{}, err
	}
	state := o.scaleDownState(s, &gap.Log{})
	nodes, err := u.nodesIn(state.Cluster)
	if err != nil {
		return report.Report{}, err
	}
	asked := drain.Upgrade{
		Cluster: state.Cluster, Nodes: nodes, Pools: u.Pools, Strategy: u.Strategy, Accept: u.Accept, OwnerLabel: u.OwnerLabel, Progress: u.Progress,
	}
	simulated, err := asked.Simulate()
	if err != nil {
		return report.Report{}, err
	}
	for _, node := range nodes {
		simulated.Nodes = append(simulated.Nodes, node.Name)
	}
	header := report.Report{Kind: report.UpgradeReport, Metadata: report.Metadata{Name: strings.Join(u.Pools, ",")}}
	return drainReport(state, asked.Guard(), header, simulated, asked.Command().Flags("-o", "wide")), nil
}

// nodesIn returns the nodes to upgrade, by name.
func (u UpgradeOptions) nodesIn(c *scaledown.Cluster) (chosen []*corev1.Node, err error) {
	nodes, err := c.Snap.Nodes()
	if err != nil {
		return nil, noNodesError("an upgrade", err)
	}
	known := slices.Collect(maps.Keys(c.Karpenter.Pools))
	for i := range nodes {
		pools := poolNamesOf(c, &nodes[i])
		known = append(known, pools...)
		if len(u.Pools) == 0 || slices.ContainsFunc(pools, func(name string) bool { return slices.Contains(u.Pools, name) }) {
			chosen = append(chosen, &nodes[i])
		}
	}
	slices.Sort(known)
	for _, name := range u.Pools {
		if slices.Contains(known, name) {
			continue
		}
		if slices.Contains(upgradeStrategies, report.UpgradeStrategy(name)) {
			return nil, fmt.Errorf("there is no pool %q: for that strategy, write --upgrade=%[1]s", name)
		}
		return nil, &facts.NotFoundError{What: "pool", Name: name, In: "what was read", Known: slices.Compact(known)}
	}
	if len(chosen) == 0 {
		return nil, errors.New("there is no node to upgrade")
	}
	slices.SortFunc(chosen, func(left, right *corev1.Node) int { return strings.Compare(left.Name, right.Name) })
	return slices.CompactFunc(chosen, func(left, right *corev1.Node) bool { return left.Name == right.Name }), nil
}

// poolNamesOf returns the names that a node's pool has at its provider and in Cluster Autoscaler.
func poolNamesOf(c *scaledown.Cluster, node *corev1.Node) (names []string) {
	if name := drain.PoolOf(node); name != "" {
		names = append(names, name)
	}
	if n := c.NodeNamed(node.Name); n != nil && n.Autoscaled() != nil && n.Autoscaled().Group != nil {
		names = append(names, n.Autoscaled().Group.Name)
	}
	return names
}
