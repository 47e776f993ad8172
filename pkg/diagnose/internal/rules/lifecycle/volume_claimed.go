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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The kubelet's errors about an unusable PVC, for a pod that bypassed the scheduler or whose PVC changed later.
var (
	noClaim     = lazyregexp.New(`persistentvolumeclaims? "([^"]{1,253})" not found`)
	claimFree   = lazyregexp.New(`PVC (?:is not bound|has empty pvc\.Spec\.VolumeName)|is not bound yet`)
	notItsOwner = lazyregexp.New(`PVC \S*?([^/\s]{1,253}) was not created for pod`)
)

// unusableClaim explains a PVC that is missing, unbound, owned by another pod or in use.
func unusableClaim(pod *facts.Pod, message string) (detail, bool) {
	namespace := pod.Object.Namespace
	if readWriteOncePodError().MatchString(message) {
		return readWriteOncePodHolder(pod)
	}
	if m := noClaim().FindStringSubmatch(message); m != nil {
		d, ok := deletedStatefulSetClaim(pod)
		if !ok {
			d.remedy = check.Remedy{Action: report.ActionFix, Summary: "Create it, or correct its name in the pod template. These are there:", Steps: listClaims(pod)}
		}
		d.headline = check.Headline("there is no PersistentVolumeClaim " + m[1])
		return d.identified(pvcNotFound, m[1], "create the PVC"), true
	}
	if claimFree().MatchString(message) {
		d, ok := unboundClaim(pod)
		if !ok {
			d.remedy = check.Remedy{Summary: "Check why no volume was provisioned for the PVC. Its StorageClass may be missing, or the provisioner may be down.", Steps: describeClaims(pod)}
		}
		return orUnbound(d), true
	}
	if m := notItsOwner().FindStringSubmatch(message); m != nil {
		return detail{reason: "EphemeralPVCConflict", shortFix: "rename the volume", headline: check.Headline(fmt.Sprintf("the claim %s of its volume belongs to something else", m[1])),
			remedy: check.Remedy{Summary: "Rename that PVC or the pod's volume. The PVC of an ephemeral volume is created automatically, with the name POD-VOLUME.",
				Steps: change.InspectNamed(namespace, "get", []string{"persistentvolumeclaim", m[1]}, "-o", "yaml")}}, true
	}
	return detail{}, false
}

// orUnbound completes a detail that says no more than that the PVC is not bound.
func orUnbound(d detail) detail {
	d.reason = cmp.Or(d.reason, unboundPVC)
	d.shortFix = cmp.Or(d.shortFix, "bind the PVC")
	d.headline = cmp.Or(d.headline, "the pod's PVC is not bound")
	return d
}

var volumeAffinityError = lazyregexp.New(`no matching NodeSelectorTerms|NodeAffinity check failed`)

// volumeAffinityConflict explains a pod that bypassed the scheduler, on a node outside its volume's node affinity.
func volumeAffinityConflict(pod *facts.Pod, message string) (detail, bool) {
	of := namedVolume(pod, message)
	if !volumeAffinityError().MatchString(message) || of.stored == nil || pod.Node.Object == nil {
		return detail{}, false
	}
	key, values := placeOf(of.stored)
	if len(values) == 0 {
		return detail{}, false
	}
	d := detail{reason: "VolumeNodeAffinityConflict", shortFix: "reschedule the pod", because: []report.Evidence{{Source: "api:persistentvolumes/" + of.stored.Name, Field: "spec.nodeAffinity", Value: key + "=" + check.Join(values), Means: "where the volume is"}},
		remedy: check.Remedy{Summary: "Delete the pod, so that the scheduler puts it where the volume is. If nodeName or a DaemonSet pins it to this node, remove nodeName or use a volume that all nodes can reach."}}
	at := placeLabel(pod.Node.Object, key)
	switch {
	case key == corev1.LabelHostname:
		d.headline = fmt.Sprintf("its volume is on node %s, not on this one", check.Join(values[:min(len(values), 3)]))
	case at == "":
		d.headline = fmt.Sprintf("its volume is in %s, and the node has no label %s", check.Join(values[:min(len(values), 3)]), key)
		d.remedy = check.Remedy{Summary: "The node has lost that label, or never got it from the cloud's controller: give it the zone in which its machine is.", Steps: change.Inspect("", "get", "nodes", "-L", key)}
	default:
		d.headline = fmt.Sprintf("its volume is in %s, and the node in %s", check.Join(values[:min(len(values), 3)]), at)
	}
	d.headline = check.Headline(d.headline)
	return d, true
}

// fsGroupInProgress is the reason of the event that the kubelet emits while it applies fsGroup to a volume.
const fsGroupInProgress = "VolumePermissionChangeInProgress"

// applyingFSGroup explains a volume with so many files that applying fsGroup exceeds the mount timeout.
func applyingFSGroup(pod *facts.Pod, _ string) (detail, bool) {
	events := pod.PodEvents(fsGroupInProgress)
	if len(events) == 0 || pod.At.Sub(facts.LastSeen(events[len(events)-1])) > passing.Rollout {
		return detail{}, false
	}
	return detail{reason: fsGroupInProgress, shortFix: "set fsGroupChangePolicy", headline: "the kubelet still changes the owner of all files on its volume",
		because: []report.Evidence{facts.EventEvidence(events[len(events)-1], "it gives them to the pod's fsGroup")},
		remedy:  check.Remedy{Action: report.ActionWait, Summary: "The pod starts when the ownership change has finished. To skip it next time, set securityContext.fsGroupChangePolicy: OnRootMismatch in the pod template."}}, true
}

// inspectStorage gives advice by storage type, for a mount that times out without a cause.
func inspectStorage(pod *facts.Pod, of volumeRef) check.Remedy {
	if r, ok := slowFSGroup(pod, of); ok {
		return r
	}
	switch driver := of.driver(); {
	case of.stored != nil && of.stored.Spec.NFS != nil:
		return inspectNFS(of.stored.Spec.NFS)
	case of.stored != nil && of.stored.Spec.CSI != nil && of.stored.Spec.CSI.VolumeAttributes["server"] != "": // of csi-driver-nfs
		at := of.stored.Spec.CSI.VolumeAttributes
		return inspectNFS(&corev1.NFSVolumeSource{Server: at["server"], Path: cmp.Or(at["share"], "its share")})
	case driver != "":
		r := nodefix.ListPodsFix(pod.Node)
		r.Summary = fmt.Sprintf("Check whether the pod of the storage driver %s runs on the node, and what it logs.", driver)
		return r
	case of.claim != nil && of.claim.Status.Phase == corev1.ClaimBound:
		return check.Remedy{Summary: "The PVC is bound. Check the kubelet's log for why the volume is not mounted.", Steps: nodefix.ReadKubeletLog(pod.Node)}
	}
	return check.Remedy{Summary: "Check whether its PVCs are bound, and the storage driver's events for them.", Steps: describeClaims(pod)}
}

func inspectNFS(v *corev1.NFSVolumeSource) check.Remedy {
	return check.Remedy{Action: report.ActionNext, Summary: fmt.Sprintf("Check whether the node reaches the NFS server %s (port 2049), and whether it exports %s to the node.", v.Server, v.Path)}
}

// slowFSGroup suggests fsGroupChangePolicy if an attached volume times out and the kubelet applies fsGroup to every file.
func slowFSGroup(pod *facts.Pod, of volumeRef) (check.Remedy, bool) {
	s := pod.Object.Spec.SecurityContext
	hasFSGroup := s != nil && s.FSGroup != nil
	always := hasFSGroup && (s.FSGroupChangePolicy == nil || *s.FSGroupChangePolicy == corev1.FSGroupChangeAlways)
	bound := of.claim != nil && of.claim.Status.Phase == corev1.ClaimBound
	if !always || !bound || len(pod.PodEvents("SuccessfulAttachVolume")) == 0 {
		return check.Remedy{}, false
	}
	return check.Remedy{Summary: "If the volume has many files, applying fsGroup is slow: set securityContext.fsGroupChangePolicy: OnRootMismatch. Otherwise check the kubelet's log.", Steps: nodefix.ReadKubeletLog(pod.Node)}, true
}

// mountedSince reports whether a failure is resolved: a later event no longer lists its volume as unmounted.
func mountedSince(pod *facts.Pod, failure, later corev1.Event) bool {
	m := volumeSpecName().FindStringSubmatch(failure.Message)
	if m == nil {
		m = volumeName().FindStringSubmatch(failure.Message)
	}
	_, list, waits := strings.Cut(later.Message, "mounted volumes=[")
	list, _, whole := strings.Cut(list, "]")
	listsUnmounted := waits && whole
	if m == nil || !listsUnmounted || !facts.LastSeen(later).After(facts.LastSeen(failure)) {
		return false
	}
	of := namedVolume(pod, failure.Message).volume
	identified := of != nil && (of.Name == m[1] || claimOf(pod.Object, of) != "")
	return identified && !slices.Contains(strings.Fields(list), of.Name)
}

// volumeCauseWithoutEvents finds a PVC that is missing, unbound or in use elsewhere from the objects, after the events have expired.
func volumeCauseWithoutEvents(pod *facts.Pod) (d detail, ok bool) {
	claims, err := pod.Snap.PersistentVolumeClaims()
	if err != nil {
		return d, false
	}
	for _, name := range unboundOf(pod) {
		if slices.ContainsFunc(claims, func(p corev1.PersistentVolumeClaim) bool {
			return p.Namespace == pod.Object.Namespace && p.Name == name
		}) {
			d, ok = unboundClaim(pod)
			return orUnbound(d), ok
		}
	}
	holder := holderOfVolume(pod)
	if holder == nil {
		return d, false
	}
	held := claimNames(holder)
	volumes, _ := pod.Snap.PersistentVolumes()
	for i := range claims {
		claim := &claims[i]
		if claim.Namespace != pod.Object.Namespace || !slices.Contains(held, claim.Name) || !slices.Contains(claimNames(pod.Object), claim.Name) {
			continue
		}
		k := slices.IndexFunc(volumes, func(v corev1.PersistentVolume) bool { return v.Name == claim.Spec.VolumeName })
		if k >= 0 && len(volumes[k].Spec.AccessModes) > 0 && !slices.ContainsFunc(volumes[k].Spec.AccessModes, func(m corev1.PersistentVolumeAccessMode) bool {
			return m == corev1.ReadWriteMany || m == corev1.ReadOnlyMany
		}) {
			d = volumeInUse(heldBy(pod, holder))
			d.because = []report.Evidence{{Source: "api:persistentvolumes/" + volumes[k].Name, Field: "spec.accessModes", Value: string(volumes[k].Spec.AccessModes[0]), Means: "one node at a time can have it"}}
			return d, true
		}
	}
	return d, false
}
