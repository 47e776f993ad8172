package termination

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// preventer builds the changes that prevent a removal. Each has edits only if the objects that it depends on were read.
type preventer struct {
	removals.Record
	// owner is the workload as it is now, and next the pod that it would create. Both are nil if it was not read.
	owner *facts.Workload
	next  *facts.Pod
	// pool is the NodePool of the old node, or nil.
	pool *karpenter.NodePool
}

func newPreventer(n *facts.Node, r removals.Record) preventer {
	p := preventer{Record: r, owner: logOf(n).WorkloadObject(r.Workload), pool: logOf(n).NodePool(r.Pool)}
	if w := p.owner; w != nil {
		pod := &corev1.Pod{ObjectMeta: w.Template.ObjectMeta, Spec: w.Template.Spec}
		pod.Namespace = w.Namespace
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: w.APIVersion, Kind: w.Kind, Name: w.Name, Controller: new(true)}}
		p.next = facts.NewPodWithoutCgroups(n, pod)
	}
	return p
}

// hasReplicas reports whether the workload replaces an evicted pod without a loss of work.
func (p preventer) hasReplicas() bool {
	return slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.ReplicaSet.Kind}, p.Workload.Kind)
}

// stayAvailable has no command for a single replica, because the application may not support a second one.
func (p preventer) stayAvailable() check.Remedy {
	if p.Controller.Kind == workload.Job.Kind {
		return check.Remedy{Summary: "To lose less work in an eviction, make the Job save its progress."}
	}
	if replicas, _ := p.owner.Replicas(); replicas < 2 {
		return check.Remedy{Summary: "To stay available during evictions, run at least two replicas with a PodDisruptionBudget."}
	}
	existing, create := fix.PDBFor(p.next, p.owner)
	switch {
	case existing != "":
		return check.NoChange("PodDisruptionBudget " + existing + " already selects its pods.")
	case len(create) == 0:
		return check.Remedy{Summary: "To lose only one replica at a time, use a PodDisruptionBudget with maxUnavailable: 1."}
	}
	return check.Remedy{Summary: "To lose only one replica at a time, create a PodDisruptionBudget with maxUnavailable: 1.", Short: "create a PDB", Steps: create,
		Cautions: report.Warn(report.CautionSideEffect, "Drains take longer, and wait while a replica is not ready.")}
}

// pin sets the annotation that keeps an autoscaler from evicting the workload's pods.
func (p preventer) pin(key, value, blocks string) check.Remedy {
	where := "the pod template"
	if p.Workload.Name != "" {
		where += " of " + p.Workload.Kind + " " + p.Workload.Name
	}
	r := check.Remedy{Summary: fmt.Sprintf("To prevent the eviction, annotate %s with %s: %q. That blocks %s of its nodes.", where, key, value, blocks)}
	switch {
	case p.owner == nil:
		return r
	case p.owner.Template.Annotations[key] == value:
		return check.NoChange(fmt.Sprintf("Its pod template now has %s: %q.", key, value))
	}
	r.Warn(report.CautionSideEffect, "Nodes with such a pod keep running, and cost money, even if they are underutilized.")
	return fix.EditHealthyTemplate(p.next, p.owner, fix.AnnotationPatch(key, value), r)
}

// onDemand has an edit only if the NodePool can launch such nodes. Otherwise the new pods would stay Pending.
func (p preventer) onDemand() check.Remedy {
	if p.Detail != removals.Spot {
		return check.Remedy{Summary: "If the node was a spot instance, require on-demand nodes, which cost more."}
	}
	const key = karpenter.CapacityTypeLabel
	selector := map[string]string{key: "on-demand"}
	r := check.Remedy{Summary: "To avoid spot interruptions, require on-demand nodes, which cost more."}
	switch {
	case p.owner == nil || p.owner.Spec == nil:
		return r
	case p.owner.Spec.NodeSelector[key] == selector[key]:
		return check.NoChange("Its pod template now requires on-demand nodes.")
	case p.pool == nil || constrainsLabel(p.owner.Spec, key):
		return r
	case slices.Contains(disruption.Unsatisfied(selector, p.pool.Spec.Template.Spec.Requirements), key):
		r.Summary += " NodePool " + p.pool.Name + " does not allow them."
		return r
	}
	r.Warn(report.CautionSideEffect, "Karpenter may launch on-demand nodes for the new pods, at a higher price.")
	return fix.EditHealthyTemplate(p.next, p.owner, fix.PodSpecPatch(change.Field(selector, "nodeSelector")), r)
}

// constrainsLabel reports whether a node selector for a label could contradict a pod's spec.
func constrainsLabel(spec *corev1.PodSpec, key string) bool {
	if a := spec.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		for _, term := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			if slices.ContainsFunc(term.MatchExpressions, func(r corev1.NodeSelectorRequirement) bool { return r.Key == key }) {
				return true
			}
		}
	}
	return spec.NodeSelector[key] != "" || slices.ContainsFunc(spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool { return c.TopologyKey == key })
}

func (p preventer) longerExpiry() check.Remedy {
	if p.pool == nil || !disruption.ExpiresSoon(p.pool.Spec.Template.Spec) {
		return check.Remedy{Summary: raiseExpiry}
	}
	provider, _ := support.ProviderOf(support.Karpenter, support.Signs{NodeClassGroup: p.pool.Spec.Template.Spec.NodeClassRef.Group})
	r := scaledown.RaiseExpireAfter(p.pool, provider)
	r.Warn(report.CautionSideEffect, "All nodes of NodePool "+p.pool.Name+" get older.")
	return fix.RedirectToManager(facts.ManagerOf(&p.pool.ObjectMeta, nil), change.NodePool(p.pool.Name), r)
}

func (p preventer) initialVPA() check.Remedy {
	r := check.Remedy{Summary: "Set the VerticalPodAutoscaler's updateMode to Initial, so that only new pods get new requests."}
	if p.owner == nil {
		return r
	}
	return fix.StopVPAEvictions(p.next, r)
}
