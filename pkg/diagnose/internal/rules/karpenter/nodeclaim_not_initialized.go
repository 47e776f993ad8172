package karpenter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

func init() { nodeRule(nodeClaimNotInitialized, report.NodeClaimNotInitialized) }

// uninitialized reports whether the NodeClaim has no initialized node. A NodeClaim that is being deleted or rebooted does not count.
func (n *nodeCase) uninitialized() bool {
	return n.State.NodeClaim != nil && n.State.NodeClaim.DeletionTimestamp == nil && len(n.blockersOf(disruption.CheckRebooting)) == 0 &&
		len(n.blockersOf(disruption.CheckNotInitialized))+len(n.blockersOf(disruption.CheckNoNode)) > 0
}

// nodeClaimNotInitialized reports a node that Karpenter has not initialized. It is never a candidate for disruption, and counts in no
// budget (Karpenter 1.14, pkg/controllers/nodeclaim/lifecycle/initialization.go).
func nodeClaimNotInitialized(n *nodeCase) []check.Finding {
	if !n.uninitialized() {
		return nil
	}
	claim := n.State.NodeClaim
	progress := initializationOf(n.State)
	waitingFor, because := pendingInitializationSteps(n.Node, progress)
	since := "since its launch"
	// The first of these conditions that is not yet true shows since when Karpenter waits, and for what.
	for _, name := range []string{karpenter.ConditionRegistered, karpenter.ConditionInitialized} {
		condition := claim.Condition(name)
		if condition == nil || condition.Status == "True" {
			continue
		}
		since = n.Since(condition.LastTransitionTime)
		e := n.claimField("status.conditions["+name+"]", strings.TrimSpace(fmt.Sprintf("%s %s: %s", condition.Status, condition.Reason, check.Truncate(condition.Message, 300))), "what Karpenter waits for")
		e.At = condition.LastTransitionTime
		because = append([]report.Evidence{e}, because...)
		if len(waitingFor) == 0 && condition.Message != "" {
			waitingFor = []string{check.Truncate(condition.Message, 200)}
		}
		break
	}
	confidence := report.Proven
	state := fmt.Sprintf("is not initialized %s, waiting on %s", since, check.Join(waitingFor))
	switch {
	case progress.nodeDeleted:
		state = "no longer has a Node, although one registered"
		if c := claim.Condition(karpenter.ConditionRegistered); !c.LastTransitionTime.IsZero() {
			state += " at " + check.UTC(c.LastTransitionTime.Time)
		}
	case n.State.Node == nil:
		state = fmt.Sprintf("is not initialized %s, because no node has joined", since)
	case len(waitingFor) == 0:
		state = fmt.Sprintf("is not initialized %s, and neither its conditions nor its node show why", since)
		confidence = report.Likely
	}
	budgets := "it does not count toward disruption budgets"
	if disruption.Counts(n.State, n.Release.Rules) {
		budgets = "after its reboot it still counts against every disruption budget"
	}
	f := check.NewFinding(report.NodeClaimNotInitialized, confidence, n.Subject(),
		fmt.Sprintf("%s %s: %s applies to it, and %s.", n.Title(), state, n.methodsForUninitializedText(), budgets), because...)
	blockers := append(n.blockersOf(disruption.CheckNotInitialized), n.blockersOf(disruption.CheckNoNode)...)
	f.Because = append(f.Because, n.events.messageEvidence(disruptionBlocked, karpenter.BlockedEvent(blockers[0].Text, n.Release.Rules))...)
	f.Headline = uninitializedHeadline(n.State, progress, waitingFor)
	// Prefer the fix for a dead node, if it applies.
	f.Remedies = fixesFor(n, scaledown.CheckDeadNode)
	if len(f.Remedies) > 0 {
		f.Remedies[0].Warn(report.CautionNote, "If new nodes fail to initialize too, explain one of them for the cause.")
	} else {
		f.Remedies = initializationFixes(n.State, progress)
		n.addFailingAgent(&f, progress)
	}
	setUninitializedReason(&f, n.State, progress)
	return []check.Finding{f}
}

// addFailingAgent names the DaemonSet that fails to remove a startup taint, and replaces the first fix, which looks for it.
func (n *nodeCase) addFailingAgent(f *check.Finding, progress initialization) {
	agent := supply.FailingAgentOf(n.Snap, n.State.NodeClaim)
	if agent == nil || len(progress.remainingTaints) == 0 {
		return
	}
	cause := diagnosis.AgentCause(agent)
	f.Figures = append(f.Figures, cause.Figures...)
	f.Because = append(f.Because, cause.Because...)
	f.Remedies[0] = cause.Remedy
	if agent.Pod == nil { // removing the taint would let pods start where the agent cannot run
		f.Remedies = f.Remedies[:1]
	}
	f.CapCause(cause.Confidence)
}

// uninitializedHeadline names the main thing that an uninitialized node is waiting for.
func uninitializedHeadline(node *disruption.Node, progress initialization, waitingFor []string) string {
	switch {
	case progress.nodeDeleted:
		return "the Node was deleted, but its NodeClaim remains"
	case node.Node != nil && len(progress.remainingTaints) > 0:
		return check.Headline("not initialized: startup taint " + progress.remainingTaints[0].Key + " is still on the node")
	case node.Node != nil && node.Registered() && node.ReadyStatus() != corev1.ConditionTrue:
		return "not initialized: the node is not Ready"
	case len(waitingFor) > 0:
		return "not initialized: " + check.CutAtWord(waitingFor[0], 60)
	}
	return "the NodeClaim is not initialized"
}

// setUninitializedReason sets the reason and key of the finding about an uninitialized node, if the cause is known.
func setUninitializedReason(f *check.Finding, node *disruption.Node, progress initialization) {
	switch {
	case progress.nodeDeleted:
		f.Reason = "NodeDeleted"
	case node.Node == nil:
		f.Reason = "NodeNotFound"
	case len(progress.remainingTaints) > 0:
		f.Reason = "StartupTaintsExist"
		f.Key = progress.remainingTaints[0].Key
	case progress.wait != nil:
		f.Reason = progress.wait.Reason
		f.Key = progress.wait.Key
		f.ShortFix = progress.wait.ShortFix
	}
}

// methodsForUninitializedText names the disruption methods that consider an uninitialized node. Since 1.15, repair does, once the node has
// registered.
func (n *nodeCase) methodsForUninitializedText() string {
	if on, _, _ := n.FeatureGate(karpenter.GateNodeRepair); on && n.Release.Rules.RepairByMethod && n.State.Node != nil && n.State.Registered() {
		return "no disruption method except repair"
	}
	return "no disruption method"
}

// initialization is the progress of a node that Karpenter has not initialized.
type initialization struct {
	// nodeDeleted is set if a Node had registered and no longer exists.
	nodeDeleted bool
	// remainingTaints are the startup taints that are still on the node.
	remainingTaints []corev1.Taint
	// wait is what the condition Initialized waits for, or nil if its message is not recognized.
	wait *signatures.Match
}

// initializationOf returns what an uninitialized node is still waiting for, from its NodeClaim and its taints.
func initializationOf(node *disruption.Node) (progress initialization) {
	claim := node.NodeClaim
	progress.nodeDeleted = node.Node == nil && claim.IsTrue(karpenter.ConditionRegistered)
	progress.remainingTaints = supply.RemainingStartupTaints(claim, node.Node)
	if c := claim.Condition(karpenter.ConditionInitialized); c != nil && c.Status != "True" {
		if match, known := initializationWaits.Match(c.Message); known {
			progress.wait = &match
		}
	}
	return progress
}

// pendingInitializationSteps lists what the objects show to be missing for the node's initialization.
func pendingInitializationSteps(node *scaledown.Node, progress initialization) (waitingFor []string, because []report.Evidence) {
	if node.State.Node == nil {
		return []string{"no node has joined"}, []report.Evidence{claimEvidence(node.State.NodeClaim, "status.nodeName", cmp.Or(node.State.NodeClaim.Status.NodeName, "(absent)"), "no Node has its providerID "+check.Truncate(node.State.NodeClaim.Status.ProviderID, 100))}
	}
	if !node.State.Registered() {
		waitingFor = append(waitingFor, "the node's registration")
		because = append(because, node.Field("metadata.labels["+karpenter.RegisteredLabel+"]", cmp.Or(node.State.Node.Labels[karpenter.RegisteredLabel], "(absent)"), "Karpenter sets it to true once it has matched the node to its NodeClaim"))
	}
	for _, t := range progress.remainingTaints {
		waitingFor = append(waitingFor, "the startup taint "+t.ToString())
		because = append(because, node.Field("spec.taints", t.ToString(), "a startup taint that is still on the node; its agent must remove it, Karpenter never does"))
	}
	if status := node.State.ReadyStatus(); status != corev1.ConditionTrue {
		waitingFor = append(waitingFor, fmt.Sprintf("the node's condition Ready (%s)", cmp.Or(string(status), "absent")))
		because = append(because, node.Field("status.conditions[Ready]", cmp.Or(string(status), "(absent)"), "the node must become Ready once"))
	}
	return waitingFor, because
}

var initializationWaits = signatures.Load("karpenter-initialization")

func initializationFixes(node *disruption.Node, progress initialization) []check.Remedy {
	var out []check.Remedy
	if len(progress.remainingTaints) > 0 {
		out = append(out, checkAgent(node, progress.remainingTaints[0].Key))
	}
	for _, t := range progress.remainingTaints {
		out = append(out, check.Remedy{
			Summary:  "Once its agent works, remove taint " + t.Key + " yourself.",
			Harm:     report.HarmRemovesProtection,
			Steps:    change.RemoveTaint(node.Node, t.Key, t.Effect),
			Cautions: report.Warn(report.CautionAvailability, "Otherwise pods can be scheduled before the agent is ready."),
		})
	}
	if progress.nodeDeleted {
		return []check.Remedy{{
			Summary:  "If the instance still exists, delete the NodeClaim. Otherwise Karpenter garbage-collects it; it checks every 2 minutes.",
			Steps:    change.Delete(change.NodeClaim(node.NodeClaim.Name)),
			Cautions: report.Warn(report.CautionDataLoss, "The instance is terminated with everything that runs on it."),
		}}
	}
	if node.Node == nil {
		out = append(out, check.Remedy{
			Action: report.ActionNext, Summary: "Check the node role's access entry or aws-auth, the route to the API server, and the kubelet log. Karpenter replaces the instance after 15 minutes, and the next one fails the same way.",
			Steps: change.Describe(change.NodeClaim(node.NodeClaim.Name)),
		})
	}
	if progress.wait != nil {
		out = append(out, check.Remedy{Summary: progress.wait.Fix, Steps: listPodsOn(node)})
	}
	if len(out) == 0 { // only the fix for a dead node deletes it, because that one checks its pods and its annotations
		out = append(out, check.Next("Find out from the node's conditions and events why it does not initialize.", change.Describe(change.Node(node.Name()))))
	}
	return out
}

// checkAgent returns the look at the agent that should remove a startup taint. The pod that is not Ready and has restarted most is most
// likely that agent, because other pods wait for it.
func checkAgent(node *disruption.Node, taint string) check.Remedy {
	isUnreadyAgent := func(pod *corev1.Pod) bool {
		return podfit.IsDaemon(pod) && facts.IsActivePod(pod) && !facts.PodReady(pod)
	}
	agents := slices.DeleteFunc(slices.Clone(node.Pods), func(pod *corev1.Pod) bool { return !isUnreadyAgent(pod) })
	look := check.Next("Check the agent or DaemonSet that should remove taint "+taint+".", listPodsOn(node))
	if len(agents) > 0 {
		agent := slices.MaxFunc(agents, func(left, right *corev1.Pod) int { return cmp.Compare(restartsOf(left), restartsOf(right)) })
		look = check.Next("Find out why pod "+scaledown.PodName(agent)+" is not Ready. An agent removes the taint once it works.", change.ExplainPod(agent.Namespace, agent.Name))
	}
	look.Short = "check the taint's agent"
	return look
}

func restartsOf(pod *corev1.Pod) (restarts int32) {
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		restarts += status.RestartCount
	}
	return restarts
}

func listPodsOn(node *disruption.Node) change.Steps {
	return change.Inspect("", "get", "pods", "-A", "-o", "wide", "--field-selector", "spec.nodeName="+node.Name())
}
