package scaledown

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Change is a change in the cluster that makes Karpenter reconsider consolidation.
type Change struct {
	At       time.Time
	Evidence report.Evidence
}

// LastChange returns the latest change that makes Karpenter reconsider consolidation, or the zero value if objects and events record
// none: a node or NodeClaim was created, deleted, initialized or disrupted, a pod was bound or deleted, or a NodePool was created.
// Changes of a NodePool's spec have no timestamp.
func (c *Cluster) LastChange() Change {
	if c.lastChange != nil {
		return *c.lastChange
	}
	last := &Change{}
	record := func(at time.Time, source, field, value, means string) {
		if at.After(last.At) && !at.After(c.At) {
			*last = Change{at, report.Evidence{Source: source, Field: field, Value: value, Means: "the last known change that triggers consolidation: " + means, At: metav1.NewTime(at)}}
		}
	}
	visitObjectChanges(c, record)
	visitDeletedObjectEvents(c, record)
	c.lastChange = last
	return *last
}

// visitObjectChanges calls visit for each timestamped change of an object that still exists: the creation of a NodePool or node, the
// changes of a NodeClaim, and the binding of a pod.
func visitObjectChanges(c *Cluster, visit func(at time.Time, source, field, value, means string)) {
	const created = "metadata.creationTimestamp"
	for _, name := range c.NodePools() {
		at := c.Karpenter.Pools[name].CreationTimestamp.Time
		visit(at, "api:nodepools.karpenter.sh/"+name, created, check.UTC(at), "a new NodePool")
	}
	for _, n := range c.Karpenter.Nodes {
		if n.Node != nil {
			at := n.Node.CreationTimestamp.Time
			visit(at, "api:nodes/"+n.Node.Name, created, check.UTC(at), "a new node")
		}
		if n.NodeClaim != nil {
			visitClaimChanges(n.NodeClaim, visit)
		}
	}
	for _, claim := range c.Unlaunched {
		visitClaimChanges(claim, visit)
	}
	for i := range c.Pods {
		if p := &c.Pods[i]; p.Spec.NodeName != "" {
			at := BoundAt(p)
			visit(at, "api:pods/"+PodName(p), "status.conditions[PodScheduled]", check.UTC(at), "a pod was bound")
		}
	}
}

// visitDeletedObjectEvents calls visit for each event of a pod, node or NodeClaim that no longer exists. The object was deleted after
// that event.
func visitDeletedObjectEvents(c *Cluster, visit func(at time.Time, source, field, value, means string)) {
	exists := existingPodsNodesAndClaims(c)
	for i := range c.Events {
		e := &c.Events[i]
		kind := e.InvolvedObject.Kind
		name := e.InvolvedObject.Name
		if kind == "Pod" {
			name = e.InvolvedObject.Namespace + "/" + name
		}
		if slices.Contains([]string{"Pod", "Node", "NodeClaim"}, kind) && !exists[[2]string{kind, name}] {
			visit(facts.LastSeen(*e), "api:events/"+e.Namespace+"/"+e.Name, "involvedObject", kind+" "+name, "the object existed then and has since been deleted")
		}
	}
}

// existingPodsNodesAndClaims returns the set of the cluster's pods, nodes and NodeClaims, by kind and name. The name of a pod includes
// its namespace.
func existingPodsNodesAndClaims(c *Cluster) map[[2]string]bool {
	exists := map[[2]string]bool{}
	for _, n := range c.Karpenter.Nodes {
		if n.Node != nil {
			exists[[2]string{"Node", n.Node.Name}] = true
		}
		if n.NodeClaim != nil {
			exists[[2]string{"NodeClaim", n.NodeClaim.Name}] = true
		}
	}
	for _, claim := range c.Unlaunched {
		exists[[2]string{"NodeClaim", claim.Name}] = true
	}
	for i := range c.Pods {
		exists[[2]string{"Pod", PodName(&c.Pods[i])}] = true
	}
	return exists
}

// visitClaimChanges calls visit for each timestamped change of a NodeClaim: its creation, initialization, disruption, deletion and last pod
// event.
func visitClaimChanges(claim *karpenter.NodeClaim, visit func(at time.Time, source, field, value, means string)) {
	source := "api:nodeclaims.karpenter.sh/" + claim.Name
	at := claim.CreationTimestamp.Time
	visit(at, source, "metadata.creationTimestamp", check.UTC(at), "a new NodeClaim")
	for _, name := range []string{karpenter.ConditionInitialized, karpenter.ConditionDisruptionReason} {
		if c := claim.Condition(name); c != nil {
			visit(c.LastTransitionTime.Time, source, "status.conditions["+name+"]", string(c.Status), "the condition "+name+" of a NodeClaim changed")
		}
	}
	if moment := claim.DeletionTimestamp; moment != nil {
		visit(moment.Time, source, "metadata.deletionTimestamp", check.UTC(moment.Time), "a NodeClaim was deleted")
	}
	if last := claim.Status.LastPodEventTime; !last.IsZero() {
		visit(last.Time, source, "status.lastPodEventTime", check.UTC(last.Time), "a pod on its node was bound, completed or deleted")
	}
}

// BoundAt returns when the pod was bound to its node, from its PodScheduled condition or else its start time. It is zero without either.
func BoundAt(pod *corev1.Pod) time.Time {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionTrue && !c.LastTransitionTime.IsZero() {
			return c.LastTransitionTime.Time
		}
	}
	if pod.Status.StartTime != nil {
		return pod.Status.StartTime.Time
	}
	return time.Time{}
}
