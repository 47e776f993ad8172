package termination

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func init() { podRule(podNotGone, report.PodNotGone) }

// podNotGone reports a pod that still exists after its deletionTimestamp, which is the end of its grace period.
func podNotGone(podFacts *facts.Pod) []check.Finding {
	deadline := podFacts.Object.DeletionTimestamp
	if deadline == nil || podFacts.At.Sub(deadline.Time) < passing.PodCleanup {
		return nil
	}
	if unreachableCondition(podFacts) != nil && exits.IsDisrupted(podFacts) { // PodDisrupted reports the unreachable node
		return nil
	}
	overdue := check.Duration(podFacts.At.Sub(deadline.Time))
	f := check.NewFinding(report.PodNotGone, report.Proven, podFacts.Subject(""), "", podFacts.PodField("metadata.deletionTimestamp", check.UTC(deadline.Time), "the deletion deadline"))
	f.Figures = []report.Figure{{Name: "overdue", Label: screen.When, Text: fmt.Sprintf("deletion was due at %s, %s ago", podFacts.Clocks([]time.Time{deadline.Time}), overdue)}}
	nodeName := check.Truncate(podFacts.Object.Spec.NodeName, 40)
	pod := change.Pod(podFacts.Object.Namespace, podFacts.Object.Name)
	forceDelete := check.Remedy{Steps: change.Delete(pod).Flags("--force", "--grace-period=0"), Cautions: report.Warn(report.CautionDataLoss, "If the machine is still running, the old containers keep running alongside the replacement pod.")}
	switch {
	case nodeGone(podFacts):
		f.Reason = "NodeDeleted"
		f.Headline = fmt.Sprintf("node %s no longer exists, so no kubelet can confirm the deletion", nodeName)
		forceDelete.Summary = "Force-delete the pod. No kubelet is left to confirm that it has stopped."
		f.Remedies = []check.Remedy{forceDelete}
	case unreachableCondition(podFacts) != nil:
		f.Reason = "NodeUnreachable"
		f.Headline = fmt.Sprintf("node %s is unreachable", nodeName)
		f.Because = append(f.Because, podFacts.APIEvidence("status.conditions[Ready]", string(corev1.ConditionUnknown), unreachableCondition(podFacts).Message))
		describeStuckOnUnreachableNode(podFacts, &f, forceDelete)
	case len(podFacts.Object.Finalizers) > 0 && !anyRunning(podFacts):
		describeBlockingFinalizer(podFacts, &f, pod)
	case sinceNodeRecovered(podFacts) > 0 && sinceNodeRecovered(podFacts) < recoveryTime:
		f.Reason = "NodeRecovering"
		f.ShortFix = "wait"
		f.Cap(report.Likely)
		f.Headline = fmt.Sprintf("the node recovered %s ago and has not terminated the pod yet", check.Duration(sinceNodeRecovered(podFacts)))
		f.Remedies = []check.Remedy{{Summary: "Wait a few minutes while the kubelet cleans up pods deleted during the outage. If the pod remains, check the kubelet log.", Steps: nodefix.ReadKubeletLog(podFacts.Node)}}
	default:
		f.Reason = "KubeletPending"
		explainKubeletDelay(podFacts, &f)
	}
	f.Summary = fmt.Sprintf("The pod's deletion was due at %s, but the pod still exists: %s.", check.UTC(deadline.Time), f.Headline)
	return []check.Finding{f}
}

// describeBlockingFinalizer sets the reason, headline and fix of f for a pod that only its finalizers keep. ref names that pod.
func describeBlockingFinalizer(pod *facts.Pod, f *check.Finding, ref change.Object) {
	f.Headline = check.Truncate("blocked by finalizer "+pod.Object.Finalizers[0], check.LongestHeadline)
	f.Because = append(f.Because, pod.PodField("metadata.finalizers", strings.Join(pod.Object.Finalizers, ", "), "the API server keeps the pod until these are removed"))
	advice := "Check why the finalizer's controller does not remove it."
	if owner := facts.FinalizerOwner(pod.Object.Finalizers[0]); owner != "" {
		advice = fmt.Sprintf("Check the status and logs of %s, which owns the finalizer.", owner)
	}
	f.Remedies = []check.Remedy{{Decision: advice, Summary: "If that controller is permanently gone, remove the finalizer.", Steps: change.RemoveFinalizers(ref),
		Harm: report.HarmRemovesProtection, Cautions: report.Warn(report.CautionSideEffect, "This skips the cleanup that the finalizers protect.")}}
	f.Reason = "Finalizer"
	f.Key = pod.Object.Finalizers[0]
	f.ShortFix = "check the finalizer"
}

// recoveryTime is how long a recovered kubelet may take to clean up the pods that were deleted during its outage.
const recoveryTime = 5 * time.Minute

// sinceNodeRecovered returns how long ago the node became Ready, or 0 if that was before the pod's deletion.
func sinceNodeRecovered(pod *facts.Pod) time.Duration {
	if pod.Node.Object == nil || pod.Object.DeletionTimestamp == nil {
		return 0
	}
	for _, cond := range pod.Node.Object.Status.Conditions {
		if cond.Type == corev1.NodeReady && cond.Status == corev1.ConditionTrue && cond.LastTransitionTime.After(pod.Object.DeletionTimestamp.Time) {
			return pod.At.Sub(cond.LastTransitionTime.Time)
		}
	}
	return 0
}

// outOfServiceMinor is the first minor version in which the out-of-service taint is enabled by default.
const outOfServiceMinor = 26

// describeStuckOnUnreachableNode adds whether and when a terminating pod on an unreachable node is replaced, and the fix.
func describeStuckOnUnreachableNode(pod *facts.Pod, f *check.Finding, forceDelete check.Remedy) {
	forceDelete.Harm = report.HarmRemovesProtection
	forceDelete.Decision = "Restore the node, and the deletion completes."
	forceDelete.Summary = "If the machine is permanently off, force-delete the pod."
	owner := metav1.GetControllerOfNoCopy(pod.Object)
	if other := replacementPod(pod, owner); other != nil {
		f.Figures = append(f.Figures, report.FigureNote.Row(check.Truncate(fmt.Sprintf("replaced by %s on %s", other.Name, other.Spec.NodeName), 150)))
		forceDelete.Decision = "Check the node. The deletion completes when it recovers or is deleted."
	} else if owner != nil && owner.Kind == "StatefulSet" {
		f.Figures = append(f.Figures, report.Figure{Name: "next", Label: screen.Detail, Prefix: "next: ", Text: "the StatefulSet creates no replacement until this pod is deleted"})
		kubelet, err := version.ParseGeneric(pod.Node.Object.Status.NodeInfo.KubeletVersion)
		if err == nil && kubelet.Minor() >= outOfServiceMinor {
			forceDelete.Summary = "If the machine is permanently off, taint the node out-of-service to release its pods and volumes."
			forceDelete.Steps = change.Taint(pod.Node.Object, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
			forceDelete.Steps = forceDelete.Steps.Making(change.Deletes, forceDelete.Steps.Edits()...)
		}
	}
	f.Remedies = []check.Remedy{forceDelete}
}

// replacementPod returns a running pod of the same controller that was created after this one was deleted.
func replacementPod(pod *facts.Pod, owner *metav1.OwnerReference) *corev1.Pod {
	if owner == nil {
		return nil
	}
	deleted := pod.Object.DeletionTimestamp.Add(-time.Duration(ptr.Deref(pod.Object.DeletionGracePeriodSeconds, 0)) * time.Second)
	pods, _ := pod.Snap.Pods()
	for i := range pods {
		p := &pods[i]
		controller := metav1.GetControllerOfNoCopy(p)
		sibling := controller != nil && controller.UID == owner.UID && p.UID != pod.Object.UID
		running := p.DeletionTimestamp == nil && p.Status.Phase == corev1.PodRunning
		if sibling && running && !p.CreationTimestamp.Time.Before(deleted) {
			return p
		}
	}
	return nil
}

var teardownErrors = signatures.Load("pod-teardown")

// explainKubeletDelay adds to f why a reachable kubelet has not terminated the pod, based on the pod's events or the kubelet log.
func explainKubeletDelay(pod *facts.Pod, f *check.Finding) {
	message := citeTeardownError(pod, f)
	if message != "" {
		f.Headline = check.Truncate(facts.InnermostError(message), check.LongestHeadline)
		f.Figures = append([]report.Figure{report.FigureMessage.Row(check.Clip(facts.InnermostError(message)))}, f.Figures...)
		f.Remedies = []check.Remedy{{Summary: "Fix the error that the kubelet reports on the node. The kubelet retries automatically.", Steps: nodefix.ReadKubeletLog(pod.Node)}}
		if cause, known := diagnosis.Recognize(pod.Node, message, teardownErrors, diagnosis.NetworkErrors, diagnosis.RuntimeErrors); known {
			cause.ApplyTo(f)
		}
		return
	}
	f.Cap(report.Likely)
	f.Headline = "the kubelet has not terminated the pod yet"
	if !anyRunning(pod) {
		f.Headline = "the containers have exited, but the kubelet has not finished cleanup"
	}
	f.Remedies = []check.Remedy{{Summary: "Check the kubelet log for a stuck container, network teardown or volume unmount.", Steps: nodefix.ReadKubeletLog(pod.Node)},
		check.Instead("If the log never mentions the pod, restart the kubelet.").With(nodefix.RestartKubelet(pod.Node))}
}

// citeTeardownError returns the kubelet's latest error in stopping the pod, from the events or else the kubelet log, and adds it to the
// evidence of f. It returns "" if there is none.
func citeTeardownError(pod *facts.Pod, f *check.Finding) string {
	message := ""
	events := slices.DeleteFunc(pod.PodEvents("FailedKillPod", "FailedSync"), func(e corev1.Event) bool { // kubelets up to 1.7 use FailedSync
		return e.Reason == "FailedSync" && !exits.Stops.Is(e.Message, "FailedKillPod")
	})
	if len(events) > 0 {
		last := events[len(events)-1]
		message = last.Message
		f.Because = append(f.Because, facts.EventEvidence(last, "the kubelet failed to stop the pod"))
	} else if line := lastErrorOfPod(pod); line != "" {
		message = line
		f.Because = append(f.Because, facts.KubeletLogEvidence(line, "the latest error for the pod"))
	}
	return message
}

// failureLine matches a kubelet log line that reports a failure.
var failureLine = lazyregexp.New(`(?i)\bfailed\b|\berror\b`)

// unmountLine matches a line about unmounting a volume. Such a line often names no pod.
var unmountLine = lazyregexp.New(`(?i)unmount|teardown|GetDeviceMountRefs`)

// quotedVolumeNames returns the names of the PersistentVolumes that the pod's claims are bound to, as the kubelet log quotes them: each
// once in plain quotes and once in escaped quotes.
func quotedVolumeNames(pod *facts.Pod) []string {
	var out []string
	claims, _ := pod.Snap.PersistentVolumeClaims()
	for _, v := range pod.Object.Spec.Volumes {
		for i := range claims {
			p := &claims[i]
			mounted := v.PersistentVolumeClaim != nil && p.Name == v.PersistentVolumeClaim.ClaimName && p.Namespace == pod.Object.Namespace
			if mounted && p.Spec.VolumeName != "" {
				out = append(out, `"`+p.Spec.VolumeName+`"`, `\"`+p.Spec.VolumeName+`\"`)
			}
		}
	}
	return out
}

// lastErrorOfPod returns the kubelet's last logged failure for the pod, without the klog header.
func lastErrorOfPod(pod *facts.Pod) string {
	data, err := pod.Files.File("kubelet.log")
	if err != nil || pod.UID == "" {
		return ""
	}
	volumes := quotedVolumeNames(pod)
	last := ""
	for line := range strings.SplitSeq(string(data), "\n") {
		aboutVolume := unmountLine().MatchString(line) && slices.ContainsFunc(volumes, func(name string) bool { return strings.Contains(line, name) })
		if (aboutVolume || strings.Contains(line, pod.UID)) && failureLine().MatchString(line) {
			last = line
		}
	}
	if i := strings.Index(last, "] "); i >= 0 {
		last = last[i+2:]
	}
	return strings.TrimSpace(last)
}

// nodeGone reports whether the pod's node was deleted: the API server returned NotFound, or the complete list of nodes lacks it.
func nodeGone(pod *facts.Pod) bool {
	if pod.Object.Spec.NodeName == "" || pod.Node.Object != nil {
		return false
	}
	nodes, err := pod.Snap.Nodes()
	if gap, ok := errors.AsType[*snapshot.GapError](cmp.Or(err, pod.Snap.Partial("cluster/nodes.json"))); ok {
		return gap.Reason == snapshot.ReasonNotFound
	}
	return err == nil && len(nodes) > 0
}

// unreachableCondition returns the node's Ready condition if it is Unknown, or nil.
func unreachableCondition(pod *facts.Pod) *corev1.NodeCondition {
	if pod.Node.Object == nil {
		return nil
	}
	all := pod.Node.Object.Status.Conditions
	i := slices.IndexFunc(all, func(cond corev1.NodeCondition) bool {
		return cond.Type == corev1.NodeReady && cond.Status == corev1.ConditionUnknown
	})
	if i < 0 {
		return nil
	}
	return &all[i]
}

func anyRunning(pod *facts.Pod) bool {
	return slices.ContainsFunc(pod.Containers(), facts.Container.Running)
}
