package karpenter

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(podDoNotDisrupt, report.PodDoNotDisrupt)
	nodeRule(doNotDisruptIgnored, report.DoNotDisruptIgnored)
}

// podDoNotDisrupt: one protected pod keeps its node, until its annotation is
// taken away or, where it is a duration, has passed (Karpenter 1.14,
// pkg/utils/pod/scheduling.go: IsDoNotDisruptActive).
func podDoNotDisrupt(n *nodeCase) []check.Finding {
	blockers := n.blockersOf(disruption.CheckPodDoNotDisrupt)
	if len(blockers) == 0 {
		return nil
	}
	var texts, names []string
	var because []report.Evidence
	var pods []*corev1.Pod
	var last time.Time
	forever := 0
	for _, b := range blockers {
		pod := n.PodNamed(b.Pod.Namespace, b.Pod.Name)
		if pod == nil {
			continue
		}
		protection := disruption.DoNotDisruptOf(pod, n.Release.Rules)
		until, means := "for as long as it has the annotation", "never expires"
		switch {
		case !protection.Forever:
			until = "until " + check.UTC(protection.Until)
			means = fmt.Sprintf("counted from the pod's start at %s: expires at %s, in %s", check.UTC(pod.Status.StartTime.Time), check.UTC(protection.Until), check.FormatDuration(protection.Until.Sub(n.At)))
			if protection.Until.After(last) {
				last = protection.Until
			}
		case protection.Value != "true":
			forever++
			means = "a duration, but the pod has no start time yet, so it blocks until the pod has started"
		default:
			forever++
		}
		if len(because) < scaledown.MaxQuotedPods {
			because = append(because, scaledown.PodFieldEvidence(pod, doNotDisruptField, check.Truncate(protection.Value, 100), means))
		}
		names = append(names, scaledown.PodName(pod))
		pods = append(pods, pod)
		texts = append(texts, fmt.Sprintf("%s/%s %s", pod.Namespace, pod.Name, until))
	}
	ends := "the block lasts until the annotation or the pod is removed"
	if forever == 0 {
		ends = "the block expires at " + check.UTC(last)
	}
	confidence := report.Proven
	if forever == 0 && n.Release.Text == "" {
		confidence = report.Likely // durations are known from 1.12 on
	}
	f := check.NewFinding(report.PodDoNotDisrupt, confidence, n.Subject(),
		fmt.Sprintf("%s is blocked by %s with karpenter.sh/do-not-disrupt: %s; %s%s.", n.Title(), check.Plural(len(texts), "pod"), check.JoinFirstFew(texts), ends, n.driftsAnyway()), because...)
	f.Headline = scaledown.PodsClause(names, "is annotated karpenter.sh/do-not-disrupt", "are annotated karpenter.sh/do-not-disrupt")
	if forever == 0 {
		f.Headline += ", which expires at " + n.Clock(last)
	}
	if blockers[0].Forgiven {
		f.Because = append(f.Because, n.claimField("spec.terminationGracePeriod", check.FormatDuration(n.State.NodeClaim.Spec.TerminationGracePeriod.Duration), "lets drift proceed despite the blocker; consolidation is still blocked"))
	}
	f.Because = append(f.Because, n.blockedEvent("pod has \"karpenter.sh/do-not-disrupt\" annotation")...)
	if len(pods) > 0 {
		f.Reason, f.Key, f.Remedies = "PodAnnotated", scaledown.WorkloadKey(pods[0]), fixesFor(n, disruption.CheckPodDoNotDisrupt, pods...)
	}
	return []check.Finding{f}
}

// driftsAnyway says of a drifted node that its pods keep it from the other
// methods only, where its drain is bounded.
func (n *nodeCase) driftsAnyway() string {
	claim := n.State.NodeClaim
	if claim == nil || claim.Spec.TerminationGracePeriod == nil || !claim.IsTrue(karpenter.ConditionDrifted) {
		return ""
	}
	return fmt.Sprintf("; drift still replaces the node, because its drain is forced after %s (terminationGracePeriod)", check.FormatDuration(claim.Spec.TerminationGracePeriod.Duration))
}

const doNotDisruptField = "metadata.annotations[" + karpenter.DoNotDisruptAnnotation + "]"

// doNotDisruptIgnored: a value that is neither "true" nor, from 1.12 on, a
// positive duration protects nothing.
func doNotDisruptIgnored(n *nodeCase) []check.Finding {
	if !n.State.Managed() {
		return nil
	}
	var texts, names []string
	var because []report.Evidence
	var pods []*corev1.Pod
	for _, pod := range n.State.Pods {
		protection := disruption.DoNotDisruptOf(pod, n.Release.Rules)
		if protection.Err == nil || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		names = append(names, scaledown.PodName(pod))
		texts = append(texts, fmt.Sprintf("%s/%s (%q)", pod.Namespace, pod.Name, check.Truncate(protection.Value, 60)))
		if len(because) < scaledown.MaxQuotedPods {
			because = append(because, scaledown.PodFieldEvidence(pod, doNotDisruptField, fmt.Sprintf("%q", check.Truncate(protection.Value, 100)), check.Truncate(protection.Err.Error(), 200)))
		}
		pods = append(pods, pod)
	}
	if value, ok := n.State.Annotations()[karpenter.DoNotDisruptAnnotation]; ok && value != "true" {
		texts = append(texts, fmt.Sprintf("the node itself (%q)", check.Truncate(value, 60)))
		because = append(because, n.Field(doNotDisruptField, fmt.Sprintf("%q", check.Truncate(value, 100)), "only \"true\" is valid on a node"))
	}
	if len(texts) == 0 {
		return nil
	}
	allowed := `neither "true" nor a positive duration`
	if !n.Release.Rules.TimedDoNotDisrupt {
		allowed = `not "true", and this Karpenter version does not support durations`
	}
	f := check.NewFinding(report.DoNotDisruptIgnored, report.Proven, n.Subject(),
		fmt.Sprintf("karpenter.sh/do-not-disrupt has no effect on %s where its value is %s: %s.", n.Title(), allowed, check.JoinFirstFew(texts)), because...)
	f.Headline = "Karpenter ignores the node's invalid do-not-disrupt value"
	if len(names) > 0 {
		f.Headline = scaledown.PodsClause(names, "has", "have") + " an invalid do-not-disrupt value, which is ignored"
	}
	if len(pods) > 0 {
		f.Reason, f.Key = "PodAnnotated", scaledown.WorkloadKey(pods[0])
		f.Remedies = []check.Remedy{n.AnnotatePods(scaledown.Annotations(pods, karpenter.DoNotDisruptAnnotation, "true"), check.Remedy{
			Summary: fmt.Sprintf("Set the value to \"true\" if %s to be protected.", scaledown.PodsClause(names, "is", "are")),
			Effect:  check.Verb(len(pods), "the pod then protects ", "the pods then protect ") + n.Title()})}
	} else if n.State.Node != nil {
		f.Reason = "NodeAnnotated"
		f.Remedies = []check.Remedy{{Summary: "Set the value to \"true\" to protect the node.",
			Steps: change.Annotate(change.Node(n.State.Node.Name), karpenter.DoNotDisruptAnnotation, "true")}}
	}
	return []check.Finding{f}
}

// blockedEvent quotes the last event DisruptionBlocked whose text holds a phrase.
func (n *nodeCase) blockedEvent(phrase string) []report.Evidence {
	e, ok := n.LastEvent(func(e corev1.Event) bool { return e.Reason == disruptionBlocked && containsFold(e.Message, phrase) })
	if !ok {
		return nil
	}
	return []report.Evidence{n.EventEvidence(e, "Karpenter reports only the first blocker, and not when it expires")}
}
