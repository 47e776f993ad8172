package autoscaler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func init() { nodeRule(caSystemPodWithoutPDB, report.CASystemPodWithoutPDB) }

// caSystemPodWithoutPDB: a pod of kube-system that no PodDisruptionBudget
// selects holds its node, since 1.33 only for a time after its creation (Cluster
// Autoscaler 1.36, simulator/drainability/rules/system). One for which that time
// is over is told as possible, since a group of an older autoscaler waits on.
func caSystemPodWithoutPDB(a *Node) []report.Finding {
	pods := a.heldBy(func(b autoscaler.Blocker) bool { return b.Reason == autoscaler.UnmovableSystemPod })
	if len(pods) == 0 {
		return nil
	}
	over := 0
	for _, h := range pods {
		if h.blockers[0].Over {
			over++
		}
	}
	if over == len(pods) && (a.Settings.VersionKnown() && a.FlagsKnown || a.Settings.Version.Minor > 0 && a.Hosted) {
		return nil // this version lets them go
	}
	confidence := a.FlagConfidence(autoscaler.FlagSkipSystemPods)
	kept, lasts := "is blocked by", "each blocks scale-down until a PodDisruptionBudget selects it or the pod is removed"
	if timeout := a.Settings.SystemPodTimeout; timeout > 0 {
		lasts = fmt.Sprintf("each blocks scale-down for %s after the pod's creation", scaledown.Span(timeout))
		if a.Tag == "" {
			confidence = check.Weaker(confidence, report.Likely)
			lasts += " since 1.33, and indefinitely in older versions"
		}
		if over == len(pods) {
			confidence, kept = report.Possible, "may be blocked by"
			lasts = fmt.Sprintf("since 1.33 each blocks scale-down for only %s after the pod's creation, which has elapsed; an older version, or a longer --%s, still blocks", scaledown.Span(timeout), autoscaler.FlagSystemPodTimeout)
		}
	}
	f := a.podsFinding(report.CASystemPodWithoutPDB, confidence,
		scaledown.OfPods(podNames(pods), "has no PodDisruptionBudget", "in kube-system have no PodDisruptionBudget"),
		fmt.Sprintf("%s %s %s in kube-system without a PodDisruptionBudget: %s; %s.", a.kept(), kept, check.Plural(len(pods), "pod"), scaledown.Some(podNames(pods)), lasts), pods,
		func(h heldPod) report.Evidence {
			b := h.blockers[0]
			means := "no PodDisruptionBudget selects the pod, and it is not a DaemonSet or static pod"
			if !b.Until.IsZero() {
				means += "; in this version it blocks scale-down until " + check.UTC(b.Until)
			}
			return scaledown.PodField(h.pod, "metadata.creationTimestamp", check.UTC(h.pod.CreationTimestamp.Time), means)
		},
		func(h heldPod) podFix {
			if key, value, ok := scaledown.Telling(h.pod.Labels); ok {
				return podFix{Remedy: report.Remedy{Summary: fmt.Sprintf("Create a PodDisruptionBudget for pod %s/%s.", h.pod.Namespace, h.pod.Name),
					Steps: createPDB(h.pod, key, value), Cautions: report.Warn(report.CautionSideEffect, "The PodDisruptionBudget selects every kube-system pod labeled "+key+"="+value+".")}}
			}
			return allowEviction(h, report.CautionAvailability, "A single replica is unavailable until its replacement is ready.")
		})
	if over == len(pods) {
		f.Severity = report.Info
	}
	f.Because = append(f.Because, a.Setting(autoscaler.FlagSkipSystemPods, "true", "whether kube-system pods block scale-down"))
	if a.Settings.SystemPodTimeout > 0 {
		f.Because = append(f.Because, a.Setting(autoscaler.FlagSystemPodTimeout, scaledown.Span(a.Settings.SystemPodTimeout), "how long, since 1.33"))
	}
	return []report.Finding{f}
}

// createPDB allows one of the pods with a label to be unavailable. It has the workload's name, as in a plan: two
// PodDisruptionBudgets on one pod would block its eviction.
func createPDB(pod *corev1.Pod, key, value string) change.Steps {
	namespace, name := pod.Namespace, budgetName(value)
	if ref, ok := workload.Of(&pod.ObjectMeta); ok && (ref.Kind.Kind == workload.Deployment.Kind || ref.Kind.Kind == workload.StatefulSet.Kind) {
		name = ref.Name
	}
	o := change.PodDisruptionBudget(namespace, name)
	pdb := map[string]any{"apiVersion": o.APIVersion, "kind": o.Kind, "metadata": map[string]string{"namespace": o.Namespace, "name": o.Name},
		"spec": map[string]any{"maxUnavailable": 1, "selector": change.Field(value, "matchLabels", key)}}
	return change.Kubectl(change.Modifies, namespace, "create", "poddisruptionbudget", o.Name, "--selector="+key+"="+value, "--max-unavailable=1").
		Making(change.Modifies, change.Creation(o, pdb))
}

// budgetName makes the name of an object of a label's value.
func budgetName(value string) string {
	out := []byte("pdb-")
	for _, r := range []byte(value) {
		switch {
		case r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			out = append(out, r)
		case r >= 'A' && r <= 'Z':
			out = append(out, r+'a'-'A')
		case out[len(out)-1] != '-':
			out = append(out, '-')
		}
	}
	for out[len(out)-1] == '-' {
		out = out[:len(out)-1]
	}
	return string(out[:min(len(out), 60)])
}
