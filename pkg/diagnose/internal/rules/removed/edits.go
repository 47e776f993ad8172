package removed

import (
	"fmt"
	"slices"
	"strings"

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
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// preventer builds the measures against a removal. Each has edits only if the objects that it depends on were read.
type preventer struct {
	removals.Record
	log *removals.Log
	// host is the node of the pod that was asked about, which is the replacement in the answer about a workload.
	host *facts.Node
	// owner is the workload as it is now, and next the pod that it would create. Both are nil if it was not read.
	owner *facts.Workload
	next  *facts.Pod
	// pool is the NodePool of the old node, or nil.
	pool *karpenter.NodePool
}

func newPreventer(n *facts.Node, r removals.Record) preventer {
	log := logOf(n)
	p := preventer{Record: r, log: log, host: n, owner: log.WorkloadObject(r.Workload), pool: log.NodePool(r.Pool)}
	if w := p.owner; w != nil {
		pod := &corev1.Pod{ObjectMeta: w.Template.ObjectMeta, Spec: w.Template.Spec}
		pod.Namespace = w.Namespace
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: w.APIVersion, Kind: w.Kind, Name: w.Name, Controller: new(true)}}
		p.next = facts.NewPodWithoutCgroups(n, pod)
	}
	return p
}

// builder completes the remedy of a measure, which has its text. It returns false if the measure does not apply to the workload.
type builder func(preventer, check.Remedy) (check.Remedy, bool)

var builders = [trace.EditCount]builder{
	trace.NoEdit:            func(_ preventer, r check.Remedy) (check.Remedy, bool) { return r, true },
	trace.StayAvailable:     stayAvailable,
	trace.DoNotDisrupt:      protections[trace.DoNotDisrupt].annotate,
	trace.NotSafeToEvict:    protections[trace.NotSafeToEvict].annotate,
	trace.OnDemand:          requireOnDemand,
	trace.LongerExpiry:      raiseExpiry,
	trace.StopVPA:           stopVPA,
	trace.ForbidConcurrency: forbidConcurrency,
	trace.FinishWork:        finishWork,
	trace.RaiseStorageLimit: raiseStorageLimit,
	trace.ExplainNode:       explainNode,
	trace.ExplainPool:       explainPool,
	trace.AuditLog:          searchAuditLog,
}

func (p preventer) build(measure trace.Measure) (check.Remedy, bool) {
	remedy := check.Remedy{Summary: measure.Text, Short: measure.Short, Action: report.ActionFix}
	switch measure.Action {
	case trace.Look:
		remedy.Action = report.ActionNext
	case trace.Accept:
		remedy = check.NoChange(measure.Text)
	}
	return builders[measure.Edit](p, remedy)
}

// requireOnDemand has an edit only if the NodePool can launch such nodes. Otherwise the new pods would stay Pending.
func requireOnDemand(p preventer, r check.Remedy) (check.Remedy, bool) {
	if p.Detail != trace.Spot {
		return r, true
	}
	const key = karpenter.CapacityTypeLabel
	selector := map[string]string{key: "on-demand"}
	r.Summary = "To avoid spot interruptions, require on-demand nodes, which cost more."
	switch {
	case p.owner == nil || p.owner.Spec == nil:
		return r, true
	case p.owner.Spec.NodeSelector[key] == selector[key]:
		return check.NoChange("Its pod template now requires on-demand nodes."), true
	case p.pool == nil || constrainsLabel(p.owner.Spec, key):
		return r, true
	case slices.Contains(disruption.Unsatisfied(selector, p.pool.Spec.Template.Spec.Requirements), key):
		r.Summary = "To avoid spot interruptions, allow on-demand nodes in NodePool " + p.pool.Name + " and require them, at a higher price."
		return r, true
	}
	r.Summary = "To avoid spot interruptions, require on-demand nodes."
	r.Warn(report.CautionSideEffect, "Karpenter may launch on-demand nodes for the new pods, at a higher price.")
	return fix.EditHealthyTemplate(p.next, p.owner, fix.PodSpecPatch(change.Field(selector, "nodeSelector")), r), true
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

func raiseExpiry(p preventer, r check.Remedy) (check.Remedy, bool) {
	if p.pool == nil || !disruption.ExpiresSoon(p.pool.Spec.Template.Spec) {
		return r, true
	}
	provider, _ := support.ProviderOf(support.Karpenter, support.Signs{NodeClassGroup: p.pool.Spec.Template.Spec.NodeClassRef.Group})
	short := r.Short
	r = scaledown.RaiseExpireAfter(p.pool, provider)
	r.Short = short
	r.Action = report.ActionFix
	r.Warn(report.CautionSideEffect, "All nodes of NodePool "+p.pool.Name+" get older.")
	return fix.RedirectToManager(facts.ManagerOf(&p.pool.ObjectMeta, nil), change.NodePool(p.pool.Name), r), true
}

func stopVPA(p preventer, r check.Remedy) (check.Remedy, bool) {
	if p.owner == nil {
		return r, true
	}
	return fix.StopVPAEvictions(p.next, r), true
}

func forbidConcurrency(p preventer, r check.Remedy) (check.Remedy, bool) {
	cronJob := facts.FindNamed(p.host.Snap.CronJobs, p.Workload.Namespace, p.Workload.Name)
	r.Warn(report.CautionSideEffect, "A run that hangs then blocks all later ones, unless it has an activeDeadlineSeconds.")
	switch {
	case cronJob == nil || p.owner == nil:
		return r, true
	case cronJob.Spec.ConcurrencyPolicy != "Replace":
		return check.NoChange(fmt.Sprintf("%s no longer has concurrencyPolicy: Replace.", p.owner.Title())), true
	}
	r.Steps = change.MergePatch(p.owner.Object, change.Field("Forbid", "spec", "concurrencyPolicy"))
	return fix.RedirectToManager(facts.ManagerOf(p.owner.Meta, nil), p.owner.Object, r), true
}

// finishWork adds KEDA's way to run work that must not be interrupted.
func finishWork(p preventer, r check.Remedy) (check.Remedy, bool) {
	byKEDA := p.Actor == trace.KEDA
	if p.owner != nil {
		if hpa := facts.HPAOf(p.host.Snap, p.owner.Object); hpa != nil {
			byKEDA = byKEDA || slices.ContainsFunc(hpa.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.Kind == "ScaledObject" })
		}
	}
	if byKEDA {
		r.Summary += " For long tasks, use a KEDA ScaledJob instead of a ScaledObject."
	}
	return r, true
}

func raiseStorageLimit(p preventer, r check.Remedy) (check.Remedy, bool) {
	if p.Detail != "" {
		r.Summary = fmt.Sprintf("Raise the sizeLimit of volume %s, or write less to it.", check.Truncate(p.Detail, 63))
	}
	return r, true
}

func explainNode(p preventer, r check.Remedy) (check.Remedy, bool) {
	if p.log.HasNode(p.Node) && !fragment.IsUnknown(p.Node) {
		r.Steps = change.ExplainNode(p.Node)
	}
	return r, true
}

// explainPool takes the pool of the replacement if no trace names that of the old node.
func explainPool(p preventer, r check.Remedy) (check.Remedy, bool) {
	pool := p.Pool
	if pool == "" && p.host.Object != nil {
		pool = p.host.Object.Labels[karpenter.NodePoolLabel]
	}
	if pool == "" || p.Actor != trace.Karpenter {
		return r, false
	}
	r.Short = "explain the NodePool"
	r.Steps = change.Plugin("explain", "nodepool", pool)
	return r, true
}

func searchAuditLog(p preventer, r check.Remedy) (check.Remedy, bool) {
	request := "delete request"
	switch {
	case p.Cause == trace.Evicted:
		request = "eviction request"
	case p.Subject.Kind == "Pod":
		request = "delete or eviction request"
	}
	r.Summary = fmt.Sprintf("To find the user, search the API server's audit log for the %s of %s %s.", request, strings.ToLower(p.Subject.Kind), check.Truncate(p.Subject.Name, 253))
	return r, true
}
