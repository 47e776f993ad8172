package autoscaler

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

func init() {
	nodeRule(podFitsNoOtherNode, report.PodsFitNowhere, report.TopologySpreadFloor, report.AntiAffinityFloor, report.VolumeZone)
}

// podFitsNoOtherNode reports a node with a pod that fits on no remaining node. Cluster Autoscaler adds no node in order to remove one
// (Cluster Autoscaler 1.36, simulator/cluster.go: findPlaceFor).
func podFitsNoOtherNode(node *Node) []check.Finding {
	need := node.verdict.Need
	if need == nil {
		return nil
	}
	if node.Belongs == report.Possible && constraintCode(need.Constraint) == report.VolumeZone {
		return nil // the drain rules report this case
	}
	need = decidingNeed(node.verdict)
	c := need.Constraint
	workload := scaledown.WorkloadName(need.Pod)
	f := check.NewFinding(constraintCode(c), check.MinConfidence(node.needConfidence(), node.Belongs), node.Subject(),
		fmt.Sprintf("Cluster Autoscaler keeps node %s: pod %s fits on no other node (%s).", node.State.Name(), scaledown.PodName(need.Pod), scaledown.ConstraintsText(need)))
	f.Because, f.Arithmetic = scaledown.UnmovablePodEvidence(node.Node, need)
	f.Because = append(f.Because, node.Tie)
	f.Culprit = scaledown.CulpritOf(f.Code, need)
	var detail string
	f.Headline, detail = scaledown.UnmovablePodText(need)
	if detail != "" {
		f.Figures = []report.Figure{report.FigureCause.Row(detail)}
	}
	addConstraintAdvice(node, &f, c, workload)
	ownConstraints := []placement.ConstraintKind{placement.BySpread, placement.ByPodAntiAffinity, placement.ByHostPort, placement.ByTaint, placement.ByNodeAffinity}
	if slices.Contains(ownConstraints, c.Kind) && !node.verdict.EmptiedNodeCounts {
		f.Remedies = node.RespectOwner(need.Pod, f.Remedies)
	}
	if need != node.verdict.Need {
		f.Figures = append(f.Figures, scaledown.LiftedConstraintNote(node.verdict.Need))
	} else if node.verdict.Behind != nil {
		scaledown.AddNeedBehind(&f, node.verdict.Behind)
	}
	scaledown.MarkHeadroom(&f, need)
	return asNeededFinding(f)
}

// decidingNeed returns the need of a verdict, or the lack of room that would keep the node without its constraint.
func decidingNeed(v *placement.GroupVerdict) *placement.Need {
	if v.Behind != nil && scaledown.LacksOnlyRoom(v.Behind) {
		return v.Behind
	}
	return v.Need
}

// addConstraintAdvice sets the reason, key and fixes of f for the scheduling constraint that keeps a pod of workload off the other nodes.
func addConstraintAdvice(node *Node, f *check.Finding, c placement.Constraint, workload string) {
	advise := func(format string, args ...any) {
		f.Remedies = append(f.Remedies, check.Remedy{Summary: fmt.Sprintf(format, args...)})
	}
	instead := func(format string, args ...any) {
		f.Remedies = append(f.Remedies, check.Instead(fmt.Sprintf(format, args...)))
	}
	switch c.Kind {
	case placement.ByResources:
		f.Reason = "InsufficientResource"
		f.Key = c.Key
		f.ShortFix = "lower the requests"
		f.Figures = append(f.Figures, scaledown.LargestRequests(node.Snap, node.verdict.Pods, corev1.ResourceName(c.Key))...)
		if r, ok := scaledown.LargerMachinesFix(node.Membership); ok {
			f.Remedies = []check.Remedy{r}
		}
		f.Remedies = append(f.Remedies, scaledown.NeededAdvice(nil))
	case placement.BySpread:
		f.Key = scaledown.WorkloadKey(node.verdict.Need.Pod)
		node.explainEmptiedNodeInSpread(f)
		advise("If availability allows, raise maxSkew of the topology spread of %s.", workload)
	case placement.ByPodAntiAffinity:
		f.Key = scaledown.WorkloadKey(node.verdict.Need.Pod)
		advise("If the replicas of %s can share a node, make its anti-affinity preferred.", workload)
		instead("To keep them apart, run fewer replicas of %s.", workload)
	case placement.ByOthersAntiAffinity:
		f.Key = scaledown.WorkloadKey(node.verdict.Need.Pod)
		advise("To free the node, narrow the anti-affinity of the pods on %s that selects %s.", c.Example.Name(), workload)
	case placement.ByVolume:
		node.describeVolumeConstraint(f)
	case placement.ByHostPort:
		f.Reason = "NodePorts"
		f.Key = scaledown.WorkloadKey(node.verdict.Need.Pod)
		if node.verdict.Need.Pod.Spec.HostNetwork { // the API server would add the hostPort again
			f.ShortFix = "run fewer replicas"
			advise("Run fewer replicas of %s. With hostNetwork, its ports allow only one pod per node.", workload)
			return
		}
		f.ShortFix = "remove the hostPort"
		advise("Remove the hostPort of %s, which allows only one pod per node.", workload)
		instead("To keep the hostPort, run fewer replicas of %s.", workload)
	case placement.ByTaint:
		f.Reason = "UntoleratedTaint"
		f.Key = c.Key
		f.ShortFix = "tolerate the taint"
		f.Remedies = node.constraintFixes()
		if len(f.Remedies) == 0 {
			advise("If %s can run on those nodes, let it tolerate the taint %s.", workload, check.Truncate(c.Key, 100))
		}
	case placement.ByNodeAffinity:
		f.Reason = "NodeAffinity"
		f.Key = c.Key
		f.ShortFix = "loosen the node selector"
		f.Remedies = node.constraintFixes()
		advise("To free the node, let %s run on nodes with another value of %s.", workload, check.Truncate(c.Key, 100))
	default:
		f.Reason = "NoOtherNode"
		f.Key = c.Key
		f.ShortFix = "add capacity for the pod"
		f.Remedies = []check.Remedy{scaledown.NeededAdvice(decidingNeed(node.verdict))}
	}
}

// constraintCode returns the finding code for the scheduling constraint that keeps a pod off the other nodes.
func constraintCode(c placement.Constraint) report.Code {
	switch c.Kind {
	case placement.BySpread:
		return report.TopologySpreadFloor
	case placement.ByPodAntiAffinity, placement.ByOthersAntiAffinity:
		return report.AntiAffinityFloor
	case placement.ByVolume:
		if c.Key != corev1.LabelHostname {
			return report.VolumeZone
		}
	}
	return report.PodsFitNowhere
}

// needConfidence returns the confidence that a pod of the node fits on no other node. It is Proven only if the result does not depend on
// the order in which pods are placed, and no blocker stops the autoscaler before its simulation.
func (n *Node) needConfidence() report.Confidence {
	orderIndependent := []placement.ConstraintKind{placement.ByTaint, placement.ByNodeAffinity, placement.ByVolume, placement.ByHostPort}
	if len(n.verdict.Holds) > 0 || decidingNeed(n.verdict) != n.verdict.Need || slices.ContainsFunc(n.verdict.Need.All, func(c placement.Constraint) bool { return !slices.Contains(orderIndependent, c.Kind) }) {
		return report.Likely
	}
	return report.Proven
}

// explainEmptiedNodeInSpread explains a bug of some releases, which keep the node that they would remove in their simulation. A topology
// spread constraint then counts it as a domain without pods, so that no other node may take a second pod.
func (n *Node) explainEmptiedNodeInSpread(f *check.Finding) {
	if !n.verdict.EmptiedNodeCounts {
		return
	}
	f.Reason = "EmptiedNodeCounts"
	f.Summary += " Its topology spread counts the emptied node as a domain with 0 pods, so another pod on any other node exceeds maxSkew."
	f.Figures = append(f.Figures, report.FigureCause.Row("Cluster Autoscaler's simulation counts the emptied node as a domain with 0 pods."))
	if n.EmptiedNode() != autoscaler.Stays {
		f.Remedies = append(f.Remedies, n.constraintFixes()...)
		return
	}
	remedy := check.Remedy{Effect: "the drained node no longer counts as a topology domain",
		Summary: "Upgrade Cluster Autoscaler to 1.32.3 or later, and set nodeTaintsPolicy: Honor in the topology spread constraint of " + scaledown.WorkloadName(n.verdict.Need.Pod) + " for later versions."}
	if n.Hosted {
		remedy.Warn(report.CautionNote, "A managed Cluster Autoscaler is upgraded with the cluster.")
	}
	f.Remedies = append(f.Remedies, remedy)
}

// describeVolumeConstraint names the volume that ties the pod to its zone or to the node.
func (n *Node) describeVolumeConstraint(f *check.Finding) {
	pod := n.verdict.Need.Pod
	key := n.verdict.Need.Constraint.Key
	place := cmp.Or(check.Truncate(n.State.Node.Labels[key], 100), "its zone")
	f.Headline = check.Headline(fmt.Sprintf("a volume confines pod %s to %s, where no other node fits", scaledown.PodName(pod), place))
	f.Remedies = scaledown.ZonalVolumeFixes(place)
	isLocal := podfit.NamesNode(n.State.Node, key)
	if isLocal {
		place = n.State.Name()
		f.Reason = "LocalVolume"
		f.ShortFix = "move the local volume"
		f.Remedies = []check.Remedy{{Summary: "Only if the data is disposable, delete the PersistentVolumeClaim and the pod: the next pod gets a new volume on another node.",
			Cautions: report.WarnOfHarm(report.HarmDeletesData, report.CautionDataLoss, "The volume's data is lost. Make sure first that it is replicated or backed up.")}}
	}
	for _, v := range n.VolumesOf(pod) {
		if v.Spec.NodeAffinity != nil && f.Key == "" {
			f.Key = v.Name
			f.Summary += fmt.Sprintf(" Volume %s can be attached in %s only.", v.Name, place)
			f.Because = slices.Insert(f.Because, 0, report.Evidence{Source: "api:persistentvolumes/" + v.Name, Field: "spec.nodeAffinity", Value: place, Means: "where the volume is"})
		}
	}
	if isLocal {
		f.Headline = check.Headline(strings.TrimSpace(fmt.Sprintf("pod %s cannot move: only this node has its volume %s", scaledown.PodName(pod), f.Key)))
	}
}

// NeedBehind returns the pod and the constraint that a finding of the node is about, or nil.
func (n *Node) NeedBehind(f check.Finding) *placement.Need {
	if need := decidingNeed(n.verdict); need != nil && constraintCode(need.Constraint) == f.Code {
		return need
	}
	return nil
}
