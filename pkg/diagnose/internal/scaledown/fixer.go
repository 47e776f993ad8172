package scaledown

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Fixer builds the fixes for scale-down blockers. It works on an Overlay, which is the cluster with earlier edits applied.
type Fixer struct {
	*Overlay
	// PoolSizes has the number of nodes of each NodePool, to which percentage budgets refer.
	PoolSizes map[string]int
	// Windows are the schedules of the budgets to raise if scheduled budgets block the whole week.
	Windows []string
	// Groups are the verdicts on all of Cluster Autoscaler's nodes. With them, one flag can replace the edits of many workloads.
	Groups []*placement.GroupVerdict

	// sharedCluster is the cluster whose simulator the Fixer uses, or nil if the Fixer creates its own.
	sharedCluster *Cluster

	// The rest is computed when it is first needed.
	planner       *placement.Planner
	guard         *Guard
	budgetOpensAt map[[2]string]time.Time         // by NodePool and disruption reason
	usedCapacity  map[[2]string]resource.Quantity // by NodePool and resource
	pdbIndex      map[types.NamespacedName]int    // indexes of PDBs
	longWaitCache *bool                           // see hasLongConsolidateAfterWait
	emptyDirCache *[]string                       // see emptyDirWorkloads
}

// NewFixer returns a Fixer for o, a view of the cluster with edits applied. o must not change afterwards.
func NewFixer(o *Overlay) *Fixer {
	return &Fixer{Overlay: o, budgetOpensAt: map[[2]string]time.Time{}, usedCapacity: map[[2]string]resource.Quantity{}}
}

// FixerOf returns the Fixer for c with no further edits applied, and creates it on first use.
func FixerOf(c *Cluster) *Fixer {
	if c.fixer == nil {
		c.fixer = NewFixer(new(OverlayOf(c)))
		c.fixer.sharedCluster = c
	}
	return c.fixer
}

// Guard is [Overlay.Guard] with one cache for all fixes of f.
func (f *Fixer) Guard() Guard {
	if f.guard == nil {
		f.guard = new(f.Overlay.Guard())
	}
	return *f.guard
}

// Options returns the fixes that remove a scale-down blocker, best first, or nil if that kind of blocker has none.
func (f *Fixer) Options(b Block) []FixOption {
	if build := b.Blocker().Fixes; build != nil {
		return build(f, b)
	}
	return nil
}

// Remedies returns the remedies that remove a blocker, best first.
func (f *Fixer) Remedies(b Block) []check.Remedy { return Remedies(f.Options(b)...) }

// ExpandToWorkload extends a block caused by one protected pod to all replicas of its workload, because a plan changes them together.
// It returns any other block unchanged.
func (f *Fixer) ExpandToWorkload(b Block) Block {
	if !f.appliesToWorkload(b) {
		return b
	}
	pod := b.Pods[0]
	w, _ := f.origin.workloadOf(pod)
	b.Pods = slices.DeleteFunc(slices.Clone(f.origin.replicasOf(w.Object)), func(other *corev1.Pod) bool {
		unprotected := b.Group == nil && other.Annotations[karpenter.DoNotDisruptAnnotation] == ""
		return other.Spec.NodeName == "" || unprotected
	})
	if len(b.Pods) == 0 { // the pod exists only in the simulation
		b.Pods = []*corev1.Pod{pod}
	}
	if b.Group == nil { // Karpenter manages the node
		return b
	}
	return withHoldsForAllReplicas(b, pod)
}

// withHoldsForAllReplicas returns a copy of b in which each of b.Pods has the same reasons against eviction as pod. It assumes that the
// rules of Cluster Autoscaler that block one replica block all of them.
func withHoldsForAllReplicas(b Block, pod *corev1.Pod) Block {
	group := *b.Group
	blocker := b.Holds[0].Blocker
	group.Holds = nil
	b.Holds = nil
	for _, replica := range b.Pods {
		b.Holds = append(b.Holds, placement.Hold{Pod: replica, Blocker: blocker})
		for _, h := range b.Group.Holds {
			if h.Pod == pod {
				group.Holds = append(group.Holds, placement.Hold{Pod: replica, Blocker: h.Blocker})
			}
		}
	}
	b.Group = &group
	return b
}

// appliesToWorkload reports whether a block should be fixed for a whole workload: its cause is a protection on a pod, such as
// do-not-disrupt, and the pod has a built-in controller.
func (f *Fixer) appliesToWorkload(b Block) bool {
	if len(b.Pods) == 0 || !b.Blocker().Code.Has(report.CoversAllPods) {
		return false
	}
	_, builtIn := f.origin.workloadOf(b.Pods[0])
	return builtIn
}

// BlockID is a map key that is equal for blocks, on any node, that the same fixes remove.
type BlockID struct {
	check               Check
	object, key, detail string
}

// ID returns a key that is equal for blocks that have the same fixes after [Fixer.ExpandToWorkload], without the cost of calling it.
func (f *Fixer) ID(b Block) BlockID {
	id := BlockID{check: b.Check, object: b.Object(), key: b.Key}
	switch {
	case f.appliesToWorkload(b):
		return id
	case len(b.PDBs) > 0: // the fixes differ only for unready pods
		for _, pod := range b.Pods {
			if HasReadyStatus(pod, corev1.ConditionFalse) {
				id.detail += pod.Name + " "
			}
		}
	case b.Check == Check(placement.ByConsolidateAfter), b.Check == CheckTimerRestarts: // the new value depends on where the pods of this node would go
		id.detail = b.Node.Name()
	case len(b.Pods) > 0:
		id.detail = b.Node.Name() + " " + b.Pods[0].Name
	default: // a fix of the NodePool can depend on the node's size
		id.detail = b.Node.Labels()[corev1.LabelInstanceTypeStable]
	}
	return id
}

func (f *Fixer) poolOf(n *disruption.Node) *karpenter.NodePool {
	name, _ := n.NodePool()
	return f.Cluster.Pools[name]
}

// poolSize returns the pool's number of nodes, but at least 1, because every percentage of no nodes is 0.
func (f *Fixer) poolSize(pool *karpenter.NodePool) int { return max(f.PoolSizes[pool.Name], 1) }

// pdbNamed returns the PodDisruptionBudget with the given namespace and name, or nil. It builds an index on first use.
func (f *Fixer) pdbNamed(name types.NamespacedName) *policyv1.PodDisruptionBudget {
	if f.pdbIndex == nil {
		f.pdbIndex = map[types.NamespacedName]int{}
		for i := range slices.Backward(f.PDBs) { // backward, so that the first of any duplicates wins
			f.pdbIndex[types.NamespacedName{Namespace: f.PDBs[i].Namespace, Name: f.PDBs[i].Name}] = i
		}
	}
	if i, ok := f.pdbIndex[name]; ok {
		return &f.PDBs[i]
	}
	return nil
}

// simulator returns the scheduling simulator for the Fixer's view of the cluster, and creates it on first use.
func (f *Fixer) simulator() *placement.Planner {
	switch {
	case f.sharedCluster != nil:
		return f.sharedCluster.Planner()
	case f.planner == nil:
		f.planner = f.origin.Planner().With(&f.Cluster, f.Known)
	}
	return f.planner
}

// fixIf returns a list with only fix if ok is true, and nil otherwise.
func fixIf(fix FixOption, ok bool) []FixOption {
	if !ok {
		return nil
	}
	return []FixOption{fix}
}
