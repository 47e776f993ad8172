package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// After these times a step of a deletion is late. Kubernetes detaches the volumes
// of a dead kubelet after 6 min; an instance of bare metal needs some 20 min.
const (
	lateEviction = 15 * time.Minute
	lateDetach   = 10 * time.Minute
	lateInstance = 30 * time.Minute
)

// terminationFinalizer is Karpenter's finalizer on nodes and NodeClaims.
const terminationFinalizer = "karpenter.sh/termination"

// deletionLate reports a deletion that makes no progress although no pod blocks it.
func (n *nodeCase) deletionLate(d disruption.Drain) []check.Finding {
	var f *check.Finding
	switch d.Stage {
	case disruption.DrainPods:
		f = n.podsNotEvictedFinding(d)
	case disruption.DrainVolumes:
		f = n.volumesNotDetachedFinding(d)
	case disruption.DrainInstance:
		f = n.instanceNotTerminatedFinding()
	}
	// A stopped Karpenter, or a finding about finalizers, replaces the finding about the stage.
	if n.KarpenterStopped() && n.At.Sub(d.Started) > lateEviction {
		f = n.karpenterNotRunning(d)
	}
	if n.State.Node != nil && n.At.Sub(d.Started) > lateEviction {
		if gone, ok := n.FinalizerFinding(terminationFinalizer); ok {
			f = &gone
		}
	}
	if f == nil {
		return nil
	}
	e := n.claimField("metadata.deletionTimestamp", check.UTC(d.Started), "the deletion began")
	e.At = *n.State.NodeClaim.DeletionTimestamp
	f.Because = append(f.Because, e)
	return []check.Finding{*f}
}

// karpenterNotRunning reports a deletion that cannot finish, because only Karpenter removes its finalizers.
func (n *nodeCase) karpenterNotRunning(d disruption.Drain) *check.Finding {
	claim := n.State.NodeClaim
	elapsed := check.FormatDuration(n.At.Sub(d.Started))
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s was deleted %s ago, but Karpenter is not running to drain it and terminate its instance.", n.Title(), elapsed),
		n.claimField("metadata.finalizers", check.Truncate(strings.Join(claim.Finalizers, ", "), 200), "Karpenter removes the finalizer once the instance is terminated"))
	f.Headline = "deleted " + elapsed + " ago, but Karpenter is not running to terminate the node"
	f.Reason = "KarpenterNotRunning"
	f.ShortFix = "start Karpenter"
	f.Remedies = []check.Remedy{{Summary: "Start Karpenter to finish the deletion."}, {Harm: report.HarmRemovesProtection,
		Summary:  "If it is uninstalled, remove its finalizers from the NodeClaim and the Node, and terminate the instance yourself.",
		Steps:    change.RemoveFinalizers(change.NodeClaim(claim.Name)),
		Cautions: report.Warn(report.CautionSideEffect, "The instance keeps running, and is billed, until you terminate it at the cloud provider.")}}
	return &f
}

// podsNotEvictedFinding reports pods that are still there although no PodDisruptionBudget or annotation protects them. A working Karpenter
// evicts such pods within seconds.
func (n *nodeCase) podsNotEvictedFinding(d disruption.Drain) *check.Finding {
	graceElapsed := !d.Ends.IsZero() && !d.Ends.After(n.At)
	if n.PDBsErr != nil || n.At.Sub(d.Started) < lateEviction || graceElapsed {
		return nil
	}
	var names []string
	var deletions change.Steps
	var because []report.Evidence
	for _, w := range d.Waiting {
		if !w.Turn { // the drain has not reached this pod yet
			continue
		}
		// A pod that is protected, terminating or new is enough to explain the delay.
		if len(w.Holds) > 0 || w.Terminating || len(n.Karpenter.PDBs.Matching(w.Pod)) > 0 || n.At.Sub(w.Pod.CreationTimestamp.Time) < lateEviction {
			return nil
		}
		names = append(names, scaledown.PodName(w.Pod))
		deletions = deletions.Then(change.Delete(change.Pod(w.Pod.Namespace, w.Pod.Name)))
		because = append(because, scaledown.PodFieldEvidence(w.Pod, "metadata.deletionTimestamp", "(absent)", "the pod was not evicted"))
	}
	if len(names) == 0 {
		return nil
	}
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s has been draining %s, but its pods are not evicted although no PodDisruptionBudget or annotation protects them: %s.", n.Title(), n.Since(metav1.NewTime(d.Started)), check.JoinFirstFew(names)),
		because[:min(len(because), scaledown.MaxQuotedPods)]...)
	if event, ok := n.LastEvent(func(e corev1.Event) bool { return e.Reason == "FailedDraining" }); ok {
		f.Because = append(f.Because, n.EventEvidence(event, "the event counts the pods but does not name their blockers"))
	}
	f.Headline = "draining for " + check.FormatDuration(n.At.Sub(d.Started)) + ", but Karpenter has not evicted " + scaledown.PodsClause(names, "", "")
	f.Reason = "PodsNotEvicted"
	f.ShortFix = "restart Karpenter"
	f.Headline = strings.TrimSpace(f.Headline)
	f.Remedies = []check.Remedy{{
		Summary:  "Delete the pods yourself. If this recurs, restart Karpenter to reset its eviction queue.",
		Steps:    deletions,
		Cautions: report.Warn(report.CautionDataLoss, "Deletion bypasses the eviction API. A pod without a controller is not recreated."),
		Effect:   "the drain no longer waits for these pods",
	}}
	return &f
}

// volumeAttachmentsPattern captures the names in Karpenter's event, which has at most five.
var volumeAttachmentsPattern = lazyregexp.New(`^Awaiting deletion of bound volumeattachments \(([^)]*)\)`)

// volumesNotDetachedFinding reports a drained node that still has VolumeAttachments (Karpenter 1.6 to 1.15,
// pkg/controllers/node/termination/controller.go).
func (n *nodeCase) volumesNotDetachedFinding(d disruption.Drain) *check.Finding {
	claim := n.State.NodeClaim
	condition := claim.Condition(karpenter.ConditionVolumesDetached)
	if condition == nil {
		return n.drainedNotDeleted(d)
	}
	if condition.Status == metav1.ConditionTrue || condition.Reason != "AwaitingVolumeDetachment" || n.At.Sub(condition.LastTransitionTime.Time) < lateDetach {
		return nil
	}
	waited := check.FormatDuration(n.At.Sub(condition.LastTransitionTime.Time))
	evidence := n.claimField("status.conditions["+karpenter.ConditionVolumesDetached+"]", string(condition.Status)+" "+condition.Reason, "Karpenter keeps the instance until its VolumeAttachments are deleted")
	evidence.At = condition.LastTransitionTime
	because := []report.Evidence{evidence}
	attachments := "VolumeAttachments"
	steps := change.Inspect("", "get", "volumeattachments")
	hasName := false
	event, hasEvent := n.LastEvent(func(e corev1.Event) bool { return volumeAttachmentsPattern().MatchString(e.Message) })
	if hasEvent {
		because = append(because, n.EventEvidence(event, "the remaining VolumeAttachments"))
		if names := strings.Split(volumeAttachmentsPattern().FindStringSubmatch(event.Message)[1], ", "); names[0] != "" {
			names[0] = check.Truncate(names[0], 100)
			attachments = "VolumeAttachment " + names[0]
			steps = change.InspectNamed("", "describe", []string{"volumeattachments", names[0]})
			hasName = true
			if len(names) > 1 {
				attachments += " and others"
			}
		}
	}
	ends, _ := n.endless()
	if !d.Ends.IsZero() {
		ends = "termination continues without them at " + check.UTC(d.Ends) + ", when terminationGracePeriod elapses"
		because = append(because, n.terminationEvidence())
	}
	f := check.NewFinding(report.DrainStuck, report.Proven, n.Subject(),
		fmt.Sprintf("%s is being deleted and drained, and Karpenter has been waiting %s for its volumes to be detached: %s is still there; %s.", n.Title(), n.Since(condition.LastTransitionTime), attachments, ends), because...)
	f.Headline = "drained, but " + attachments + " has blocked termination for " + waited
	f.Reason = "AwaitingVolumeDetachment"
	f.ShortFix = "detach the volume"
	if !hasName {
		f.Headline = "drained, but " + attachments + " have blocked termination for " + waited
	}
	f.Remedies = []check.Remedy{{
		Summary:  "Check the CSI controller, which detaches the volume. If the volume no longer exists, delete the VolumeAttachment.",
		Steps:    steps,
		Cautions: report.Warn(report.CautionDataLoss, "Deleting the VolumeAttachment of a mounted volume can corrupt its data."),
	}}
	return &f
}

// drainedNotDeleted reports a drained node that still exists. Before Karpenter 1.6, no condition shows what the deletion waits for, so
// this checks the node's status for attached volumes.
func (n *nodeCase) drainedNotDeleted(d disruption.Drain) *check.Finding {
	since := Later(d.Started, n.State.NodeClaim.Status.LastPodEventTime.Time)
	if n.PodsErr != nil || n.State.Node == nil || n.At.Sub(since) < lateInstance {
		return nil
	}
	elapsed := check.FormatDuration(n.At.Sub(since))
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s is being deleted and has had no pods to evict %s, but still exists: a volume may be attached, or its instance may be failing to terminate.", n.Title(), n.Since(metav1.NewTime(since))))
	f.Headline = "drained for " + elapsed + ", but the node still exists"
	f.Reason = "DrainedNotDeleted"
	f.Remedies = []check.Remedy{{Summary: "Check for remaining VolumeAttachments, and check " + scaledown.AutoscalerLogName(n.Cluster.Cluster, support.Karpenter) + " for failed calls to terminate the instance.", Steps: change.Inspect("", "get", "volumeattachments")}}
	if volumes := n.State.Node.Status.VolumesAttached; len(volumes) > 0 {
		name := string(volumes[0].Name)
		// The name has a form such as kubernetes.io/csi/DRIVER^HANDLE. Keep its last part.
		name = check.Truncate(name[strings.LastIndexAny(name, "^/")+1:], 80)
		f.Because = append(f.Because, n.Field("status.volumesAttached", check.Truncate(string(volumes[0].Name), 200), "the volume is still attached; Karpenter keeps the instance until it is detached"))
		f.Summary = fmt.Sprintf("%s is being deleted and has had no pods to evict %s, but Karpenter is waiting for volume %s to detach.", n.Title(), n.Since(metav1.NewTime(since)), name)
		f.Headline = "drained, but volume " + name + " is still attached after " + elapsed
		f.Reason = "AwaitingVolumeDetachment"
		f.ShortFix = "detach the volume"
		f.Remedies[0].Summary = "Check the CSI controller, which detaches the volume. If the volume no longer exists, delete its VolumeAttachment."
		f.Remedies[0].Warn(report.CautionDataLoss, "Deleting the VolumeAttachment of a mounted volume can corrupt its data.")
	}
	return &f
}

// instanceNotTerminatedFinding reports an instance that still exists long after Karpenter asked the provider to terminate it.
func (n *nodeCase) instanceNotTerminatedFinding() *check.Finding {
	claim := n.State.NodeClaim
	i := slices.IndexFunc(claim.Status.Conditions, func(c metav1.Condition) bool {
		return c.Type == karpenter.ConditionInstanceTerminating && c.Status == metav1.ConditionTrue
	})
	if i < 0 || n.At.Sub(claim.Status.Conditions[i].LastTransitionTime.Time) < lateInstance {
		return nil
	}
	requestedAt := claim.Status.Conditions[i].LastTransitionTime
	evidence := n.claimField("status.conditions["+karpenter.ConditionInstanceTerminating+"]", "True", "Karpenter has asked the provider to terminate the instance, and waits until it is gone")
	evidence.At = requestedAt
	f := check.NewFinding(report.DrainStuck, report.Proven, n.Subject(),
		fmt.Sprintf("%s is drained, and its instance %s has been terminating %s; Karpenter keeps the node until the cloud provider confirms termination.", n.Title(), check.Truncate(claim.Status.ProviderID, 100), n.Since(requestedAt)), evidence)
	f.Headline = "drained, but the instance has been terminating for " + check.FormatDuration(n.At.Sub(requestedAt.Time))
	f.Reason = "InstanceTerminating"
	f.ShortFix = "check the instance"
	f.Remedies = []check.Remedy{{
		Action: report.ActionNext, Summary: "Check the instance at the cloud provider, and " + scaledown.AutoscalerLogName(n.Cluster.Cluster, support.Karpenter) + " for denied calls. Look for a missing permission or termination protection.",
		Steps: change.Get(change.NodeClaim(claim.Name)),
	}}
	return &f
}
