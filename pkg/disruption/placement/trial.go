package placement

import (
	"math"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// trialRequest asks where pods would go if hosts left.
type trialRequest struct {
	leaving []*host
	pods    []*resident
	// scheduler: kube-scheduler places them, by required constraints alone, and no node is launched.
	scheduler bool
	// autoscaler: the trial is Cluster Autoscaler's, which runs all of kube-scheduler's filters. emptied is what it does with a leaving host.
	autoscaler bool
	emptied    autoscaler.Emptied
	// scored puts each pod on the host that kube-scheduler prefers, instead of the first that fits.
	scored bool
	// protect keeps the pods off hosts inside their consolidateAfter.
	protect bool
	// waited is how much more of those timers counts as elapsed.
	waited time.Duration
	// maxNewNodes bounds the new nodes: the trial stops at one more.
	maxNewNodes int
	// explain asks for trial.need.
	explain bool
}

const anyNumber = math.MaxInt

// trial is one run of Karpenter's scheduler (pkg/controllers/provisioning/scheduling/scheduler.go).
type trial struct {
	*simulator
	trialRequest
	id int

	placed []placedPod
	claims []*claim
	// unschedulable is a pod that must move and fits nowhere. firstUnplaced is the first pod that fits on no remaining node.
	unschedulable, firstUnplaced *resident
	// need explains the first of the request's own pods that found none on them, or the one that failed.
	need   *Need
	doubts []Doubt
	// firstNodePool launches the first new node, and split explains the pod that needs the second.
	firstNodePool string
	split         *Need

	remainingLimits map[*template]vector // of the limits
	countedPodSets  []*podSet
	scratch         []topologyRule
}

type placedPod struct {
	*resident
	at podLocation
}

// podLocation is where a pod is placed: an existing node, or a new one with its labels at the time.
type podLocation struct {
	host   *host
	claim  *claim
	labels requirement.Set
}

// What steps cost in effort, whose unit is the full check of a pod on a node.
const (
	queueEffort    = 8
	countEffort    = 1
	scansPerEffort = 16
	typesPerEffort = 2
)

// runTrial simulates scheduling the request's pods and all waiting pods without the leaving nodes. It undoes the placements before it
// returns.
func (s *simulator) runTrial(request trialRequest) *trial {
	s.trials++
	t := &trial{simulator: s, trialRequest: request, id: s.trials}
	if !s.spend(queueEffort * (len(request.pods) + len(s.waiting))) {
		t.doubts = []Doubt{{nil, DoubtEffort}}
		return t
	}
	t.addDoubtsOfMovingPods()
	queue := t.startQueue()
	t.setLeaving(true)
	t.scheduleQueue(queue)
	t.undoPlacements()
	if s.effort <= 0 {
		t.doubts = addDoubt(t.doubts, nil, DoubtEffort)
	}
	return t
}

// addDoubtsOfMovingPods records why the scheduling of the request's pods cannot be simulated exactly.
func (t *trial) addDoubtsOfMovingPods() {
	for _, r := range t.pods {
		for _, why := range t.doubtsOf(r, t.scheduler) {
			// Cluster Autoscaler's trial checks the volumes itself, unless a claim is unresolved.
			if modelled := why == DoubtVolume && t.autoscaler && !r.storage.unresolved; !modelled {
				t.doubts = addDoubt(t.doubts, r.pod, why)
			}
		}
	}
}

// startQueue returns the request's pods and the waiting pods that are not on a leaving node, in scheduling order. It marks each as part of
// this trial and not placed yet.
func (t *trial) startQueue() []*resident {
	queue := slices.Clone(t.pods)
	for _, r := range t.waiting {
		if r.on == nil || !slices.Contains(t.leaving, r.on) {
			queue = append(queue, r)
		}
	}
	slices.SortFunc(queue, func(left, right *resident) int { return left.rank - right.rank })
	for _, r := range queue {
		r.trial = t.id
		r.placedAt = podLocation{}
	}
	return queue
}

// undoPlacements restores the hosts and the topology indexes to their state before the trial. The trial keeps its results.
func (t *trial) undoPlacements() {
	for _, p := range slices.Backward(t.placed) {
		if p.at.host != nil {
			t.release(p.at.host, p.resident)
		}
	}
	t.setLeaving(false)
	for _, set := range t.countedPodSets {
		set.countingGroups = set.countingGroups[:0]
	}
}

// doubtsOf returns the reasons why the pod's scheduling cannot be simulated exactly.
func (s *simulator) doubtsOf(r *resident, scheduler bool) []DoubtReason {
	out := slices.Clip(s.relaxationPlanOf(r, scheduler).doubts)
	if r.storage.unknown {
		out = append(out, DoubtVolume)
	}
	if r.need.odd {
		out = append(out, DoubtOdd)
	}
	if slices.ContainsFunc(r.othersAntiAffinities, func(g *group) bool { return g.pods.approximate }) {
		out = append(out, DoubtNamespaces)
	}
	return out
}

func (t *trial) setLeaving(leaving bool) {
	for _, h := range t.leaving {
		h.leaving = leaving
		t.updateFreeResources(h)
	}
}

// scheduleQueue schedules the pods in order. It retries failed pods with topology constraints as long as others succeed, because one may
// wait for the pod that it has an affinity to.
func (t *trial) scheduleQueue(queue []*resident) {
	for {
		var retry []*resident
		for _, r := range queue {
			switch {
			case t.effort <= 0, len(t.claims) > t.maxNewNodes, t.unschedulable != nil:
				return
			case t.schedule(r):
				continue
			case len(t.relaxationPlanOf(r, t.scheduler).attempts[0].groups) > 0: // it has topology constraints
				retry = append(retry, r)
			default:
				t.recordUnschedulable(r)
			}
		}
		if len(retry) == len(queue) { // this round made no progress, or no pod is left
			for _, r := range retry {
				t.recordUnschedulable(r)
			}
			return
		}
		queue = retry
	}
}

// recordUnschedulable marks the trial as failed because the pod fits nowhere. It ignores a pod that was already pending, which stops no
// command, and every pod if no node is leaving.
func (t *trial) recordUnschedulable(r *resident) {
	if r.on == nil || t.unschedulable != nil || len(t.leaving) == 0 {
		return
	}
	t.unschedulable = r
	t.firstUnplaced = r
	if attempts := t.relaxationPlanOf(r, t.scheduler).attempts; t.explain && t.isOnLeavingNode(r) {
		t.need = t.explainNoFit(r, attempts[len(attempts)-1])
		t.need.Pools = t.poolRejections(r, attempts[len(attempts)-1])
		t.need.blameTaintOf(r.on.pool)
	}
}

// isOnLeavingNode reports whether the pod runs on a node that the trial removes.
func (t *trial) isOnLeavingNode(r *resident) bool { return r.on != nil && r.on.leaving }

// schedule places the pod, relaxing its preferences one at a time, and reports whether it fit. Each attempt tries the existing nodes, then
// the trial's new nodes, then another new node.
func (t *trial) schedule(r *resident) bool {
	for _, attempt := range t.relaxationPlanOf(r, t.scheduler).attempts {
		if !t.scheduler && t.selectsNothing(attempt.selection) {
			continue
		}
		rules := t.topologyRules(r, attempt)
		if h := t.findHost(r, attempt, rules); h != nil {
			t.placeOnHost(h, r, attempt)
			return true
		}
		if t.scheduler || r.isIgnored { // kube-scheduler launches no nodes
			continue
		}
		if c := t.placeOnNewNode(r, attempt, rules); c != nil {
			t.recordNeedForNewNode(r, attempt)
			t.recordPlacement(r, podLocation{claim: c, labels: c.labels})
			return true
		}
	}
	return false
}

// selectsNothing reports whether no node and no NodePool passes the tolerations and node affinity, so that an attempt needs no counts.
func (t *trial) selectsNothing(sel *selection) bool {
	selects := func(h *host) bool { return sel.matchNode(h) == selected }
	return !slices.ContainsFunc(t.hosts, selects) &&
		!slices.ContainsFunc(t.templates, func(tmpl *template) bool { return t.mayLaunch(tmpl, sel) })
}

// recordNeedForNewNode notes that the pod fit on no existing node. If the trial is to be explained, it also records why, for the first
// such pod of a leaving node.
func (t *trial) recordNeedForNewNode(r *resident, attempt *schedulingAttempt) {
	if t.firstUnplaced == nil {
		t.firstUnplaced = r
	}
	if t.explain && t.need == nil && t.isOnLeavingNode(r) {
		t.need = t.explainNoFit(r, attempt)
	}
}

// findHost returns the first existing node that fits the pod, or the best one in a scored trial, or nil. Uninitialized nodes come last.
func (t *trial) findHost(r *resident, attempt *schedulingAttempt, rules []topologyRule) *host {
	if t.scored {
		return t.bestHost(r, attempt, rules)
	}
	cpu := r.need.most.at(t.cpu)
	memory := r.need.most.at(t.memory)
	t.effort -= len(t.freeByHost) / scansPerEffort
	for i, room := range t.freeByHost {
		if room.cpu < cpu || room.memory < memory {
			continue
		}
		t.effort--
		if h := t.hosts[i]; t.checkFit(h, r, attempt, rules).kind == "" {
			return h
		}
	}
	for _, h := range t.starting {
		t.effort--
		if !h.leaving && !t.skipsLaunchingHost(h, r) && t.checkFit(h, r, attempt, rules).kind == "" {
			return h
		}
	}
	return nil
}

// skipsLaunchingHost reports whether a host is launching, and so no target for a pod that consolidation would move.
func (t *trial) skipsLaunchingHost(h *host, r *resident) bool {
	return !h.initialized && !r.waiting && t.known.Passing.Nodes[h.node.Name()]
}

// leavesOut reports whether the trial is of a disruption, and the host has yet to return from a reboot. Only pending pods wait for it
// (pkg/controllers/disruption/helpers.go:SimulateScheduling).
func (t *trial) leavesOut(h *host) bool { return h.returning && len(t.leaving) > 0 }

// rejection is the first check that a host fails; zero where it takes the pod.
type rejection struct {
	kind     ConstraintKind
	resource int
	group    *group
}

// checkFit returns the first check that keeps the pod off an existing node, or the zero value if it fits
// (pkg/controllers/provisioning/scheduling/existingnode.go:CanAdd).
func (t *trial) checkFit(h *host, r *resident, attempt *schedulingAttempt, rules []topologyRule) rejection {
	if isPending := r.on == nil; t.leavesOut(h) && !isPending {
		return rejection{kind: ByUnschedulable}
	}
	switch attempt.matchNode(h) {
	case tainted:
		return rejection{kind: ByTaint}
	case mislabelled:
		return rejection{kind: ByNodeAffinity}
	}
	if i := h.unallocated.lacks(r.need.most); i >= 0 {
		return rejection{kind: ByResources, resource: i}
	}
	violatesVolumeAffinity := r.storage.anyOf != nil && !satisfiesAny(h.labels.Labels, r.storage.anyOf)
	if violatesVolumeAffinity || (t.autoscaler && !r.storage.reaches(h)) {
		return rejection{kind: ByVolume}
	}
	if conflict(r.ports, h.usedPorts, true) != nil {
		return rejection{kind: ByHostPort}
	}
	for i := range rules {
		rule := &rules[i]
		domain, has := h.labels.Labels[rule.key]
		// For kube-scheduler, a node without the topology label satisfies every anti-affinity. Karpenter rejects such a node.
		allowedWithoutLabel := t.scheduler && (rule.kind == ByPodAntiAffinity || rule.kind == ByOthersAntiAffinity)
		allowed := allowedWithoutLabel
		if has {
			allowed = rule.allows(domain)
		}
		if !allowed {
			return rejection{kind: rule.kind, group: rule.group}
		}
	}
	if t.protects(h) && !r.waiting {
		return rejection{kind: ByConsolidateAfter}
	}
	return rejection{}
}

// manyVolumes is the count above which a node may be at its attachment limit. The real limit is in its CSINode, which is not read.
const manyVolumes = 20

// placeOnHost puts the pod on an existing node. For an evicted pod, it fails the trial if the node is not initialized, and records a doubt
// if kube-scheduler might reject the pod there.
func (t *trial) placeOnHost(h *host, r *resident, attempt *schedulingAttempt) {
	if t.isOnLeavingNode(r) {
		switch {
		case !h.initialized:
			// Karpenter abandons a command that would move a pod to an uninitialized node.
			t.unschedulable = r
			t.firstUnplaced = r
			if t.explain {
				t.need = t.explainNoFit(r, attempt)
			}
		case r.storage.attached > 0 && h.attachedVolumes+r.storage.attached > manyVolumes:
			t.doubts = addDoubt(t.doubts, r.pod, DoubtAttachments)
		case !h.launched && (r.pod.Spec.Affinity != nil || r.pod.Spec.NodeSelector != nil):
			// Check the node with kube-scheduler's own matching of node affinity, which can differ from Karpenter's.
			if match, err := t.relaxationPlanOf(r, t.scheduler).class.strict.Match(h.node.Node); err != nil || !match {
				t.doubts = addDoubt(t.doubts, r.pod, DoubtScheduler)
			}
		}
	}
	t.occupy(h, r)
	t.recordPlacement(r, podLocation{host: h})
}

// recordPlacement stores where the pod was placed, and updates the topology counts that include it.
func (t *trial) recordPlacement(r *resident, at podLocation) {
	r.placedAt = at
	t.placed = append(t.placed, placedPod{r, at})
	for _, set := range r.selectedBy {
		for _, g := range set.countingGroups {
			g.countPod(at)
		}
	}
	for _, g := range r.antiAffinities {
		if g.trial == t.id {
			g.countPod(at)
		}
	}
}

// fitsOnExistingNodes reports whether all pods found a place on the hosts that stay.
func (t *trial) fitsOnExistingNodes() bool { return t.unschedulable == nil && len(t.claims) == 0 }

// moves returns the pods of the leaving nodes that were placed on existing nodes, each with its destination.
func (t *trial) moves() []Move {
	var out []Move
	for _, p := range t.placed {
		if p.at.host != nil && slices.Contains(t.leaving, p.on) {
			out = append(out, Move{p.pod, p.at.host.node})
		}
	}
	return out
}

// protects reports whether the host's consolidateAfter keeps the pods of this trial off it.
func (t *trial) protects(h *host) bool {
	return h.protected && t.protect && (t.waited == 0 || t.timerRemaining(h.node) > t.waited)
}
