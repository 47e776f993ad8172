package lifecycle

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// multiAttachError matches the errors of Kubernetes and cloud providers for a volume that is attached to another node.
var multiAttachError = lazyregexp.New(`Multi-Attach error|^Waiting for detach|RESOURCE_IN_USE_BY_ANOTHER_RESOURCE|VolumeInUse|types\.ResourceInUse|current status is in-use|(?i)already attached to (?:another |a different )?(?:node|instance|vm)|already (?:exclusively )?attached to|rbd image \S+ is still being used|still (?:mounted|attached|in use) on (?:another )?(?:node|host)|attached to (?:another|a different) (?:droplet|server|host|machine)|(?i:failed to lock the file)`)

// These capture the volume's holder in messages of the attach-detach controller and of cloud providers.
var (
	usedByPods           = lazyregexp.New(`already used by pod\(s\) ([a-z0-9.-]{1,253})`)
	usedInOtherNamespace = lazyregexp.New(`already used by \d+ pod\(s\) in different namespaces`)
	usedByMachine        = lazyregexp.New(`(?:attached to|still (?:mounted|attached|in use) on) (?:node|instance|vm)s?[:( ]+"?(?:[^\s()"]{1,300}/)?([A-Za-z0-9._-]{1,253})|used by '[^']{0,300}/instances/([^'/]{1,253})'`)
)

// stillMounted matches the error of a driver that mounts without attaching, so that there is no VolumeAttachment to delete.
var stillMounted = lazyregexp.New(`still mounted on`)

const doubleMountWarning = "Only if the machine is surely off: two that write to one volume destroy its files."

// outOfServiceTaintSince is the first version that detaches the volumes of a node with the out-of-service taint by default.
var outOfServiceTaintSince = version.MajorMinor(1, 26)

// explainMultiAttach names the pod that holds a ReadWriteOnce volume on another node, and how to release it.
func explainMultiAttach(pod *facts.Pod, message string) (headline string, figures []report.Figure, r check.Remedy, ok bool) {
	if !multiAttachError().MatchString(message) {
		return "", nil, r, false
	}
	isThisNode := func(machine string) bool {
		return pod.Node.Object != nil && (machine == pod.Node.Name || strings.HasSuffix(pod.Node.Object.Spec.ProviderID, "/"+machine))
	}
	if m := usedByMachine().FindStringSubmatch(message); m != nil && isThisNode(m[1]+m[2]) {
		return "the cloud has its disk attached to this node already, and the cluster has not", nil,
			deletePodFix(pod.Object, "Delete the pod, so that its volume is detached and reattached. If that does not help, detach the disk with the cloud provider."), true
	}
	holder := claimUserOnOtherNode(pod)
	if holder == nil {
		headline, figures, r = explainAttachedWithoutPod(pod, message)
		return headline, figures, r, true
	}
	headline, figures, r = explainAttachedForPod(pod, holder)
	return headline, figures, r, true
}

// explainAttachedForPod explains how to release a volume that a pod on another node uses.
func explainAttachedForPod(pod *facts.Pod, holder *corev1.Pod) (headline string, figures []report.Figure, r check.Remedy) {
	nodeName := holder.Spec.NodeName
	name := holder.Name
	figures = []report.Figure{{Name: "used by", Label: screen.Detail, Prefix: "used by: ", Text: fmt.Sprintf("%s on %s", name, nodeName)}}
	if node, err := pod.Snap.NodeNamed(nodeName); err == nil && node != nil && isUnreachable(node) {
		headline = check.Headline(fmt.Sprintf("node %s has its volume and does not answer", nodeName))
		return headline, figures, detachFromUnreachableFix(pod, node, name)
	}
	headline = check.Headline(fmt.Sprintf("pod %s still has its volume on another node", name))
	ref, owned := workload.Of(&pod.Object.ObjectMeta)
	other, _ := workload.Of(&holder.ObjectMeta)
	recreateFix, heldByOldRevision := recreateStrategyFix(pod, holder)
	switch {
	case holder.DeletionTimestamp != nil:
		return headline, figures, check.Remedy{Summary: "That pod is terminating. Check why that takes so long.", Steps: change.ExplainPod(pod.Object.Namespace, name)}
	case heldByOldRevision:
		return headline, figures, recreateFix
	case owned && ref.String() == other.String():
		return headline, figures, check.Remedy{Summary: "All its replicas name the same volume, which only one node at a time can have: use a StatefulSet, which gives each its own, or a volume of ReadWriteMany."}
	}
	return headline, figures, check.Remedy{Summary: "Only one node at a time can have the volume: end that pod, have both on one node, or use a volume of ReadWriteMany."}
}

// explainAttachedWithoutPod explains a volume that is attached to another node, on which no known pod uses it.
func explainAttachedWithoutPod(pod *facts.Pod, message string) (headline string, figures []report.Figure, r check.Remedy) {
	if m := usedByPods().FindStringSubmatch(message); m != nil {
		return check.Headline(fmt.Sprintf("pod %s still has its volume on another node", m[1])), nil, check.Remedy{
			Summary: "Only one node at a time can have the volume: end that pod, have both on one node, or use a volume of ReadWriteMany.",
			Steps:   change.InspectNamed(pod.Object.Namespace, "get", []string{"pod", m[1]}, "-o", "wide")}
	}
	if usedInOtherNamespace().MatchString(message) {
		return "a pod of another namespace has the disk of its volume", nil, check.Remedy{
			Summary: "Two PersistentVolumes name the same disk: give each claim a disk of its own, or end the other pod.", Steps: change.Inspect("", "get", "persistentvolumes", "-o", "wide")}
	}
	volume := volumeInMessage(pod, message)
	machine, node := machineWithVolume(pod, volume, message)
	attachments := check.Remedy{
		Summary: "Stop the pod that uses the volume there. If there is none or the node is gone, find that node's stale VolumeAttachment by the volume's name and delete it.",
		Steps:   change.Inspect("", "get", "volumeattachments")}
	if machine == "" {
		return "another node still has its volume", nil, attachments
	}
	if name := attachmentName(volume, machine); name != "" && node != nil {
		attachments.Steps = change.InspectNamed("", "describe", []string{"volumeattachment", name})
	}
	figures = []report.Figure{{Name: "held by", Label: screen.Detail, Prefix: "held by: ", Text: check.Truncate(machine, maxReasonLength/2)}}
	switch {
	case node == nil:
		attachments.Summary = "Detach the disk from that machine in the cloud, if it is still there, and delete what is left over of it here: its VolumeAttachment."
		return check.Headline(fmt.Sprintf("%s still has its volume, and is no node of the cluster", machine)), figures, attachments
	case isUnreachable(node):
		return check.Headline(fmt.Sprintf("node %s has its volume and does not answer", machine)), figures, detachFromUnreachableFix(pod, node, "")
	}
	if stillMounted().MatchString(message) {
		return check.Headline(fmt.Sprintf("node %s still has its volume mounted", machine)), figures, check.Remedy{
			Summary: "End the pod that uses it there. If there is none, that node did not unmount it: restart the pod of the storage driver there, or the node.",
			Steps:   change.Inspect("", "get", "pods", "-A", "-o", "wide", "--field-selector", "spec.nodeName="+machine)}
	}
	attachments.Summary = "As a rule it comes free within 6 minutes. If it does not, and no pod there uses it, delete its VolumeAttachment."
	return check.Headline(fmt.Sprintf("node %s still has its volume, though no pod there is known to use it", machine)), figures, attachments
}

// detachFromUnreachableFix returns the fix that releases a volume from an unreachable node. pod is the name of the pod that uses the volume
// there, or "" if none is known.
func detachFromUnreachableFix(podFacts *facts.Pod, node *corev1.Node, pod string) check.Remedy {
	detach := check.Remedy{Decision: "Bring that node back, or confirm that its machine is off for good.",
		Cautions: report.WarnOfHarm(report.HarmRemovesProtection, report.CautionDataLoss, doubleMountWarning)}
	v, err := version.ParseGeneric(node.Status.NodeInfo.KubeletVersion)
	switch hasTaint := err != nil || !v.LessThan(outOfServiceTaintSince); {
	case hasTaint:
		taint := change.Taint(node, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
		detach.Summary = "If the machine is off for good, taint the node out-of-service: then its pods are deleted and the volume comes free."
		detach.Steps = taint.Making(change.Deletes, taint.Edits()...)
	case pod == "":
		detach.Summary = "If the machine is off for good, delete the node: the volume comes free some 6 minutes later."
		detach.Steps = change.Delete(change.Node(node.Name))
	default:
		detach.Summary = "If the machine is off for good, delete that pod by force: the volume comes free some 6 minutes later."
		detach.Steps = change.Delete(change.Pod(podFacts.Object.Namespace, pod)).Flags("--grace-period=0", "--force")
	}
	return detach
}

// machineWithVolume finds the machine that has the volume attached, from the message or the nodes' status. node is nil if it is not in the
// cluster.
func machineWithVolume(pod *facts.Pod, volume volumeRef, message string) (name string, node *corev1.Node) {
	nodes, known := clusterNodes(pod)
	if m := usedByMachine().FindStringSubmatch(message); m != nil {
		return machineNamed(nodes, known, m[1]+m[2])
	}
	if volume.persistentVolume == nil || volume.persistentVolume.Spec.CSI == nil {
		return "", nil
	}
	for i := range nodes {
		if nodes[i].Name != pod.Object.Spec.NodeName && slices.ContainsFunc(nodes[i].Status.VolumesAttached, func(v corev1.AttachedVolume) bool {
			return strings.HasSuffix(string(v.Name), "/"+volume.persistentVolume.Spec.CSI.Driver+"^"+volume.persistentVolume.Spec.CSI.VolumeHandle)
		}) {
			return nodes[i].Name, &nodes[i]
		}
	}
	return "", nil
}

// machineNamed looks up a machine that a message names, by node name or provider ID. For a machine outside the cluster it returns only the
// name. It returns "" instead if the node list may be incomplete, or if the name is only a word of the sentence.
func machineNamed(nodes []corev1.Node, known bool, name string) (string, *corev1.Node) {
	for i := range nodes {
		if n := &nodes[i]; n.Name == name || strings.HasSuffix(n.Spec.ProviderID, "/"+name) {
			return n.Name, n
		}
	}
	if !known || slices.Contains([]string{"one", "a", "another"}, name) {
		return "", nil
	}
	return name, nil
}

// attachmentName computes the name of the VolumeAttachment for a CSI volume and a node.
func attachmentName(volume volumeRef, node string) string {
	if volume.persistentVolume == nil || volume.persistentVolume.Spec.CSI == nil {
		return ""
	}
	return fmt.Sprintf("csi-%x", sha256.Sum256([]byte(volume.persistentVolume.Spec.CSI.VolumeHandle+volume.persistentVolume.Spec.CSI.Driver+node)))
}

// claimUserOnOtherNode is a pod on another node that uses one of the pod's claims.
func claimUserOnOtherNode(pod *facts.Pod) *corev1.Pod {
	return otherPodUsingClaim(pod, func(p *corev1.Pod) bool { return p.Spec.NodeName != pod.Object.Spec.NodeName })
}

// otherPodUsingClaim is another pod that runs and uses one of the pod's claims.
func otherPodUsingClaim(pod *facts.Pod, match func(*corev1.Pod) bool) *corev1.Pod {
	pods, err := pod.Snap.Pods()
	if err != nil {
		return nil
	}
	claims := podfit.ClaimNames(pod.Object)
	for i := range pods {
		p := &pods[i]
		otherScheduledPod := p.Namespace == pod.Object.Namespace && p.Name != pod.Object.Name && p.Spec.NodeName != ""
		if !otherScheduledPod || !match(p) || !facts.IsActivePod(p) {
			continue
		}
		if slices.ContainsFunc(podfit.ClaimNames(p), func(name string) bool { return slices.Contains(claims, name) }) {
			return p
		}
	}
	return nil
}

// readWriteOncePodError matches the kubelet's error for a ReadWriteOncePod volume that is in use.
var readWriteOncePodError = lazyregexp.New(`uses the ReadWriteOncePod access mode and is already in use`)

// readWriteOncePodHolder names the pod that uses a ReadWriteOncePod volume.
func readWriteOncePodHolder(pod *facts.Pod) (explanation, bool) {
	e := explanation{reason: "ReadWriteOncePodConflict", shortFix: "stop the other pod", headline: "another pod uses its volume, which only one at a time may",
		remedy: check.Remedy{Summary: "Stop the other pod, or recreate the PVC as ReadWriteOnce (shared on one node) or ReadWriteMany."}}
	other := otherPodUsingClaim(pod, func(*corev1.Pod) bool { return true })
	if other == nil {
		return e, true
	}
	e.headline = check.Headline(fmt.Sprintf("pod %s uses its volume, which only one at a time may", other.Name))
	e.because = []report.Evidence{{Source: "api:pods/" + other.Namespace + "/" + other.Name, Field: "spec.volumes", Value: joinDistinct(podfit.ClaimNames(other), 3), Means: "the same claim"}}
	e.figures = []report.Figure{{Name: "used by", Label: screen.Detail, Prefix: "used by: ", Text: fmt.Sprintf("%s on %s", other.Name, other.Spec.NodeName)}}
	if remedy, ok := recreateStrategyFix(pod, other); ok {
		e.remedy = remedy
	}
	return e, true
}

// recreateStrategyFix switches a Deployment to Recreate if its old pod holds the volume.
func recreateStrategyFix(pod *facts.Pod, holder *corev1.Pod) (r check.Remedy, ok bool) {
	ref, owned := workload.Of(&pod.Object.ObjectMeta)
	other, _ := workload.Of(&holder.ObjectMeta)
	const hash = appsv1.DefaultDeploymentUniqueLabelKey
	sameDeployment := owned && ref.Kind.Kind == workload.Deployment.Kind && ref.String() == other.String()
	if !sameDeployment || pod.Object.Labels[hash] == holder.Labels[hash] {
		return r, false
	}
	r.Summary = "Let its Deployment end the old pod before it starts the new one: only one at a time can have the volume."
	r.Steps = change.MergePatch(facts.ObjectRefOf(ref), change.Field(map[string]any{"type": "Recreate", "rollingUpdate": nil}, "spec", "strategy"))
	if tool := pod.Manager().Tool; tool != "" {
		r.Summary = fmt.Sprintf("Set strategy.type: Recreate in the Deployment's source for %s. Only one pod can have the volume, so the old one must stop first.", tool)
		r.Steps = r.Steps.Manual()
	}
	return r, true
}

// isUnreachable reports whether the node's kubelet has stopped posting its status.
func isUnreachable(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
	})
}
