package pullrequest

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/pullrequest/diff"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// applyPools adds, replaces and deletes NodePools.
func (a *assessment) applyPools(edits []edit[karpenter.NodePool]) {
	pools := maps.Clone(a.before.Cluster.Pools)
	a.after.Cluster.Pools = pools
	addsPool := false
	for _, change := range edits {
		old := pools[change.Name]
		if change.next == nil {
			a.deletePool(change.Name)
			continue
		}
		if old != nil {
			change.next.Status = old.Status
		}
		pools[change.Name] = change.next
		addsPool = addsPool || old == nil
	}
	// Without a base revision, a renamed NodePool looks like an added one.
	if addsPool && !a.result.Base {
		a.notePoolsWithoutFile()
	}
}

// nodesOfPool returns the nodes of a NodePool that are not being deleted.
func (a *assessment) nodesOfPool(pool string) []*disruption.Node {
	if a.nodesByPool == nil {
		a.nodesByPool = map[string][]*disruption.Node{}
		for _, node := range a.before.Cluster.Nodes {
			if name, _ := node.NodePool(); node.Managed() && !node.MarkedForDeletion() {
				a.nodesByPool[name] = append(a.nodesByPool[name], node)
			}
		}
	}
	return a.nodesByPool[pool]
}

// deletePool removes a NodePool. Its NodeClaims are garbage collected, so all its nodes are drained at once.
func (a *assessment) deletePool(name string) {
	delete(a.after.Cluster.Pools, name)
	members := a.nodesOfPool(name)
	if len(members) == 0 {
		return
	}
	var evicted []*corev1.Pod
	a.after.MapNodes(func(node *disruption.Node) *disruption.Node {
		if pool, _ := node.NodePool(); pool != name || !node.Managed() {
			return node
		}
		marked := *node
		marked.Marked = true
		marked.Pods = nil
		for _, pod := range node.Pods {
			if disruption.IsReschedulable(pod) && len(pod.OwnerReferences) > 0 {
				recreated := *pod
				recreated.Spec.NodeName = ""
				evicted = append(evicted, &recreated)
			}
		}
		return &marked
	})
	a.after.Known.Pending = slices.Concat(a.after.Known.Pending, evicted)
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequenceDeletion, Severity: report.Warning, Title: "Deletion",
		Headline: fmt.Sprintf("this change deletes NodePool %s and its %s", name, check.Plural(len(members), "node")),
		Cause:    "A tool that prunes deletes the NodePool. Its nodes are then drained at once, whatever its disruption budgets allow.",
		Pods:     a.describeMoves(workloadsOn(members)),
		Fix:      "Keep the NodePool until its nodes are gone",
	})
}

// workloadsOn names the workloads whose pods would have to move off the nodes.
func workloadsOn(nodes []*disruption.Node) []string {
	names := map[string]bool{}
	for _, node := range nodes {
		for _, pod := range node.Pods {
			if disruption.IsReschedulable(pod) {
				names[scaledown.WorkloadKey(pod)] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// describeMoves returns a sentence that names the workloads whose pods would be evicted, or "" if there are none.
func (a *assessment) describeMoves(workloads []string) string {
	if len(workloads) == 0 {
		return ""
	}
	return "Pods of " + a.list(sortedUnion(nil, workloads)) + " would be evicted."
}

// notePoolsWithoutFile adds a note about the NodePools that have nodes but are missing from the files, because a new NodePool may be one of
// them under another name.
func (a *assessment) notePoolsWithoutFile() {
	inFiles := map[string]bool{}
	for _, manifest := range a.Request.Head.Manifests {
		inFiles[manifest.Name] = inFiles[manifest.Name] || manifest.Kind == "NodePool"
	}
	var lacking []string
	for _, name := range slices.Sorted(maps.Keys(a.before.Cluster.Pools)) {
		if nodes := len(a.nodesOfPool(name)); nodes > 0 && !inFiles[name] {
			lacking = append(lacking, fmt.Sprintf("%s (%s)", name, check.Plural(nodes, "node")))
		}
	}
	if len(lacking) > 0 {
		note := fmt.Sprintf("The files add a NodePool and lack %s. If a NodePool was renamed, a tool that prunes deletes the old one with all its nodes.", a.list(lacking))
		a.result.Notes = slices.Insert(a.result.Notes, 0, note)
	}
}

// deleteClass reports a deleted NodeClass that a remaining NodePool needs.
func (a *assessment) deleteClass(class diff.Change) {
	var users []string
	for _, name := range slices.Sorted(maps.Keys(a.after.Cluster.Pools)) {
		if classOf(a.after.Cluster.Pools[name]) == (karpenter.NodeClassRef{Kind: class.Kind, Name: class.Name}) {
			users = append(users, name)
		}
	}
	if len(users) == 0 {
		return
	}
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequenceDeletion, Severity: report.Warning, Title: "Deletion",
		Headline: fmt.Sprintf("this change deletes %s, the class of %s %s", class, check.Noun(len(users), "NodePool"), a.list(users)),
		Cause:    "A NodePool whose class is being deleted is not ready, and launches no node.",
		Fix:      "Keep the class, or point nodeClassRef to another",
	})
}

// classOf returns the kind and name of a pool's NodeClass. It omits the API group, which the kind implies.
func classOf(pool *karpenter.NodePool) karpenter.NodeClassRef {
	class := pool.Spec.Template.Spec.NodeClassRef
	return karpenter.NodeClassRef{Kind: class.Kind, Name: class.Name}
}
