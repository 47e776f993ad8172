package sweeps

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// The harm is judged from the steps and the snapshot, so that a fix without its type is found too.
func TestSweepNoLeadingFixHasAHarm(t *testing.T) {
	var leading, heldBack int
	sweepReports(func(at string, recording recorded, r report.Report) {
		for _, f := range r.Findings {
			remedies := check.FromReport([]report.Finding{f})[0].Remedies
			if lead, ok := check.LeadingRemedy(remedies); ok {
				leading++
				if harm := harmOf(recording.s, f.Code, lead.Output()); harm != "" || lead.Harm != "" {
					t.Errorf("%s: %s: the first fix has the harm %q %s: %s", at, f.Code, harm, lead.Harm, lead.Summary)
				}
			}
			for _, remedy := range f.Remedies {
				if remedy.Harm != "" && harmOf(recording.s, f.Code, remedy) != "" {
					heldBack++
				}
			}
		}
		if r.Answer == nil || r.Answer.Fix == nil {
			return
		}
		fix := r.Answer.Fix
		shown := report.Remedy{Command: fix.Command, Edits: fix.Edits, Settings: fix.Settings}
		if harm := harmOf(recording.s, r.Answer.Code, shown); harm != "" || fix.Cautions.Harm() != "" {
			t.Errorf("%s: the answer's fix has the harm %q %s: %s", at, harm, fix.Cautions.Harm(), fix.Summary)
		}
		if isPassive := r.Answer.Action == report.ActionWait || r.Answer.Action == report.ActionOK; isPassive && len(fix.Command)+len(fix.Edits) > 0 {
			t.Errorf("%s: %s has a command or an edit: %s", at, r.Answer.Action, fix.Summary)
		}
	})
	atLeast(t, leading, 500, "leading fixes")
	atLeast(t, heldBack, 20, "harmful fixes that do not lead")
}

// harmOf names the harm that a remedy does, or returns "". It reads neither the type of the harm nor the warnings.
func harmOf(s *snapshot.Snapshot, code report.Code, remedy report.Remedy) string {
	pods, _ := s.Pods()
	for _, step := range remedy.Steps {
		intent := check.NodeStepOf(step)
		isLost := func(pod corev1.Pod) bool { return pod.Spec.NodeName == intent.Node && runsWithoutController(&pod) }
		if intent.Does == check.Drains && intent.Node != "" && slices.ContainsFunc(pods, isLost) {
			return "drains a pod without a controller"
		}
	}
	for _, edit := range remedy.Edits {
		if harm := harmOfEdit(s, code, edit); harm != "" {
			return harm
		}
	}
	evictsKeys := slices.ContainsFunc(remedy.Settings, func(setting report.Setting) bool { return setting.Value == "allkeys-lru" })
	if evictsKeys && slices.ContainsFunc(pods, isRedisWithClaim) {
		return "evicts the keys of a persistent Redis"
	}
	return ""
}

func harmOfEdit(s *snapshot.Snapshot, code report.Code, edit change.Edit) string {
	patch := string(edit.Patch)
	switch edit.Kind {
	case "PersistentVolumeClaim":
		if edit.Type == change.TypeDelete {
			return "deletes a claim"
		}
	case "Node":
		if code == report.NodeClaimNotInitialized && strings.Contains(patch, `"taints"`) {
			return "removes a startup taint"
		}
		if strings.Contains(patch, corev1.TaintNodeOutOfService) {
			return "releases the volumes of a machine that may still run"
		}
	case "VerticalPodAutoscaler":
		if _, err := s.CustomList("verticalpodautoscalers"); err != nil {
			return "replaces policies that were not read"
		}
	case "Pod":
		pod := facts.FindNamed(s.Pods, edit.Namespace, edit.Name)
		allowsEviction := strings.Contains(patch, `safe-to-evict":"true"`) || strings.Contains(patch, "safe-to-evict-local-volumes")
		switch {
		case pod == nil:
			return ""
		case runsWithoutController(pod) && (allowsEviction || edit.Type == change.TypeDelete):
			return "gives up a pod without a controller"
		case allowsEviction && len(drains.LossesOfReplacing(pod)) > 0:
			return "gives up a volume with data"
		}
	}
	return ""
}

func runsWithoutController(pod *corev1.Pod) bool {
	_, isMirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && metav1.GetControllerOf(pod) == nil && !isMirror
}

func isRedisWithClaim(pod corev1.Pod) bool {
	isRedis := slices.ContainsFunc(pod.Spec.Containers, func(container corev1.Container) bool { return strings.Contains(container.Image, "redis") })
	return isRedis && slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
}
