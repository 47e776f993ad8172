package drain

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Upgrade is what plan --upgrade asks.
type Upgrade struct {
	*scaledown.Cluster
	Nodes []*corev1.Node
	// Pools are set if they chose the nodes.
	Pools []string
	// Strategy is empty for that of each node's platform.
	Strategy report.UpgradeStrategy
	// Accept has outcomes, each alone or as OUTCOME@NAMESPACE/NAME.
	Accept []string
	// OwnerLabel is the label that names the owner of a workload or node, or "".
	OwnerLabel string
	Progress   func(done, of int) error
}

// The reasons for which Karpenter does not begin with a node.
const (
	budgetNeverAllows report.Reason = "BudgetNeverAllows"
	nodeDoNotDisrupt  report.Reason = "NodeDoNotDisrupt"
)

// Command returns the command that asks the same question.
func (u Upgrade) Command() change.Steps {
	flag := "--upgrade"
	if u.Strategy != "" {
		flag += "=" + string(u.Strategy)
	}
	command := change.Plugin(slices.Concat([]string{"plan"}, u.Pools, []string{flag})...)
	if u.OwnerLabel != "" {
		command = command.Flags("--owner-label", u.OwnerLabel)
	}
	return withAccepted(command, u.Accept)
}

// Simulate upgrades the nodes, and again with the fixes for all that stands in the way.
func (u Upgrade) Simulate() (Simulated, error) {
	before, err := u.forecast(u.request(), scaledown.BaseOverlay(u.Cluster))
	if err != nil {
		return Simulated{}, err
	}
	repairs := u.newRepairs(before)
	if err := repairs.try(); err != nil {
		return Simulated{}, err
	}
	repairs.risks = repairs.findRisks()
	return Simulated{Findings: repairs.findings(), Upgrade: repairs.output(), Proof: repairs.proof(), Accepted: u.Accept, Describe: repairs.describe}, nil
}

func (u Upgrade) request() drains.UpgradeRequest {
	request := drains.UpgradeRequest{Strategy: u.Strategy, At: u.At, Autoscaler: &u.Autoscaler().Settings, Progress: u.Progress}
	for _, node := range u.Nodes {
		request.Nodes = append(request.Nodes, node.Name)
	}
	return request
}

// forecast is one simulated upgrade.
type forecast struct {
	// effects also has NodePools and nodes, which have no namespace.
	effects drains.Effects
	// subjects are the keys of effects, the worst first.
	subjects []workload.Subject
	// blocks are those of the NodePools and nodes, and fixer builds their fixes.
	blocks map[workload.Subject]scaledown.Block
	fixer  *scaledown.Fixer
	// paces has that of each NodePool whose nodes Karpenter replaces.
	paces map[string]scaledown.Pace
}

func (u Upgrade) forecast(request drains.UpgradeRequest, overlay *scaledown.Overlay) (*forecast, error) {
	request.Karpenter = &overlay.Cluster
	effects, err := drains.Of(u.Snap).Upgrade(request)
	if err != nil {
		return nil, err
	}
	f := &forecast{effects: effects, blocks: map[workload.Subject]scaledown.Block{}, fixer: scaledown.NewFixer(overlay)}
	byKarpenter := map[string]bool{}
	for _, node := range u.Nodes {
		byKarpenter[node.Name] = request.IsByKarpenter(node)
		if pool := PoolOf(node); byKarpenter[node.Name] && overlay.Cluster.Pools[pool] == nil {
			f.addUnread(workload.Subject{Kind: "NodePool", Name: pool}, node.Name, "NodePools", "its budgets were not read")
		}
		if !facts.HasAllPodsOfReadNode(u.Snap, node.Name) {
			f.addUnread(workload.Subject{Kind: "Node", Name: node.Name}, node.Name, "Pods", "its pods were not read")
		}
	}
	blocks := f.fixer.UpgradeBlocks(func(node *corev1.Node) bool { return byKarpenter[node.Name] })
	f.paces = u.pacesOf(f.fixer, byKarpenter)
	for _, block := range blocks {
		f.addBlock(u.Cluster, block)
	}
	f.subjects = slices.SortedFunc(maps.Keys(effects), func(left, right workload.Subject) int {
		byOutcome := worstOutcome(effects[left]).Rank() - worstOutcome(effects[right]).Rank()
		return cmp.Or(byOutcome, strings.Compare(left.Namespace, right.Namespace), strings.Compare(left.Name, right.Name), strings.Compare(left.Kind, right.Kind))
	})
	return f, nil
}

func (f *forecast) addUnread(subject workload.Subject, node, list, why string) {
	f.add(subject, node, report.UpgradeUnknown, drains.NotRead, why)
	f.effects[subject][0].Cause.Missing = list
}

func (f *forecast) addBlock(c *scaledown.Cluster, block scaledown.Block) {
	node := block.Node.Name()
	subject := workload.Subject{Kind: "Node", Name: node}
	if block.Pool != nil {
		subject = workload.Subject{Kind: "NodePool", Name: block.Pool.Name}
		why := "budgets never allow Drifted"
		if pace := f.paces[subject.Name]; pace.AtOnce > 0 {
			why = "budgets block Drifted until " + c.Clock(pace.Starts)
		}
		f.add(subject, node, report.UpgradeBlocked, budgetNeverAllows, why)
	} else {
		f.add(subject, node, report.UpgradeBlocked, nodeDoNotDisrupt, "do-not-disrupt on the node")
	}
	f.blocks[subject] = block
}

// add gives a NodePool or node an effect that is at least as bad as its earlier ones.
func (f *forecast) add(subject workload.Subject, node string, outcome report.UpgradeOutcome, reason report.Reason, why string) {
	if worstOutcome(f.effects[subject]) != outcome {
		effect := drains.Effect{Outcome: outcome, Cause: drains.Pod{Workload: subject, Reason: reason, Why: why}}
		f.effects[subject] = slices.Insert(f.effects[subject], 0, effect)
	}
	first := &f.effects[subject][0]
	first.Nodes = append(first.Nodes, node)
}

func worstOutcome(effects []drains.Effect) report.UpgradeOutcome {
	if len(effects) == 0 {
		return report.UpgradeMoves
	}
	return effects[0].Outcome
}

// where returns the effects that meet a condition, in the order of their subjects.
func (f *forecast) where(keep func(drains.Effect) bool) (kept []drains.Effect) {
	for _, subject := range f.subjects {
		for _, effect := range f.effects[subject] {
			if keep(effect) {
				kept = append(kept, effect)
			}
		}
	}
	return kept
}

func is(outcome report.UpgradeOutcome) func(drains.Effect) bool {
	return func(effect drains.Effect) bool { return effect.Outcome == outcome }
}

// nameOf returns the name by which the table shows a subject, and --accept takes it.
func nameOf(subject workload.Subject) string {
	return cmp.Or(subject.Namespace, strings.ToLower(subject.Kind)) + "/" + subject.Name
}

func acceptValue(effect drains.Effect) string {
	return string(effect.Outcome) + "@" + nameOf(effect.Cause.Workload)
}

// ownerOf returns the value of a subject's OwnerLabel, or else its namespace. It is "" without that label's name.
func (u Upgrade) ownerOf(subject workload.Subject) string {
	if u.OwnerLabel == "" {
		return ""
	}
	if pool := u.Karpenter.Pools[subject.Name]; pool != nil && subject.Kind == "NodePool" {
		return cmp.Or(pool.Labels[u.OwnerLabel], pool.Spec.Template.Metadata.Labels[u.OwnerLabel])
	}
	if host := facts.SchedulerView(u.Snap).Host(subject.Name); host != nil && subject.Kind == "Node" {
		return host.Node.Labels[u.OwnerLabel]
	}
	return cmp.Or(drains.Of(u.Snap).LabelOf(subject, u.OwnerLabel), subject.Namespace)
}

func (u Upgrade) accepts(effect drains.Effect) bool {
	canAtWorstBeLost := effect.Cause.Reason == drains.MachineMayBeDeleted && effect.Outcome == report.UpgradeUnknown
	if canAtWorstBeLost && u.accepts(drains.Effect{Outcome: report.UpgradeLost, Cause: effect.Cause}) {
		return true
	}
	return slices.Contains(u.Accept, string(effect.Outcome)) || slices.Contains(u.Accept, acceptValue(effect))
}

// standsInTheWay reports whether an effect keeps --fail-on warning from passing.
func (u Upgrade) standsInTheWay(effect drains.Effect) bool {
	return effect.Outcome.Rank() <= report.UpgradeUnknown.Rank() && !u.accepts(effect)
}
