package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// zonalClaim is a PVC whose volume has a node affinity: one label with its allowed values.
type zonalClaim struct {
	claim  *corev1.PersistentVolumeClaim
	volume *corev1.PersistentVolume
	key    string
	values []string
}

// locationPhrase returns where the volume is, as "on NODE" or "in ZONE".
func (z zonalClaim) locationPhrase() string {
	if z.key == corev1.LabelHostname {
		return "on " + z.location()
	}
	return "in " + z.location()
}

func (z zonalClaim) location() string { return check.Join(z.values[:min(len(z.values), 3)]) }

func (z zonalClaim) isInLocation(node corev1.Node) bool {
	return slices.Contains(z.values, topologyLabelValue(&node, z.key))
}

// zonalClaims lists the pod's PVCs whose volumes have a node affinity.
func zonalClaims(pod *facts.Pod) (out []zonalClaim) {
	for _, name := range podfit.ClaimNames(pod.Object) {
		claim, volume := facts.SchedulerView(pod.Snap).Storage.Claim(pod.Object.Namespace, name)
		if volume == nil {
			continue
		}
		if key, values := volumeTopology(volume); len(values) > 0 {
			out = append(out, zonalClaim{claim, volume, key, values})
		}
	}
	return out
}

// explainVolumeTopology explains a pod whose volumes are tied to a zone or node. It reports two volumes that exclude each other, or else
// the first volume whose location conclusively excludes the pod, or else the location of the first volume.
func explainVolumeTopology(pod *facts.Pod) (explanation, bool) {
	claims := zonalClaims(pod)
	nodes, known := clusterNodes(pod)
	if len(claims) == 0 || !known {
		return explanation{}, false
	}
	for i, claim := range claims {
		for _, other := range claims[:i] {
			if claim.key == other.key && !slices.ContainsFunc(claim.values, func(v string) bool { return slices.Contains(other.values, v) }) {
				return conflictingVolumes(other, claim), true
			}
		}
	}
	var out explanation
	for _, claim := range claims {
		e, conclusive := explainNodesNearVolume(pod, claim, nodes)
		if conclusive {
			return e, true
		}
		if out.remedy.Summary == "" {
			out = e
		}
	}
	return out, true
}

func (z zonalClaim) evidence() []report.Evidence {
	key := z.key
	for _, required := range requiredByVolume(z.volume) {
		if slices.Equal(required.Values, z.values) { // a CSI driver has its own key for the zone
			key = required.Key
		}
	}
	return []report.Evidence{{Source: "api:persistentvolumes/" + z.volume.Name, Field: "spec.nodeAffinity", Value: key + "=" + z.location(), Means: "where volume of claim " + z.claim.Name + " is"}}
}

// conflictingVolumes explains two volumes of a pod whose node affinities exclude each other.
func conflictingVolumes(left, right zonalClaim) explanation {
	return explanation{headline: check.Headline(fmt.Sprintf("its volumes are apart: one %s, one %s", left.locationPhrase(), right.locationPhrase())), because: append(left.evidence(), right.evidence()...),
		figures: []report.Figure{{Name: "volumes", Label: screen.Detail, Prefix: "volumes: ", Text: check.Truncate(fmt.Sprintf("of claim %s %s, of claim %s %s", left.claim.Name, left.locationPhrase(), right.claim.Name, right.locationPhrase()), maxReasonLength/2)}},
		remedy: check.Remedy{Summary: "Recreate the PVC whose data you can discard or copy. A StorageClass with volumeBindingMode: WaitForFirstConsumer puts both where the pod is.",
			Decision: "Decide which volume's data you can copy or discard.", Cautions: report.WarnOfHarm(report.HarmDeletesData, report.CautionDataLoss, "A new PVC starts without the old one's data.")}}
}

// explainNodesNearVolume explains why the pod cannot run on the nodes that can reach its volume. conclusive is false if the location
// alone does not exclude the pod.
func explainNodesNearVolume(pod *facts.Pod, claim zonalClaim, nodes []corev1.Node) (e explanation, conclusive bool) {
	reachable := slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return !podfit.Reaches(&n, claim.volume) })
	e = explanation{because: claim.evidence(), figures: []report.Figure{{Name: "volume", Label: screen.Detail, Prefix: "volume: ", Text: check.Truncate(fmt.Sprintf("of claim %s is %s", claim.claim.Name, claim.locationPhrase()), maxReasonLength/2)}}}
	isSelected := func(n corev1.Node) bool { return podfit.MatchesNodeAffinity(pod.Object, &n) }
	if unlabelled, found := nodeWithoutVolumeLabel(pod, claim, nodes); found {
		unlabelled.figures = e.figures
		return unlabelled, true
	}
	switch {
	case claim.key == corev1.LabelHostname && len(reachable) == 0:
		e.headline = fmt.Sprintf("its volume is tied to node %s, and there is none of that name", claim.location())
		e.remedy = check.Remedy{Decision: "Bring that node back, or decide that the volume's data may be lost.",
			Summary: "Delete the PVC and the pod, so that both are recreated elsewhere.",
			Steps: change.Delete(change.Object{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.claim.Namespace, Name: claim.claim.Name}).Flags("--wait=false").
				Then(change.Delete(change.Pod(pod.Object.Namespace, pod.Object.Name))),
			Cautions: report.Warn(report.CautionDataLoss, "What is on the volume is lost, unless something else has a copy.")}
		if claim.volume.Annotations["pv.kubernetes.io/provisioned-by"] == "" { // created by hand, not by a provisioner
			e.remedy = check.Remedy{Summary: fmt.Sprintf("Recreate the PersistentVolume with an existing node in spec.nodeAffinity, such as %s.", nodes[0].Name), Steps: change.Inspect("", "get", "nodes")}
		}
	case len(reachable) == 0 && slices.ContainsFunc(nodes, claim.isInLocation):
		e.headline = fmt.Sprintf("its volume is %s, where no node matches its node affinity", claim.locationPhrase())
		e.remedy = check.Next("Compare the volume's node affinity with the labels of the nodes. A CSI driver adds its labels once it runs on a node.",
			change.Inspect("", "describe", "persistentvolume", claim.volume.Name))
	case len(reachable) == 0:
		e.headline = fmt.Sprintf("its volume is %s, where the cluster has no node", claim.locationPhrase())
		e.remedy = check.Remedy{Summary: fmt.Sprintf("Add a node %s.", claim.locationPhrase()), Cautions: report.Warn(report.CautionPrecondition, "An autoscaler needs a node group in that zone alone to choose it.")}
	case !slices.ContainsFunc(reachable, isSelected) && !selectorExcludesLocation(pod, claim, reachable):
		e.headline = fmt.Sprintf("its volume is %s, where no node matches its node selector", claim.locationPhrase())
		e.remedy = check.Remedy{Summary: fmt.Sprintf("Add a node %s with the labels that the pod selects: %s.", claim.locationPhrase(), check.Truncate(selectedLabels(pod), maxReasonLength/2))}
	case !slices.ContainsFunc(reachable, isSelected):
		e.headline = fmt.Sprintf("its volume is %s, which its node selector excludes", claim.locationPhrase())
		e.remedy = check.Remedy{Summary: fmt.Sprintf("Make the pod select %s, or recreate the PVC so that its volume is provisioned where the pod can run.", claim.location()), Cautions: report.Warn(report.CautionDataLoss, "A new PVC starts without the old one's data.")}
	default:
		return describeEligibleNodesNearVolume(pod, claim, reachable, e)
	}
	return e, true
}

// describeEligibleNodesNearVolume adds to e which of the nodes that can reach the volume have an untolerated taint, and the fix. It returns
// true if all of them have one.
func describeEligibleNodesNearVolume(pod *facts.Pod, claim zonalClaim, reachable []corev1.Node, e explanation) (explanation, bool) {
	var states []string
	var lastTaint corev1.Taint
	for i := range reachable {
		if taint, untolerated := podfit.UntoleratedTaint(pod.Object, &reachable[i]); untolerated {
			lastTaint = taint
			states = append(states, fmt.Sprintf("%s %s", reachable[i].Name, cmp.Or(conditionTaints[taint.Key], "has the taint "+taint.Key)))
		}
	}
	if len(states) > 0 && len(reachable) > 1 {
		e.figures = append(e.figures, report.Figure{Name: "nodes", Label: screen.Nodes, Text: check.Truncate(strings.Join(states, ", "), maxReasonLength/2)})
	}
	if len(states) < len(reachable) {
		return withObstacleNearVolume(pod, claim, reachable, e), false
	}

	if len(reachable) > 1 {
		e.headline = fmt.Sprintf("its volume is %s, where no node accepts the pod", claim.locationPhrase())
		e.remedy.Summary = fmt.Sprintf("Make a node %s schedulable again, or add one there. The volume is available only there.", claim.locationPhrase())
		return e, true
	}
	name := reachable[0].Name
	e.headline = fmt.Sprintf("only node %s reaches its volume, and %s", name, cmp.Or(conditionTaints[lastTaint.Key], "has the taint "+lastTaint.Key))
	e.remedy = onlyNodeNearVolumeFix(claim, name, lastTaint.Key)
	return e, true
}

// onlyNodeNearVolumeFix returns the fix for an untolerated taint on the only node that can reach the volume.
func onlyNodeNearVolumeFix(claim zonalClaim, name, taintKey string) check.Remedy {
	suffix := ": its volume is nowhere else."
	if claim.key != corev1.LabelHostname {
		suffix = fmt.Sprintf(", or add another %s.", claim.locationPhrase())
	}
	switch taintKey {
	case corev1.TaintNodeUnschedulable:
		return check.Remedy{Summary: "Uncordon that node" + suffix, Steps: change.Uncordon(name)}
	case corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeDiskPressure, corev1.TaintNodeMemoryPressure, corev1.TaintNodePIDPressure, corev1.TaintNodeNetworkUnavailable:
		return check.Remedy{Summary: "Fix that node" + suffix, Steps: change.ExplainNode(name)}
	}
	return check.Remedy{Summary: "Give the pod a toleration for " + taintKey + suffix}
}

// Karpenter's and the Cluster Autoscaler's words for a node that they cannot make where the volume is.
var zoneMismatch = lazyregexp.New(`key (?:topology\.|failure-domain\.)[^\s,]{0,100}zone, |volume node affinity conflict`)

// nominatedNodeName captures the node that Karpenter nominated. Old versions omit the "node/" prefix.
var nominatedNodeName = lazyregexp.New(`should schedule on:?.*?(?:node/)?([a-z0-9][a-z0-9.-]{0,252})(?: \(|$)`)

// nominatedInOtherZone returns the node that Karpenter nominated for a pod, if one of the pod's volumes cannot be attached there.
func nominatedInOtherZone(pod *facts.Pod, message string) (claim zonalClaim, n corev1.Node, found bool) {
	m := nominatedNodeName().FindStringSubmatch(message)
	nodes, err := pod.Snap.Nodes()
	if m == nil || err != nil {
		return claim, n, false
	}
	i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Name == m[1] })
	if i < 0 {
		return claim, n, false
	}
	for _, zonalClaim := range zonalClaims(pod) {
		if nodeValue := topologyLabelValue(&nodes[i], zonalClaim.key); nodeValue != "" && !slices.Contains(zonalClaim.values, nodeValue) {
			return zonalClaim, nodes[i], true
		}
	}
	return claim, n, false
}

// launchedInOtherZone reports whether the node launched for a pod is outside its volume's zone.
func launchedInOtherZone(pod *facts.Pod, event *corev1.Event) bool {
	if event == nil {
		return false
	}
	_, _, found := nominatedInOtherZone(pod, event.Message)
	return found
}

// newNodeInOtherZone explains a pod for which Karpenter launches nodes outside its volume's zone.
func newNodeInOtherZone(pod *facts.Pod) (explanation, bool) {
	event := poolWaitOf(pod).Event
	if !isNominated(poolWaitOf(pod)) {
		return explanation{}, false
	}
	claim, n, found := nominatedInOtherZone(pod, event.Message)
	if !found {
		return explanation{}, false
	}
	nodeZone := topologyLabelValue(&n, claim.key)
	e := explanation{headline: check.Headline(fmt.Sprintf("its volume is %s, but Karpenter launches its node in %s", claim.locationPhrase(), nodeZone)),
		figures: []report.Figure{{Name: "node", Label: screen.Node, Text: check.Truncate(fmt.Sprintf("%s is in %s", n.Name, nodeZone), maxReasonLength/2)}},
		because: append(claim.evidence(), facts.EventEvidence(*event, "the nominated node"))}
	e.remedy = check.Remedy{Summary: fmt.Sprintf("Have its pod template select the volume's zone (%s: %s) until Karpenter is up to date: it finds that zone by itself then.", claim.key, claim.location())}
	if hasAlternativeNodeTerms(pod.Object.Spec.Affinity) {
		e.remedy = check.Remedy{Summary: "Leave one term in the pod's required node affinity: old versions of Karpenter add the volume's zone to the first alone."}
		e.alternatives = check.Alternatives(fmt.Sprintf("Add %s: %s to each term.", claim.key, claim.location()))
	}
	return e, true
}

// newNodeInVolumeZoneFix returns the fix for an autoscaler message that no node can be launched in the volume's zone. It returns fallback
// if the message has another cause, such as a limit.
func newNodeInVolumeZoneFix(pod *facts.Pod, message string, fallback check.Remedy) check.Remedy {
	// The fallback stays if the message names a limit, or names no zone requirement.
	otherCause := fallback.Summary != "" && (strings.Contains(message, "limit") || !strings.Contains(message, "zone, "))
	if !zoneMismatch().MatchString(message) || otherCause {
		return fallback
	}
	for _, claim := range zonalClaims(pod) {
		if claim.key == corev1.LabelHostname {
			continue
		}
		if poolWaitOf(pod).Event != nil {
			return check.Remedy{Summary: fmt.Sprintf("Let Karpenter launch nodes %s, where the volume is: allow that zone in the requirements of the pod's NodePool, and give its node class a subnet there.", claim.locationPhrase())}
		}
		return check.Remedy{Summary: fmt.Sprintf("Give the autoscaler a node group %s alone, where the volume is: of one over several zones it cannot choose the zone.", claim.locationPhrase())}
	}
	return fallback
}

// topologyLabelValue is a node's value of a label, for zones also by its name before Kubernetes 1.17.
func topologyLabelValue(n *corev1.Node, key string) string {
	if key == corev1.LabelTopologyZone {
		return cmp.Or(n.Labels[key], n.Labels[corev1.LabelFailureDomainBetaZone])
	}
	return n.Labels[key]
}

// volumeTopology returns the node label and the values that a volume's node affinity requires, and prefers a zone. Without such an
// affinity it uses the volume's zone label, in which "__" separates several zones. It is empty for a volume that every node can reach.
func volumeTopology(v *corev1.PersistentVolume) (key string, values []string) {
	if v.Spec.NodeAffinity != nil && v.Spec.NodeAffinity.Required != nil {
		for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
			for _, requirement := range term.MatchExpressions {
				if requirement.Operator == corev1.NodeSelectorOpIn {
					if strings.Contains(requirement.Key, "zone") { // CSI drivers use their own zone labels
						return corev1.LabelTopologyZone, requirement.Values
					}
					key = requirement.Key
					values = requirement.Values
				}
			}
		}
	}
	for _, label := range []string{corev1.LabelTopologyZone, corev1.LabelFailureDomainBetaZone} {
		if zone := v.Labels[label]; zone != "" && len(values) == 0 {
			return corev1.LabelTopologyZone, strings.Split(zone, "__")
		}
	}
	return key, values
}

func hasAlternativeNodeTerms(a *corev1.Affinity) bool {
	if a == nil || a.NodeAffinity == nil {
		return false
	}
	required := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	return required != nil && len(required.NodeSelectorTerms) > 1
}
