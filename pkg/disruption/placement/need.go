package placement

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// Need is why a pod has no place on the nodes that stay, at its turn in a simulation: larger pods have taken theirs already.
type Need struct {
	Pod *corev1.Pod
	// Constraint is the one that rejects the nodes that came closest to taking the pod; zero where no other node is left, or
	// only nodes whose taints reserve them for other pods.
	Constraint Constraint
	// All are the constraints that reject any node, the closest first. Each node counts for the first that it fails.
	All []Constraint
	// Pools are why no NodePool launches a node for the pod either, by weight; nil where one does.
	Pools []PoolRefusal
}

// ConstraintKind is a kind of scheduling constraint.
type ConstraintKind string

// Constraints that reject an existing node, in the order in which they are checked, then those that only a NodePool has.
const (
	ByUnschedulable      ConstraintKind = "Unschedulable" // the node is cordoned, not ready or overcommitted
	ByTaint              ConstraintKind = "Taint"
	ByNodeAffinity       ConstraintKind = "NodeAffinity" // or the node selector
	ByResources          ConstraintKind = "Resources"
	ByVolume             ConstraintKind = "Volume"
	ByHostPort           ConstraintKind = "HostPort"
	ByPodAffinity        ConstraintKind = "PodAffinity"
	ByPodAntiAffinity    ConstraintKind = "PodAntiAffinity"
	BySpread             ConstraintKind = "TopologySpread"
	ByOthersAntiAffinity ConstraintKind = "OthersAntiAffinity" // that of a pod in the node's domain
	ByConsolidateAfter   ConstraintKind = "ConsolidateAfter"
	ByUninitialized      ConstraintKind = "Uninitialized"

	ByLimits        ConstraintKind = "Limits"
	ByInstanceTypes ConstraintKind = "InstanceTypes" // none is large enough, or offered with the required labels
	ByMinValues     ConstraintKind = "MinValues"
)

var constraintCheckOrder = []ConstraintKind{ByUnschedulable, ByTaint, ByNodeAffinity, ByResources, ByVolume, ByHostPort, ByPodAffinity, ByPodAntiAffinity,
	BySpread, ByOthersAntiAffinity, ByConsolidateAfter, ByUninitialized}

// Constraint is why some nodes reject a pod.
type Constraint struct {
	Kind ConstraintKind
	// Key is the topology key, the label, the key of the taint or the name of the resource.
	Key string
	// Preferred: kube-scheduler would ignore the constraint. Karpenter respects it as long as a new node can.
	Preferred bool
	Nodes     int
	// Example is one of the nodes; for ByResources the one with the most Free. Requested and Free are in thousandths.
	Example         *disruption.Node
	Requested, Free int64
	// Until is when the first of the nodes takes pods again, of ByConsolidateAfter.
	Until time.Time
}

// PoolRefusal is why a NodePool launches no node for a pod.
type PoolRefusal struct {
	NodePool string
	Kind     ConstraintKind
	Key      string
}

// explainNoFit returns the constraints that keep the pod off the remaining nodes, each with its number of nodes, the closest miss first.
func (t *trial) explainNoFit(r *resident, attempt *schedulingAttempt) *Need {
	need := &Need{Pod: r.pod}
	rules := t.topologyRules(r, attempt)
	t.spend(len(t.hosts))
	tolerationHelps := map[string]bool{} // by the key of the taint
	for _, h := range t.hosts {
		if h.leaving || h.gone || h.node.MarkedForDeletion() {
			continue
		}
		if t.skipsLaunchingHost(h, r) {
			continue
		}
		c := t.rejectingConstraint(h, r, attempt, rules)
		// Karpenter launches a node for such a pod, so the taints of other nodes are not why it keeps one.
		if c.Kind == ByTaint && t.scheduler && !tolerationHelps[c.Key] {
			tolerationHelps[c.Key] = h.unallocated.lacks(r.need.most) < 0 && len(attempt.required.Unsatisfied(h.labels.Labels)) == 0
		}
		i := slices.IndexFunc(need.All, func(constraint Constraint) bool {
			return constraint.Kind == c.Kind && constraint.Key == c.Key && constraint.Preferred == c.Preferred
		})
		if i < 0 {
			need.All = append(need.All, c)
			continue
		}
		same := &need.All[i]
		same.Nodes++
		// The example is the node that came closest: it has the most free resources, or its timer ends first.
		if c.Free > same.Free || c.Until.Before(same.Until) {
			same.Example = c.Example
			same.Free = c.Free
			same.Until = c.Until
		}
	}
	// The later a constraint is checked, the closer its nodes came to taking the pod.
	slices.SortStableFunc(need.All, func(left, right Constraint) int {
		return cmp.Or(slices.Index(constraintCheckOrder, right.Kind)-slices.Index(constraintCheckOrder, left.Kind), right.Nodes-left.Nodes)
	})
	isCause := func(c Constraint) bool { return c.Kind != ByTaint || c.Preferred || tolerationHelps[c.Key] }
	if i := slices.IndexFunc(need.All, isCause); i >= 0 {
		need.Constraint = need.All[i]
	}
	return need
}

// blameTaintOf makes a taint the constraint of a need that has none, if the pod's own NodePool now rejects the pod for it.
func (n *Need) blameTaintOf(own *pool) {
	if n.Constraint.Kind != "" || own == nil {
		return
	}
	for _, c := range n.All {
		if slices.Contains(n.Pools, PoolRefusal{NodePool: own.Name, Kind: c.Kind, Key: c.Key}) {
			n.Constraint = c
		}
	}
}

// splitBy returns the need of a pod that a new node has rejected.
func splitBy(refusal PoolRefusal, r *resident, attempt *schedulingAttempt, rules []topologyRule) *Need {
	constraint := Constraint{Kind: refusal.Kind, Key: refusal.Key}
	if i := slices.IndexFunc(rules, func(rule topologyRule) bool { return rule.kind == refusal.Kind && rule.key == refusal.Key }); i >= 0 {
		constraint.Preferred = rules[i].preferred
	} else if refusal.Kind == ByNodeAffinity {
		_, required := attempt.required[refusal.Key]
		constraint.Preferred = !required
	}
	return &Need{Pod: r.pod, Constraint: constraint}
}

// rejectingConstraint returns the first constraint that keeps the pod off a node, with its details.
func (t *trial) rejectingConstraint(h *host, r *resident, attempt *schedulingAttempt, rules []topologyRule) Constraint {
	c := Constraint{Kind: ByUnschedulable, Nodes: 1, Example: h.node}
	if h.closed {
		return c
	}
	rejection := t.checkFit(h, r, attempt, rules)
	c.Kind = rejection.kind
	switch c.Kind {
	case "": // the pod fits, so only the state of the node is left as a reason
		c.Kind = ByUninitialized
	case ByTaint:
		taint := untolerated(h.taints, attempt.tolerations, true)
		c.Key = taint.Key
		c.Preferred = untolerated(h.taints, attempt.tolerations, false) == nil
	case ByNodeAffinity:
		labels := attempt.required.Unsatisfied(h.labels.Labels)
		c.Preferred = len(labels) == 0
		if c.Preferred {
			labels = attempt.withPreference.Unsatisfied(h.labels.Labels)
		}
		c.Key = labels[0]
	case ByResources:
		i := rejection.resource
		c.Key = string(t.names[i])
		c.Requested = r.need.most.at(i)
		c.Free = h.unallocated.at(i)
	case ByConsolidateAfter:
		c.Until = disruption.TimerOf(h.pool.NodePool, h.node.NodeClaim, t.known.Now).Ends
	case ByVolume:
		c.Key = corev1.LabelHostname
		if !t.autoscaler || r.storage.reaches(h) {
			c.Key = r.storage.anyOf[0].Unsatisfied(h.labels.Labels)[0]
		}
	}
	if g := rejection.group; g != nil {
		c.Key = g.key
		c.Preferred = g.preferred
	}
	return c
}

// poolRejections returns, for each NodePool that cannot launch a node for the pod, the reason why not.
func (t *trial) poolRejections(r *resident, attempt *schedulingAttempt) []PoolRefusal {
	var out []PoolRefusal
	for _, tmpl := range t.templates {
		if _, refusal := t.newClaim(tmpl, r, attempt, t.topologyRules(r, attempt)); refusal.Kind != "" {
			refusal.NodePool = tmpl.Name
			out = append(out, refusal)
		}
	}
	return out
}
