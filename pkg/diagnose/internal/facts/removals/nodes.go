package removals

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// nodeTimeline has the events of one node and the removal episodes derived from them. Its lookups accept nil, for a node without events.
type nodeTimeline struct {
	name   string
	object *corev1.Node // nil if it is gone or was not read
	events timeline
	claim  *nodeClaim
	// possiblePools are those of the NodeClaims that were removed at the same time, if it is not known which was its own.
	possiblePools []string
	// pods are all that are known to have run on it.
	pods []*podInstance
	// gone is when it was deleted, or zero.
	gone     time.Time
	episodes []episode
	// end is the episode that removed it or is removing it, or nil.
	end *episode
}

// episodeRank orders overlapping episodes; the lowest value is the strongest explanation. A shutdown, a failure and a deletion follow most
// other causes.
type episodeRank int

const (
	announced episodeRank = iota // an actor says that it removes the node
	inferred                     // Karpenter terminates it without saying why
	observed                     // a cordon or a shutdown
	consequence
)

// episode is a period in which pods were removed from a node for one cause.
type episode struct {
	attribution
	strength episodeRank
	// at is when it began. from is earlier, because the kubelet reports a cordon late.
	from, at, until time.Time
	// sign is the event that announces it, or nil.
	sign *Sign
	// cordon is set if it is a cordon, and unreported if only the node's deletion suggests one.
	cordon     *drainEvidence
	unreported bool
}

// isBareCordon reports whether the episode is a cordon, and no trace shows who set it or why.
func (e episode) isBareCordon() bool {
	return e.cordon != nil && e.actor == "" && e.cause == trace.Drained
}

func (e episode) covers(t time.Time) bool { return !t.Before(e.from) && !t.After(e.until) }

// episodeAt returns the drain, shutdown or deletion of the node that best explains a pod's removal at time t, if there is one.
func (n *nodeTimeline) episodeAt(t time.Time) (episode, bool) {
	return n.strongestEpisode(func(e episode) bool { return e.covers(t) && e.cause != trace.Empty })
}

// episodeByActor returns the period, such as a drain, in which actor was removing pods from the node at time t.
// If several match, it returns the one with the most direct evidence.
func (n *nodeTimeline) episodeByActor(actor string, t time.Time) (episode, bool) {
	return n.strongestEpisode(func(e episode) bool { return e.covers(t) && e.actor == actor })
}

// strongestEpisode returns the matching pod removal period with the most direct evidence of its cause. Ties go to the latest period.
func (n *nodeTimeline) strongestEpisode(match func(episode) bool) (found episode, ok bool) {
	if n == nil {
		return episode{}, false
	}
	for _, e := range n.episodes {
		if match(e) && (!ok || e.strength < found.strength || (e.strength == found.strength && e.at.Sub(found.at) > skew)) {
			found = e
			ok = true
		}
	}
	return found, ok
}

// activeFailure returns the first failed condition from which the node had not recovered at time t.
func (n *nodeTimeline) activeFailure(t time.Time) (Sign, bool) {
	if n == nil {
		return Sign{}, false
	}
	var failed []Sign
	for _, s := range n.events.between(distantPast, t) {
		if s.Role == trace.Fails {
			failed = append(failed, s)
		} else if s.Role == trace.Recovers {
			failed = slices.DeleteFunc(failed, func(sign Sign) bool { return sign.Detail == s.Detail })
		}
	}
	if len(failed) == 0 {
		return Sign{}, false
	}
	return failed[0], true
}

// readNodes builds the timeline of each node that events mention: its NodeClaim, its drains and its removal.
func (l *Log) readNodes(pods []*podInstance) {
	add := func(name string) {
		if l.nodes[name] == nil {
			object, _ := l.snap.NodeNamed(name)
			l.nodes[name] = &nodeTimeline{name: name, object: object, events: l.events[workload.Subject{Kind: "Node", Name: name}]}
		}
	}
	for object, all := range l.events {
		if object.Kind == "Node" {
			add(object.Name)
		}
		for _, s := range all {
			if s.Node != "" {
				add(s.Node)
			}
		}
	}
	for _, pod := range pods {
		if pod.status != nil && pod.node != "" {
			add(pod.node)
		}
	}
	for _, pod := range pods {
		if n := l.nodes[pod.node]; n != nil {
			n.pods = append(n.pods, pod)
		}
	}
	for _, n := range l.nodes {
		if s, ok := n.events.last(trace.Vanishes, distantPast, forever); ok {
			n.gone = s.At
		}
	}
	l.readClaims()
	actors := l.findSilentDrainers()
	for _, n := range l.nodes {
		n.episodes = slices.Concat(n.announcedEpisodes(), l.claims.terminationEpisodes(n), n.cordonEpisodes(actors), n.deletionEpisodes())
		slices.SortStableFunc(n.episodes, func(left, right episode) int { return left.at.Compare(right.at) })
	}
}

// setFinalEpisode sets n.end to the drain or other period that removed the node. Among the periods that lasted until the node's
// deletion or are still in progress, it picks the earliest with the most direct evidence.
func (n *nodeTimeline) setFinalEpisode() {
	for i, e := range n.episodes {
		lasts := e.covers(n.gone) || (n.gone.IsZero() && e.until.Equal(forever))
		leftPods := e.isBareCordon() && !n.gone.IsZero() && !e.cordon.showsDrain(n.gone)
		if lasts && !leftPods && (n.end == nil || e.strength < n.end.strength) {
			n.end = &n.episodes[i]
		}
	}
}

// newEpisode returns a pod removal period that starts at the given time. It lasts until shortly after the node is deleted, or until
// endsEpisode returns true for a later event.
func (n *nodeTimeline) newEpisode(at time.Time, removal attribution, strength episodeRank, endsEpisode func(Sign) bool) episode {
	const podGCDelay = 2 * time.Minute // the pods of a deleted node are collected after 40 s
	e := episode{attribution: removal, strength: strength, from: at.Add(-sameActionWindow), at: at, until: forever}
	for _, later := range n.events.between(at, forever) {
		if later.Role == trace.Vanishes {
			e.until = later.At.Add(podGCDelay)
			break
		}
		if later.At.After(at) && endsEpisode(later) {
			e.until = later.At
			break
		}
	}
	return e
}

func isUncordon(s Sign) bool { return s.Role == trace.Cancels && s.Actor == "" }

// isRecovery reports whether an event shows that the node became Ready again.
func isRecovery(s Sign) bool { return s.Role == trace.Recovers && s.Detail == "" }

// announcedEpisodes returns a pod removal period for each removal or shutdown that an event of the node or its NodeClaim announces.
func (n *nodeTimeline) announcedEpisodes() (out []episode) {
	events := n.events
	if n.claim != nil {
		events = slices.Concat(events, n.claim.events)
	}
	for _, s := range events {
		if s.Role != trace.Removes {
			continue
		}
		strength := announced
		ends := func(sign Sign) bool { return isUncordon(sign) || (sign.Role == trace.Cancels && sign.Actor == s.Actor) }
		if s.Cause == trace.Shutdown {
			strength = observed
			ends = isRecovery
		}
		e := n.newEpisode(s.At, attributionOf(s), strength, ends)
		e.sign = &s
		// An interruption has several events, of which only one names its kind.
		if i := slices.IndexFunc(out, func(episode episode) bool {
			return episode.cause == e.cause && episode.actor == e.actor && episode.until.Equal(e.until)
		}); i < 0 {
			out = append(out, e)
		} else if out[i].detail == "" && e.detail != "" {
			out[i].attribution = e.attribution
		}
	}
	return out
}

// silentDrainers is the evidence of components that drain a node without recording an event.
type silentDrainers struct {
	// handler is a workload of the termination handler, and upgrade a node that an upgrade of its EKS node group has tainted.
	handler, upgrade []report.Evidence
}

// findSilentDrainers looks for a node termination handler and an EKS node group upgrade, which drain nodes without recording an event.
func (l *Log) findSilentDrainers() (drainers silentDrainers) {
	var handlers []workload.Subject
	for subject := range l.objects {
		if subject.Kind != workload.ReplicaSet.Kind && strings.Contains(subject.Name, "termination-handler") {
			handlers = append(handlers, subject)
		}
	}
	if len(handlers) > 0 {
		subject := slices.MinFunc(handlers, func(left, right workload.Subject) int {
			return cmp.Compare(left.Namespace+left.Name, right.Namespace+right.Name)
		})
		drainers.handler = []report.Evidence{{Source: "api:" + strings.ToLower(subject.Kind) + "s/" + subject.Namespace + "/" + subject.Name, Field: "metadata.name", Value: subject.Name, Means: "the termination handler runs in this cluster"}}
	}
	nodes, _ := l.snap.Nodes()
	for i := range nodes {
		if t, ok := strongestTaint(nodes[i].Spec.Taints); ok && t.Actor == trace.EKS {
			drainers.upgrade = []report.Evidence{{Source: "api:nodes/" + nodes[i].Name, Field: "spec.taints", Value: trace.EKSNodeGroup + "=unschedulable", Means: "its node group is being upgraded"}}
			break
		}
	}
	return drainers
}

// strongestTaint returns the known taint that best identifies who is removing a node.
func strongestTaint(taints []corev1.Taint) (found trace.Taint, ok bool) {
	least := 0
	for _, t := range taints {
		if sign, rank, known := trace.OfTaint(t.Key, t.Value); known && (!ok || rank < least) {
			found = sign
			least = rank
			ok = true
		}
	}
	return found, ok
}

// cordonEpisodes returns a period for each time the node was cordoned, with the actor and cause that a drain in it would have.
func (n *nodeTimeline) cordonEpisodes(drainers silentDrainers) (out []episode) {
	add := func(at time.Time, actor string, because report.Evidence) {
		if len(out) == 0 || !out[len(out)-1].covers(at) { // a kubelet that restarts reports the cordon again
			e := n.newEpisode(at, attribution{cause: trace.Drained, confidence: report.Likely, because: []report.Evidence{because}}, observed, isUncordon)
			e.from = at.Add(-skew)
			e.cordon = &drainEvidence{}
			out = append(out, e)
		}
		out[len(out)-1].actor = cmp.Or(out[len(out)-1].actor, actor)
	}
	for _, s := range n.events {
		if s.Role == trace.Cordons {
			add(s.At, s.Actor, s.evidence())
		}
	}
	if n.object != nil && len(out) == 0 {
		for _, t := range n.object.Spec.Taints {
			if t.Key == corev1.TaintNodeUnschedulable && t.TimeAdded != nil {
				add(t.TimeAdded.Time, "", report.Evidence{Source: "api:nodes/" + n.name, Field: "spec.taints", Value: t.Key, Means: "the node is cordoned", At: *t.TimeAdded})
			}
		}
	}
	for i := range out {
		n.inferCordonCause(&out[i], drainers)
	}
	return out
}

// inferCordonCause sets the actor and cause of a drain, such as a rebalance, reboot or upgrade, from the evidence around its cordon.
func (n *nodeTimeline) inferCordonCause(e *episode, drainers silentDrainers) {
	const pollInterval = 2 * time.Minute // how late a polling termination handler can react
	if warned, ok := n.events.last(trace.Warns, e.at.Add(-pollInterval), e.at.Add(sameActionWindow)); ok {
		e.cause = trace.Rebalanced
		e.actor = cmp.Or(e.actor, warned.Actor)
		e.detail = warned.Detail
		e.attribution.because = slices.Concat([]report.Evidence{warned.evidence()}, e.because, drainers.handler)
		if len(drainers.handler) > 0 {
			e.actor = trace.TerminationHandler
		}
		return
	}
	if e.actor != "" {
		return
	}
	if rebooted, ok := n.events.first(trace.Reboots, e.at, e.until); ok {
		e.cause = trace.Rebooted
		e.attribution.because = append(e.because, rebooted.evidence())
	}
	if n.isKuredsCordon(*e) {
		e.actor = trace.Kured
		e.cause = trace.Rebooted
		e.attribution = e.withEvidence(report.Evidence{Source: "api:nodes/" + n.name, Field: "metadata.annotations[" + trace.KuredReboot + "]", Value: n.object.Annotations[trace.KuredReboot]})
		return
	}
	if len(drainers.upgrade) > 0 && e.cause == trace.Drained && n.mayBeInEKSNodeGroup() {
		const drainLeadTime = 90 * time.Second // EKS cordons a node a minute after it has evicted the pods
		e.actor = trace.EKS
		e.cause = trace.Upgraded
		e.from = e.at.Add(-drainLeadTime)
		e.attribution = e.withEvidence(drainers.upgrade...)
	}
	for _, s := range n.events.between(e.at, e.until) {
		if e.isBareCordon() && s.Actor == trace.CloudController {
			e.detail = trace.InstanceGone
		}
	}
}

// isKuredsCordon reports whether a cordon is the one that follows kured's annotation. kured annotates a node once, and may then wait for
// hours for its lock. The annotation stays after the reboot.
func (n *nodeTimeline) isKuredsCordon(e episode) bool {
	const longestWait = 24 * time.Hour
	if n.object == nil {
		return false
	}
	needed, err := time.Parse(time.RFC3339, n.object.Annotations[trace.KuredReboot])
	waited := e.at.Sub(needed)
	if _, rebootedBefore := n.events.first(trace.Reboots, needed, e.from); err != nil || rebootedBefore || waited < -skew {
		return false
	}
	stillWaits := n.object.Annotations[trace.KuredWaits] != "" && e.until.Equal(forever)
	return waited <= drainTime || stillWaits || (e.cause == trace.Rebooted && waited <= longestWait)
}

// mayBeInEKSNodeGroup reports whether the node has the taint of an EKS upgrade, or was deleted by the cloud controller and not by Karpenter.
func (n *nodeTimeline) mayBeInEKSNodeGroup() bool {
	if n.object != nil {
		t, ok := strongestTaint(n.object.Spec.Taints)
		return ok && t.Actor == trace.EKS
	}
	ofKarpenter := n.claim != nil || slices.ContainsFunc(n.events, func(s Sign) bool { return s.Actor == trace.Karpenter })
	return !ofKarpenter && slices.ContainsFunc(n.events, func(s Sign) bool { return s.Actor == trace.CloudController })
}

// deletionEpisodes returns a pod removal period for each deletion of the Node object. If the node was NotReady at its deletion,
// the cause is NodeLost and the period is dated to that failure.
func (n *nodeTimeline) deletionEpisodes() (out []episode) {
	for _, s := range n.events {
		if s.Role != trace.Vanishes {
			continue
		}
		removal := attributionOf(s)
		at := s.At
		if failed, ok := n.activeFailure(s.At); ok && failed.Detail == "" {
			removal.cause = trace.NodeLost
			removal.detail = trace.NotReady
			at = failed.At
			removal = removal.withEvidence(failed.evidence())
		}
		e := n.newEpisode(s.At, removal, consequence, isRecovery)
		e.at = at
		if removal.cause == trace.NodeDeleted {
			e.from = s.At // Kubernetes deletes its pods later
		}
		if last := len(out) - 1; last < 0 || !out[last].covers(s.At) {
			out = append(out, e)
		} else if s.Actor != "" {
			out[last] = e
		}
	}
	return out
}
