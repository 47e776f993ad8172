package termination

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(podDisrupted, report.PodDisrupted) }

// disruptions describes the reasons of the DisruptionTarget condition that the control plane sets.
var disruptions = map[string]struct{ headline, fix string }{
	"DeletionByTaintManager": {"because the node has a taint that the pod does not tolerate", "Find out why the node has the taint."},
	"PreemptionByScheduler":  {"to free capacity for a higher-priority pod", "Raise the pod's priority, or add capacity to the cluster."},
	"EvictionByEvictionAPI":  {"through the Eviction API, for example by a drain or scale-down", "Check the events for who requested the eviction. Use a PodDisruptionBudget to keep enough replicas available."},
	"DeletionByPodGC":        {"because the node no longer exists", "Find out why the node was removed."},
}

// statusReasons describes the values of status.reason with which a kubelet, or the node controller, fails a pod.
var statusReasons = map[string]struct{ headline, fix string }{
	"Terminated":       {"the node shut down", "No change to the pod is needed."},
	"Shutdown":         {"the node shut down", "No change to the pod is needed."}, // kubelets before 1.22
	"Preempting":       {"the kubelet preempted the pod to admit a critical pod", "To avoid preemption, keep free capacity on the node or raise the pod's priority."},
	"NodeLost":         {"the node stopped responding", "Find out why the node was lost."},
	"DeadlineExceeded": {"the pod exceeded activeDeadlineSeconds", "Check the log for what took so long, or raise activeDeadlineSeconds."},
}

// terminatedByStatus reports a failed pod by its status.reason. If a container was killed for it, exit-137-not-oom reports that instead.
func terminatedByStatus(pod *facts.Pod) []check.Finding {
	s := pod.Object.Status
	end, ok := statusReasons[s.Reason]
	killed := slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
		return container.End() != nil && container.End().ExitCode == exits.SIGKILL
	})
	if !ok || killed || s.Phase != corev1.PodFailed {
		return nil
	}
	f := check.NewFinding(report.PodDisrupted, report.Proven, pod.Subject(""), fmt.Sprintf("The pod was terminated: %s. This was not an OOM kill.", end.headline),
		pod.PodField("status.reason", s.Reason, s.Message))
	f.Reason = report.Reason(s.Reason)
	f.State = "ended"
	f.Headline = end.headline
	remedy := check.Remedy{Summary: end.fix}
	if s.Reason != "DeadlineExceeded" {
		if owner := metav1.GetControllerOfNoCopy(pod.Object); owner != nil {
			remedy.Summary += fmt.Sprintf(" %s %s creates a replacement, so delete this leftover pod.", owner.Kind, owner.Name)
			remedy.Steps = change.Delete(change.Pod(pod.Object.Namespace, pod.Object.Name))
			remedy.Warn(report.CautionDataLoss, "Deleting the pod also deletes its status and logs.")
		} else if !facts.IsStatic(pod.Object) {
			remedy = fix.RestartPod(pod, remedy.Summary+" No controller recreates it.")
		}
	}
	f.Remedies = []check.Remedy{remedy}
	return []check.Finding{f}
}

// podDisrupted reports a pod that the control plane terminates. The exit codes of its containers are only a consequence.
func podDisrupted(pod *facts.Pod) []check.Finding {
	reason, because := exits.DisruptionTarget(pod)
	d, ok := disruptions[reason]
	if !ok {
		return terminatedByStatus(pod)
	}
	if pod.Object.DeletionTimestamp == nil && !pod.Ended() {
		return nil
	}
	f := check.NewFinding(report.PodDisrupted, report.Proven, pod.Subject(""), fmt.Sprintf("The pod was deleted %s. This was not a failure of the pod or an OOM kill.", d.headline), because...)
	f.Reason = report.Reason(reason)
	f.Headline = d.headline
	remedy := check.Remedy{Summary: d.fix}
	var alternatives []check.Remedy
	if r, ok := logOf(pod.Node).LastPodRemoval(pod.Object.Namespace, pod.Object.Name, pod.Object.UID); ok && !pod.WithoutEvents {
		switch {
		case reason == corev1.PodReasonPreemptionByScheduler && r.Actor == trace.Scheduler:
			f.Figures = preemptorFigure(pod.Node, r)
			f.Because = append(f.Because, r.Because...)
		case reason == byEvictionAPI && isEviction(r) && r.Cause != trace.Preempted:
			remedies := prevention(pod.Node, r, false)
			f.Key = cmp.Or(disruptors[r.Actor].key, r.Actor)
			f.Headline = check.Headline(summaryOf(r))
			remedy = remedies[0]
			alternatives = remedies[1:]
			f.Because = append(f.Because, r.Because...)
			if r.Confidence != report.Proven {
				f.CapCause(r.Confidence)
			}
		}
	}
	if reason == "DeletionByTaintManager" {
		remedy.Steps = change.ExplainNode(pod.Node.Name)
		if taints, e := evictingTaints(pod); taints != "" {
			f.Figures = []report.Figure{{Name: "taint", Text: taints}}
			f.Because = append(f.Because, e)
		}
	}
	f.Remedies = append([]check.Remedy{remedy}, alternatives...)
	if reason == byEvictionAPI && isBeingReplaced(pod) {
		passing.Mark(&f) // evictions that recur are workload-evicted
	}
	return []check.Finding{f}
}

// isBeingReplaced reports whether a pod terminates on time, and has a controller that creates another.
func isBeingReplaced(pod *facts.Pod) bool {
	deadline := pod.Object.DeletionTimestamp
	if deadline == nil || metav1.GetControllerOfNoCopy(pod.Object) == nil {
		return false
	}
	return pod.At.Sub(deadline.Time) < passing.PodCleanup
}

// evictingTaints lists the node's NoExecute taints.
func evictingTaints(pod *facts.Pod) (string, report.Evidence) {
	if pod.Node.Object == nil {
		return "", report.Evidence{}
	}
	var keys []string
	for _, t := range pod.Node.Object.Spec.Taints {
		if t.Effect == corev1.TaintEffectNoExecute {
			keys = append(keys, t.Key)
		}
	}
	text := check.Join(keys)
	return text, pod.APIEvidence("spec.taints", text, "effect NoExecute")
}
