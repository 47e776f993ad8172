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
	remedy.Cautions = result.Warnings().And(result.LeftBehind()).And(scaledown.ImpliedWarning(report.CautionRestart, "A drain evicts pods."))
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
	return check.Next("Run this against the cluster, or give --from the nodes, pods, DaemonSets and PDBs of all namespaces. Or check those pods yourself, and add --accept unknown.", nil)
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
		result := s.simulate(s.Nodes, edited)
		remedies[i].Check = s.checkAfterFix(group[0], result)
		if replica, lacksRoom := s.replicaWithoutRoom(group[0], result); lacksRoom && !check.Failed(remedies[i]) {
			remedies[i] = afterMakingRoom(remedies[i], replica)
		}
	}
	return remedies
}

// replicaWithoutRoom returns a pod of a blocked pod's workload that finds no node after a fix, and so keeps the drain from succeeding.
func (s Simulation) replicaWithoutRoom(blocked drains.Pod, after drains.Result) (replica drains.Pod, found bool) {
	if len(after.Stranded) > 0 {
		return after.Stranded[0], true
	}
	i := slices.IndexFunc(after.Pods, func(pod drains.Pod) bool {
		return pod.Workload == blocked.Workload && pod.Reason == drains.Unschedulable
	})
	if i < 0 || !s.isObstacle(report.DrainPending) {
		return replica, false
	}
	return after.Pods[i], true
}

// afterMakingRoom returns a fix, preceded by what gives a replica a node.
func afterMakingRoom(remedy check.Remedy, replica drains.Pod) check.Remedy {
	remedy.Summary = check.Sentences(roomRemedy(replica).Summary, remedy.Summary)
	remedy.Check = &report.Check{Outcome: report.NotChecked, Reason: drains.Unschedulable, Detail: "Without that room, a replica would stay Pending: " + replica.Why + "."}
	return remedy
}

func (s Simulation) checkAfterFix(before drains.Pod, after drains.Result) *report.Check {
	groups := slices.DeleteFunc(byWorkload(after), func(group workloadPods) bool { return !s.isObstacle(group.outcome()) })
	isStillBlocked := func(pod drains.Pod) bool { return pod.Workload == before.Workload && pod.Reason == before.Reason }
	if slices.ContainsFunc(after.Pods, isStillBlocked) {
		return &report.Check{Outcome: report.Fails, Reason: "StillBlocked", Detail: "Simulated: the drain still hangs."}
	}
	effect := "The drain then finishes."
	if len(groups) > 0 {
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
	case room.Cordoned != "":
		return check.Remedy{Summary: "First uncordon node " + room.Cordoned + " if its maintenance is over, or add a node that " + pod.Name() + " can use."}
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
