package kubelet

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/checkpoint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func (n *nodeView) strictReservation() bool {
	return n.ConfigErr == nil && n.Config.CPUManagerPolicyOptions["strict-cpu-reservation"] == "true"
}

// podsWithCPUs returns the active pods to which the checkpoint assigns one of the CPUs.
func (n *nodeView) podsWithCPUs(state checkpoint.CPUState, cpus cpuset.Set) (pods []*corev1.Pod) {
	hasCPUs := map[string]bool{}
	for _, assignment := range state.Assignments() {
		if !assignment.CPUs.Intersection(cpus).IsEmpty() {
			hasCPUs[assignment.PodUID] = true
		}
	}
	for i := range n.Pods {
		if pod := &n.Pods[i]; facts.IsActivePod(pod) && hasCPUs[string(kubelet.KubeletPod(pod).UID)] {
			pods = append(pods, pod)
		}
	}
	return pods
}

// explainFullPool says how a shared pool gets empty: with strict-cpu-reservation
// the reserved CPUs are not part of it, so that exclusive containers can own it
// all. The kubelet admits the last of them, and refuses the file when it starts.
func (n *nodeView) explainFullPool(f *check.Finding, state checkpoint.CPUState) {
	f.Reason = "SharedPoolEmpty"
	f.Headline = "the shared CPU pool is empty, which stops the kubelet" + n.managers.StartFailureSuffix()
	names := map[string]string{}
	for i := range n.Pods {
		if p := &n.Pods[i]; facts.IsActivePod(p) {
			names[string(kubelet.KubeletPod(p).UID)] = p.Namespace + "/" + p.Name
		}
	}
	var owned cpuset.Set
	var owners []string
	const most = 8
	for _, a := range state.Assignments() {
		owned = owned.Union(a.CPUs)
		means := "the container's exclusive CPUs"
		if name := names[a.PodUID]; name != "" {
			means += ", in pod " + name
			if !slices.Contains(owners, name) {
				owners = append(owners, name)
			}
		}
		if len(f.Because) < most {
			f.Because = append(f.Because, n.FileEvidence(facts.CPUStatePath, "entries["+a.PodUID+"]["+a.Container+"]", a.CPUs.String(), means))
		}
	}
	f.Because = append(f.Because, n.ConfigEvidence("cpuManagerPolicyOptions[strict-cpu-reservation]", "true", "keeps the reserved CPUs out of the pool"))
	f.Summary += fmt.Sprintf(" With strict-cpu-reservation the shared pool excludes reserved and exclusive CPUs, and containers hold all unreserved CPUs: %s %s.", check.Noun(owned.Size(), "CPU"), owned)
	f.Figures = append(f.Figures, report.FigureCause.Row(fmt.Sprintf("pinned pods hold all unreserved CPUs (%s), and strict-cpu-reservation keeps the reserved ones out of the pool", owned)))
	if _, up, known := n.Ready(); !known || !up {
		f.Remedies[0].Warn(report.CautionAvailability, "The same pods will empty the shared pool again, and the following start will fail.")
		return
	}
	holders := n.podsWithCPUs(state, owned)
	if owner, pods := largestWorkload(holders); pods > 0 {
		f.Remedies = shrinkWorkloadFixes(owner, pods)
		return
	}
	which := "a pod that has exclusive CPUs"
	if len(owners) == 1 {
		which = "pod " + owners[0]
	} else if len(owners) > 1 {
		which = "any one of the pods " + check.Join(owners[:min(len(owners), most)])
	}
	// A drain would stop every pod, and the same pods would then empty the pool again.
	f.ShortFix = "remove one pinned pod"
	f.Remedies = []check.Remedy{{
		Summary: fmt.Sprintf("Delete %s while the kubelet is running. Its CPUs return to the shared pool, which makes the checkpoint valid.", which),
		Steps:   nodefix.RemovePod(holders...),
		Cautions: report.Warn(report.CautionPrecondition,
			"Keep at least one CPU in the shared pool. A replacement of the same size would empty it again, so request fewer CPUs or use another node."),
	}}
}

// largestWorkload returns the workload to which the most of the pods belong, and their number. That is 0 if none has a workload.
func largestWorkload(pods []*corev1.Pod) (largest workload.Ref, most int) {
	counts := map[string]int{}
	for _, pod := range pods {
		owner, owned := workload.Of(&pod.ObjectMeta)
		if !owned {
			continue
		}
		if counts[owner.String()]++; counts[owner.String()] > most {
			largest, most = owner, counts[owner.String()]
		}
	}
	return largest, most
}

// shrinkWorkloadFixes frees a CPU for good. A deleted pod would not, because its replacement takes the same CPUs. There is no command:
// the workload's replicas on other nodes are not read, and a scale-in may remove one of those.
func shrinkWorkloadFixes(owner workload.Ref, pods int) []check.Remedy {
	summary := fmt.Sprintf("Lower the CPU request of %s, whose pod has exclusive CPUs here.", owner)
	if pods > 1 {
		summary = fmt.Sprintf("Run fewer than %d pods of %s on this node, or lower their CPU request.", pods, owner)
	}
	return check.Remedy{
		Summary: summary + " Do that before the kubelet restarts.",
		Short:   "free one pinned CPU",
		Effect:  "One CPU in the shared pool makes the checkpoint valid. Deleting a pod is not enough, because its replacement takes the CPUs again.",
	}.WithInstead("Remove strict-cpu-reservation from cpuManagerPolicyOptions, which needs a drain and a new checkpoint.")
}
