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
)

// zonalClaim is a PVC whose volume has a node affinity: one label with its allowed values.
type zonalClaim struct {
	claim  *corev1.PersistentVolumeClaim
	volume *corev1.PersistentVolume
	key    string
	values []string
}

// where names the place with its preposition.
func (z zonalClaim) where() string {
	if z.key == corev1.LabelHostname {
		return "on " + z.place()
	}
	return "in " + z.place()
}

func (z zonalClaim) place() string { return check.Join(z.values[:min(len(z.values), 3)]) }

// zonalClaims lists the pod's PVCs whose volumes have a node affinity.
func zonalClaims(pod *facts.Pod) []zonalClaim {
	claims, err := pod.Snap.PersistentVolumeClaims()
	volumes, errVolumes := pod.Snap.PersistentVolumes()
	if err != nil || errVolumes != nil {
		return nil
	}
	names := claimNames(pod.Object)
	var out []zonalClaim
	for i := range claims {
		claim := &claims[i]
		if claim.Namespace != pod.Object.Namespace || !slices.Contains(names, claim.Name) || claim.Spec.VolumeName == "" {
			continue
		}
		j := slices.IndexFunc(volumes, func(v corev1.PersistentVolume) bool { return v.Name == claim.Spec.VolumeName })
		if j < 0 {
			continue
		}
		if key, values := placeOf(&volumes[j]); len(values) > 0 {
			out = append(out, zonalClaim{claim, &volumes[j], key, values})
		}
	}
	return out
}

// volumeOutOfReach names the zone or node that a claim's volume is tied to.
func volumeOutOfReach(pod *facts.Pod) (detail, bool) {
	ties := zonalClaims(pod)
	nodes, known := clusterNodes(pod)
	if len(ties) == 0 || !known {
		return detail{}, false
	}
	for i, claim := range ties {
		for _, other := range ties[:i] {
			if claim.key == other.key && !slices.ContainsFunc(claim.values, func(v string) bool { return slices.Contains(other.values, v) }) {
				return conflictingVolumes(other, claim), true
			}
		}
	}
	var out detail
	for _, claim := range ties {
		d, bars := whyOutOfReach(pod, claim, nodes)
		if bars {
			return d, true
		}
		if out.remedy.Summary == "" {
			out = d
		}
	}
	return out, true
}

func (z zonalClaim) evidence() []report.Evidence {
	return []report.Evidence{{Source: "api:persistentvolumes/" + z.volume.Name, Field: "spec.nodeAffinity", Value: z.key + "=" + z.place(), Means: "where volume of claim " + z.claim.Name + " is"}}
}

// conflictingVolumes explains two volumes of a pod whose node affinities exclude each other.
func conflictingVolumes(left, right zonalClaim) detail {
	return detail{headline: check.Headline(fmt.Sprintf("its volumes are apart: one %s, one %s", left.where(), right.where())), because: append(left.evidence(), right.evidence()...),
		figures: []report.Figure{{Name: "volumes", Text: check.Truncate(fmt.Sprintf("of claim %s %s, of claim %s %s", left.claim.Name, left.where(), right.claim.Name, right.where()), maxReasonLength/2)}},
		remedy: check.Remedy{Summary: "Recreate the PVC whose data you can discard or copy. A StorageClass with volumeBindingMode: WaitForFirstConsumer puts both where the pod is.",
			Cautions: report.Warn(report.CautionDataLoss, "A new PVC starts without the old one's data.")}}
}

// whyOutOfReach explains why the pod cannot run on the nodes that can reach its volume. bars is false if only resources can be the cause.
func whyOutOfReach(pod *facts.Pod, claim zonalClaim, nodes []corev1.Node) (d detail, bars bool) {
	there := slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return !slices.Contains(claim.values, placeLabel(&n, claim.key)) })
	d = detail{because: claim.evidence(), figures: []report.Figure{{Name: "volume", Text: check.Truncate(fmt.Sprintf("of claim %s is %s", claim.claim.Name, claim.where()), maxReasonLength/2)}}}
	switch {
	case claim.key == corev1.LabelHostname && len(there) == 0:
		d.headline = fmt.Sprintf("its volume is tied to node %s, and there is none of that name", claim.place())
		d.remedy = check.Remedy{Summary: "Bring that node back, or delete the PVC and the pod so that both are recreated elsewhere.",
			Steps: change.Delete(change.Object{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.claim.Namespace, Name: claim.claim.Name}).Flags("--wait=false").
				Then(change.Delete(change.Pod(pod.Object.Namespace, pod.Object.Name))),
			Cautions: report.Warn(report.CautionDataLoss, "What is on the volume is lost, unless something else has a copy.")}
		if claim.volume.Annotations["pv.kubernetes.io/provisioned-by"] == "" { // a person wrote it
			d.remedy = check.Remedy{Summary: fmt.Sprintf("Recreate the PersistentVolume with an existing node in spec.nodeAffinity, such as %s.", nodes[0].Name), Steps: change.Inspect("", "get", "nodes")}
		}
	case len(there) == 0:
		d.headline = fmt.Sprintf("its volume is %s, where the cluster has no node", claim.where())
		d.remedy = check.Remedy{Summary: fmt.Sprintf("Add a node %s.", claim.where()), Cautions: report.Warn(report.CautionPrecondition, "An autoscaler needs a node group in that zone alone to choose it.")}
	case !slices.ContainsFunc(there, func(n corev1.Node) bool { return facts.MatchesNodeAffinity(pod.Object, &n) }):
		d.headline = fmt.Sprintf("its volume is %s, which its node selector excludes", claim.where())
		d.remedy = check.Remedy{Summary: fmt.Sprintf("Make the pod select %s, or recreate the PVC so that its volume is provisioned where the pod can run.", claim.place()), Cautions: report.Warn(report.CautionDataLoss, "A new PVC starts without the old one's data.")}
	default:
		return outOfReachFor(pod, claim, there, d)
	}
	return d, true
}

// outOfReachFor describes the free resources of the eligible nodes that can reach the volume.
func outOfReachFor(pod *facts.Pod, claim zonalClaim, there []corev1.Node, d detail) (detail, bool) {
	var states []string
	var bar corev1.Taint
	for i := range there {
		if taint, barred := facts.UntoleratedTaint(pod.Object, &there[i]); barred {
			bar = taint
			states = append(states, fmt.Sprintf("%s %s", there[i].Name, cmp.Or(conditionTaints[taint.Key], "has the taint "+taint.Key)))
		}
	}
	if len(states) > 0 && len(there) > 1 {
		d.figures = append(d.figures, report.Figure{Name: "nodes", Text: check.Truncate(strings.Join(states, ", "), maxReasonLength/2)})
	}
	d.remedy = check.Remedy{Summary: fmt.Sprintf("Free capacity on the nodes %s, or add one there. The volume is available only there.", claim.where())}
	if claim.key == corev1.LabelHostname {
		d.remedy.Summary = fmt.Sprintf("Free capacity %s. The volume is available only there.", claim.where())
	}
	if len(states) < len(there) {
		return d, false
	}
	name := there[0].Name
	if len(there) > 1 {
		d.headline = fmt.Sprintf("its volume is %s, where no node accepts the pod", claim.where())
		d.remedy.Summary = fmt.Sprintf("Make a node %s schedulable again, or add one there. The volume is available only there.", claim.where())
		return d, true
	}
	d.headline = fmt.Sprintf("only node %s reaches its volume, and %s", name, cmp.Or(conditionTaints[bar.Key], "has the taint "+bar.Key))
	end := ": its volume is nowhere else."
	if claim.key != corev1.LabelHostname {
		end = fmt.Sprintf(", or add another %s.", claim.where())
	}
	switch bar.Key {
	case corev1.TaintNodeUnschedulable:
		d.remedy = check.Remedy{Summary: "Uncordon that node" + end, Steps: change.Uncordon(name)}
	case corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeDiskPressure, corev1.TaintNodeMemoryPressure, corev1.TaintNodePIDPressure, corev1.TaintNodeNetworkUnavailable:
		d.remedy = check.Remedy{Summary: "Fix that node" + end, Steps: change.ExplainNode(name)}
	default:
		d.remedy = check.Remedy{Summary: "Give the pod a toleration for " + bar.Key + end}
	}
	return d, true
}

// Karpenter's and the Cluster Autoscaler's words for a node that they cannot make where the volume is.
var (
	zoneMismatch = lazyregexp.New(`key (?:topology\.|failure-domain\.)[^\s,]{0,100}zone, |volume node affinity conflict`)
	ofNodePool   = lazyregexp.New(`(?:nodepool|provisioner) "([a-z0-9.-]{1,253})"`)
)

// nominatedNodeName captures the node that Karpenter nominated. Old versions omit the "node/" prefix.
var nominatedNodeName = lazyregexp.New(`should schedule on:?.*?(?:node/)?([a-z0-9][a-z0-9.-]{0,252})(?: \(|$)`)

// nominatedInOtherZone is the node that Karpenter made for a pod in a place from which its volume is out of reach.
func nominatedInOtherZone(pod *facts.Pod, says string) (claim zonalClaim, n corev1.Node, apart bool) {
	m := nominatedNodeName().FindStringSubmatch(says)
	nodes, err := pod.Snap.Nodes()
	if m == nil || err != nil {
		return claim, n, false
	}
	i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Name == m[1] })
	if i < 0 {
		return claim, n, false
	}
	for _, zonalClaim := range zonalClaims(pod) {
		if at := placeLabel(&nodes[i], zonalClaim.key); at != "" && !slices.Contains(zonalClaim.values, at) {
			return zonalClaim, nodes[i], true
		}
	}
	return claim, n, false
}

// launchedInOtherZone reports whether the node launched for a pod is outside its volume's zone.
func launchedInOtherZone(pod *facts.Pod, says *corev1.Event) bool {
	if says == nil {
		return false
	}
	_, _, apart := nominatedInOtherZone(pod, says.Message)
	return apart
}

// newNodeInOtherZone explains a pod for which Karpenter launches nodes outside its volume's zone.
func newNodeInOtherZone(pod *facts.Pod) (detail, bool) {
	says, comes := lastAutoscalerEvent(pod)
	if !comes || says == nil {
		return detail{}, false
	}
	claim, n, apart := nominatedInOtherZone(pod, says.Message)
	if !apart {
		return detail{}, false
	}
	at := placeLabel(&n, claim.key)
	d := detail{headline: check.Headline(fmt.Sprintf("its volume is %s, but Karpenter launches its node in %s", claim.where(), at)),
		figures: []report.Figure{{Name: "node", Text: check.Truncate(fmt.Sprintf("%s is in %s", n.Name, at), maxReasonLength/2)}},
		because: append(claim.evidence(), facts.EventEvidence(*says, "the nominated node"))}
	d.remedy = check.Remedy{Summary: fmt.Sprintf("Have its pod template select the volume's zone (%s: %s) until Karpenter is up to date: it finds that zone by itself then.", claim.key, claim.place())}
	if hasAlternativeNodeTerms(pod.Object.Spec.Affinity) {
		d.remedy = check.Remedy{Summary: "Leave one term in the pod's required node affinity: old versions of Karpenter add the volume's zone to the first alone."}
		d.alternatives = check.Alternatives(fmt.Sprintf("Add %s: %s to each term.", claim.key, claim.place()))
	}
	return d, true
}

// newNodeForVolume explains how to get a new node in the volume's zone. It keeps the other remedy if the autoscaler also reports a limit.
func newNodeForVolume(pod *facts.Pod, says string, other check.Remedy) check.Remedy {
	otherCause := other.Summary != "" && (strings.Contains(says, "limit") || !strings.Contains(says, "zone, "))
	if !zoneMismatch().MatchString(says) || otherCause {
		return other
	}
	for _, claim := range zonalClaims(pod) {
		if claim.key == corev1.LabelHostname {
			continue
		}
		if m := ofNodePool().FindStringSubmatch(says); m != nil {
			return check.Remedy{Summary: fmt.Sprintf("Let Karpenter launch nodes %s, where the volume is: allow that zone in the requirements of NodePool %s, and give its node class a subnet there.", claim.where(), m[1]),
				Steps: change.Get(change.NodePool(m[1]))}
		}
		return check.Remedy{Summary: fmt.Sprintf("Give the autoscaler a node group %s alone, where the volume is: of one over several zones it cannot choose the zone.", claim.where())}
	}
	return other
}

// placeLabel is a node's value of a label, for zones also by its name before Kubernetes 1.17.
func placeLabel(n *corev1.Node, key string) string {
	if key == corev1.LabelTopologyZone {
		return cmp.Or(n.Labels[key], n.Labels[corev1.LabelFailureDomainBetaZone])
	}
	return n.Labels[key]
}

// placeOf is the label of nodes that a volume is tied to, with its values; none for a volume that
// every node reaches.
func placeOf(v *corev1.PersistentVolume) (key string, values []string) {
	if v.Spec.NodeAffinity != nil && v.Spec.NodeAffinity.Required != nil {
		for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
			for _, requirement := range term.MatchExpressions {
				if requirement.Operator == corev1.NodeSelectorOpIn {
					if strings.Contains(requirement.Key, "zone") { // drivers have a label of their own for it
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
