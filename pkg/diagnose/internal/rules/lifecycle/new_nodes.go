package lifecycle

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
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// Reasons of the events that node autoscalers emit for a pod.
const (
	caScaleUpReason           = "TriggeredScaleUp"
	caNoScaleUpReason         = "NotTriggerScaleUp"
	caFailedScaleUpReason     = "FailedScaleUp"
	karpenterNominatedReason  = "Nominated"
	karpenterFailedReason     = "FailedScheduling" // the scheduler has the same reason
	karpenterNoCapacityReason = "InsufficientCapacityError"
)

// lastAutoscalerEvent returns the pod's last event from Cluster Autoscaler or Karpenter, and whether a new node may be coming. That is
// assumed if events were not read or the pod has a nominated node. There is no event either if only a starting NodeClaim shows it.
func lastAutoscalerEvent(pod *facts.Pod) (event *corev1.Event, nodeExpected bool) {
	if _, err := pod.Snap.Events(); err != nil || pod.Object.Status.NominatedNodeName != "" {
		return nil, true
	}
	if wait := poolWaitOf(pod); wait.NodeExpected && !isNominated(wait) {
		return nil, true
	}
	for _, e := range slices.Backward(pod.PodEvents(caScaleUpReason, caNoScaleUpReason, caFailedScaleUpReason, karpenterNominatedReason, karpenterFailedReason)) {
		if e.Reason == karpenterFailedReason && !trace.IsFromKarpenter(&e) {
			continue
		}
		if e.Reason != karpenterNominatedReason {
			return &e, e.Reason == caScaleUpReason
		}
		wait := poolWaitOf(pod)
		return cmp.Or(wait.CapacityError, &e), wait.NodeExpected
	}
	return nil, false
}

func isNominated(wait supply.PoolWait) bool {
	return wait.Event != nil && wait.Event.Reason == karpenterNominatedReason
}

// awaitedClaim returns the name of the NodeClaim whose node is on its way, or "".
func awaitedClaim(wait supply.PoolWait) string {
	if wait.Starting != nil {
		return wait.Starting.Name
	}
	if wait.NodeExpected {
		return supply.ClaimOfEvent(wait.Event)
	}
	return ""
}

var (
	// nominatedNode captures the node that Karpenter has nominated.
	nominatedNode = lazyregexp.New(`[,:] node/([a-z0-9.-]{1,253})`)
	// grownGroup is the node group that the Cluster Autoscaler enlarged: "[{ng-1 3->4 (max: 9)}]".
	grownGroup = lazyregexp.New(`\[\{(\S{1,300}) [0-9]{1,9}->`)
)

// karpenterMessagePrefix matches the prefix and the DaemonSet overhead that precede the reason in Karpenter's message.
var karpenterMessagePrefix = lazyregexp.New(`(?:^Failed to schedule pod, )|daemonset overhead=\{[^}]{0,300}\}, `)

// scaleUpStatus is what an autoscaler does for a pending pod, with the fix if it adds no node.
type scaleUpStatus struct {
	headline, message, shortFix string
	// namesLabels is set if the headline says that labels do not match.
	namesLabels bool
	// confidence caps that of the finding, if it is set.
	confidence report.Confidence
	because    []report.Evidence
	remedy     check.Remedy
}

// scaleUpStatusOf returns what the node autoscaler is doing for a pending pod for which no NodePool has a known obstacle: why it adds no
// node, or why the node that it added does not help.
func scaleUpStatusOf(pod *facts.Pod, w Wait, fs filterFailures) scaleUpStatus {
	event, nodeExpected := lastAutoscalerEvent(pod)
	isKarpenter := event != nil && !slices.Contains([]string{caScaleUpReason, caNoScaleUpReason, caFailedScaleUpReason}, event.Reason)
	switch pools := chosenPools(pod); {
	case isKarpenter && event.Reason == karpenterNominatedReason:
		return nominationStatus(pod, *event)
	case len(pools) > 0 && pools[0].OK() && !nodeExpected && (isKarpenter || event == nil) && !isAboutPod(fs):
		return idlePoolStatus(pools[0])
	case event == nil && poolWaitOf(pod).Starting != nil:
		return startingStatus(pod, poolWaitOf(pod).Starting)
	case event == nil:
		return ignoredByAutoscaler(pod, nodeExpected)
	case isKarpenter && event.Reason == karpenterFailedReason && len(supply.PoolsOf(pod.Snap)) > 0:
		return scaleUpStatus{} // the message is about pools that the pod is not meant for
	}
	return statusFromMessage(pod, w, *event, isKarpenter)
}

// idlePoolStatus is for a NodePool that could launch a node, as far as its objects and events show.
func idlePoolStatus(fit supply.Fit) scaleUpStatus {
	return scaleUpStatus{
		message:    fit.String() + ", but Karpenter has launched no node for the pod",
		shortFix:   "check Karpenter's log",
		confidence: report.Likely,
		remedy:     check.Next("Check that Karpenter runs, and what its log says about the pod. After an edit, its next event can take 5 minutes.", change.Describe(change.NodePool(fit.Pool.Name))),
	}
}

// statusFromMessage matches the whole message of an autoscaler's event.
func statusFromMessage(pod *facts.Pod, w Wait, event corev1.Event, isKarpenter bool) (status scaleUpStatus) {
	autoscaler := "Cluster Autoscaler"
	pool := "the node group"
	if isKarpenter {
		autoscaler = "Karpenter"
		pool = "the NodePool"
		status.confidence = report.Likely // the message joins the errors of all NodePools
	}
	cause := event
	if diagnosis.ScaleUpErrors.Is(event.Message, "ScaleUpBackoff") { // the earlier failure is more specific
		if failed := pod.EventsOf(func(*corev1.Event) bool { return true }, caFailedScaleUpReason); len(failed) > 0 {
			cause = failed[len(failed)-1]
			status.because = append(status.because, facts.EventEvidence(cause, "why the last node could not be launched"))
		}
	}
	text := cause.Message
	status.message = fmt.Sprintf("%s: %s", autoscaler, karpenterMessagePrefix().ReplaceAllString(text, ""))
	// Older autoscalers give no reason, and only say that the pod would not fit a new node.
	givesNoReason := strings.HasSuffix(text, "if a new node is added)")
	if m, ok := matchScaleUpError(cause); ok && (insufficientResource().MatchString(w.message) || !givesNoReason) {
		status.headline = m.Headline
		status.remedy = check.Remedy{Summary: diagnosis.InPool(m.Fix, pool)}
		status.shortFix = m.ShortFix
		status.namesLabels = m.Values["names"] != ""
	}
	status.remedy = newNodeInVolumeZoneFix(pod, text, status.remedy)
	if nodeName := nodeThatFitsIfEmpty(pod); nodeName != "" && givesNoReason {
		status.headline = ""
		status.shortFix = "check the node groups"
		status.remedy = check.Remedy{Action: report.ActionNext, Summary: fmt.Sprintf("Check which node groups the autoscaler has (--nodes, --node-group-auto-discovery), and the labels and taints of their nodes: an empty node like %s would fit the pod.", nodeName)}
	}
	if event.Reason != caScaleUpReason {
		status.because = append(status.because, facts.EventEvidence(event, "why no node is added"))
	} else if m := grownGroup().FindStringSubmatch(text); m != nil && !nodeCreatedSince(pod, event) {
		status.headline = fmt.Sprintf("a new node was requested %s ago and has not joined", check.Duration(pod.At.Sub(facts.LastSeen(event))))
		status.remedy = check.Remedy{Action: report.ActionNext, Summary: fmt.Sprintf("Check with the cloud provider why the new instance of node group %s did not launch, or in its log why it has not joined.", m[1])}
	}
	return status
}

// matchScaleUpError looks for the error of a cloud last, unless the event is about a failed launch. The others quote labels and taints.
func matchScaleUpError(event corev1.Event) (signatures.Match, bool) {
	isFailedLaunch := event.Reason == caFailedScaleUpReason || event.Reason == karpenterNoCapacityReason
	if m, ok := diagnosis.ScaleUpErrors.Match(event.Message); ok && !isFailedLaunch {
		return m, true
	}
	return diagnosis.LaunchErrors.Match(event.Message)
}

// nominationStatus says why the node that Karpenter has nominated in event has not helped the pod.
func nominationStatus(pod *facts.Pod, event corev1.Event) (status scaleUpStatus) {
	wait := poolWaitOf(pod)
	status.message = "Karpenter: " + event.Message
	if !wait.NodeExpected {
		status.because = []report.Evidence{facts.EventEvidence(event, "the last nomination; no NodeClaim is starting for the pod")}
	}
	node := nominatedNode().FindStringSubmatch(event.Message)
	switch s := shortfallOf(pod); {
	case s != nil:
		status.message = s.Text()
		status.remedy = s.Fixes()[0]
		status.because = s.Evidence()
		status.headline = "each new node is smaller than its NodeClaim"
		status.shortFix = status.remedy.Short
	case wait.Starting != nil:
		return startingStatus(pod, wait.Starting)
	case node != nil:
		status.explainNominatedNode(pod, node[1])
	case awaitedClaim(wait) != "":
		status.remedy = diagnosis.AwaitNodeFix(awaitedClaim(wait))
	default:
		status.confidence = report.Likely
		status.headline = "no NodeClaim is starting for it"
		status.shortFix = "check Karpenter's log"
		status.remedy = check.Next("Check Karpenter's log for why it launches no other node.", change.Inspect("", "get", "nodeclaims.karpenter.sh"))
	}
	return status
}

// explainNominatedNode names the requirement of the pod that a nominated node fails. Karpenter launches no other node meanwhile.
func (status *scaleUpStatus) explainNominatedNode(pod *facts.Pod, name string) {
	describe := change.Inspect("", "describe", "node", name)
	status.shortFix = "check the nominated node"
	var misfits []podfit.Misfit
	if host := facts.SchedulerView(pod.Snap).Host(name); host != nil {
		for _, claim := range zonalClaims(pod) {
			if e, lacksLabel := explainMissingVolumeLabel(claim, host.Node); lacksLabel {
				status.remedy = e.remedy
				status.shortFix = e.shortFix
				return
			}
		}
		misfits = filterOf(pod).Check(host).Misfits
	}
	if len(misfits) == 0 {
		status.confidence = report.Likely
		status.remedy = check.Next(fmt.Sprintf("Karpenter nominated %s, and why the scheduler rejects it is not determined. Compare the node with the scheduler's message.", name), describe)
		return
	}
	status.remedy = check.Next(fmt.Sprintf("Karpenter nominated %s, which %s. Correct that, because Karpenter launches no other node meanwhile.", name, misfits[0]), describe)
}

func startingStatus(pod *facts.Pod, claim *karpenter.NodeClaim) scaleUpStatus {
	return scaleUpStatus{
		message: fmt.Sprintf("NodeClaim %s was created %s ago", claim.Name, check.Duration(pod.At.Sub(claim.CreationTimestamp.Time))),
		remedy:  diagnosis.AwaitNodeFix(claim.Name),
	}
}

// shortfallOf returns by how much the node of the pod's nominated NodeClaim is smaller than announced, or nil.
func shortfallOf(pod *facts.Pod) *scaledown.Shortfall {
	wait := poolWaitOf(pod)
	if claim := supply.ClaimOfEvent(wait.Event); isNominated(wait) && claim != "" {
		return scaledown.ShortfallOfClaim(pod.Snap, claim, pod.Object)
	}
	return nil
}

// nodeCreatedSince reports whether a node was created after an event. It is true if the nodes were not read.
func nodeCreatedSince(pod *facts.Pod, e corev1.Event) bool {
	nodes, known := clusterNodes(pod)
	return !known || slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.CreationTimestamp.After(facts.LastSeen(e)) })
}

// ignoredByAutoscaler explains an expendable pod, for which Cluster Autoscaler adds no node.
func ignoredByAutoscaler(pod *facts.Pod, nodeExpected bool) (status scaleUpStatus) {
	priority := pod.Object.Spec.Priority
	settings := supply.AutoscalerSettings(pod.Snap)
	if nodeExpected || !autoscaler.IsExpendable(pod.Object, settings) || !hasAutoscaler(pod) {
		return status
	}
	status.headline = fmt.Sprintf("no node is added for a priority of %d", *priority)
	status.shortFix = "raise the pod's priority"
	status.because = []report.Evidence{pod.PodField("spec.priority", fmt.Sprint(*priority), fmt.Sprintf("the Cluster Autoscaler adds no nodes for pods below %d", settings.ExpendablePriority))}
	status.remedy = check.Remedy{Summary: fmt.Sprintf("If the pod is to run in any case, give it a priorityClassName of %d or more: the Cluster Autoscaler adds no nodes for pods below (--expendable-pods-priority-cutoff).", settings.ExpendablePriority)}
	return status
}

// hasAutoscaler reports whether the Cluster Autoscaler runs in the cluster, by its pods or its events.
func hasAutoscaler(pod *facts.Pod) bool {
	return supply.HasClusterAutoscalerPod(pod.Snap) ||
		len(pod.EventsOf(func(*corev1.Event) bool { return true }, caScaleUpReason, caNoScaleUpReason, caFailedScaleUpReason)) > 0
}
