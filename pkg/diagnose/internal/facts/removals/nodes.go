package removals

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// node has the traces of one node. Its methods accept nil, for a node without any.
type node struct {
	name   string
	object *corev1.Node // nil if it is gone or was not read
	signs  signs
	claim  *claim
	// gone is when it was deleted, or zero.
	gone     time.Time
	episodes []episode
	// end is the episode that removed it or is removing it, or nil.
	end *episode
}

// strength orders the episodes that overlap. A shutdown, a failure and a deletion follow most other causes.
type strength int

const (
	announced strength = iota // an actor says that it removes the node
	inferred                  // Karpenter terminates it without saying why
	observed                  // a cordon or a shutdown
	consequence
)

// episode is a period in which pods were removed from a node for one cause.
type episode struct {
	verdict
	strength strength
	// at is when it began. from is earlier, because the kubelet reports a cordon late.
	from, at, until time.Time
}

func (e episode) covers(t time.Time) bool { return !t.Before(e.from) && !t.After(e.until) }

// ofPod is the verdict for a pod that stopped during the episode. It is never proven, because anyone may have deleted the pod.
func (e episode) ofPod(stopped time.Time) verdict {
	if e.strength >= observed && stopped.Sub(e.at) > drainTime {
		return e.atMost(report.Possible)
	}
	return e.atMost(report.Likely)
}

// episodeAt is the strongest episode at a moment, and of equal ones the latest.
func (n *node) episodeAt(t time.Time) (episode, bool) {
	return n.strongest(func(e episode) bool { return e.covers(t) && e.cause != trace.Empty })
}

func (n *node) episodeOf(actor string, t time.Time) (episode, bool) {
	return n.strongest(func(e episode) bool { return e.covers(t) && e.actor == actor })
}

func (n *node) strongest(fits func(episode) bool) (found episode, ok bool) {
	if n == nil {
		return episode{}, false
	}
	for _, e := range n.episodes {
		if fits(e) && (!ok || e.strength < found.strength || e.strength == found.strength && e.at.Sub(found.at) > skew) {
			found, ok = e, true
		}
	}
	return found, ok
}

// failedAt returns the first failed condition from which the node had not recovered at time t.
func (n *node) failedAt(t time.Time) (Sign, bool) {
	if n == nil {
		return Sign{}, false
	}
	var failed []Sign
	for _, s := range n.signs.between(always, t) {
		if s.Role == trace.Fails {
			failed = append(failed, s)
		} else if s.Role == trace.Recovers {
			failed = slices.DeleteFunc(failed, func(f Sign) bool { return f.Detail == s.Detail })
		}
	}
	if len(failed) == 0 {
		return Sign{}, false
	}
	return failed[0], true
}

func (l *Log) readNodes() {
	add := func(name string) {
		if l.nodes[name] == nil {
			object, _ := l.snap.NodeNamed(name)
			l.nodes[name] = &node{name: name, object: object, signs: l.signs[workload.Subject{Kind: "Node", Name: name}]}
		}
	}
	for object, all := range l.signs {
		if object.Kind == "Node" {
			add(object.Name)
		}
		for _, s := range all {
			if s.Node != "" {
				add(s.Node)
			}
		}
	}
	for _, n := range l.nodes {
		if s, ok := n.signs.last(trace.Vanishes, always, forever); ok {
			n.gone = s.At
		}
	}
	l.readClaims()
	actors := l.silentActors()
	for _, n := range l.nodes {
		n.episodes = slices.Concat(n.announcements(), l.termination(n), n.cordons(actors), n.losses())
		slices.SortStableFunc(n.episodes, func(a, b episode) int { return a.at.Compare(b.at) })
		n.findEnd()
	}
}

// findEnd picks the first of the strongest episodes that lasted until the node was deleted, or are still in progress.
func (n *node) findEnd() {
	for i, e := range n.episodes {
		lasts := e.covers(n.gone) || n.gone.IsZero() && e.until.Equal(forever)
		if lasts && (n.end == nil || e.strength < n.end.strength) {
			n.end = &n.episodes[i]
		}
	}
}

// episodeFrom builds an episode that lasts until the node is deleted, or until a later sign matches ends.
func (n *node) episodeFrom(at time.Time, v verdict, s strength, ends func(Sign) bool) episode {
	const podGC = 2 * time.Minute // the pods of a deleted node are collected after 40 s
	e := episode{verdict: v, strength: s, from: at.Add(-together), at: at, until: forever}
	for _, later := range n.signs.between(at, forever) {
		if later.Role == trace.Vanishes {
			e.until = later.At.Add(podGC)
			break
		}
		if later.At.After(at) && ends(later) {
			e.until = later.At
			break
		}
	}
	return e
}

func isUncordon(s Sign) bool { return s.Role == trace.Cancels && s.Actor == "" }

func isRecovery(s Sign) bool { return s.Role == trace.Recovers && s.Detail == "" }

func (n *node) announcements() (out []episode) {
	all := n.signs
	if n.claim != nil {
		all = slices.Concat(all, n.claim.signs)
	}
	for _, s := range all {
		if s.Role != trace.Removes {
			continue
		}
		strength, ends := announced, func(o Sign) bool { return isUncordon(o) || o.Role == trace.Cancels && o.Actor == s.Actor }
		if s.Cause == trace.Shutdown {
			strength, ends = observed, isRecovery
		}
		e := n.episodeFrom(s.At, verdictOf(s), strength, ends)
		// An interruption has several events, of which only one names its kind.
		if i := slices.IndexFunc(out, func(o episode) bool { return o.cause == e.cause && o.actor == e.actor && o.until.Equal(e.until) }); i < 0 {
			out = append(out, e)
		} else if out[i].detail == "" && e.detail != "" {
			out[i].verdict = e.verdict
		}
	}
	return out
}

// actors is the evidence of components that drain a node without recording an event.
type actors struct {
	// handler is a workload of the termination handler, and upgrade a node that an upgrade of its EKS node group has tainted.
	handler, upgrade []report.Evidence
}

func (l *Log) silentActors() (a actors) {
	var handlers []workload.Subject
	for w := range l.objects {
		if w.Kind != workload.ReplicaSet.Kind && strings.Contains(w.Name, "termination-handler") {
			handlers = append(handlers, w)
		}
	}
	if len(handlers) > 0 {
		w := slices.MinFunc(handlers, func(a, b workload.Subject) int { return cmp.Compare(a.Namespace+a.Name, b.Namespace+b.Name) })
		a.handler = []report.Evidence{{Source: "api:" + strings.ToLower(w.Kind) + "s/" + w.Namespace + "/" + w.Name, Field: "metadata.name", Value: w.Name, Means: "the termination handler runs in this cluster"}}
	}
	nodes, _ := l.snap.Nodes()
	for i := range nodes {
		if t, ok := strongestTaint(nodes[i].Spec.Taints); ok && t.Actor == trace.EKS {
			a.upgrade = []report.Evidence{{Source: "api:nodes/" + nodes[i].Name, Field: "spec.taints", Value: trace.EKSNodeGroup + "=unschedulable", Means: "its node group is being upgraded"}}
			break
		}
	}
	return a
}

func strongestTaint(taints []corev1.Taint) (found trace.Taint, ok bool) {
	least := 0
	for _, t := range taints {
		if sign, rank, known := trace.OfTaint(t.Key, t.Value); known && (!ok || rank < least) {
			found, least, ok = sign, rank, true
		}
	}
	return found, ok
}

// cordons returns the drains that a cordon suggests.
func (n *node) cordons(a actors) (out []episode) {
	add := func(at time.Time, actor string, because report.Evidence) {
		if len(out) == 0 || !out[len(out)-1].covers(at) { // a kubelet that restarts reports the cordon again
			e := n.episodeFrom(at, verdict{cause: trace.Drained, confidence: report.Likely, because: []report.Evidence{because}}, observed, isUncordon)
			e.from = at.Add(-skew)
			out = append(out, e)
		}
		out[len(out)-1].actor = cmp.Or(out[len(out)-1].actor, actor)
	}
	for _, s := range n.signs {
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
		n.explainCordon(&out[i], a)
	}
	return out
}

// explainCordon infers the purpose of a drain from the signs before and after it.
func (n *node) explainCordon(e *episode, a actors) {
	const reaction = 2 * time.Minute // of a handler that polls
	if warned, ok := n.signs.last(trace.Warns, e.at.Add(-reaction), e.at.Add(together)); ok {
		e.cause, e.actor, e.verdict.because = trace.Rebalanced, cmp.Or(e.actor, warned.Actor), slices.Concat([]report.Evidence{warned.evidence()}, e.because, a.handler)
		if len(a.handler) > 0 {
			e.actor = trace.TerminationHandler
		}
		return
	}
	if e.actor != "" {
		return
	}
	if rebooted, ok := n.signs.first(trace.Reboots, e.at, e.until); ok {
		e.cause, e.verdict.because = trace.Rebooted, append(e.because, rebooted.evidence())
	}
	if n.object != nil {
		text := n.object.Annotations[trace.KuredReboot]
		if needed, err := time.Parse(time.RFC3339, text); err == nil && needed.Sub(e.at).Abs() <= drainTime {
			e.actor, e.cause = trace.Kured, trace.Rebooted
			e.verdict = e.with(report.Evidence{Source: "api:nodes/" + n.name, Field: "metadata.annotations[" + trace.KuredReboot + "]", Value: text})
			return
		}
	}
	if len(a.upgrade) > 0 && e.cause == trace.Drained && n.mayBeInNodeGroup() {
		const drainFirst = 90 * time.Second // EKS cordons a node a minute after it has evicted the pods
		e.actor, e.cause, e.from = trace.EKS, trace.Upgraded, e.at.Add(-drainFirst)
		e.verdict = e.with(a.upgrade...)
	}
}

// mayBeInNodeGroup reports whether the node has the taint of an EKS upgrade, or was deleted by the cloud controller and not by Karpenter.
func (n *node) mayBeInNodeGroup() bool {
	if n.object != nil {
		t, ok := strongestTaint(n.object.Spec.Taints)
		return ok && t.Actor == trace.EKS
	}
	ofKarpenter := n.claim != nil || slices.ContainsFunc(n.signs, func(s Sign) bool { return s.Actor == trace.Karpenter })
	return !ofKarpenter && slices.ContainsFunc(n.signs, func(s Sign) bool { return s.Actor == trace.CloudController })
}

// losses returns the deletions of the node. Each begins when the node failed, if it did.
func (n *node) losses() (out []episode) {
	for _, s := range n.signs {
		if s.Role != trace.Vanishes {
			continue
		}
		v, at := verdictOf(s), s.At
		if failed, ok := n.failedAt(s.At); ok && failed.Detail == "" {
			v.cause, v.detail, at = trace.NodeLost, NotReady, failed.At
			v = v.with(failed.evidence())
		}
		e := n.episodeFrom(s.At, v, consequence, isRecovery)
		e.at = at
		if last := len(out) - 1; last < 0 || !out[last].covers(s.At) {
			out = append(out, e)
		} else if s.Actor != "" {
			out[last] = e
		}
	}
	return out
}

// Node is the record of a node that is gone or is being removed.
func (l *Log) Node(name string) (Record, bool) {
	n := l.nodes[name]
	if n == nil || n.end == nil {
		return Record{}, false
	}
	r := Record{Removal: report.Removal{Subject: report.Subject{Kind: "Node", Name: name}, Node: name}}
	_, registeredAgain := n.signs.last(trace.Recovers, n.gone.Add(time.Second), forever)
	r.Unconfirmed = n.gone.IsZero() || registeredAgain
	r.set(n.end.at, n.end.verdict)
	if s, ok := n.signs.last(trace.Vanishes, always, forever); ok && n.end.strength != consequence {
		r.Because = n.end.with(s.evidence()).because
	}
	l.addNode(&r)
	if r.Cause == trace.Empty || r.Cause == trace.ScaleDown {
		l.addEmptier(&r, n)
	}
	return r, true
}

// addEmptier finds what made a node unneeded: a drain before its removal, or else what removed its last pod.
func (l *Log) addEmptier(r *Record, n *node) {
	before := r.At.Add(-skew) // an autoscaler cordons the node itself
	if e, ok := n.strongest(func(e episode) bool { return e.strength == observed && e.at.Before(before) && e.covers(r.At.Time) }); ok {
		r.EmptiedBy, r.EmptiedActor, r.Because = e.cause, e.actor, slices.Concat(r.Because, e.because)
		return
	}
	for _, pod := range slices.Backward(l.OnNode(n.name)) {
		ownEviction := pod.Actor == r.Actor && !pod.At.Time.Before(before)
		if pod.At.After(r.At.Time) || pod.Controller.Kind == workload.DaemonSet.Kind {
			continue
		}
		if !ownEviction && pod.Cause != trace.Unknown {
			r.EmptiedBy, r.EmptiedActor, r.Because = pod.Cause, pod.Actor, slices.Concat(r.Because, pod.Because)
		}
		return
	}
}

// HasNode reports whether a node exists.
func (l *Log) HasNode(name string) bool {
	object, _ := l.snap.NodeNamed(name)
	return object != nil
}

// Announced returns the last event in which Karpenter or another actor reports that it is removing a node.
func (l *Log) Announced(name string) (Sign, bool) {
	return l.signs[workload.Subject{Kind: "Node", Name: name}].last(trace.Removes, always, forever)
}

// lastSeen returns the node's latest event, which proves that it existed.
func (l *Log) lastSeen(name string) (e corev1.Event, ok bool) {
	events, _ := l.snap.Events()
	for _, other := range events {
		if of := other.InvolvedObject; of.Kind == "Node" && of.Name == name && (!ok || facts.LastSeen(other).After(facts.LastSeen(e))) {
			e, ok = other, true
		}
	}
	return e, ok
}

// GoneNode is [Log.Node] for a node that is known not to exist. Any event of it then shows that it was removed.
func (l *Log) GoneNode(name string) (Record, bool) {
	if r, ok := l.Node(name); ok {
		return r, true
	}
	e, ok := l.lastSeen(name)
	r := Record{Removal: report.Removal{Subject: report.Subject{Kind: "Node", Name: name}, Node: name}, Unconfirmed: true}
	r.set(facts.LastSeen(e), verdict{cause: trace.Unknown, confidence: report.Likely, because: []report.Evidence{facts.EventEvidence(e, "the node's last event")}})
	return r, ok
}
