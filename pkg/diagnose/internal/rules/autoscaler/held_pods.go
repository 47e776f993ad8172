package autoscaler

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// podsFinding is one about the pods that hold the node by one rule.
func (n *Node) podsFinding(code report.Code, confidence report.Confidence, headline, summary string, pods []heldPod, proof func(heldPod) report.Evidence) check.Finding {
	f := check.NewFinding(code, check.MinConfidence(confidence, n.Belongs), n.Subject(), summary)
	// A pool's report groups findings by their key, so it must not depend on the names of pods.
	first := slices.MinFunc(pods, func(left, right heldPod) int {
		return cmp.Compare(scaledown.WorkloadName(left.pod), scaledown.WorkloadName(right.pod))
	})
	f.Headline = headline
	f.Reason = report.Reason(first.blockers[0].Reason)
	f.Key = scaledown.WorkloadName(first.pod)
	for _, h := range pods[:min(len(pods), scaledown.MostPods)] {
		f.Because = append(f.Because, proof(h))
	}
	f.Because = append(f.Because, n.Tie)
	var held []placement.Hold
	for _, h := range pods {
		held = append(held, placement.Hold{Pod: h.pod, Blocker: h.blockers[0]})
	}
	f.Remedies = n.fixes().Remedies(scaledown.Block{Check: scaledown.Check(held[0].Reason), Node: n.State, Group: n.verdict, Holds: held})
	return f
}
