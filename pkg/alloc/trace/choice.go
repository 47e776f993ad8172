package trace

import (
	"cmp"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
)

// Choice is the choice of NUMA nodes for one container, or for the whole pod under pod scope.
type Choice struct {
	Container string `json:"container,omitempty"`
	Needs     []Need `json:"needs"`
	// Sets has each NUMA node and each set of them that a resource offered: the chosen one first, and then its nearest rivals.
	// OmittedSets counts those beyond the first 255.
	Sets        []NUMASet `json:"sets"`
	OmittedSets int       `json:"omittedSets,omitempty"`
	// Rejected is set if the policy admits no set, and Error if the allocation then fails.
	Rejected bool   `json:"rejected,omitempty"`
	Error    string `json:"error,omitempty"`
}

// Need is a request that the managers align. Its amounts are in CPUs, bytes or devices.
type Need struct {
	Resource string `json:"resource"`
	Device   bool   `json:"device,omitempty"`
	Amount   uint64 `json:"amount"`
	// Free is what each NUMA node had available, by its ID. It is nil for devices that are not each on one NUMA node.
	Free map[int]uint64 `json:"free,omitzero"`
}

// FreeOn returns what some NUMA nodes had available together.
func (n Need) FreeOn(numaNodes []int) (free uint64) {
	for _, id := range numaNodes {
		free += n.Free[id]
	}
	return free
}

// NUMASet is a set of NUMA nodes in a [Choice].
type NUMASet struct {
	NUMANodes []int `json:"numaNodes"`
	// Offers has one entry for each of the choice's needs.
	Offers  []Offer `json:"offers"`
	Outcome Outcome `json:"outcome,omitempty"`
	// CrossesSockets is set for NUMA nodes of different sockets, if one socket has as many NUMA nodes.
	CrossesSockets bool `json:"crossesSockets,omitempty"`
}

// Offer is what one resource says of a set of NUMA nodes.
type Offer string

// Offers. The first two are the kubelet's topology hints.
const (
	PreferredHint Offer = "Preferred"
	OtherHint     Offer = "NotPreferred"
	TooFew        Offer = "TooFew"
	OtherGroup    Offer = "OtherMemoryGroup" // a NUMA node already serves memory alone, or in another set
	LacksInitCPUs Offer = "LacksInitCPUs"    // the CPUs of an init container must be reused
	NotOffered    Offer = "NotOffered"
	NoPreference  Offer = "NoPreference"
)

// Outcome is what became of a set of NUMA nodes. It is empty if the Topology Manager did not judge the set, and nothing came from it.
type Outcome string

// Outcomes.
const (
	Chosen       Outcome = "Chosen"
	BestEffort   Outcome = "ChosenNotPreferred"
	Used         Outcome = "Used" // CPUs or memory came from it without a choice of the Topology Manager
	LostByID     Outcome = "LostByID"
	LostByScore  Outcome = "LostByScore" // or by ID, if the scores of numa-allocation-strategy are equal
	Farther      Outcome = "Farther"
	Wider        Outcome = "Wider"
	Unpreferred  Outcome = "NotPreferred"
	SeveralNodes Outcome = "SeveralNodes" // under single-numa-node
	Impossible   Outcome = "NotPossible"
)

// Won reports whether the set is one that the container got.
func (o Outcome) Won() bool { return o == Chosen || o == BestEffort || o == Used }

// maxSets is the number of sets on a machine with eight NUMA nodes, which is the kubelet's default limit.
const maxSets = 255

// Choices returns the choices of an admission in their order. A container that needs no alignment has none.
func (t *Trace) Choices() []Choice { return t.choices(false) }

// PreferredChoices is [Trace.Choices] without the sets of several NUMA nodes that lost, and that no resource prefers or the policy
// forbids. OmittedSets counts them.
func (t *Trace) PreferredChoices() []Choice { return t.choices(true) }

func (t *Trace) choices(onlyPreferred bool) (choices []Choice) {
	if t == nil {
		return nil
	}
	for i, step := range t.Steps {
		if step.Request != nil && len(step.Request.Needs) > 0 {
			choices = append(choices, readRound(t.Steps[i:]).choice(step.Container, onlyPreferred))
		}
	}
	return choices
}

// round has the steps from one request to the next.
type round struct {
	*Request
	// hints says by resource whether each offered set is preferred. A resource without a preference has no entry.
	hints     map[string]map[hint.Mask]bool
	merge     *Merge
	tiebreaks map[hint.Mask]Outcome
	used      hint.Mask
	err       error
}

func readRound(steps []Step) *round {
	r := &round{Request: steps[0].Request, hints: map[string]map[hint.Mask]bool{}, tiebreaks: map[hint.Mask]Outcome{}}
	for _, step := range steps[1:] {
		switch {
		case step.Request != nil:
			return r
		case step.Hints != nil:
			r.addHints(step.Hints.Resources)
		case step.Merge != nil:
			r.merge = step.Merge
			for _, rival := range step.Merge.Lost {
				r.tiebreaks[rival.Hint.Mask] = cmp.Or(r.tiebreaks[rival.Hint.Mask], rival.Tiebreak)
			}
		case step.Allocate != nil:
			r.addAllocation(step.Allocate)
		}
	}
	return r
}

func (r *round) addHints(resources []hint.Resource) {
	for _, resource := range resources {
		if slices.ContainsFunc(resource.Hints, func(h hint.Hint) bool { return !h.Aligned }) {
			continue
		}
		preferred := make(map[hint.Mask]bool, len(resource.Hints))
		for _, h := range resource.Hints {
			preferred[h.Mask] = preferred[h.Mask] || h.Preferred
		}
		r.hints[resource.Name] = preferred
	}
}

func (r *round) addAllocation(allocation *Allocate) {
	if allocation.Err != nil {
		r.err = allocation.Err
		r.used = 0
		return
	}
	for _, numa := range r.Machine.NUMANodes {
		if mask, _ := hint.MaskOf(numa.ID); !numa.CPUs.Intersection(allocation.CPUs).IsEmpty() {
			r.used |= mask
		}
	}
	for _, block := range allocation.Memory {
		r.used |= block.Nodes
	}
}

func (r *round) choice(container string, onlyPreferred bool) Choice {
	choice := Choice{Container: container, Needs: r.Needs, Rejected: r.merge != nil && !r.merge.Admit}
	if r.err != nil {
		choice.Error = r.err.Error()
	}
	for _, mask := range r.masks() {
		if onlyPreferred && !r.isContender(mask) {
			choice.OmittedSets++
			continue
		}
		set := NUMASet{NUMANodes: mask.IDs()}
		for _, need := range r.Needs {
			set.Offers = append(set.Offers, r.offer(need, mask))
		}
		set.Outcome = r.outcome(mask, set.Offers)
		set.CrossesSockets = r.crossesSockets(set.NUMANodes)
		choice.Sets = append(choice.Sets, set)
	}
	slices.SortStableFunc(choice.Sets, func(left, right NUMASet) int {
		return cmp.Or(left.rank()-right.rank(), cmp.Compare(r.shortfall(left), r.shortfall(right)), len(left.NUMANodes)-len(right.NUMANodes))
	})
	if len(choice.Sets) > maxSets {
		choice.OmittedSets += len(choice.Sets) - maxSets
		choice.Sets = slices.Clone(choice.Sets[:maxSets])
	}
	return choice
}

func (r *round) isContender(mask hint.Mask) bool {
	if mask.Count() == 1 || r.merge == nil || mask == r.merge.Best.Mask {
		return true
	}
	return !r.merge.SingleNode && slices.ContainsFunc(r.Needs, func(need Need) bool { return r.hints[need.Resource][mask] })
}

func (r *round) crossesSockets(numaNodes []int) bool {
	if len(numaNodes) < 2 || len(numaNodes)*len(r.Machine.Sockets) > r.Machine.NumNUMANodes {
		return false
	}
	var cpus cpuset.Set
	for _, id := range numaNodes {
		numa, _ := r.Machine.NUMANode(id)
		cpus = cpus.Union(numa.CPUs)
	}
	return !slices.ContainsFunc(r.Machine.Sockets, func(socket topology.Group) bool { return cpus.IsSubsetOf(socket.CPUs) })
}

// masks returns each NUMA node, each offered set and the chosen one, in ascending order.
func (r *round) masks() (masks []hint.Mask) {
	for _, numa := range r.Machine.NUMANodes {
		if mask, ok := hint.MaskOf(numa.ID); ok {
			masks = append(masks, mask)
		}
	}
	for _, offered := range r.hints {
		masks = slices.AppendSeq(masks, maps.Keys(offered))
	}
	if r.merge != nil && r.merge.Admit && r.merge.Best.Aligned {
		masks = append(masks, r.merge.Best.Mask)
	}
	slices.Sort(masks)
	return slices.Compact(masks)
}

func (r *round) offer(need Need, mask hint.Mask) Offer {
	hints, hasPreference := r.hints[need.Resource]
	preferred, offered := hints[mask]
	switch {
	case preferred:
		return PreferredHint
	case offered:
		return OtherHint
	case need.Free != nil && need.FreeOn(mask.IDs()) < need.Amount:
		return TooFew
	case !hasPreference:
		return NoPreference
	case need.Device, len(hints) == 0:
		return NotOffered
	case !need.isMemory():
		return LacksInitCPUs
	case slices.ContainsFunc(r.Needs, func(other Need) bool { return other.isMemory() && other.FreeOn(mask.IDs()) < other.Amount }):
		return NotOffered // all page sizes have the same hints
	}
	return OtherGroup
}

func (n Need) isMemory() bool { return !n.Device && n.Resource != "cpu" }

func (o Offer) excludes() bool { return o != PreferredHint && o != OtherHint && o != NoPreference }

func (r *round) outcome(mask hint.Mask, offers []Offer) Outcome {
	if unaligned := r.merge == nil || (r.merge.Admit && !r.merge.Best.Aligned); unaligned {
		if mask.Count() == 1 && r.used&mask != 0 {
			return Used
		}
		return ""
	}
	won := r.merge.Admit && mask == r.merge.Best.Mask
	switch {
	case won && r.merge.Best.Preferred:
		return Chosen
	case won:
		return BestEffort
	case r.merge.SingleNode && mask.Count() > 1: // whatever the resources offer
		return SeveralNodes
	case slices.ContainsFunc(offers, Offer.excludes):
		return Impossible
	case slices.Contains(offers, OtherHint):
		return Unpreferred
	}
	return r.tiebreaks[mask]
}

// rank is lower for a set that came closer to being chosen.
func (s NUMASet) rank() int {
	switch {
	case s.Outcome.Won():
		return 0
	case s.Outcome == LostByID, s.Outcome == LostByScore, s.Outcome == Farther, s.Outcome == Wider:
		return 1
	case s.Outcome == SeveralNodes:
		return 4
	case slices.Contains(s.Offers, PreferredHint):
		return 2
	case len(s.NUMANodes) == 1:
		return 3
	}
	return 4
}

// shortfall adds up the shares of the needs that a set lacks.
func (r *round) shortfall(set NUMASet) (sum float64) {
	for i, need := range r.Needs {
		if set.Offers[i] == TooFew {
			sum += 1 - float64(need.FreeOn(set.NUMANodes))/float64(need.Amount)
		}
	}
	return sum
}
