package placement

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(podInitHolds, report.InitContainerHoldsCPUs)
	nodeRule(nodeInitHolds, report.InitContainerHoldsCPUs)
}

// podInitHolds says that CPUs stay booked for an init container that is done,
// because no later container of the pod took them over: the kubelet frees them
// with the pod (policy_static.go, updateCPUsToReuse). A pod that was refused is
// told of the other pods' too.
func podInitHolds(pod *podView) []check.Finding {
	if !facts.IsActivePod(pod.Object) {
		if refusedByManagers(pod) {
			return nodeInitHolds(pod.host)
		}
		return nil
	}
	h, ok := managers.InitContainerCPUsOf(pod.Pod)
	if !ok {
		return nil
	}
	f := check.NewFinding(report.InitContainerHoldsCPUs, report.Proven, pod.Subject(h.Names[0]), fmt.Sprintf(
		"%s %s of pod %s/%s %s allocated to %s %s, which %s complete. No later container reused %s, and no other pod can use %s until this pod is deleted.",
		check.Noun(h.CPUs.Size(), "CPU"), h.CPUs, pod.Object.Namespace, pod.Object.Name, check.Verb(h.CPUs.Size(), "stays", "stay"), check.Noun(len(h.Names), "init container"), check.Join(h.Names),
		check.Verb(len(h.Names), "is", "are"), check.Verb(h.CPUs.Size(), "it", "them"), check.Verb(h.CPUs.Size(), "it", "them")), h.Because...)
	f.Headline = h.Text()
	f.Arithmetic = fmt.Sprintf("%s of init containers − %s of the others = %s", h.Inits, h.Apps, h.CPUs)
	f.Remedies = fix.ReuseInitCPUs(h)
	return []check.Finding{f}
}

// nodeInitHolds asks it of every pod of the node.
func nodeInitHolds(n *nodeView) []check.Finding {
	var out []check.Finding
	for i := range n.Pods {
		if facts.IsActivePod(&n.Pods[i]) {
			out = append(out, podInitHolds(n.pod(&n.Pods[i]))...)
		}
	}
	return out
}

// refusedByManagers says whether the kubelet's CPU, Memory or Topology Manager
// refused the pod.
func refusedByManagers(pod *podView) bool {
	switch pod.Object.Status.Reason {
	case "UnexpectedAdmissionError", "SMTAlignmentError", "TopologyAffinityError":
		return true
	}
	return facts.RejectedForManagerShortage(pod.Object.Status)
}
