package autoscaler

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(autoscalerNoPlace, report.PodsFitNowhere) }

// autoscalerNoPlace: the Cluster Autoscaler removes a node only if each of its pods
// fits on a node that stays. It makes none for them (Cluster Autoscaler 1.36,
// simulator/cluster.go: findPlaceFor), and of a node that is used enough it does not
// ask.
func autoscalerNoPlace(a *Node) []report.Finding {
	if a.Belongs == report.Possible || a.NodesErr != nil || a.PodsErr != nil || a.Busy() {
		return nil
	}
	answer := a.Elsewhere()
	if answer.Targets == 0 {
		return nil
	}
	if answer.Outcome != placement.CannotDelete {
		return a.localVolume(answer)
	}
	confidence := a.Belongs
	if a.Held() && confidence == report.Proven {
		confidence = report.Likely // it stops at the pod that it may not move, and has looked for no place
	}
	if answer.Together != nil {
		d := scaledown.ShortageOf(answer)
		f := report.NewFinding(report.PodsFitNowhere, confidence, a.Subject(),
			fmt.Sprintf("The pods on node %s do not all fit on the other nodes, so Cluster Autoscaler keeps it: %s.", a.State.Name(), d.Arithmetic), append(d.Evidence, a.Tie)...)
		f.Arithmetic = d.Arithmetic
		f.Headline = fmt.Sprintf("the node's %d pods do not all fit on other nodes", len(answer.Pods))
		f.Reason, f.Key, f.ShortFix = "InsufficientResource", string(answer.Together.Resource), "lower the requests"
		f.Remedies = []report.Remedy{{Summary: "Lower the pods' requests if they need less, or keep the node."}}
		return []report.Finding{f}
	}
	stuck := answer.Stuck()
	first := stuck[0]
	because, sum := scaledown.NoFitEvidence(first)
	f := report.NewFinding(report.PodsFitNowhere, confidence, a.Subject(),
		fmt.Sprintf("Pod %s%s on node %s %s (%s), so Cluster Autoscaler keeps the node.", scaledown.PodName(first.Pod), scaledown.AndOthers(len(stuck)-1), a.State.Name(), scaledown.FitsNone(answer.Targets), scaledown.ReasonsText(first.Reasons)),
		append(because, a.Tie)...)
	f.Arithmetic = sum
	f.Headline = "pod " + scaledown.PodName(first.Pod) + " fits on no other node: " + check.Cut(scaledown.ReasonText(first.Reasons[0]), 90)
	f.Remedies = a.FitFixes(first)
	scaledown.NameNoFit(&f, first)
	if first.Reasons[0].Check == placement.HostPorts {
		f.Remedies = []report.Remedy{a.InTemplate(first.Pod, nil, report.Remedy{Summary: fmt.Sprintf("Run fewer replicas of %s, or remove the hostPort, which allows only one pod per node.", scaledown.WorkloadName(first.Pod)),
			Cautions: report.Warn(report.CautionReverted, "If an operator manages the workload, make the change there.")})}
	}
	return []report.Finding{f}
}
