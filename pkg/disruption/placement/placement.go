package placement

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// Known is what is known beside the cluster's nodes, and what of it is not known whole. A nil list is not known.
type Known struct {
	Now     time.Time
	Pending []*corev1.Pod // without a node
	// Probes are pods that run only for a while. A settlement tries each alone, and gives none of them room.
	Probes []*corev1.Pod
	// BudgetsAt are moments other than Now at which the budgets of NodePools are evaluated, by their names.
	BudgetsAt map[string]time.Time

	DaemonSets *[]appsv1.DaemonSet
	Volumes    *[]corev1.PersistentVolume
	Claims     *[]corev1.PersistentVolumeClaim

	// DefaultSpread: Karpenter's setting SCHEDULER_CONFIG has topology spread constraints for pods without any. Which pods they count
	// follows from Services, which are not known here.
	DefaultSpread bool

	// Settings of Karpenter's controller: PREFERENCE_POLICY=Ignore, MIN_VALUES_POLICY=BestEffort, the feature gate
	// SpotToSpotConsolidation.
	IgnorePreferences, BestEffortMinValues, SpotToSpot bool

	// Sizes are those of the instance types, and Available says which offerings can be launched. What they do not list is estimated
	// from the nodes, and counts as available.
	Sizes     map[string]disruption.InstanceSize
	Available map[string]map[disruption.Offering]bool

	// Groups are the node groups of Cluster Autoscaler that a settlement scales down.
	Groups []NodeGroup

	Passing Passing
	// LongestTimers has the nodes on which pods keep starting and ending, each with the longest consolidateAfter that lets Karpenter act
	// in between. A longer timer never elapses there, and any other counts as elapsed.
	LongestTimers map[string]time.Duration

	// EndlessDrains are the deleting nodes that a settlement keeps, because a pod of theirs is never evicted.
	EndlessDrains map[string]bool

	// Record makes a settlement keep a [Record] of each command.
	Record bool
	// Not known, or not all of them.
	NodesUnknown, NodeClaimsUnknown, PodsUnknown, PoolsUnknown, PDBsUnknown bool
}

// Passing are states that end by themselves within minutes. The simulation of Karpenter looks past them, so that its result does not
// depend on the moment.
type Passing struct {
	// Nodes are launching. They take pending pods, and are no target for consolidation, which would otherwise fail on them.
	Nodes map[string]bool
	// PDBs allow an eviction again once their pods are replaced.
	PDBs map[types.NamespacedName]bool
}

// ends reports whether a blocker is passing.
func (p Passing) ends(b disruption.Blocker) bool {
	return b.Check == disruption.CheckPDB && p.PDBs[b.PDBs[0]]
}

// BudgetTime is the moment at which the budgets of a NodePool are evaluated.
func (k *Known) BudgetTime(nodePool string) time.Time {
	if at, set := k.BudgetsAt[nodePool]; set {
		return at
	}
	return k.Now
}

// Check is a test that a pod fails on a node.
type Check int

// The checks that can prove that a pod does not fit, in Karpenter's order. It plans pods onto nodes that are not initialized, and
// then gives the whole command up.
const (
	Fits Check = iota
	Uninitialized
	Taints
	HostPorts
	Resources
	NodeAffinity
	VolumeZone
	Checks // how many there are
)

func (c Check) String() string {
	return [...]string{"fits", "not initialized", "taints", "host ports", "resources", "node selector or affinity", "volume zone"}[c]
}

// Outcome is what is said of a node's deletion without a replacement.
type Outcome int

// Outcomes.
const (
	Unknown Outcome = iota
	// CannotDelete is proven: a pod fits on none of the nodes that stay, or all pods together do not. A new node may still take them,
	// see [Pod.NewNode].
	CannotDelete
	// ProbablyRemovable: a plan was found for all pods.
	ProbablyRemovable
)

func (o Outcome) String() string {
	return [...]string{"unknown", "cannot be deleted", "probably removable"}[o]
}

// Answer is what is said of one node. Karpenter asks none of this of a node that it takes for empty, see [disruption.IsEmpty].
type Answer struct {
	Outcome Outcome
	// Targets is how many nodes stay: those that pods could go to, Karpenter's or not.
	Targets int
	// Pods are those that have to go elsewhere, by namespace and name; LeftOut those of them that Karpenter leaves out of its plans
	// because nothing may evict them.
	Pods    []Pod
	LeftOut []*corev1.Pod
	// Together is why all pods do not fit where each alone may; nil unless that is what CannotDelete is proven by.
	Together *Together
	// Moves are the plan; nil unless ProbablyRemovable.
	Moves []Move
	// Protected are the nodes inside their consolidateAfter without which no plan was found and with which there is one.
	Protected []*disruption.Node
	// Doubts are why the outcome is Unknown, each once.
	Doubts []Doubt
}

// Pod is one pod that has to go elsewhere.
type Pod struct {
	Pod *corev1.Pod
	// Failed counts the targets by the first check that they fail for certain; those at [Fits] may take the pod.
	Failed [Checks]int
	// Stuck: every target fails. Reasons then says how, and NewNode whether a new node can be made for it. NewNode says it too of each
	// pod of an answer with Together.
	Stuck   bool
	Reasons []Reason
	NewNode NewNode
}

// Move is where a plan puts a pod.
type Move struct {
	Pod *corev1.Pod
	To  *disruption.Node
}

// Doubt is why nothing can be told. Pod is nil where it concerns all of them.
type Doubt struct {
	Pod *corev1.Pod
	Why DoubtReason
}

// DoubtReason is a kind of doubt.
type DoubtReason string

// Kinds of doubt.
const (
	DoubtNodes         DoubtReason = "not all nodes were read"
	DoubtNodeClaims    DoubtReason = "not all NodeClaims were read"
	DoubtPods          DoubtReason = "not all pods were read"
	DoubtPools         DoubtReason = "no NodePool is ready, and Karpenter does not consolidate without one"
	DoubtVolume        DoubtReason = "it uses a volume with topology constraints"
	DoubtSpread        DoubtReason = "it has topology spread constraints"
	DoubtAffinity      DoubtReason = "it has pod affinity or anti-affinity"
	DoubtDefaultSpread DoubtReason = "the scheduler's default topology spread constraints may apply to it"
	DoubtKeptOff       DoubtReason = "another pod's anti-affinity selects it"
	DoubtPreference    DoubtReason = "it has a preferred node affinity"
	DoubtDevices       DoubtReason = "it has ResourceClaims, which are not simulated"
	DoubtOdd           DoubtReason = "its spec has invalid or out-of-range values"
	DoubtPacking       DoubtReason = "it does not fit once the node's other pods are placed"
	DoubtOthers        DoubtReason = "it is pending or being evicted, and needs a new node first"
	DoubtEffort        DoubtReason = "there are too many pods and nodes to simulate"
	DoubtScheduler     DoubtReason = "kube-scheduler would reject the node that Karpenter plans for it"
	DoubtAttachments   DoubtReason = "its volumes may exceed the attachment limit of the node that it would move to"
	DoubtNamespaces    DoubtReason = "a pod affinity term selects namespaces by their labels, which were not read"
	DoubtPDBs          DoubtReason = "the PodDisruptionBudgets could not be read"
	DoubtPrices        DoubtReason = "the prices of instance types are not known"
	DoubtSizes         DoubtReason = "the size of a cheaper instance type is not known"
	DoubtTypeLabels    DoubtReason = "it is not known whether a cheaper instance type has the required labels"
	DoubtGated         DoubtReason = "it has scheduling gates"
	DoubtExpendable    DoubtReason = "Cluster Autoscaler ignores pods of its priority"
	DoubtNewNode       DoubtReason = "it needs a new node, and the prices or sizes of the instance types are not known"
	DoubtReserved      DoubtReason = "it is not known how much of a capacity reservation is left"
)

// Planner answers for the nodes of one cluster. It is not for use by several goroutines.
type Planner struct {
	cluster *disruption.Cluster
	known   Known

	*memo

	targets []*target                // in the order in which Karpenter tries them: initialized ones first, by name
	places  map[*disruption.Node]int // of the targets
	vague   map[string]bool
	volumes volumes
	daemons []daemon
	pools   []*pool
	poolBy  map[string]*pool // by name

	labelled map[string]map[string][]int // places by a label's key and value, of the keys that were asked for

	shapes     map[*corev1.Pod]*shape
	shapeByKey map[string]*shape
	classes    map[string]*class

	sim     *simulator // nil: nothing was simulated yet
	answers map[*disruption.Node]*Answer
	effort  int
}

// memo is what follows from a pod alone. The planners of a cluster and of its variants share it.
type memo struct {
	names []corev1.ResourceName
	index map[corev1.ResourceName]int
	facts map[*corev1.Pod]*facts
}

// New prepares a cluster.
func New(cluster *disruption.Cluster, known Known) *Planner {
	return newPlanner(cluster, known, &memo{index: map[corev1.ResourceName]int{}, facts: map[*corev1.Pod]*facts{}})
}

// With prepares a variant of the cluster at less cost than [New]. A pod that differs must be a copy, not the same object changed.
func (p *Planner) With(cluster *disruption.Cluster, known Known) *Planner {
	return newPlanner(cluster, known, p.memo)
}

func newPlanner(cluster *disruption.Cluster, known Known, m *memo) *Planner {
	p := &Planner{cluster: cluster, known: known, memo: m, shapes: map[*corev1.Pod]*shape{}, shapeByKey: map[string]*shape{},
		classes: map[string]*class{}, answers: map[*disruption.Node]*Answer{}, places: map[*disruption.Node]int{},
		labelled: map[string]map[string][]int{}, effort: maxEffort}
	p.volumes = newVolumes(&p.known)
	for _, n := range cluster.Nodes {
		if !n.MarkedForDeletion() {
			p.targets = append(p.targets, p.newTarget(n))
		}
	}
	slices.SortStableFunc(p.targets, func(a, b *target) int {
		switch {
		case a.node.Initialized() == b.node.Initialized():
			return 0
		case a.node.Initialized():
			return -1
		}
		return 1
	})
	for i, t := range p.targets {
		t.place = i
		p.places[t.node] = i
	}
	p.reserveDaemonSets()
	p.vague = vagueLabels(p.eachPod)
	p.readPools()
	return p
}

// eachPod is every pod, with a node or without.
func (p *Planner) eachPod(yield func(*corev1.Pod) bool) {
	for _, pod := range p.known.Pending {
		if !yield(pod) {
			return
		}
	}
	for _, n := range p.cluster.Nodes {
		for _, pod := range n.Pods {
			if !yield(pod) {
				return
			}
		}
	}
}

// moving are the pods of a node that have to go elsewhere, without those that Karpenter leaves out of its simulations.
func (p *Planner) moving(n *disruption.Node) (move, leftOut []*corev1.Pod) {
	for _, pod := range n.Pods {
		switch {
		case !disruption.IsReschedulable(pod):
		case p.cluster.PDBs.LeavesOut(pod, p.known.Now, p.cluster.Rules):
			leftOut = append(leftOut, pod)
		default:
			move = append(move, pod)
		}
	}
	return move, leftOut
}

// Of answers for a node of the cluster, each once.
func (p *Planner) Of(n *disruption.Node) *Answer {
	if a := p.answers[n]; a != nil {
		return a
	}
	a := &Answer{Targets: len(p.targets)}
	p.answers[n] = a
	own, stays := p.places[n]
	if stays {
		a.Targets--
	} else {
		own = -1
	}
	var move []*corev1.Pod
	move, a.LeftOut = p.moving(n)
	p.prove(a, n, move, own)
	if a.Outcome == Unknown && !p.known.NodesUnknown && len(a.Doubts) == 0 {
		if a.Together = p.together(move, own); a.Together != nil {
			a.Outcome = CannotDelete
			p.newNodes(a, n)
		}
	}
	if a.Outcome == Unknown {
		p.plan(a, n, move)
	}
	return a
}

// prove looks at each pod alone. Nodes that are not known may take any.
func (p *Planner) prove(a *Answer, n *disruption.Node, move []*corev1.Pod, own int) {
	told := map[*shape]*Pod{}
	for _, pod := range move {
		s := p.shapeOf(pod)
		if same := told[s]; same != nil {
			again := *same
			again.Pod = pod
			a.Pods = append(a.Pods, again)
			continue
		}
		if s.failed == nil && !p.spend(len(p.targets)) {
			a.Doubts = append(a.Doubts, Doubt{nil, DoubtEffort})
			return
		}
		checks := p.checks(s)
		entry := Pod{Pod: pod, Failed: s.counts}
		if own >= 0 {
			entry.Failed[checks[own]]--
		}
		if entry.Stuck = entry.Failed[Fits] == 0 && !p.known.NodesUnknown; entry.Stuck {
			entry.Reasons = p.reasons(s, own)
			if p.spend(len(p.pools)) {
				entry.NewNode = p.newNode(s, n)
			}
			a.Outcome = CannotDelete
		}
		told[s] = &entry
		a.Pods = append(a.Pods, entry)
	}
}

// Stuck are the pods that fit on none of the nodes that stay.
func (a *Answer) Stuck() []Pod {
	var out []Pod
	for _, pod := range a.Pods {
		if pod.Stuck {
			out = append(out, pod)
		}
	}
	return out
}

// Nowhere are the pods of Stuck for which no new node can be made either, proven too.
func (a *Answer) Nowhere() []Pod {
	var out []Pod
	for _, pod := range a.Pods {
		if pod.Stuck && pod.NewNode.Barred {
			out = append(out, pod)
		}
	}
	return out
}

// maxEffort bounds how many pairs of a pod and a node one planner looks at.
const maxEffort = 100_000_000

// Limit lowers the work that is left for the planner's answers, in the unit of [Settlement.Effort]. Beyond it they have [DoubtEffort].
func (p *Planner) Limit(effort int) { p.effort = min(p.effort, effort) }

func (p *Planner) spend(pairs int) bool {
	p.effort -= pairs
	return p.effort > 0
}

func byName(a, b *disruption.Node) int {
	switch x, y := a.Name(), b.Name(); {
	case x < y:
		return -1
	case x > y:
		return 1
	}
	return 0
}
