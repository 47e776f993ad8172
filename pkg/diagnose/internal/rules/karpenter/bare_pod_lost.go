package karpenter

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(barePodLost, report.BarePodLost) }

// barePodLost reports pods without a controller. Unlike Cluster Autoscaler, Karpenter removes their node, and the pods are not recreated.
func barePodLost(n *nodeCase) []check.Finding {
	if !n.State.Managed() {
		return nil
	}
	var pods []*corev1.Pod
	var parts []report.Finding
	for _, pod := range n.State.Pods {
		if len(pod.OwnerReferences) > 0 || !disruption.IsReschedulable(pod) {
			continue
		}
		pods = append(pods, pod)
		part := n.barePodsFinding([]*corev1.Pod{pod})
		part.Key = scaledown.WorkloadKey(pod)
		parts = append(parts, part.Output())
	}
	if len(pods) == 0 {
		return nil
	}
	f := n.barePodsFinding(pods)
	f.Parts = parts
	return []check.Finding{f}
}

func (n *nodeCase) barePodsFinding(pods []*corev1.Pod) check.Finding {
	var names []string
	var because []report.Evidence
	var remedies []check.Remedy
	for _, pod := range pods {
		name := pod.Namespace + "/" + pod.Name
		names = append(names, name)
		if len(because) < scaledown.MaxQuotedPods {
			because = append(because, scaledown.PodFieldEvidence(pod, "metadata.ownerReferences", "(none)", "no controller recreates the pod"))
		}
		if len(remedies) < scaledown.MaxNamed && !disruption.DoNotDisruptOf(pod, n.Release.Rules).Holds(n.At) {
			remedies = append(remedies, check.Remedy{Summary: "Protect pod " + name + " with do-not-disrupt, until it runs under a controller.",
				Steps:  change.Annotate(change.Pod(pod.Namespace, pod.Name), karpenter.DoNotDisruptAnnotation, "true"),
				Effect: "the pod then protects " + n.Title() + " from voluntary disruption, but expiration still deletes the pod if terminationGracePeriod is set"})
		}
	}
	f := check.NewFinding(report.BarePodLost, report.Proven, n.Subject(),
		fmt.Sprintf("%s on %s without a controller would be lost with the node: %s; Karpenter disrupts nodes with such pods.", check.Plural(len(names), "pod"), n.Title(), check.JoinFirstFew(names)), because...)
	f.Remedies = remedies
	if len(remedies) == 0 {
		f.Remedies = []check.Remedy{{Summary: "Run " + check.Verb(len(names), "the pod", "the pods") + " under a controller: do-not-disrupt does not stop expireAfter."}}
	}
	f.Headline = scaledown.PodsClause(names, "has no controller and will not be recreated", "have no controller and will not be recreated")
	return f
}
