package drain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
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
	remedy.Cautions = result.Warnings().And(result.UpgradeLosses()).And(scaledown.ImpliedWarning(report.CautionRestart, "A drain evicts pods."))
	if slices.Contains(s.Accept, report.DrainLost) { // the owner has made the decision
		for i := range remedy.Cautions {
			remedy.Cautions[i].Harm = ""
		}
	}
	remedy.Decision = "Save or move the data first. If it may be lost, add --accept lost."
	return remedy
}

// Guard returns the guard of a drain's fixes. With --accept lost, the owner has made the decision.
func (s Simulation) Guard() scaledown.Guard {
	guard := scaledown.BaseOverlay(s.Cluster).Guard()
	guard.Accepts = func(workload.Subject) bool { return slices.Contains(s.Accept, report.DrainLost) }
	return guard
}

// remediesFor returns the fixes for the pods of a workload.
func (s Simulation) remediesFor(group workloadPods) []check.Remedy {
	pod := group[0]
	remedies := scaledown.Remedies(fixesFor(s.Cluster, pod.Root())...)
	if losses := (drains.Result{Pods: group}).UpgradeLosses(); len(losses) > 0 {
		return remedies // waiting for the node is no alternative
	}
	switch {
	case pod.Outcome == report.DrainPending && pod.Root().Room != nil:
		return append(remedies, check.Instead("If the pod may wait, add --accept pending."))
	case pod.Outcome == report.DrainLost:
		return append(remedies, check.Instead("If it may be lost, add --accept lost."))
	}
	return remedies
}

// Command returns the command that asks the same question.
func (s Simulation) Command() change.Steps {
	return s.commandFor(cmp.Or(s.Selector, strings.Join(s.Nodes, ",")))
}

func (s Simulation) commandFor(nodes string) change.Steps {
	return withAccepted(PlanCommand(nodes), s.accepted())
}

func (s Simulation) accepted() (values []string) {
	for _, outcome := range s.Accept {
		values = append(values, string(outcome))
	}
	return values
}

func withAccepted(command change.Steps, values []string) change.Steps {
	if len(values) == 0 {
		return command
	}
	return command.Flags("--accept", strings.Join(values, ","))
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
		edited.Recount = staleAfterFix(group[0])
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
	remedy.Summary = check.Sentences(roomFix(replica).Summary, remedy.Summary)
	remedy.Check = &report.Check{Outcome: report.NotChecked, Reason: drains.Unschedulable, Detail: "Without that room, a replica would stay Pending: " + replica.Why + "."}
	return remedy
}

func (s Simulation) checkAfterFix(before drains.Pod, after drains.Result) *report.Check {
	groups := slices.DeleteFunc(byWorkload(after), func(group workloadPods) bool { return !s.isObstacle(group.outcome()) })
	isStillBlocked := func(pod drains.Pod) bool {
		awaitsRefusedPod := pod.Outcome == report.DrainBlocked && pod.Root().Reason == drains.NotCreated
		return pod.Workload == before.Workload && (pod.Reason == before.Reason || awaitsRefusedPod)
	}
	if slices.ContainsFunc(after.Pods, isStillBlocked) {
		return &report.Check{Outcome: report.Fails, Reason: "StillBlocked", Detail: "Simulated: the drain still hangs."}
	}
	effect := "The drain then finishes."
	if len(groups) > 0 && groups[0].outcome() == report.DrainUnknown {
		effect = "Whether the drain then finishes is not known."
	} else if len(groups) > 0 {
		effect = "That is not enough: " + causeOf(groups[0][0].Root()) + "."
	}
	return &report.Check{Outcome: report.Clears, Detail: "Simulated: the change removes this blocker. " + effect, Effect: effect}
}
