package scaledown

import (
	"cmp"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Groups holds Cluster Autoscaler's node groups in the form that the simulator needs. All verdicts and forecasts for those groups use it.
type Groups struct {
	cluster *Cluster
	// All lists the groups in the order of Cluster Autoscaler's status, each with the nodes known to be in it, followed by [Unmatched] if
	// that has nodes. It is empty if there are too many groups to match.
	All []placement.NodeGroup

	common        placement.NodeGroup // the settings that all groups share
	byStatusGroup map[*autoscaler.Group]*placement.NodeGroup
	simulator     *placement.Autoscaler
}

// Unmatched names the simulated group for nodes that could be in any of several groups. It may lose as many nodes as those groups together.
const Unmatched = "(unmatched)"

// GroupsOf returns Cluster Autoscaler's node groups in the form that the simulator needs. The result is cached.
func GroupsOf(c *Cluster) *Groups {
	if c.groups != nil {
		return c.groups
	}
	gaps := c.Gaps
	c.NoteIn(&gap.Log{}) // discard the gaps of other nodes, which the user did not ask about
	defer c.NoteIn(gaps)
	scaler := c.Autoscaler()
	g := &Groups{cluster: c, byStatusGroup: map[*autoscaler.Group]*placement.NodeGroup{}}
	c.groups = g
	g.common = placement.NodeGroup{Settings: scaler.Settings, Unhealthy: scaler.Status.Health.Status == autoscaler.Unhealthy, Assumed: !scaler.FlagsKnown, Observed: c.Snap.Manifest().CapturedAt,
		MarksCurrent: c.Writes() && scaler.Status.ScaleDown.Status == autoscaler.CandidatesPresent}
	if c.base != nil { // c is an edited copy of c.base
		// The autoscaler's behavior before the edits says nothing about the nodes that the edits unblock.
		base := GroupsOf(c.base).common
		g.common.Controllers = base.Controllers
		g.common.Devices = base.Devices
		g.common.Retained = base.Retained
		g.assignNodes()
		return g
	}
	g.common.Controllers = controllerLookups(c)
	g.common.Devices = devicePools(c)
	g.assignNodes()
	g.common.Retained = g.retainedNodes()
	for i := range g.All {
		g.All[i].Retained = g.common.Retained
	}
	return g
}

// assignNodes builds g.All from Cluster Autoscaler's status, and assigns each autoscaled node to its group or to [Unmatched].
func (g *Groups) assignNodes() {
	c := g.cluster
	status := g.cluster.Autoscaler().Status.Groups
	if len(status) == 0 || c.TooManyTies(status) {
		return
	}
	g.All = make([]placement.NodeGroup, len(status), len(status)+1) // room for Unmatched, because byStatusGroup points into the slice
	for i, name := range shortGroupNames(status) {
		g.byStatusGroup[&status[i]] = &g.All[i]
		g.All[i] = g.common
		g.All[i].Name = name
		g.All[i].Removable = int(min(status[i].Room(), math.MaxInt32))
	}
	unmatched := g.common
	unmatched.Name = Unmatched
	for _, n := range c.Nodes {
		switch m := c.NodeOf(n).Autoscaled(); {
		case m.inKnownGroup():
			group := g.byStatusGroup[m.Group]
			group.Nodes = append(group.Nodes, n.Node.Name)
		case m != nil && m.Belongs != report.Possible && !IsControlPlane(n.Node):
			unmatched.Nodes = append(unmatched.Nodes, n.Node.Name)
		}
	}
	for i := range status {
		g.discountLeavingNodes(&g.All[i], status[i])
	}
	if len(unmatched.Nodes) == 0 {
		return
	}
	unmatched.Removable += g.removableUnmatchedNodes(status)
	g.All = append(g.All, unmatched)
}

// discountLeavingNodes lowers what a group may lose while nodes are drained, because its target size falls only afterwards.
func (g *Groups) discountLeavingNodes(group *placement.NodeGroup, status autoscaler.Group) {
	staying := max(status.Health.Total, int64(len(group.Nodes)))
	for _, name := range group.Nodes {
		if _, leaving := g.cluster.scaleDownStart(g.cluster.NodeNamed(name).State); leaving {
			staying--
			group.Removable = int(min(int64(group.Removable), max(staying-status.Min, 0)))
		}
	}
}

// removableUnmatchedNodes returns how many of the nodes without a known group may be removed. Each group contributes the nodes that its
// status counts but that were not assigned to it, up to the number that it may lose. status is in the order of g.All.
func (g *Groups) removableUnmatchedNodes(status []autoscaler.Group) (removable int) {
	for i, group := range status {
		if missing := int(min(group.Health.Total, math.MaxInt32)) - len(g.All[i].Nodes); missing > 0 {
			removable += min(missing, g.All[i].Removable)
		}
	}
	return removable
}

// SimulatorInputs returns the simulator's inputs other than the nodes, with these node groups included.
func (g *Groups) SimulatorInputs() placement.Known {
	known := g.cluster.PlacementInputs()
	known.Groups = g.All
	hasNodePoolLabel := func(n *disruption.Node) bool {
		_, labelled := n.NodePool()
		return labelled
	}
	if len(g.cluster.Karpenter.Pools) == 0 && !slices.ContainsFunc(g.cluster.Nodes, hasNodePoolLabel) {
		// Karpenter is not in use, so its unread lists do not matter.
		known.NodeClaimsUnknown = false
		known.PoolsUnknown = false
	}
	return known
}

// Of returns the simulated form of a group, or nil if there are too many groups to match.
func (g *Groups) Of(group *autoscaler.Group) *placement.NodeGroup { return g.byStatusGroup[group] }

// Verdict returns what Cluster Autoscaler would do if the node were its only scale-down candidate. The result is cached.
func (m *Membership) Verdict() *placement.GroupVerdict {
	n := m.node
	g := GroupsOf(m.node.cluster)
	if n.groupVerdict == nil {
		n.groupVerdict = g.simulateRemoval(m, g.groupOf(m))
	}
	// Where the pods would go matters only for a node that is underutilized.
	if v := n.groupVerdict; !v.Barred(placement.NotUnderutilized) {
		n.recordPlacementGaps(len(v.Moves) > 0)
	}
	return n.groupVerdict
}

// VerdictIfUnderutilized returns what Cluster Autoscaler would do with the node if its utilization thresholds did not keep it.
func (m *Membership) VerdictIfUnderutilized() *placement.GroupVerdict {
	g := GroupsOf(m.node.cluster)
	group := *g.groupOf(m)
	group.Settings.Utilization = math.Inf(1)
	group.Settings.GPUUtilization = math.Inf(1)
	return g.simulateRemoval(m, &group)
}

// groupOf returns the simulated group of the node of m. A node whose group is not certain gets a group of its own, which may lose that node
// unless every group that the node could be in is at its minimum size.
func (g *Groups) groupOf(m *Membership) *placement.NodeGroup {
	if group := g.byStatusGroup[m.Group]; group != nil && m.Belongs != report.Possible {
		return group
	}
	own := g.common
	own.Removable = 1
	if m.Group != nil {
		own.Removable = int(min(m.Group.Room(), 1))
	} else if m.AllAtMinimum() {
		own.Removable = 0
	}
	return &own
}

// simulateRemoval returns what Cluster Autoscaler would do if the node of m were its only scale-down candidate in group.
func (g *Groups) simulateRemoval(m *Membership, group *placement.NodeGroup) *placement.GroupVerdict {
	if g.simulator == nil {
		known := g.SimulatorInputs()
		if len(known.Groups) == 0 {
			known.Groups = []placement.NodeGroup{g.common}
		}
		g.simulator = g.cluster.Planner().Autoscaler(&g.cluster.Karpenter, known)
	}
	v := g.simulator.Verdict(m.node.State, group)
	if noOtherNodes := v.Need != nil && len(v.Need.All) == 0; noOtherNodes && (m.Group == nil || m.Group.Health.Total > 1) {
		// The snapshot has only this node, although the group may have others.
		v.Need = nil
		v.Doubts = []placement.Doubt{{Why: placement.DoubtNodes}}
	}
	return v
}

// noticeDelay is how long the autoscaler may take to find a node unneeded: it checks an unremovable one again after 5 minutes, and waits 15
// for a node that it has ordered.
const noticeDelay = 20 * time.Minute

// retainedNodes returns, by name, the nodes that the simulation would remove but that Cluster Autoscaler has kept although it had the time
// to remove them. A node is Overdue if the autoscaler has tainted it for removal, and NotACandidate if an idle autoscaler has overlooked it
// although neither the node nor its pods are new.
func (g *Groups) retainedNodes() map[string]placement.Why {
	c := g.cluster
	scaler := g.cluster.Autoscaler()
	out := map[string]placement.Why{}
	cutoff := g.common.Observed.Add(-noticeDelay)
	suspicious := isAutoscalerSuspiciouslyIdle(c, scaler, cutoff)
	for _, n := range c.Nodes {
		membership := c.NodeOf(n).Autoscaled()
		if membership == nil {
			continue
		}
		_, _, marked := autoscaler.TaintOf(n.Node, autoscaler.DeletionCandidateTaint)
		_, _, leaving := autoscaler.TaintOf(n.Node, autoscaler.ToBeDeletedTaint)
		unchanged := n.Node.CreationTimestamp.Time.Before(cutoff) && !slices.ContainsFunc(n.Pods, func(p *corev1.Pod) bool { return p.CreationTimestamp.After(cutoff) })
		switch {
		case marked || leaving:
			if g.simulateRemoval(membership, g.groupOf(membership)).Barred(placement.Overdue) {
				out[n.Node.Name] = placement.Overdue
			}
		case !suspicious || membership.Group == nil:
			continue
		case unchanged && g.simulateRemoval(membership, g.groupOf(membership)).Removable():
			out[n.Node.Name] = placement.NotACandidate
		}
	}
	return out
}

// isAutoscalerSuspiciouslyIdle reports whether Cluster Autoscaler runs but has had no scale-down candidates since before cutoff, possibly
// for a reason that the simulation lacks. If the flags are known, an idle autoscaler is suspicious only if its status shows a fault.
func isAutoscalerSuspiciouslyIdle(c *Cluster, scaler *Autoscaler, cutoff time.Time) bool {
	scaleDown := scaler.Status.ScaleDown
	longUnchanged := !scaleDown.Since.IsZero() && scaleDown.Since.Before(cutoff)
	idle := c.Writes() && scaleDown.Status == autoscaler.NoCandidates && longUnchanged
	return idle && (!scaler.FlagsKnown || scaler.Unfilled() != nil)
}

// Unfilled returns a node group whose target size counts a node that neither exists nor is starting, or nil. If Cluster Autoscaler cannot
// lower the target, it ends each scan before scale-down (core/static_autoscaler.go: fixNodeGroupSize).
func (a *Autoscaler) Unfilled() *autoscaler.Group {
	for i, g := range a.Status.Groups {
		if h := g.Health; g.Target > h.Total+h.Unregistered+h.LongUnregistered && g.ScaleUp.Status != autoscaler.InProgress {
			return &a.Status.Groups[i]
		}
	}
	return nil
}

// GroupsNamed returns the group that [Cluster.GroupNamed] finds, or else the groups of the nodes whose node pool label is name.
// A regional node pool has one group for each zone.
func GroupsNamed(c *Cluster, name string) (out []*autoscaler.Group) {
	if g, ok := c.GroupNamed(name); ok {
		return []*autoscaler.Group{g}
	}
	defer c.NoteIn(c.Gaps) // restores the current log
	c.NoteIn(&gap.Log{})   // discard the gaps of the nodes, which the user did not ask about
	for _, n := range c.Nodes {
		if n.Node == nil || !autoscaler.InPool(n.Node, name) {
			continue
		}
		if m := c.NodeOf(n).Autoscaled(); m.inKnownGroup() && !slices.Contains(out, m.Group) {
			out = append(out, m.Group)
		}
	}
	slices.SortFunc(out, func(left, right *autoscaler.Group) int { return cmp.Compare(left.Name, right.Name) })
	return out
}

// UnblockedByEdits reports whether the node is in an edited copy of the cluster, and the edits removed all of Cluster Autoscaler's blockers
// on its pods.
func UnblockedByEdits(n *Node) bool {
	if n.cluster.base == nil || n.Considered() == nil || len(n.Considered().Verdict().Holds) > 0 {
		return false
	}
	before := n.cluster.base.NodeNamed(n.State.Name()).Considered()
	return before != nil && len(before.Verdict().Holds) > 0
}

// PodBlockedByLocalStorage returns a pod that would block its node if --skip-nodes-with-local-storage were true, contrary to the assumed
// flags, or nil.
func PodBlockedByLocalStorage(c *Cluster, v *placement.GroupVerdict) *corev1.Pod {
	strict := c.Autoscaler().Settings
	strict.SkipLocalStorage = true
	for _, pod := range v.Pods {
		if len(autoscaler.Holds(pod, strict, autoscaler.Objects{}, c.At)) > 0 {
			return pod
		}
	}
	return nil
}

// PoolOf returns the name under which a forecast lists the node's NodePool or node group, or "" if the node is not known to be in one.
func PoolOf(c *Cluster, node string) string {
	n := c.NodeNamed(node)
	if n == nil {
		return ""
	}
	if c.Managed(node) {
		pool, _ := n.State.NodePool()
		return pool
	}
	membership := n.Autoscaled()
	if membership == nil || membership.Belongs == report.Possible {
		return ""
	}
	if g := GroupsOf(c).Of(membership.Group); g != nil {
		return g.Name
	}
	return Unmatched
}
