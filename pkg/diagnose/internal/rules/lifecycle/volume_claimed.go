package lifecycle

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// What a kubelet says of a claim that it cannot use, of a pod that came to its node without the scheduler or before it was so.
var (
	noClaim     = lazyregexp.New(`persistentvolumeclaims? "([^"]{1,253})" not found`)
	claimFree   = regexp.MustCompile(`PVC (?:is not bound|has empty pvc\.Spec\.VolumeName)|is not bound yet`)
	notItsOwner = lazyregexp.New(`PVC \S*?([^/\s]{1,253}) was not created for pod`)
)

// claimNotThere says that the pod's claim is gone, has no volume, is another's, or is in use.
func claimNotThere(c *facts.Pod, message string) (detail, bool) {
	namespace := c.Object.Namespace
	if ofOnePod.MatchString(message) {
		return usedByOne(c)
	}
	if m := noClaim().FindStringSubmatch(message); m != nil {
		d, ok := claimOfSet(c)
		if !ok {
			d.remedy = report.Remedy{Summary: "Create it, or correct its name in the pod template. These are there:", Steps: listClaims(c)}
		}
		d.headline = check.Cut("there is no PersistentVolumeClaim "+m[1], check.LongestHeadline)
		return d.identified(pvcNotFound, m[1], "create the PVC"), true
	}
	if claimFree.MatchString(message) {
		d, ok := unboundClaim(c)
		if !ok {
			d.remedy = report.Remedy{Summary: "Check why no volume was provisioned for the PVC. Its StorageClass may be missing, or the provisioner may be down.", Steps: describeClaims(c)}
		}
		return orUnbound(d), true
	}
	if m := notItsOwner().FindStringSubmatch(message); m != nil {
		return detail{reason: "EphemeralPVCConflict", shortFix: "rename the volume", headline: check.Cut(fmt.Sprintf("the claim %s of its volume belongs to something else", m[1]), check.LongestHeadline),
			remedy: report.Remedy{Summary: "Rename that PVC or the pod's volume. The PVC of an ephemeral volume is created automatically, with the name POD-VOLUME.",
				Steps: change.InspectNamed(namespace, "get", []string{"persistentvolumeclaim", m[1]}, "-o", "yaml")}}, true
	}
	return detail{}, false
}

// orUnbound completes a detail that says no more than that the PVC is not bound.
func orUnbound(d detail) detail {
	d.reason, d.shortFix, d.headline = cmp.Or(d.reason, unboundPVC), cmp.Or(d.shortFix, "bind the PVC"), cmp.Or(d.headline, "the pod's PVC is not bound")
	return d
}

var ofPlace = regexp.MustCompile(`no matching NodeSelectorTerms|NodeAffinity check failed`)

// placedOffVolume tells of a pod on a node that does not reach its volume: no scheduler puts it there.
func placedOffVolume(c *facts.Pod, message string) (detail, bool) {
	of := namedVolume(c, message)
	if !ofPlace.MatchString(message) || of.stored == nil || c.Node.Object == nil {
		return detail{}, false
	}
	key, values := placeOf(of.stored)
	if len(values) == 0 {
		return detail{}, false
	}
	d := detail{reason: "VolumeNodeAffinityConflict", shortFix: "reschedule the pod", because: []report.Evidence{{Source: "api:persistentvolumes/" + of.stored.Name, Field: "spec.nodeAffinity", Value: key + "=" + check.Join(values), Means: "where the volume is"}},
		remedy: report.Remedy{Summary: "Delete the pod, so that the scheduler puts it where the volume is. If nodeName or a DaemonSet pins it to this node, remove nodeName or use a volume that all nodes can reach."}}
	at := placeLabel(c.Node.Object, key)
	switch {
	case key == corev1.LabelHostname:
		d.headline = fmt.Sprintf("its volume is on node %s, not on this one", check.Join(values[:min(len(values), 3)]))
	case at == "":
		d.headline = fmt.Sprintf("its volume is in %s, and the node has no label %s", check.Join(values[:min(len(values), 3)]), key)
		d.remedy = report.Remedy{Summary: "The node has lost that label, or never got it from the cloud's controller: give it the zone in which its machine is.", Steps: change.Inspect("", "get", "nodes", "-L", key)}
	default:
		d.headline = fmt.Sprintf("its volume is in %s, and the node in %s", check.Join(values[:min(len(values), 3)]), at)
	}
	d.headline = check.Cut(d.headline, check.LongestHeadline)
	return d, true
}

// changing is the event with which a kubelet says that it still gives the files of a volume to the pod's fsGroup.
const changing = "VolumePermissionChangeInProgress"

// changesOwner tells of a volume with so many files that the change of their owner takes longer than the kubelet waits.
func changesOwner(c *facts.Pod, _ string) (detail, bool) {
	events := c.PodEvents(changing)
	if len(events) == 0 || c.At.Sub(facts.LastSeen(events[len(events)-1])) > usualForWork {
		return detail{}, false
	}
	return detail{reason: changing, shortFix: "set fsGroupChangePolicy", headline: "the kubelet still changes the owner of all files on its volume",
		because: []report.Evidence{facts.EventEvidence(events[len(events)-1], "it gives them to the pod's fsGroup")},
		remedy:  report.Remedy{Summary: "Wait for the ownership change to finish. To skip it next time, set securityContext.fsGroupChangePolicy: OnRootMismatch in the pod template."}}, true
}

// seesStorage is what to do where a claim does not come in time and nothing says why, by what stores it.
func seesStorage(c *facts.Pod, of named) report.Remedy {
	if r, ok := slowOwner(c, of); ok {
		return r
	}
	switch driver := of.driver(); {
	case of.stored != nil && of.stored.Spec.NFS != nil:
		return seesNFS(of.stored.Spec.NFS)
	case of.stored != nil && of.stored.Spec.CSI != nil && of.stored.Spec.CSI.VolumeAttributes["server"] != "": // of csi-driver-nfs
		at := of.stored.Spec.CSI.VolumeAttributes
		return seesNFS(&corev1.NFSVolumeSource{Server: at["server"], Path: cmp.Or(at["share"], "its share")})
	case driver != "":
		r := nodefix.ShowsPods(c.Node)
		r.Summary = fmt.Sprintf("Check whether the pod of the storage driver %s runs on the node, and what it logs.", driver)
		return r
	case of.claim != nil && of.claim.Status.Phase == corev1.ClaimBound:
		return report.Remedy{Summary: "The PVC is bound. Check the kubelet's log for why the volume is not mounted.", Steps: nodefix.ReadKubeletLog(c.Node)}
	}
	return report.Remedy{Summary: "Check whether its PVCs are bound, and the storage driver's events for them.", Steps: describeClaims(c)}
}

func seesNFS(v *corev1.NFSVolumeSource) report.Remedy {
	return report.Remedy{Summary: fmt.Sprintf("Check whether the node reaches the NFS server %s (port 2049), and whether it exports %s to the node.", v.Server, v.Path)}
}

// slowOwner is what to try where a bound claim does not come in time, and the pod's fsGroup has the kubelet change the owner of its files.
func slowOwner(c *facts.Pod, of named) (report.Remedy, bool) {
	s := c.Object.Spec.SecurityContext
	always := s != nil && s.FSGroup != nil && (s.FSGroupChangePolicy == nil || *s.FSGroupChangePolicy == corev1.FSGroupChangeAlways)
	if !always || of.claim == nil || of.claim.Status.Phase != corev1.ClaimBound || len(c.PodEvents("SuccessfulAttachVolume")) == 0 {
		return report.Remedy{}, false
	}
	return report.Remedy{Summary: "If the volume has many files, applying fsGroup is slow: set securityContext.fsGroupChangePolicy: OnRootMismatch. Otherwise check the kubelet's log.", Steps: nodefix.ReadKubeletLog(c.Node)}, true
}

// mountedSince says whether a failure is over, as the volume is not among those that the kubelet still waited for later.
func mountedSince(c *facts.Pod, failure, later corev1.Event) bool {
	m := ofSpec().FindStringSubmatch(failure.Message)
	if m == nil {
		m = ofVolume().FindStringSubmatch(failure.Message)
	}
	_, list, waits := strings.Cut(later.Message, "mounted volumes=[")
	list, _, whole := strings.Cut(list, "]")
	if m == nil || !waits || !whole || !facts.LastSeen(later).After(facts.LastSeen(failure)) {
		return false
	}
	of := namedVolume(c, failure.Message).volume
	return of != nil && (of.Name == m[1] || claimOf(c.Object, of) != "") && !slices.Contains(strings.Fields(list), of.Name)
}

// untoldVolume is what the objects tell of a pod's claims where no event is left: that one is missing, unbound, or in use elsewhere.
func untoldVolume(c *facts.Pod) (d detail, ok bool) {
	claims, err := c.Snap.PersistentVolumeClaims()
	if err != nil {
		return d, false
	}
	for _, name := range unboundOf(c) {
		if slices.ContainsFunc(claims, func(p corev1.PersistentVolumeClaim) bool { return p.Namespace == c.Object.Namespace && p.Name == name }) {
			d, ok = unboundClaim(c)
			return orUnbound(d), ok
		}
	}
	holder := holderOfVolume(c)
	if holder == nil {
		return d, false
	}
	held := claimNames(holder)
	volumes, _ := c.Snap.PersistentVolumes()
	for i := range claims {
		claim := &claims[i]
		if claim.Namespace != c.Object.Namespace || !slices.Contains(held, claim.Name) || !slices.Contains(claimNames(c.Object), claim.Name) {
			continue
		}
		k := slices.IndexFunc(volumes, func(v corev1.PersistentVolume) bool { return v.Name == claim.Spec.VolumeName })
		if k >= 0 && len(volumes[k].Spec.AccessModes) > 0 && !slices.ContainsFunc(volumes[k].Spec.AccessModes, func(m corev1.PersistentVolumeAccessMode) bool {
			return m == corev1.ReadWriteMany || m == corev1.ReadOnlyMany
		}) {
			d = volumeInUse(heldBy(c, holder))
			d.because = []report.Evidence{{Source: "api:persistentvolumes/" + volumes[k].Name, Field: "spec.accessModes", Value: string(volumes[k].Spec.AccessModes[0]), Means: "one node at a time can have it"}}
			return d, true
		}
	}
	return d, false
}
