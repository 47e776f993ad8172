package placement

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// setKubelet sets one field of the kubelet's configuration.
func (p *podView) setKubelet(value string, path ...string) change.Steps {
	return change.KubeletConfig(p.Node.Name, change.Field(value, path...))
}

// CheckSettings checks the remedies of this package's findings that edit the kubelet's configuration: it recreates
// the pod under the edited configuration and runs the finding's rule again. It is not part of the rules, so that
// only the fixes that are shown cost a replay.
func CheckSettings(pod *facts.Pod, findings []check.Finding) {
	for at, f := range findings {
		i := slices.IndexFunc(PodRules, func(r check.Rule[*facts.Pod]) bool { return slices.Contains(r.Codes, f.Code) })
		if i < 0 || pod == nil {
			continue
		}
		for j := range f.Remedies {
			if check.Failed(f.Remedies[j]) {
				continue
			}
			nodefix.CheckConfig(managers.Of(pod.Node), &f.Remedies[j], func(after *managers.Node) *report.Check {
				recreated, failed := recreate(after, pod)
				if failed != nil {
					return failed
				}
				if slices.ContainsFunc(PodRules[i].Find(recreated), func(finding check.Finding) bool { return finding.Code == f.Code && finding.Subject == f.Subject }) {
					return nodefix.NotChecked(nodefix.FindingRemains, "Simulated: the recreated pod has the same problem with this edit alone.")
				}
				return &report.Check{Outcome: report.Clears, Detail: "Simulated: the kubelet admits the recreated pod with this edit, and the finding is gone."}
			})
		}
		if len(f.Remedies) > 0 && !slices.ContainsFunc(f.Remedies, func(r check.Remedy) bool { return !check.Failed(r) }) {
			findings[at].Remedies = append([]check.Remedy{makeRoomFirst(f.Remedies[0])}, f.Remedies...)
		}
	}
}

// makeRoomFirst is the advice for a setting under which the node would reject the pod now. It has no edit, which could be applied too early.
func makeRoomFirst(setting check.Remedy) check.Remedy {
	return check.Remedy{Short: "free one NUMA node",
		Summary: "First free enough on one NUMA node, by moving other pods or lowering this pod's requests: the node would now reject the recreated pod. Only then: " + setting.Summary}
}

func wouldBeRejected(reason string) *report.Check {
	return &report.Check{Outcome: report.Fails, Reason: nodefix.PodWouldBeRejected, Detail: "With this edit the node would reject the recreated pod as it is now: " + reason + "."}
}

// recreate admits the pod again while the other pods keep their assignments. The check says why that failed.
func recreate(n *managers.Node, pod *facts.Pod) (*facts.Pod, *report.Check) {
	if n.FailsToStart() {
		return nil, nodefix.NotChecked("CheckpointMustBeDeleted", "The kubelet starts with this edit only on a drained node without its checkpoint, so the placement is not predicted.")
	}
	input, err := n.ReplayInput()
	if unread := err != nil || n.PodsErr != nil; unread || len(n.ResourcesWithUnlocatedDevices(pod.Object)) > 0 || !input.Budget.TrySpend(input.Config) {
		return nil, nodefix.NotChecked(nodefix.ReplayUnavailable, "The pod's admission could not be replayed with this edit.")
	}
	var result node.Result
	started, err := input.WithoutPod(pod.UID).Start()
	if err == nil {
		result, err = started.Admit(n.WithCurrentDeviceHints(managers.KubeletPod(pod.Object)), nil)
	}
	switch {
	case err != nil:
		return nil, nodefix.NotChecked(nodefix.ReplayUnavailable, "The replay with this edit failed: "+check.Clip(err.Error())+".")
	case !result.Admit:
		return nil, wouldBeRejected(result.Reason)
	}
	return n.PodAfterAdmission(pod.Object, started.CPU.State, started.Memory.State), nil
}
