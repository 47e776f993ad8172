package plan

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/nodeclass"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// driftedNodes collects the nodes of one NodePool that drift, and the fields that cause it.
type driftedNodes struct {
	nodes               []*disruption.Node
	fields, classFields []string
}

func (d *driftedNodes) add(n *disruption.Node, fields, classFields []string) {
	d.nodes = append(d.nodes, n)
	d.fields = sortedUnion(d.fields, fields)
	d.classFields = sortedUnion(d.classFields, classFields)
}

func sortedUnion(a, b []string) []string {
	all := append(append([]string{}, a...), b...)
	slices.Sort(all)
	return slices.Compact(all)
}

// markDrifted sets the Drifted condition on the nodes that the changed NodePools and NodeClasses drift, and records certain and possible
// drift in applied. old are the NodePools before the change.
func (w *world) markDrifted(old map[string]*karpenter.NodePool, classes map[karpenter.NodeClassRef]nodeclass.Difference, applied *report.PlanApplied) {
	members := map[string][]*disruption.Node{}
	for _, n := range w.Cluster.Nodes {
		if name, _ := n.NodePool(); n.Managed() && !n.MarkedForDeletion() && old[name] != nil {
			members[name] = append(members[name], n)
		}
	}
	marked := map[*disruption.Node]bool{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		pool := w.Cluster.Pools[name]
		certain, possible := findDriftedNodes(old[name], pool, classes[nodeClassRefOf(pool)], members[name])
		if len(certain.nodes) > 0 {
			applied.Drift = append(applied.Drift, w.describeDrift(pool, certain, len(members[name])))
		}
		if len(possible.nodes) > 0 {
			applied.MayDrift = append(applied.MayDrift, w.describeDrift(pool, possible, len(members[name])))
		}
		for _, n := range certain.nodes {
			marked[n] = true
		}
	}
	condition := metav1.Condition{Type: karpenter.ConditionDrifted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(w.Known.Now)}
	w.MapNodes(func(n *disruption.Node) *disruption.Node {
		if !marked[n] {
			return n
		}
		drifted := *n
		claim := *n.NodeClaim
		claim.Status.Conditions = slices.Concat([]metav1.Condition{condition}, claim.Status.Conditions)
		drifted.NodeClaim = &claim
		return &drifted
	})
}

// nodeClassRefOf returns the kind and name of the pool's NodeClass. It omits the API group, which the kind implies.
func nodeClassRefOf(pool *karpenter.NodePool) karpenter.NodeClassRef {
	ref := pool.Spec.Template.Spec.NodeClassRef
	return karpenter.NodeClassRef{Kind: ref.Kind, Name: ref.Name}
}

// findDriftedNodes returns the nodes that certainly or possibly drift when a NodePool or its NodeClass changes. It skips nodes that have drifted
// already.
func findDriftedNodes(old, pool *karpenter.NodePool, class nodeclass.Difference, nodes []*disruption.Node) (certain, possible driftedNodes) {
	hashed := changedHashFields(&old.Spec.Template, &pool.Spec.Template)
	for _, n := range nodes {
		causes := slices.Clone(hashed)
		before := disruption.Unsatisfied(n.Labels(), old.Spec.Template.Spec.Requirements)
		for _, label := range disruption.Unsatisfied(n.Labels(), pool.Spec.Template.Spec.Requirements) {
			if !slices.Contains(before, label) {
				causes = append(causes, "spec.requirements["+label+"]")
			}
		}
		effect, classFields := class.On(nodeclass.Node{ImageID: n.NodeClaim.Status.ImageID, Reserved: n.Labels()[karpenter.CapacityTypeLabel] == "reserved"})
		switch {
		case n.NodeClaim.IsTrue(karpenter.ConditionDrifted):
			continue
		case effect == nodeclass.Drifts:
			certain.add(n, causes, classFields)
		case len(causes) > 0:
			certain.add(n, causes, nil)
		case effect == nodeclass.MayDrift:
			possible.add(n, nil, classFields)
		}
	}
	return certain, possible
}

// describeDrift summarizes the drift in a pool of total nodes: which workloads move, what blocks the replacement, and the pace that the
// disruption budgets allow.
func (w *world) describeDrift(pool *karpenter.NodePool, d driftedNodes, total int) report.PlanDrift {
	out := report.PlanDrift{NodePool: pool.Name, Fields: d.fields, NodeClassFields: d.classFields}
	if ref := nodeClassRefOf(pool); len(d.classFields) > 0 {
		out.NodeClass = ref.Kind + " " + ref.Name
	}
	moves := map[string]bool{}
	holds := map[string]bool{}
	for _, n := range d.nodes {
		out.Nodes = append(out.Nodes, n.Name())
		blockers := w.driftBlockers(n)
		for _, blocker := range blockers {
			holds[blocker] = true
		}
		if len(blockers) > 0 {
			out.Held++
			continue
		}
		for _, pod := range n.Pods {
			if disruption.IsReschedulable(pod) {
				moves[scaledown.WorkloadName(pod)] = true
			}
		}
	}
	out.Moves = slices.Sorted(maps.Keys(moves))
	out.HeldBy = slices.Sorted(maps.Keys(holds))
	if at, allowed := scaledown.NextAllowedDisruption(pool, karpenter.Drifted, total, w.Known.Now); allowed > 0 {
		out.Starts = metav1.NewTime(at)
		out.AtOnce = min(allowed, len(d.nodes))
		out.Batches = (len(d.nodes) + out.AtOnce - 1) / out.AtOnce
	}
	return out
}

// driftBlockers describes the do-not-disrupt annotations and PodDisruptionBudgets that keep Karpenter from replacing a drifted node.
func (w *world) driftBlockers(n *disruption.Node) (names []string) {
	for _, b := range w.Cluster.Blockers(n, w.Known.Now) {
		switch {
		case b.Forgiven:
			continue
		case b.Check == disruption.CheckNodeDoNotDisrupt:
			names = append(names, "do-not-disrupt on node "+n.Name())
		case b.Check == disruption.CheckPodDoNotDisrupt:
			i := slices.IndexFunc(n.Pods, func(pod *corev1.Pod) bool { return pod.Namespace == b.Pod.Namespace && pod.Name == b.Pod.Name })
			names = append(names, "do-not-disrupt on "+scaledown.WorkloadName(n.Pods[i]))
		default:
			for _, pdb := range b.PDBs {
				names = append(names, "PDB "+pdb.String())
			}
		}
	}
	return names
}

// changedHashFields returns the changed template fields that are part of the NodePool's hash, and so drift every node
// (pkg/apis/v1/nodepool.go:Hash). The hash distinguishes an empty list or map from an absent one, and ignores order.
func changedHashFields(left, right *karpenter.NodeClaimTemplate) (fields []string) {
	same := equality.Semantic.DeepEqual
	sameTaints := func(a, b []corev1.Taint) bool {
		return (a == nil) == (b == nil) && same(sortedTaints(a), sortedTaints(b))
	}
	sameMap := func(a, b map[string]string) bool { return (a == nil) == (b == nil) && maps.Equal(a, b) }
	for field, equal := range map[string]bool{
		"metadata.labels":             sameMap(left.Metadata.Labels, right.Metadata.Labels),
		"metadata.annotations":        sameMap(hashAnnotations(left.Metadata.Annotations), hashAnnotations(right.Metadata.Annotations)),
		"spec.taints":                 sameTaints(left.Spec.Taints, right.Spec.Taints),
		"spec.startupTaints":          sameTaints(left.Spec.StartupTaints, right.Spec.StartupTaints),
		"spec.nodeClassRef":           left.Spec.NodeClassRef == right.Spec.NodeClassRef,
		"spec.expireAfter":            left.Spec.ExpireAfter.Set == right.Spec.ExpireAfter.Set && left.Spec.ExpireAfter.Duration == right.Spec.ExpireAfter.Duration,
		"spec.terminationGracePeriod": same(left.Spec.TerminationGracePeriod, right.Spec.TerminationGracePeriod),
	} {
		if !equal {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return fields
}

func sortedTaints(taints []corev1.Taint) []corev1.Taint {
	return slices.SortedFunc(slices.Values(taints), func(left, right corev1.Taint) int { return cmp.Compare(left.ToString(), right.ToString()) })
}

// hashAnnotations returns a copy of the annotations with the values hashed as in a snapshot, so that the two can be compared.
func hashAnnotations(annotations map[string]string) map[string]string {
	out := maps.Clone(annotations)
	for key, value := range out {
		out[key] = allowlist.HashedAnnotation(key, value)
	}
	return out
}
