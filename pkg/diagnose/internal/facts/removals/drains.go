package removals

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A cordon alone is no drain. This file decides by the node's other pods whether it was one.

// drainEvidence is what the pods of a node show of one cordon.
type drainEvidence struct {
	// began is when the pods of several controllers were first stopped together, as only a drain does. It may be zero.
	began time.Time
	// lastLeft is when the last of the older pods left the node, as far as the traces show. It is forever if one has stayed.
	lastLeft time.Time
	// spared is set if a pod has stayed for minutes, which a drain would have evicted at once.
	spared bool
	// complete is set if no further pod can have stayed: the node is gone, or all of its pods were read.
	complete bool
	// stops counts the pods that stopped during the cordon without another cause.
	stops int
}

// weighDrains looks at the pods of a node for each of its cordons. It also adds a drain that the kubelet had no time to report.
func (n *nodeTimeline) weighDrains(s *snapshot.Snapshot, now time.Time) {
	if unreported, ok := n.unreportedDrain(); ok {
		unreported.cordon = n.weighCordon(s, now, unreported)
		if unreported.cordon.stops > 0 && unreported.cordon.showsDrain(n.gone) {
			n.episodes = append(n.episodes, unreported)
		}
	}
	for i, e := range n.episodes {
		if e.cordon != nil && !e.unreported {
			n.episodes[i].cordon = n.weighCordon(s, now, e)
		}
	}
}

// unreportedDrain returns the period in which a healthy node may have been drained just before its deletion. A kubelet reports a
// cordon only with its next status update, and Kubernetes deletes the pods of a deleted node only 40 s later.
func (n *nodeTimeline) unreportedDrain() (episode, bool) {
	deletion, wasDeleted := n.episodeAt(n.gone)
	if !wasDeleted || deletion.cause != trace.NodeDeleted {
		return episode{}, false
	}
	deletion.cause = trace.Drained
	begin := n.gone.Add(-skew)
	return episode{attribution: deletion.capConfidence(report.Likely), strength: observed, from: begin, at: begin, until: n.gone, unreported: true}, true
}

func (n *nodeTimeline) weighCordon(s *snapshot.Snapshot, now time.Time, e episode) *drainEvidence {
	goneInCordon := !n.gone.IsZero() && e.covers(n.gone)
	evidence := &drainEvidence{complete: goneInCordon || knowsPodsOf(s, n.name)}
	var stopped []*podInstance
	for _, pod := range n.pods {
		if pod.controller.Kind == workload.DaemonSet.Kind || (pod.object != nil && facts.IsStatic(pod.object)) {
			continue
		}
		at, drainable := pod.drainableAt()
		if drainable && e.covers(at) && (!goneInCordon || !at.After(n.gone)) {
			stopped = append(stopped, pod)
		}
		if !pod.born.Before(e.at) && !e.unreported {
			continue
		}
		if left := pod.leftAt(goneInCordon); left.After(evidence.lastLeft) {
			evidence.lastLeft = left
		}
		const timeToStartDrain = 2 * time.Minute
		hadTime := !e.until.Equal(forever) || now.Sub(e.at) >= timeToStartDrain
		evidence.spared = evidence.spared || (hadTime && pod.isRunning() && isEvictable(s, pod.object))
	}
	evidence.stops = len(stopped)
	evidence.began = firstStopTogether(stopped)
	return evidence
}

// drainableAt returns when a pod was removed, if a drain can be the cause.
func (p *podInstance) drainableAt() (time.Time, bool) {
	if p.record != nil {
		return p.record.At.Time, p.record.Cause == trace.Evicted
	}
	if p.isOpen() {
		return p.stop.At, true
	}
	return time.Time{}, false
}

// leftAt returns when a pod left its node, forever if it has not, or zero if that is not known. A service that no kubelet stopped was
// still there when its node was deleted.
func (p *podInstance) leftAt(nodeIsGone bool) time.Time {
	switch {
	case p.isRunning():
		return forever
	case p.record != nil:
		return p.record.At.Time
	case p.stop != nil:
		return p.stop.At
	case nodeIsGone && p.object == nil && p.controller.Name != "" && p.controller.Kind != workload.Job.Kind:
		return forever
	}
	return time.Time{}
}

// firstStopTogether returns the first time at which pods of two controllers were removed together, or zero.
func firstStopTogether(pods []*podInstance) time.Time {
	timeOf := func(pod *podInstance) time.Time {
		at, _ := pod.drainableAt()
		return at
	}
	slices.SortStableFunc(pods, func(left, right *podInstance) int { return timeOf(left).Compare(timeOf(right)) })
	for i := 1; i < len(pods); i++ {
		if pods[i].controller != pods[i-1].controller && timeOf(pods[i]).Sub(timeOf(pods[i-1])) <= sameActionWindow {
			return timeOf(pods[i-1])
		}
	}
	return time.Time{}
}

// showsDrain reports whether a drain was removing the node's pods at a time: it had begun, or no older pod was left afterwards.
func (d *drainEvidence) showsDrain(at time.Time) bool {
	justAfter := at.Add(sameActionWindow)
	if !d.began.IsZero() {
		return !d.began.After(justAfter)
	}
	return d.complete && !d.lastLeft.After(justAfter)
}

// explain returns what the node's traces say about a pod that was removed at a time. The result is never proven, because someone else
// may have deleted the pod.
func (n *nodeTimeline) explain(pod *podInstance, at time.Time) (attribution, bool) {
	e, ok := n.strongestEpisode(func(e episode) bool {
		return e.covers(at) && e.cause != trace.Empty && (e.cordon == nil || n.cordonExplains(e, pod, at))
	})
	if !ok {
		return attribution{}, false
	}
	removal := e.capConfidence(report.Likely)
	switch {
	case e.isBareCordon() && !e.cordon.showsDrain(at):
		removal.cause = trace.Cordoned
		removal.detail = ""
	case e.strength >= observed && at.Sub(e.at) > drainTime && (e.cordon == nil || e.cordon.began.IsZero()):
		removal = removal.capConfidence(report.Possible)
	}
	return removal, true
}

// cordonExplains reports whether a cordon says anything about a pod that was removed at a time.
func (n *nodeTimeline) cordonExplains(e episode, pod *podInstance, at time.Time) bool {
	if e.cordon.spared || pod.controller.Kind == workload.DaemonSet.Kind {
		return false
	}
	if !e.isBareCordon() {
		return true
	}
	if !n.gone.IsZero() && at.After(n.gone) {
		return false
	}
	// The kubelet reports a cordon late, so an earlier removal counts only if the other pods show a drain.
	return e.cordon.showsDrain(at) || (!e.unreported && !at.Before(e.at))
}

// knowsPodsOf reports whether the snapshot has every pod of a node.
func knowsPodsOf(s *snapshot.Snapshot, node string) bool {
	if _, err := s.Pods(); err != nil || s.Partial("nodes/"+node+"/pods.json") != nil {
		return false
	}
	record, _ := s.File(podscope.File) // It records the nodes for which a partial pod list is complete.
	return s.Partial("cluster/pods.json") == nil || podscope.Decode(record).Has(podscope.OfNode(node))
}

// isEvictable reports whether kubectl drain evicts a pod at once: it has a controller, and is known to have no PodDisruptionBudget.
func isEvictable(s *snapshot.Snapshot, pod *corev1.Pod) bool {
	all, err := s.PodDisruptionBudgets()
	if err != nil || controllerOfObject(pod).Name == "" {
		return false
	}
	own := slices.DeleteFunc(slices.Clone(all), func(pdb policyv1.PodDisruptionBudget) bool { return pdb.Namespace != pod.Namespace })
	budgets, err := disruption.NewPDBs(own)
	return err == nil && len(budgets.Matching(pod)) == 0 && (len(own) > 0 || knowsNoPDBsIn(s, pod.Namespace))
}

// knowsNoPDBsIn tells a namespace without PodDisruptionBudgets from one whose budgets were not listed.
func knowsNoPDBsIn(s *snapshot.Snapshot, namespace string) bool {
	gaps, _ := s.Gaps()
	return s.Partial("cluster/poddisruptionbudgets.json") == nil || slices.ContainsFunc(gaps, func(g snapshot.Gap) bool {
		return g.Reason == snapshot.ReasonNotFound && g.Path == "cluster/poddisruptionbudgets/"+namespace
	})
}
