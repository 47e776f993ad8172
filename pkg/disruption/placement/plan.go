package placement

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// plan simulates the node's deletion. For a node that is not Karpenter's only kube-scheduler's required constraints count, and nobody
// launches a node for its pods.
func (p *Planner) plan(a *Answer, n *disruption.Node, move []*corev1.Pod) {
	_, labelled := n.NodePool()
	ofKarpenter := labelled || n.Managed()
	if a.Doubts = append(a.Doubts, p.unread(ofKarpenter)...); len(a.Doubts) > 0 {
		return
	}
	if len(move)+len(a.LeftOut) == 0 { // nothing is simulated
		a.Outcome = ProbablyRemovable
		return
	}
	if ofKarpenter && p.noPoolReady() {
		a.Doubts = addDoubt(a.Doubts, nil, DoubtPools)
		return
	}
	s := p.simulator()
	from := s.hostOf[n]
	request := trialRequest{leaving: []*host{from}, scheduler: !ofKarpenter, protect: ofKarpenter, explain: true}
	for _, r := range from.residents {
		if !slices.Contains(a.LeftOut, r.pod) && r.reschedulable {
			request.pods = append(request.pods, r)
		}
	}
	t := s.runTrial(request)
	if a.Doubts = t.doubts; len(a.Doubts) > 0 {
		return
	}
	if t.fitsOnExistingNodes() {
		a.Moves, a.Outcome = t.moves(), ProbablyRemovable
		return
	}
	a.Doubts = []Doubt{t.unplaced()}
	request.protect, request.explain = false, false
	if !ofKarpenter || !slices.ContainsFunc(p.targets, func(t *target) bool { return t.protected }) {
		return
	}
	if t = s.runTrial(request); t.fitsOnExistingNodes() && len(t.doubts) == 0 {
		for _, m := range t.moves() {
			if s.hostOf[m.To].protected && !slices.Contains(a.Protected, m.To) {
				a.Protected = append(a.Protected, m.To)
			}
		}
		slices.SortStableFunc(a.Protected, byName)
	}
}

// unread are the lists without which nothing is simulated.
func (p *Planner) unread(ofKarpenter bool) []Doubt {
	var out []Doubt
	for _, doubt := range []struct {
		is  bool
		why DoubtReason
	}{{p.known.NodesUnknown, DoubtNodes}, {p.known.NodeClaimsUnknown && ofKarpenter, DoubtNodeClaims}, {p.known.PodsUnknown, DoubtPods}} {
		if doubt.is {
			out = append(out, Doubt{nil, doubt.why})
		}
	}
	return out
}

func (p *Planner) noPoolReady() bool {
	return !p.known.PoolsUnknown && !slices.ContainsFunc(p.pools, func(of *pool) bool { return of.bar == "" })
}

// unplaced is the doubt of a trial in which a pod found no place on the nodes that stay.
func (t *trial) unplaced() Doubt {
	if t.need == nil {
		return Doubt{t.firstUnplaced.pod, DoubtOthers}
	}
	why := DoubtPacking
	switch c := t.need.Constraint; c.Kind {
	case BySpread:
		why = DoubtSpread
	case ByPodAffinity, ByPodAntiAffinity:
		why = DoubtAffinity
	case ByOthersAntiAffinity:
		why = DoubtKeptOff
	case ByVolume:
		why = DoubtVolume
	case ByNodeAffinity:
		if c.Preferred {
			why = DoubtPreference
		}
	}
	return Doubt{t.need.Pod, why}
}

// addDoubt notes each kind once, with the first pod that has it.
func addDoubt(doubts []Doubt, pod *corev1.Pod, why DoubtReason) []Doubt {
	if slices.ContainsFunc(doubts, func(d Doubt) bool { return d.Why == why }) {
		return doubts
	}
	return append(doubts, Doubt{pod, why})
}
