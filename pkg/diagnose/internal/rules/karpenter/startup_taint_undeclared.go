package karpenter

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

func init() {
	nodeRule(startupTaintOfNode, report.StartupTaintUndeclared)
	poolRule(startupTaintUndeclared, report.StartupTaintUndeclared)
}

var (
	// builtInTaint matches the taints of Kubernetes and Karpenter, which need no declaration.
	builtInTaint = lazyregexp.New(`^(?:node\.kubernetes\.io|node\.cloudprovider\.kubernetes\.io|karpenter\.sh|readiness\.k8s\.io)/`)
	// agentTaint matches how network and storage agents name the taint that they remove once they run.
	agentTaint = lazyregexp.New(`(?i)not-?ready|startup|uninitialized`)
)

func startupTaintOfNode(n *nodeCase) []check.Finding {
	if n.pool == nil || n.State.NodeClaim == nil {
		return nil
	}
	if len(undeclaredTaints(n.pool, n.State)) == 0 {
		isOwn := func(launch supply.RedundantLaunch) bool { return launch.Claim == n.State.NodeClaim.Name }
		if slices.ContainsFunc(supply.RedundantLaunchesOf(n.Snap, n.pool.Object, n.Cluster.At), isOwn) {
			return startupTaintUndeclared(n.pool)
		}
		return nil
	}
	return slices.DeleteFunc(startupTaintUndeclared(n.pool), func(f check.Finding) bool { return !hasTaintKey(n.State, f.Key) })
}

// startupTaintUndeclared reports a taint of new nodes that their NodePool does not declare. Karpenter takes it for permanent, and so
// launches another node for the same pending pods (Karpenter 1.15, pkg/controllers/state/statenode.go).
func startupTaintUndeclared(p *Pool) (out []check.Finding) {
	tainted := map[string][]*disruption.Node{}
	taints := map[string]corev1.Taint{}
	for _, node := range p.Members {
		for _, taint := range undeclaredTaints(p, node) {
			taint.TimeAdded = nil
			taints[taint.ToString()] = taint
			tainted[taint.ToString()] = append(tainted[taint.ToString()], node)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(taints)) {
		mayBeManual := len(tainted[name]) == 1 && !agentTaint().MatchString(taints[name].Key)
		if !mayBeManual && len(out) < scaledown.MaxNamed {
			out = append(out, undeclaredTaintFinding(p, taints[name], tainted[name]))
		}
	}
	if len(out) == 0 {
		return redundantLaunches(p)
	}
	return out
}

// redundantLaunches reports the traces of such a taint while no node has it, which is most of the time.
func redundantLaunches(p *Pool) []check.Finding {
	launches := supply.RedundantLaunchesOf(p.Snap, p.Object, p.Cluster.At)
	if len(launches) == 0 {
		return nil
	}
	cause := diagnosis.RedundantLaunchCause(p.Object.Name, launches)
	f := check.NewFinding(report.StartupTaintUndeclared, cause.Confidence, p.Subject(),
		fmt.Sprintf("NodePool %s had %s. Its new nodes may have a taint that it does not declare.", p.Object.Name, cause.Headline), cause.Because...)
	cause.ApplyTo(&f)
	f.Title = "Redundant launches"
	f.Figures = cause.Figures
	return []check.Finding{f}
}

// undeclaredTaints returns the taints that keep pods off a new, empty node, and that neither its NodeClaim nor its NodePool has.
func undeclaredTaints(p *Pool, node *disruption.Node) []corev1.Taint {
	if node.Node == nil || !node.Managed() || node.MarkedForDeletion() || p.IsStatic() {
		return nil
	}
	if !passing.Within(passing.NewNode, node.Node.CreationTimestamp.Time, p.Cluster.At) || slices.ContainsFunc(node.Pods, disruption.IsReschedulable) {
		return nil
	}
	template := p.Object.Spec.Template.Spec
	declared := slices.Concat(node.NodeClaim.Spec.Taints, node.NodeClaim.Spec.StartupTaints, template.Taints, template.StartupTaints)
	return slices.DeleteFunc(slices.Clone(node.Node.Spec.Taints), func(taint corev1.Taint) bool {
		_, _, ofRemoval := trace.OfTaint(taint.Key, taint.Value)
		isDeclared := slices.ContainsFunc(declared, func(other corev1.Taint) bool { return other.MatchTaint(&taint) })
		return isDeclared || ofRemoval || taint.Effect == corev1.TaintEffectPreferNoSchedule || builtInTaint().MatchString(taint.Key)
	})
}

func hasTaintKey(node *disruption.Node, key string) bool {
	return slices.ContainsFunc(node.Node.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == key })
}

func undeclaredTaintFinding(p *Pool, taint corev1.Taint, nodes []*disruption.Node) check.Finding {
	const consequence = "Karpenter takes it for permanent, and launches more nodes for the same pending pods."
	name := check.Truncate(taint.ToString(), 120)
	newNodes := check.Plural(len(nodes), "new node") + check.Verb(len(nodes), " has", " have")
	f := check.NewFinding(report.StartupTaintUndeclared, report.Likely, p.Subject(),
		fmt.Sprintf("%s the taint %s, which NodePool %s does not declare. %s", newNodes, name, p.Object.Name, consequence),
		p.Field("spec.template.spec.startupTaints", check.Plural(len(p.Object.Spec.Template.Spec.StartupTaints), "taint"), "lacks "+name))
	for _, node := range nodes[:min(len(nodes), scaledown.MaxNamed)] {
		f.Because = append(f.Because, p.NodeOf(node).Field("spec.taints", name, "the node is new, and runs no workload"))
	}
	f.Key = taint.Key
	f.Headline = newNodes + " a taint that is not in startupTaints"
	f.Figures = []report.Figure{report.FigureCause.Row("The taint is " + name + ". " + consequence)}
	f.Remedies = []check.Remedy{declareTaintFix(p, taint)}
	return f
}

// declareTaintFix returns the fix that declares a taint. It has an edit only if an agent evidently removes the taint, because a node
// whose startup taint stays is never initialized.
func declareTaintFix(p *Pool, taint corev1.Taint) check.Remedy {
	fix := check.Remedy{Summary: "If an agent removes the taint, add it to the NodePool's startupTaints. Otherwise add it to its taints."}
	fix.Warn(report.CautionRestart, "This drifts all nodes of the NodePool, so Karpenter replaces them.")
	lostTaint := func(node *disruption.Node) bool {
		return node.Node != nil && node.Initialized() && !hasTaintKey(node, taint.Key)
	}
	if agentTaint().MatchString(taint.Key) && slices.ContainsFunc(p.Members, lostTaint) {
		fix.Summary = "Add the taint to the NodePool's startupTaints."
		fix.Steps = p.editor.patchSpec(append(slices.Clone(p.Object.Spec.Template.Spec.StartupTaints), taint), "template", "spec", "startupTaints")
	}
	return fix
}
