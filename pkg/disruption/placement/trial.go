package placement

import (
	"math"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/internal/requirement"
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

	placed []placed
	claims []*claim
	// failed is a pod that must move and found no place at all; homeless the first pod that found none on the hosts that stay.
	failed, homeless *resident
	// need explains the first of the request's own pods that found none on them, or the one that failed.
	need   *Need
	doubts []Doubt

	left     map[*template]vector // of the limits
	counting []*podSet
	scratch  []rule
}

type placed struct {
	*resident
	at spot
}

// spot is a host, or a claim with its labels at the time.
type spot struct {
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

// try leaves the simulator as it was.
func (s *simulator) try(request trialRequest) *trial {
	s.trials++
	t := &trial{simulator: s, trialRequest: request, id: s.trials}
	if !s.spend(queueEffort * (len(request.pods) + len(s.waiting))) {
		t.doubts = []Doubt{{nil, DoubtEffort}}
		return t
	}
	queue := slices.Clone(request.pods)
	for _, r := range request.pods {
		for _, why := range s.doubtsOf(r, t.scheduler) {
			if modelled := why == DoubtVolume && t.autoscaler && !r.storage.unresolved; !modelled {
				t.doubts = addDoubt(t.doubts, r.pod, why)
			}
		}
	}
	for _, r := range s.waiting {
		if r.on == nil || !slices.Contains(request.leaving, r.on) {
			queue = append(queue, r)
		}
	}
	slices.SortFunc(queue, func(a, b *resident) int { return a.rank - b.rank })
	for _, r := range queue {
		r.trial, r.to = t.id, spot{}
	}
	t.setLeaving(true)
	t.drain(queue)
	for _, p := range slices.Backward(t.placed) {
		if p.at.host != nil {
			s.release(p.at.host, p.resident)
		}
	}
	t.setLeaving(false)
	for _, set := range t.counting {
		set.counting = set.counting[:0]
	}
	if s.effort <= 0 {
		t.doubts = addDoubt(t.doubts, nil, DoubtEffort)
	}
	return t
}

// doubtsOf are what a pod has that is not modelled.
func (s *simulator) doubtsOf(r *resident, scheduler bool) []DoubtReason {
	out := slices.Clip(s.ladderOf(r, scheduler).doubts)
	if r.storage.unknown {
		out = append(out, DoubtVolume)
	}
	if r.need.odd {
		out = append(out, DoubtOdd)
	}
	if slices.ContainsFunc(r.repelledBy, func(g *group) bool { return g.pods.unsure }) {
		out = append(out, DoubtNamespaces)
	}
	return out
}

func (t *trial) setLeaving(leaving bool) {
	for _, h := range t.leaving {
		h.leaving = leaving
		t.updateRoom(h)
	}
}

// drain tries the pods that fail again as long as others succeed: one may wait for the pod that it has an affinity to.
func (t *trial) drain(queue []*resident) {
	for {
		var again []*resident
		for _, r := range queue {
			switch {
			case t.effort <= 0, len(t.claims) > t.maxNewNodes, t.failed != nil:
				return
			case t.schedule(r):
			case len(t.ladderOf(r, t.scheduler).rungs[0].groups) > 0:
				again = append(again, r)
			default:
				t.fail(r)
			}
		}
		if len(again) == len(queue) {
			for _, r := range again {
				t.fail(r)
			}
			return
		}
		queue = again
	}
}

// fail: a pending pod that stays pending stops no command, nor does any waiting pod stop the provisioner.
func (t *trial) fail(r *resident) {
	if r.on == nil || t.failed != nil || len(t.leaving) == 0 {
		return
	}
	t.failed, t.homeless = r, r
	if rungs := t.ladderOf(r, t.scheduler).rungs; t.explain && t.owns(r) {
		t.need = t.explainNeed(r, rungs[len(rungs)-1])
		t.need.Pools = t.refusals(r, rungs[len(rungs)-1])
	}
}

// owns reports whether the pod is one of the request's.
func (t *trial) owns(r *resident) bool { return r.on != nil && r.on.leaving }

// schedule tries at each rung the hosts, then the new nodes of this trial, then another new node.
func (t *trial) schedule(r *resident) bool {
	for _, at := range t.ladderOf(r, t.scheduler).rungs {
		rules := t.rules(r, at)
		if h := t.firstHost(r, at, rules); h != nil {
			t.putOn(h, r, at)
			return true
		}
		if t.scheduler {
			continue
		}
		if c := t.joinClaim(r, at, rules); c != nil {
			if t.homeless == nil {
				t.homeless = r
			}
			if t.explain && t.need == nil && t.owns(r) {
				t.need = t.explainNeed(r, at)
			}
			t.put(r, spot{claim: c, labels: c.labels})
			return true
		}
	}
	return false
}

func (t *trial) firstHost(r *resident, at *rung, rules []rule) *host {
	if t.scored {
		return t.bestHost(r, at, rules)
	}
	cpu, memory := r.need.most.at(t.cpu), r.need.most.at(t.memory)
	t.effort -= len(t.room) / scansPerEffort
	for i, room := range t.room {
		if room.cpu < cpu || room.memory < memory {
			continue
		}
		t.effort--
		if h := t.hosts[i]; t.rejects(h, r, at, rules).kind == "" {
			return h
		}
	}
	for _, h := range t.starting {
		if t.effort--; !h.leaving && !t.looksPast(h, r) && t.rejects(h, r, at, rules).kind == "" {
			return h
		}
	}
	return nil
}

// looksPast reports whether a host is launching, and so no target for a pod that consolidation would move.
func (t *trial) looksPast(h *host, r *resident) bool {
	return !h.initialized && !r.waits && t.known.Passing.Nodes[h.node.Name()]
}

// rejection is the first check that a host fails; zero where it takes the pod.
type rejection struct {
	kind     ConstraintKind
	resource int
	group    *group
}

// rejects is the fit check of a pod on an existing node (pkg/controllers/provisioning/scheduling/existingnode.go:CanAdd).
func (t *trial) rejects(h *host, r *resident, at *rung, rules []rule) rejection {
	switch at.ask(h) {
	case tainted:
		return rejection{kind: ByTaint}
	case mislabelled:
		return rejection{kind: ByNodeAffinity}
	}
	if i := h.spare.lacks(r.need.most); i >= 0 {
		return rejection{kind: ByResources, resource: i}
	}
	violatesVolumeAffinity := r.storage.anyOf != nil && !satisfiesAny(h.labels.Labels, r.storage.anyOf)
	if violatesVolumeAffinity || (t.autoscaler && !r.storage.reaches(h)) {
		return rejection{kind: ByVolume}
	}
	if conflict(r.ports, h.taken, true) != nil {
		return rejection{kind: ByHostPort}
	}
	for i := range rules {
		rule := &rules[i]
		domain, has := h.labels.Labels[rule.key]
		// kube-scheduler takes a node without the label for outside of every anti-affinity; Karpenter does not use it.
		outside := t.scheduler && (rule.kind == ByPodAntiAffinity || rule.kind == ByOthersAntiAffinity)
		allowed := outside
		if has {
			allowed = rule.allows(domain)
		}
		if !allowed {
			return rejection{kind: rule.kind, group: rule.group}
		}
	}
	if h.protected && t.protect && !r.waits {
		return rejection{kind: ByConsolidateAfter}
	}
	return rejection{}
}

// manyVolumes is the count above which a node may be at its attachment limit. The real limit is in its CSINode, which is not read.
const manyVolumes = 20

func (t *trial) putOn(h *host, r *resident, at *rung) {
	if t.owns(r) {
		switch {
		case !h.initialized:
			// Karpenter plans onto a node that is starting, and then gives the command up.
			t.failed, t.homeless = r, r
			if t.explain {
				t.need = t.explainNeed(r, at)
			}
		case r.storage.attached > 0 && h.attached+r.storage.attached > manyVolumes:
			t.doubts = addDoubt(t.doubts, r.pod, DoubtAttachments)
		case !h.launched && (r.pod.Spec.Affinity != nil || r.pod.Spec.NodeSelector != nil):
			if match, err := t.ladderOf(r, t.scheduler).class.strict.Match(h.node.Node); err != nil || !match {
				t.doubts = addDoubt(t.doubts, r.pod, DoubtScheduler)
			}
		}
	}
	t.occupy(h, r)
	t.put(r, spot{host: h})
}

func (t *trial) put(r *resident, at spot) {
	r.to = at
	t.placed = append(t.placed, placed{r, at})
	for _, set := range r.selectedBy {
		for _, g := range set.counting {
			g.record(at)
		}
	}
	for _, g := range r.repels {
		if g.trial == t.id {
			g.record(at)
		}
	}
}

// deletes reports whether all pods found a place on the hosts that stay.
func (t *trial) deletes() bool { return t.failed == nil && len(t.claims) == 0 }

// moves are those of the request's pods to existing nodes.
func (t *trial) moves() []Move {
	var out []Move
	for _, p := range t.placed {
		if p.at.host != nil && slices.Contains(t.leaving, p.on) {
			out = append(out, Move{p.pod, p.at.host.node})
		}
	}
	return out
}
