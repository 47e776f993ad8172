package autoscaler

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// podFix is what makes one pod stop blocking its node: an annotation, or else the remedy's steps.
type podFix struct {
	report.Remedy
	key, value string
}

// podsFinding is one about the pods that hold the node by one rule.
func (a *Node) podsFinding(code report.Code, confidence report.Confidence, headline, summary string, pods []heldPod, proof func(heldPod) report.Evidence, fix func(heldPod) podFix) report.Finding {
	f := report.NewFinding(code, check.Weaker(confidence, a.Belongs), a.Subject(), summary)
	f.Headline, f.Reason, f.Key = headline, report.Reason(pods[0].blockers[0].Reason), scaledown.WorkloadName(pods[0].pod)
	for _, h := range pods[:min(len(pods), scaledown.MostPods)] {
		f.Because = append(f.Because, proof(h))
	}
	f.Because = append(f.Because, a.Tie)
	f.Remedies = []report.Remedy{a.fixAll(pods, fix)}
	return f
}

// fixAll is one remedy for all pods, because the node stays as long as one of them blocks.
func (a *Node) fixAll(pods []heldPod, fixOne func(heldPod) podFix) report.Remedy {
	if i := slices.IndexFunc(pods, asksToFinish); i >= 0 {
		return report.Remedy{Summary: fmt.Sprintf("Wait for pod %s to complete. It asks not to be evicted, and would lose its work.", scaledown.PodName(pods[i].pod)), Short: "wait for the pod to complete"}
	}
	var all report.Remedy
	var annotations []scaledown.PodAnnotation
	for _, h := range pods {
		one := fixOne(h)
		if one.Steps.Effect() != change.Deletes && a.blocksTwice(h.pod) {
			one = allowEviction(h, report.CautionRestart, "The pod is evicted with the node.") // that overrules the other rules too
		}
		if one.key != "" {
			annotations = append(annotations, scaledown.PodAnnotation{Pod: h.pod, Key: one.key, Value: one.value})
		} else if !slices.ContainsFunc(all.Steps, func(s change.Step) bool { return one.Steps.Equal(change.Steps{s}) }) {
			all.Steps = all.Steps.Then(one.Steps)
		}
		all.Summary, all.Cautions = one.Summary, all.Cautions.And(one.Cautions)
	}
	if len(pods) > 1 {
		all.Summary = fmt.Sprintf("If the %d pods are safe to evict, let Cluster Autoscaler evict them.", len(pods))
	}
	return a.Annotate(annotations, all)
}

// asksToFinish reports whether the pod is protected and ends by itself, as that of a Job does.
func asksToFinish(h heldPod) bool {
	return h.blockers[0].Reason == autoscaler.OnCompletion || h.pod.Annotations[autoscaler.SafeToEvict] == "false" && scaledown.ControllerOf(h.pod).Exists() && scaledown.RunsToCompletion(h.pod)
}

// blocksTwice reports whether several rules hold the pod that the annotation safe-to-evict overrules.
func (a *Node) blocksTwice(pod *corev1.Pod) bool {
	i := slices.IndexFunc(a.held, func(h heldPod) bool { return h.pod == pod })
	return i >= 0 && len(slices.DeleteFunc(slices.Clone(a.held[i].blockers), func(b autoscaler.Blocker) bool {
		return b.Over || b.PDB != nil || b.Reason == placement.SeveralPDBs
	})) > 1
}

// allowEviction lets the autoscaler take a pod with its node whatever it is.
func allowEviction(h heldPod, kind report.CautionKind, caution string) podFix {
	return podFix{report.Remedy{Summary: fmt.Sprintf("If pod %s/%s is safe to evict, annotate it safe-to-evict=true.", h.pod.Namespace, h.pod.Name), Cautions: report.Warn(kind, caution)}, autoscaler.SafeToEvict, "true"}
}
