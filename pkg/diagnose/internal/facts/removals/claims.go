package removals

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// RepairToleration is the shortest time for which a provider's node repair tolerates a node that is not ready.
const RepairToleration = 10 * time.Minute

// nodeClaim has the events of a Karpenter NodeClaim that was removed or is being removed.
type nodeClaim struct {
	name   string
	events timeline
	pool   *karpenter.NodePool
	// spec is the claim's own, or else its NodePool's, or nil.
	spec *karpenter.NodeClaimSpec
	// launchedAt and removedAt are zero if they are not known. announcement is the event that announces the removal.
	launchedAt, removedAt time.Time
	announcement          *TraceEvent
	node                  *nodeTimeline
}

func (c *nodeClaim) poolName() string {
	if c.pool == nil {
		return ""
	}
	return c.pool.Name
}

// isReplacement reports whether Karpenter launched the NodeClaim to replace another.
func (c *nodeClaim) isReplacement() bool {
	return slices.ContainsFunc(c.events, func(event TraceEvent) bool { return event.Role == trace.Begins && event.Cause != "" })
}

// NodePool returns the named NodePool if one of its NodeClaims was removed or is being removed, and otherwise nil.
func (l *Log) NodePool(name string) *karpenter.NodePool {
	if i := slices.IndexFunc(l.claims, func(c *nodeClaim) bool { return c.poolName() == name }); i >= 0 {
		return l.claims[i].pool
	}
	return nil
}

// OnlyNodePool returns the cluster's NodePool if it has exactly one, and otherwise nil.
func (l *Log) OnlyNodePool() *karpenter.NodePool {
	type key struct{}
	pools := l.snap.Derived(key{}, func() []karpenter.NodePool {
		return decodeList(l.snap, "nodepools.karpenter.sh", karpenter.DecodeNodePools)
	})
	if len(pools) != 1 {
		return nil
	}
	return &pools[0]
}

// NodesOfClaims returns the node of each removed NodeClaim of a pool, as far as events link them.
func (l *Log) NodesOfClaims(pool string) map[string]string {
	nodes := map[string]string{}
	for _, c := range l.claims {
		if c.node != nil && c.poolName() == pool {
			nodes[c.name] = c.node.name
		}
	}
	return nodes
}

// PoolPrefix returns the name prefix of a NodePool's NodeClaims. Nothing else identifies the pool of a deleted NodeClaim.
func PoolPrefix(pool string) string {
	const maxPrefixLength = 58 // the API server truncates generateName to this length
	return (pool + "-")[:min(len(pool)+1, maxPrefixLength)]
}

// ClaimPrefix returns a NodeClaim's name without its random suffix, for comparison with [PoolPrefix].
func ClaimPrefix(claim string) string { return claim[:max(0, len(claim)-5)] }

// Expired reports whether a NodeClaim had most likely reached its expireAfter when it was removed. launched is zero if unknown.
func Expired(spec karpenter.NodeClaimSpec, launched, removed time.Time) bool {
	if launched.IsZero() {
		return disruption.ExpiresSoon(spec)
	}
	// The first event of a NodeClaim comes a little after its creation.
	return spec.ExpireAfter.Set && removed.Sub(launched) >= spec.ExpireAfter.Duration-min(spec.ExpireAfter.Duration/4, 5*time.Minute)
}

// decodeList decodes a list of custom resources from the snapshot, ignoring errors.
func decodeList[T any](s *snapshot.Snapshot, resource string, decode func([]byte) ([]T, error)) []T {
	data, err := s.CustomList(resource)
	if err != nil {
		return nil
	}
	all, _ := decode(data) // The NodePool rules report decoding errors.
	return all
}

// readClaims finds the NodeClaims whose events show a removal, and links each to its NodePool and node.
func (l *Log) readClaims() {
	byName := map[string]*nodeClaim{}
	for object, all := range l.events {
		if c := newClaim(object, all); c != nil {
			byName[c.name] = c
		}
	}
	if len(byName) == 0 {
		return
	}
	pools := map[string]*karpenter.NodePool{}
	for _, pool := range decodeList(l.snap, "nodepools.karpenter.sh", karpenter.DecodeNodePools) {
		pools[PoolPrefix(pool.Name)] = &pool
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		c := byName[name]
		c.pool = pools[ClaimPrefix(name)]
		if c.pool != nil {
			c.spec = &c.pool.Spec.Template.Spec
		}
		if event, ok := c.events.last(trace.Names, distantPast, forever); ok {
			linkClaimToNode(c, l.nodes[event.Node])
		}
		l.claims = append(l.claims, c)
	}
	// A NodeClaim that still exists is a better source than its events and its NodePool.
	for _, object := range decodeList(l.snap, "nodeclaims.karpenter.sh", karpenter.DecodeNodeClaims) {
		if c := byName[object.Name]; c != nil {
			c.spec = &object.Spec
			c.launchedAt = object.CreationTimestamp.Time
			linkClaimToNode(c, l.nodes[object.Status.NodeName])
		}
	}
	slices.SortStableFunc(l.claims, func(left, right *nodeClaim) int { return left.removedAt.Compare(right.removedAt) })
	l.claims.linkByTime(l.nodes)
}

// newClaim builds a nodeClaim from an object's events. It returns nil if the object is not a NodeClaim or the events show no removal.
func newClaim(object workload.Subject, events timeline) *nodeClaim {
	if object.Kind != "NodeClaim" {
		return nil
	}
	c := &nodeClaim{name: object.Name, events: events}
	if event, ok := events.first(trace.Begins, distantPast, forever); ok {
		c.launchedAt = event.At
	}
	if event, ok := events.first(trace.Removes, distantPast, forever); ok {
		c.removedAt = event.At
		c.announcement = &event
	} else if event, ok := events.first(trace.Terminates, distantPast, forever); ok {
		c.removedAt = event.At
	} else {
		return nil
	}
	return c
}

func linkClaimToNode(c *nodeClaim, n *nodeTimeline) {
	if n != nil {
		c.node = n
		n.claim = c
	}
}

// nodeClaims are sorted by the time of their removal.
type nodeClaims []*nodeClaim

// linkByTime links a node to a NodeClaim if the time and reason of their removal match, and neither has another match.
// This works because Karpenter records its events for both objects at the same time.
func (claims nodeClaims) linkByTime(nodes map[string]*nodeTimeline) {
	nodesByClaim := map[*nodeClaim][]*nodeTimeline{}
	claimCount := map[*nodeTimeline]int{}
	for _, n := range nodes {
		for _, c := range claims.candidatesFor(n) {
			nodesByClaim[c] = append(nodesByClaim[c], n)
			claimCount[n]++
			if !slices.Contains(n.possiblePools, c.poolName()) {
				n.possiblePools = append(n.possiblePools, c.poolName())
			}
		}
	}
	for c, nodes := range nodesByClaim {
		if len(nodes) == 1 && claimCount[nodes[0]] == 1 {
			linkClaimToNode(c, nodes[0])
		}
	}
}

// onlyPool returns the NodePool, among the possible ones, in which a workload's pod must have run, or "" if that is ambiguous. spec may be
// nil.
func onlyPool(possible []string, spec *corev1.PodSpec) string {
	if len(possible) == 1 {
		return possible[0]
	}
	if spec != nil && slices.Contains(possible, spec.NodeSelector[karpenter.NodePoolLabel]) {
		return spec.NodeSelector[karpenter.NodePoolLabel]
	}
	return ""
}

// candidatesFor returns the NodeClaims that may belong to the node, by the time and reason of their removal.
func (claims nodeClaims) candidatesFor(n *nodeTimeline) (out []*nodeClaim) {
	if n.claim != nil {
		return []*nodeClaim{n.claim}
	}
	i := slices.IndexFunc(n.events, func(event TraceEvent) bool { return event.Actor == trace.Karpenter })
	if i < 0 {
		return nil
	}
	begin := n.events[i]
	announcement, wasAnnounced := n.events.first(trace.Removes, begin.At, begin.At.Add(sameActionWindow))
	// The NodeClaim's removal falls between Karpenter's first event on the node and the announcement, or else the node's deletion.
	until := begin.At.Add(EventTTL)
	if wasAnnounced {
		until = announcement.At.Add(time.Second)
	} else if !n.deletedAt.IsZero() {
		until = n.deletedAt
	}
	first, _ := slices.BinarySearchFunc(claims, begin.At.Add(-time.Second), func(c *nodeClaim, t time.Time) int { return c.removedAt.Compare(t) })
	for _, c := range claims[first:] {
		if c.removedAt.After(until) {
			break
		}
		neitherAnnounced := !wasAnnounced && c.announcement == nil
		sameCause := wasAnnounced && c.announcement != nil && c.announcement.Cause == announcement.Cause
		if (neitherAnnounced || sameCause) && c.node == nil {
			out = append(out, c)
		}
	}
	return out
}

// terminationPeriods returns the period in which Karpenter drained the node, if it did. The cause is inferred, for use when
// Karpenter announced none: expiration, node repair, or a deletion by a client.
func (claims nodeClaims) terminationPeriods(n *nodeTimeline) []removalPeriod {
	event, ok := n.events.first(trace.Terminates, distantPast, forever)
	if !ok {
		return nil
	}
	if reboot, ok := n.rebootPeriod(event); ok {
		return []removalPeriod{reboot}
	}
	removal := attributionOf(event)
	removal.cause = trace.Deleted
	removal.detail = trace.NotInterrupted
	candidates := claims.candidatesFor(n)
	if warning, ok := n.events.last(trace.Condemns, event.At.Add(-time.Minute), event.At.Add(sameActionWindow)); ok {
		removal.cause = warning.Cause
		removal.detail = warning.Detail
		removal = removal.capConfidence(report.Likely).withEvidence(warning.evidence())
	} else if allClaimsExpired(candidates, event.At) {
		removal = candidates[0].attributeToExpiry(removal)
	} else if failed, ok := n.activeFailure(event.At); ok && event.At.Sub(failed.At) >= RepairToleration {
		removal.cause = trace.Unhealthy
		removal.detail = failed.Detail
		removal = removal.capConfidence(report.Likely).withEvidence(failed.evidence())
	}
	period := n.newPeriod(event.At, removal, rankInferred, func(TraceEvent) bool { return false })
	period.from = event.At.Add(-maxClockSkew)
	return []removalPeriod{period}
}

// rebootPeriod returns the period of a drain that led to a reboot of a node that stays. Since 1.16, Karpenter reports such a drain with
// the same event as that of a termination.
func (n *nodeTimeline) rebootPeriod(drain TraceEvent) (period removalPeriod, ok bool) {
	if n.object == nil || n.object.DeletionTimestamp != nil {
		return period, false
	}
	taint, _ := strongestTaint(n.object.Spec.Taints)
	if _, rebooted := n.events.first(trace.Reboots, drain.At, forever); !rebooted && taint.Cause != trace.Rebooted {
		return period, false
	}
	removal := attributionOf(drain)
	removal.cause = trace.Rebooted
	period = n.newPeriod(drain.At, removal, rankInferred, func(later TraceEvent) bool { return later.Role == trace.Reboots })
	period.from = drain.At.Add(-maxClockSkew)
	return period, true
}

// allClaimsExpired reports whether there are NodeClaims, and all of them had reached their expireAfter at the given time.
func allClaimsExpired(claims []*nodeClaim, at time.Time) bool {
	return len(claims) > 0 && !slices.ContainsFunc(claims, func(c *nodeClaim) bool { return !c.expiredAt(at) })
}

func (c *nodeClaim) expiredAt(t time.Time) bool {
	return c.spec != nil && Expired(*c.spec, c.launchedAt, t)
}

// attributeToExpiry returns the removal with the NodeClaim's expireAfter as the likely cause of the removal, and adds the evidence for it.
func (c *nodeClaim) attributeToExpiry(removal attribution) attribution {
	removal.cause = trace.Expired
	removal.detail = c.spec.ExpireAfter.Text
	evidence := report.Evidence{Source: "api:nodeclaims.karpenter.sh/" + c.name, Field: "spec.expireAfter", Value: removal.detail}
	if c.pool != nil && c.spec == &c.pool.Spec.Template.Spec {
		evidence = report.Evidence{Source: "api:nodepools.karpenter.sh/" + c.pool.Name, Field: "spec.template.spec.expireAfter", Value: removal.detail}
	}
	removal = removal.capConfidence(report.Likely).withEvidence(evidence)
	if event, ok := c.events.first(trace.Begins, distantPast, forever); ok {
		removal = removal.withEvidence(event.evidence())
	}
	return removal
}

// NodeClaimRemoval returns the removal record of a NodeClaim that is deleted or being deleted, and whether there is one.
// The record's Node is empty if the NodeClaim could not be linked to a removed node.
func (l *Log) NodeClaimRemoval(name string) (Record, bool) {
	i := slices.IndexFunc(l.claims, func(c *nodeClaim) bool { return c.name == name })
	if i < 0 {
		return Record{}, false
	}
	c := l.claims[i]
	var r Record
	known := false
	if c.node != nil {
		r, known = l.NodeRemoval(c.node.name)
	}
	if !known {
		r.setAttribution(c.removedAt, c.attributeRemoval())
	}
	r.Subject = report.Subject{Kind: "NodeClaim", Name: name}
	r.NodeClaim = name
	r.Pool = c.poolName()
	return r, true
}

// attributeRemoval returns who removed the NodeClaim and why: the announced reason, else expiration, else a deletion.
func (c *nodeClaim) attributeRemoval() attribution {
	if c.announcement != nil {
		return attributionOf(*c.announcement)
	}
	event, _ := c.events.first(trace.Terminates, distantPast, forever)
	removal := attributionOf(event)
	removal.cause = trace.Deleted
	if c.expiredAt(c.removedAt) {
		return c.attributeToExpiry(removal)
	}
	return removal
}
