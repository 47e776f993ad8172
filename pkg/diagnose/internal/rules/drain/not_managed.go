package drain

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func init() { nodeRule(notManaged, report.NotManaged) }

// notManaged reports a node that neither Karpenter nor Cluster Autoscaler manages, so that only a person removes it. It is never proven,
// because an autoscaler may run outside the cluster and write no status.
func notManaged(n *Node) []check.Finding {
	if !n.Unmanaged() {
		return nil
	}
	if n.State.Node.DeletionTimestamp != nil || n.State.Node.Labels[scaledown.ProvisionerLabel] != "" {
		return nil
	}
	confidence := report.Likely
	because := notKarpenterNodeEvidence(n)
	autoscaler := n.Autoscaler()
	verb := "is"
	statusUnread := false
	reason := "Karpenter does not manage it, and no Cluster Autoscaler was found"
	switch membership := n.Autoscaled(); {
	case membership != nil:
		confidence = report.Possible
		verb = "may be"
		reason = "Karpenter does not manage it, and it could not be matched to a Cluster Autoscaler node group, though it may be in one"
		because = append(because, membership.Tie)
	case autoscaler.StatusErr == nil:
		reason = "Karpenter does not manage it, and it is in none of the Cluster Autoscaler's node groups"
		because = append(because, report.Evidence{Source: n.Autoscaler().StatusSource(), Field: "status.nodeGroups", Value: check.Plural(len(autoscaler.Status.Groups), "node group"), Means: "other nodes account for their whole size"})
	case !errors.Is(autoscaler.StatusErr, fs.ErrNotExist):
		statusUnread = true
		confidence = report.Possible
		verb = "may be"
		reason = "Karpenter does not manage it, and Cluster Autoscaler's status was not read"
		fallthrough
	default:
		n.NoteStatus("no Cluster Autoscaler pod was found, but one may run outside the cluster")
	}
	f := check.NewFinding(report.NotManaged, confidence, n.Subject(), "", because...)
	f.Headline = "neither Karpenter nor Cluster Autoscaler manages the node"
	if membership := n.Autoscaled(); membership != nil {
		f.Headline = "no autoscaler is known to manage the node: it matches no node group"
	}
	if statusUnread {
		f.Title = "Not checked"
		f.Reason = "StatusUnread"
		f.Headline = "Cluster Autoscaler may manage the node: its status was not read"
		f.Remedies = []check.Remedy{check.Next("Read the status, which lists the node groups. --from accepts it with the other objects.",
			change.Inspect("kube-system", "get", "configmap", "cluster-autoscaler-status", "-o", "yaml"))}
	}
	if other, ok := n.otherAutoscaler(); ok && n.Autoscaled() == nil && autoscaler.StatusErr != nil {
		describeOtherAutoscaler(n, &f, other)
		return []check.Finding{f}
	}
	if err := n.OwnPodsErr(); err != nil {
		n.Gaps.AddError("cluster/pods.json", err, "the effect of a drain on the node's pods is unknown", "list pods of all namespaces")
		f.Summary = fmt.Sprintf("%s %s removed only manually: %s.", n.Title(), verb, reason)
		return []check.Finding{f}
	}
	n.Gaps.AddError("cluster/poddisruptionbudgets.json", n.PDBsErr, "whether a PodDisruptionBudget blocks evictions from the node is not known", "collect poddisruptionbudgets (list) of all namespaces")
	plan := n.Plan()
	f.Summary = fmt.Sprintf("%s %s removed only manually: %s; draining it would evict %s%s.", n.Title(), verb, reason, check.Plural(len(plan.Evicted), "pod"), ObstaclesText(plan))
	addManualRemovalAdvice(n, &f, plan)
	return []check.Finding{f}
}

// addManualRemovalAdvice adds to f what a drain would do, and how to remove the node: by a drain, or by its MachineSet if it has a Machine.
func addManualRemovalAdvice(n *Node, f *check.Finding, plan drain.Plan) {
	f.Because = append(f.Because, Evidence(plan)...)
	f.Arithmetic = fmt.Sprintf("%s = %d evicted + %d of DaemonSets + %d static", check.Plural(len(n.State.Pods), "pod"), len(plan.Evicted), len(plan.KeptDaemonSet), len(plan.KeptStatic))
	f.Remedies = append(f.Remedies, drainAdvice(n))
	if resource, namespace, machine, ok := machineOf(n.State.Node); ok {
		f.Headline = "the node is removed only together with Machine " + check.Truncate(machine, 80)
		f.Reason = "Machine"
		f.Remedies = []check.Remedy{{Summary: "To remove the node, scale its MachineSet down by one. If you only delete the Machine, the MachineSet replaces it.",
			Steps: change.InspectNamed(namespace, "get", []string{resource, machine})}}
	}
}

// describeOtherAutoscaler rewrites f to say that a third autoscaler may manage the node. other is the namespace/name of its pod.
func describeOtherAutoscaler(n *Node, f *check.Finding, other string) {
	f.Cap(report.Possible)
	f.Reason = "OtherAutoscaler"
	f.Figures = []report.Figure{report.FigureNote.Row("pod " + other + " looks like another autoscaler")}
	f.Summary = fmt.Sprintf("Neither Karpenter nor Cluster Autoscaler is known to manage %s; pod %s looks like another autoscaler.", n.Title(), other)
	f.Because = append(f.Because, report.Evidence{Source: "api:pods/" + other, Field: "metadata.name", Value: other, Means: "another autoscaler by its name"})
	namespace, name, _ := strings.Cut(other, "/")
	f.Remedies = []check.Remedy{{Summary: "Check that autoscaler's log to see why it keeps the node.", Steps: change.InspectNamed(namespace, "logs", []string{name})}}
}

// notKarpenterNodeEvidence returns evidence that Karpenter does not manage the node. It records a gap if only the labels show that.
func notKarpenterNodeEvidence(n *Node) []report.Evidence {
	label := report.Evidence{Source: "api:nodes/" + n.State.Name(), Field: "metadata.labels[" + karpenter.NodePoolLabel + "]", Value: "(absent)", Means: "every Karpenter node has this label"}
	because := []report.Evidence{label}
	if n.ClaimsErr == nil {
		because = append(because, report.Evidence{Source: "api:nodeclaims.karpenter.sh", Field: "items", Value: fmt.Sprint(n.nodeClaimCount()), Means: "NodeClaims, none of them with the node's provider ID"})
	} else if n.NodePoolsNotServed() {
		because = append(because, report.Evidence{Source: "api:nodepools.karpenter.sh", Field: "items", Value: "NotFound", Means: "the API server serves no NodePools: Karpenter is not installed"})
	} else {
		n.Gaps.AddError("cluster/nodeclaims.karpenter.sh.json", n.ClaimsErr, "only the node's labels show that Karpenter does not manage it", "collect nodeclaims.karpenter.sh (list)")
	}
	return because
}

// machineOf returns the node's Machine, from OpenShift or Cluster API.
func machineOf(node *corev1.Node) (resource, namespace, name string, ok bool) {
	namespace, name, ok = strings.Cut(node.Annotations["machine.openshift.io/machine"], "/")
	if ok {
		return "machines.machine.openshift.io", namespace, name, true
	}
	namespace = node.Annotations["cluster.x-k8s.io/cluster-namespace"]
	name = node.Annotations["cluster.x-k8s.io/machine"]
	return "machines.cluster.x-k8s.io", namespace, name, namespace != "" && name != ""
}

// otherAutoscalers are programs that add and remove nodes beside Karpenter and the Cluster
// Autoscaler, by their images or the names of their pods.
var otherAutoscalers = lazyregexp.New(`(?i)(?:^|/)(?:escalator|spotinst-kubernetes-cluster-controller|ocean-controller|castai-(?:evictor|cluster-controller)|kubernetes-ec2-autoscaler|acs-engine-autoscaler)`)

// otherAutoscaler returns the namespace/name of an active pod whose name or image suggests a node autoscaler other than Karpenter and
// Cluster Autoscaler.
func (n *Node) otherAutoscaler() (string, bool) {
	type key struct{}
	name := n.Snap.Derived(key{}, func() string { return findOtherAutoscaler(n.Snap) })
	return name, name != ""
}

func findOtherAutoscaler(s *snapshot.Snapshot) string {
	pods, _ := s.Pods()
	for i := range pods {
		p := &pods[i]
		if facts.IsActivePod(p) && (otherAutoscalers().MatchString(p.Name) || slices.ContainsFunc(p.Spec.Containers, func(container corev1.Container) bool { return otherAutoscalers().MatchString(container.Image) })) {
			return p.Namespace + "/" + p.Name
		}
	}
	return ""
}

// nodeClaimCount returns the number of NodeClaims in the cluster, including those without an instance.
func (n *Node) nodeClaimCount() int {
	total := len(n.Unlaunched)
	for _, n := range n.Karpenter.Nodes {
		if n.NodeClaim != nil {
			total++
		}
	}
	return total
}
