package drain

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PlanCommand returns the command that simulates the drain of a node.
func PlanCommand(node string) change.Steps { return change.Plugin("plan", "--drain", node) }

// drainCommand returns kubectl drain for the nodes, below what it costs.
func (s Simulation) drainCommand(result drains.Result) check.Remedy {
	nodes := s.Nodes
	if s.Selector != "" {
		nodes = []string{"--selector=" + s.Selector}
	}
	remedy := check.Next("Drain the "+check.Noun(len(s.Nodes), "node")+" when you are ready.", nodefix.KubectlDrain(result.Plan, nodes...))
	remedy.Cautions = result.Warnings().And(scaledown.ImpliedWarning(report.CautionRestart, "A drain evicts pods."))
	return remedy
}

// remediesFor returns the fixes for the pods of a workload. root is the pod whose outcome causes theirs.
func (s Simulation) remediesFor(group workloadPods, root drains.Pod) []check.Remedy {
	pod := root.Pod
	switch root.Reason {
	case drains.PDBAllowsNone, drains.SeveralPDBs:
		return s.tried(group, s.pdbRemedies(group))
	case drains.Unschedulable:
		if group.outcome() == report.DrainBlocked {
			return []check.Remedy{roomRemedy(root)}
		}
		return roomRemedy(root).WithInstead("If the pod may wait, add --accept pending.")
	case drains.NotCreated:
		return []check.Remedy{{Summary: "Make sure that " + root.Name() + " can create a pod: " + root.Why + "."}}
	case drains.KubeletRejects:
		return []check.Remedy{check.Next("Find a node whose kubelet admits the pod.", change.Plugin("whatif", "pod/"+pod.Name, "-n", pod.Namespace, "-l", corev1.LabelOSStable+"=linux"))}
	case drains.NoController:
		return check.Remedy{Summary: "Run pod " + root.Name() + " under a controller, such as a Deployment."}.
			WithInstead("If the pod may be lost, add --accept lost.")
	case drains.JobFails:
		return []check.Remedy{check.Wait("Let Job " + root.Name() + " finish first."), check.Instead("If the Job may fail, add --accept lost.")}
	case drains.NodeSilent:
		return []check.Remedy{check.Next("Find out why the kubelet does not answer.", change.ExplainNode(pod.Spec.NodeName))}
	case drains.StuckTerminating:
		return []check.Remedy{check.Next("Find out why the pod does not terminate.", change.ExplainPod(pod.Namespace, pod.Name))}
	case drains.ReplacementUnready, drains.ReplacementPending:
		return []check.Remedy{check.Next("Find out why pods of "+root.Name()+" are not Ready.", change.Describe(scaledown.PDBObject(root.PDBs[0])))}
	default:
		return []check.Remedy{readMore()}
	}
}

func readMore() check.Remedy {
	return check.Next("Supply what was not read: run this against the cluster, or add it to --from. Otherwise, check those pods yourself, and add --accept unknown.", nil)
}

// pdbRemedies returns the fixes that explain node has for the same PodDisruptionBudgets.
func (s Simulation) pdbRemedies(group workloadPods) []check.Remedy {
	first := group[0]
	n := &Node{s.Cluster, s.NodeNamed(first.Pod.Spec.NodeName)}
	if n.Node == nil {
		return []check.Remedy{check.Next("Find out why the PodDisruptionBudget allows no eviction.", change.Describe(scaledown.PDBObject(first.PDBs[0])))}
	}
	if len(first.PDBs) > 1 {
		duplicates := scaledown.Remedies(scaledown.BaseOverlay(s.Cluster).DropDuplicates(first.PDBs)...)
		return append(duplicates, narrowSelectors(first.Pod, first.PDBs))
	}
	var names []string
	for _, pod := range group {
		if slices.Equal(pod.PDBs, first.PDBs) {
			names = append(names, scaledown.PodName(pod.Pod))
		}
	}
	return n.PDBFinding(first.PDBs[0], names, "").Remedies
}

// tried simulates the drain after each fix that has edits, and records what becomes of the workload.
func (s Simulation) tried(group workloadPods, remedies []check.Remedy) []check.Remedy {
	remedies = slices.Clone(remedies)
	for i, remedy := range remedies {
		if len(remedy.Steps.Edits()) == 0 || check.Failed(remedy) {
			continue
		}
		after, err := scaledown.OverlayOf(s.Cluster).With(remedy.Steps.Edits())
		if err != nil { // the route of the fix reports it
			continue
		}
		edited := after.ForDrain()
		edited.Recount = group[0].Reason == drains.SeveralPDBs
		remedies[i].Check = checkAfterFix(group[0], s.simulate(s.Nodes, edited))
	}
	return remedies
}

func checkAfterFix(before drains.Pod, after drains.Result) *report.Check {
	groups := byWorkload(after)
	isStillBlocked := func(pod drains.Pod) bool { return pod.Workload == before.Workload && pod.Reason == before.Reason }
	if slices.ContainsFunc(after.Pods, isStillBlocked) {
		return &report.Check{Outcome: report.Fails, Reason: "StillBlocked", Detail: "Simulated: the drain still hangs."}
	}
	effect := "The drain then finishes."
	if len(groups) > 0 && groups[0].outcome().Rank() <= report.DrainUnknown.Rank() {
		effect = "That is not enough: " + causeOf(rootCause(after, groups[0][0])) + "."
	}
	return &report.Check{Outcome: report.Clears, Detail: "Simulated: the change removes this blocker. " + effect, Effect: effect}
}

// roomRemedy says what gives a Pending replacement a node.
func roomRemedy(pod drains.Pod) check.Remedy {
	switch room := pod.Room; {
	case room.IsTied:
		return check.Remedy{Summary: "Move the data of " + pod.Name() + " to another node first. Otherwise its pod waits until the node is uncordoned."}
	case room.FullPool != "":
		return check.Remedy{
			Summary: "Raise spec.limits of NodePool " + room.FullPool + ", so that Karpenter can add a node.",
			Steps:   change.OpenEditor(change.NodePool(room.FullPool)),
		}
	case room.FullGroup != "":
		return check.Remedy{Summary: "Raise the maximum size of node group " + room.FullGroup + ", so that Cluster Autoscaler can add a node."}
	default:
		return check.Remedy{Summary: adviceForMisfit(pod.Name(), room.Closest.Reason())}
	}
}

func adviceForMisfit(name string, misfit podfit.Misfit) string {
	switch misfit.Predicate {
	case podfit.NodeResources:
		return "First add a node with room for " + drains.Amount(misfit.Insufficient) + "."
	case podfit.PodAntiAffinity:
		if misfit.Key == corev1.LabelHostname {
			return "First add a node, or make the anti-affinity preferred instead of required."
		}
		return "First add a node with a new value of " + misfit.Key + ", or make the anti-affinity preferred instead of required."
	case podfit.TopologySpread:
		return "Raise maxSkew in the topology spread of " + name + ", or set nodeTaintsPolicy: Honor without minDomains."
	case podfit.VolumeAffinity:
		return "First add a node that can reach the volume of claim " + misfit.Key + "."
	default:
		return "First add a node that " + name + " can use."
	}
}
