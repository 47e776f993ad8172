package termination

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func init() { podRule(podNotGone, report.PodNotGone) }

// podNotGone speaks of a pod that was deleted and is there after its grace period: deletionTimestamp is when that ends.
func podNotGone(c *facts.Pod) []report.Finding {
	const takes = time.Minute // for the kubelet to clean up after the last container
	since := c.Object.DeletionTimestamp
	if since == nil || c.At.Sub(since.Time) < takes || silentSince(c) != nil && len(podDisrupted(c)) > 0 { // the silent node is why it was deleted too
		return nil
	}
	late := check.Lasted(c.At.Sub(since.Time))
	f := report.NewFinding(report.PodNotGone, report.Proven, c.Subject(""), "", c.PodField("metadata.deletionTimestamp", check.UTC(since.Time), "the deletion deadline"))
	f.Figures = []report.Figure{{Name: "overdue", Text: fmt.Sprintf("deletion was due at %s, %s ago", c.Clocks([]time.Time{since.Time}), late)}}
	name := check.Cut(c.Object.Spec.NodeName, 40)
	pod := change.Pod(c.Object.Namespace, c.Object.Name)
	force := report.Remedy{Steps: change.Delete(pod).Flags("--force", "--grace-period=0"), Cautions: report.Warn(report.CautionDataLoss, "If the machine is still running, the old containers keep running alongside the replacement pod.")}
	switch {
	case nodeGone(c):
		f.Reason = "NodeDeleted"
		f.Headline = fmt.Sprintf("node %s no longer exists, so no kubelet can confirm the deletion", name)
		force.Summary = "Force-delete the pod. No kubelet is left to confirm that it has stopped."
		f.Remedies = []report.Remedy{force}
	case silentSince(c) != nil:
		f.Reason = "NodeUnreachable"
		f.Headline = fmt.Sprintf("node %s is unreachable", name)
		f.Because = append(f.Because, c.APIEvidence("status.conditions[Ready]", string(corev1.ConditionUnknown), silentSince(c).Message))
		lostWithNode(c, &f, force)
	case len(c.Object.Finalizers) > 0 && !anyRuns(c):
		f.Headline = check.Cut("blocked by finalizer "+c.Object.Finalizers[0], check.LongestHeadline)
		f.Because = append(f.Because, c.PodField("metadata.finalizers", strings.Join(c.Object.Finalizers, ", "), "the API server keeps the pod until these are removed"))
		see := "Check why the finalizer's controller does not remove it. If that controller no longer exists, remove the finalizer:"
		if owner := facts.FinalizerOwner(c.Object.Finalizers[0]); owner != "" {
			see = fmt.Sprintf("Check the status and logs of %s, which owns the finalizer. If it is permanently gone, remove the finalizer:", owner)
		}
		f.Remedies = []report.Remedy{{Summary: see, Steps: change.RemoveFinalizers(pod), Cautions: report.Warn(report.CautionSideEffect, "This skips the cleanup that the finalizers protect.")}}
		f.Reason, f.Key, f.ShortFix = "Finalizer", c.Object.Finalizers[0], "check the finalizer"
	case nodeBack(c) > 0 && nodeBack(c) < returns:
		f.Reason, f.ShortFix = "NodeRecovering", "wait"
		f.Cap(report.Likely)
		f.Headline = fmt.Sprintf("the node recovered %s ago and has not terminated the pod yet", check.Lasted(nodeBack(c)))
		f.Remedies = []report.Remedy{{Summary: "Wait a few minutes while the kubelet cleans up pods deleted during the outage. If the pod remains, check the kubelet log.", Steps: nodefix.ReadKubeletLog(c.Node)}}
	default:
		f.Reason = "KubeletPending"
		kubeletKeeps(c, &f)
	}
	f.Summary = fmt.Sprintf("The pod's deletion was due at %s, but the pod still exists: %s.", check.UTC(since.Time), f.Headline)
	return []report.Finding{f}
}

// returns is how long a kubelet that is back may take for what was deleted while it was away.
const returns = 5 * time.Minute

// nodeBack is how long ago the node became ready again after the pod was deleted; 0 where it was all the time.
func nodeBack(c *facts.Pod) time.Duration {
	if c.Node.Object == nil || c.Object.DeletionTimestamp == nil {
		return 0
	}
	for _, cond := range c.Node.Object.Status.Conditions {
		if cond.Type == corev1.NodeReady && cond.Status == corev1.ConditionTrue && cond.LastTransitionTime.After(c.Object.DeletionTimestamp.Time) {
			return c.At.Sub(cond.LastTransitionTime.Time)
		}
	}
	return 0
}

// outOfService is the first minor version in which the taint of that name lets go of a lost node's pods and volumes by default.
const outOfService = 26

// lostWithNode says what becomes of a deleted pod whose node is silent: who makes another, and when.
func lostWithNode(c *facts.Pod, f *report.Finding, force report.Remedy) {
	force.Summary = "Restore the node, and the deletion completes. If the machine is permanently off, force-delete the pod."
	owner := metav1.GetControllerOfNoCopy(c.Object)
	if other := replacement(c, owner); other != nil {
		f.Figures = append(f.Figures, report.Figure{Name: "note", Text: check.Cut(fmt.Sprintf("replaced by %s on %s", other.Name, other.Spec.NodeName), 150)})
		force.Summary = "Wait: the deletion completes when the node recovers or is deleted. If the machine is permanently off, force-delete the pod."
	} else if owner != nil && owner.Kind == "StatefulSet" {
		f.Figures = append(f.Figures, report.Figure{Name: "next", Text: "the StatefulSet creates no replacement until this pod is deleted"})
		kubelet, err := version.ParseGeneric(c.Node.Object.Status.NodeInfo.KubeletVersion)
		if err == nil && kubelet.Minor() >= outOfService {
			force.Summary = "Restore the node, and the deletion completes. If the machine is permanently off, taint the node out-of-service to release its pods and volumes."
			force.Steps = change.Taint(c.Node.Object, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
			force.Steps = force.Steps.Making(change.Deletes, force.Steps.Edits()...)
		}
	}
	f.Remedies = []report.Remedy{force}
}

// replacement is a pod of the same controller that was made since this one was deleted, and runs.
func replacement(c *facts.Pod, owner *metav1.OwnerReference) *corev1.Pod {
	if owner == nil {
		return nil
	}
	deleted := c.Object.DeletionTimestamp.Add(-time.Duration(ptr.Deref(c.Object.DeletionGracePeriodSeconds, 0)) * time.Second)
	pods, _ := c.Snap.Pods()
	for i := range pods {
		p := &pods[i]
		if by := metav1.GetControllerOfNoCopy(p); by != nil && by.UID == owner.UID && p.UID != c.Object.UID && p.DeletionTimestamp == nil &&
			p.Status.Phase == corev1.PodRunning && !p.CreationTimestamp.Time.Before(deleted) {
			return p
		}
	}
	return nil
}

var teardownErrors = signatures.Load("pod-teardown")

// kubeletKeeps says what a kubelet that runs says of the pod that it does not get rid of.
func kubeletKeeps(c *facts.Pod, f *report.Finding) {
	words := ""
	events := slices.DeleteFunc(c.PodEvents("FailedKillPod", "FailedSync"), func(e corev1.Event) bool { // the second up to 1.7
		return e.Reason == "FailedSync" && !exits.Stops.Is(e.Message, "FailedKillPod")
	})
	if len(events) > 0 {
		last := events[len(events)-1]
		words = last.Message
		f.Because = append(f.Because, facts.EventEvidence(last, "the kubelet failed to stop the pod"))
	} else if line := lastErrorOfPod(c); line != "" {
		words = line
		f.Because = append(f.Because, facts.KubeletSays(line, "the latest error for the pod"))
	}
	if words != "" {
		f.Headline = check.Cut(facts.CauseIn(words), check.LongestHeadline)
		f.Figures = append([]report.Figure{report.FigureMessage.Row(check.Clip(facts.CauseIn(words)))}, f.Figures...)
		f.Remedies = []report.Remedy{{Summary: "Fix the error that the kubelet reports on the node. The kubelet retries automatically.", Steps: nodefix.ReadKubeletLog(c.Node)}}
		if cause, known := diagnosis.Recognize(c.Node, words, teardownErrors, diagnosis.NetworkErrors, diagnosis.RuntimeErrors); known {
			cause.Describe(f)
		}
		return
	}
	f.Cap(report.Likely)
	f.Headline = "the kubelet has not terminated the pod yet"
	if !anyRuns(c) {
		f.Headline = "the containers have exited, but the kubelet has not finished cleanup"
	}
	f.Remedies = []report.Remedy{{Summary: "Check the kubelet log for a stuck container, network teardown or volume unmount. If the log never mentions the pod, restart the kubelet.", Steps: nodefix.ReadKubeletLog(c.Node)}}
}

// ofFailure are lines of a kubelet that could not do something.
var ofFailure = regexp.MustCompile(`(?i)\bfailed\b|\berror\b`)

// ofUnmount are lines about a volume that is taken from a node: they name it, and often no pod.
var ofUnmount = regexp.MustCompile(`(?i)unmount|teardown|GetDeviceMountRefs`)

// volumeNames are those of the PersistentVolumes that the pod's claims are bound to.
func volumeNames(c *facts.Pod) []string {
	var out []string
	claims, _ := c.Snap.PersistentVolumeClaims()
	for _, v := range c.Object.Spec.Volumes {
		for i := range claims {
			if p := &claims[i]; v.PersistentVolumeClaim != nil && p.Name == v.PersistentVolumeClaim.ClaimName && p.Namespace == c.Object.Namespace && p.Spec.VolumeName != "" {
				out = append(out, `"`+p.Spec.VolumeName+`"`, `\"`+p.Spec.VolumeName+`\"`)
			}
		}
	}
	return out
}

// lastErrorOfPod is the last line of the kubelet's log that tells of a failure with the pod, without what stands before its words.
func lastErrorOfPod(c *facts.Pod) string {
	data, err := c.Files.File("kubelet.log")
	if err != nil || c.UID == "" {
		return ""
	}
	volumes := volumeNames(c)
	last := ""
	for line := range strings.SplitSeq(string(data), "\n") {
		of := strings.Contains(line, c.UID) || ofUnmount.MatchString(line) && slices.ContainsFunc(volumes, func(name string) bool { return strings.Contains(line, name) })
		if of && ofFailure.MatchString(line) {
			last = line
		}
	}
	if i := strings.Index(last, "] "); i >= 0 {
		last = last[i+2:]
	}
	return strings.TrimSpace(last)
}

// nodeGone says whether the pod's node is none of the cluster's: the API server said so, or all nodes are known.
func nodeGone(c *facts.Pod) bool {
	if c.Object.Spec.NodeName == "" || c.Node.Object != nil {
		return false
	}
	nodes, err := c.Snap.Nodes()
	var gap *snapshot.GapError
	if errors.As(cmp.Or(err, c.Snap.Partial("cluster/nodes.json")), &gap) {
		return gap.Reason == snapshot.ReasonNotFound
	}
	return err == nil && len(nodes) > 0
}

// silentSince is the condition of a node that does not answer any more, nil for one that does.
func silentSince(c *facts.Pod) *corev1.NodeCondition {
	if c.Node.Object == nil {
		return nil
	}
	all := c.Node.Object.Status.Conditions
	i := slices.IndexFunc(all, func(cond corev1.NodeCondition) bool {
		return cond.Type == corev1.NodeReady && cond.Status == corev1.ConditionUnknown
	})
	if i < 0 {
		return nil
	}
	return &all[i]
}

func anyRuns(c *facts.Pod) bool { return slices.ContainsFunc(c.Containers(), facts.Container.Running) }
