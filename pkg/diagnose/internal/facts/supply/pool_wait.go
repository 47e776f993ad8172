package supply

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// PoolWait says which NodePools an unschedulable pod waits for, and what stops them.
type PoolWait struct {
	// Fits are the pools of [PoolsFor], with the obstacles that NodeClaims and events add. There are none if no pool was read, or the pod is
	// meant for a node that no pool launches.
	Fits []Fit
	// Event is Karpenter's last Nominated or FailedScheduling event for the pod, or nil.
	Event *corev1.Event
	// CapacityError is the event for which the nominated NodeClaim was deleted, or nil.
	CapacityError *corev1.Event
	// NodeExpected is set if a node is on its way, with or without a Nominated event. Starting is its NodeClaim, if that was read.
	NodeExpected bool
	Starting     *karpenter.NodeClaim
}

type poolWaitKey struct {
	namespace, name string
	at              time.Time
}

// WaitOf returns what Karpenter does for a pod of the snapshot that has no node. The caller must not change it.
func WaitOf(s *snapshot.Snapshot, pod *corev1.Pod, at time.Time) PoolWait {
	return s.Derived(poolWaitKey{pod.Namespace, pod.Name, at}, func() PoolWait {
		return pendingPod{launches: launchesOf(s, at), pod: pod}.wait()
	})
}

// PodsWaitingFor returns the unschedulable pods that have chosen a NodePool, alone or among others, and for which no node is on its way.
func PodsWaitingFor(s *snapshot.Snapshot, pool string, at time.Time) (waiting []*corev1.Pod) {
	pods, _ := s.Pods()
	for i := range pods {
		if pod := &pods[i]; waitsForNewNode(pod) {
			wait := WaitOf(s, pod, at)
			if fit, isChosen := wait.FitOf(pool); isChosen && (!wait.NodeExpected || fit.Has(LaunchFailed) || fit.Has(NodeNotJoined)) {
				waiting = append(waiting, pod)
			}
		}
	}
	return waiting
}

// FitOf returns the fit of a NodePool, if the pod has chosen it.
func (w PoolWait) FitOf(pool string) (_ Fit, isChosen bool) {
	if i := slices.IndexFunc(w.Fits, func(fit Fit) bool { return fit.Pool.Name == pool }); i >= 0 {
		return w.Fits[i], true
	}
	return Fit{}, false
}

func waitsForNewNode(pod *corev1.Pod) bool {
	if pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || pod.Status.NominatedNodeName != "" || podfit.IsDaemon(pod) {
		return false
	}
	return slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodScheduled && condition.Reason == corev1.PodReasonUnschedulable
	})
}

// pendingPod is a pod without a node, beside the launches of its snapshot.
type pendingPod struct {
	*launches
	pod *corev1.Pod
}

// claimInMessage captures the NodeClaim of a Nominated or InsufficientCapacityError event.
var claimInMessage = lazyregexp.New(`(?:nodeclaim/|^NodeClaim )([a-z0-9.-]{1,253})`)

// ClaimOfEvent returns the name of the NodeClaim that an event of Karpenter is about, or "".
func ClaimOfEvent(event *corev1.Event) string {
	if event == nil {
		return ""
	}
	if match := claimInMessage().FindStringSubmatch(event.Message); match != nil {
		return match[1]
	}
	return ""
}

func (p pendingPod) wait() PoolWait {
	wait := PoolWait{Event: p.lastEvent(nominatedReason, failedReason)}
	var all []Fit
	if !podfit.IsDaemon(p.pod) {
		all = fitsOf(p.snap, PoolsOf(p.snap), p.pod)
	}
	isNominated := wait.Event != nil && wait.Event.Reason == nominatedReason
	if isNominated {
		wait.Starting, wait.NodeExpected = p.startingClaim(wait.Event, all)
	} else {
		wait.Starting, wait.NodeExpected = p.unannouncedClaim(wait.Event)
	}
	if failure := p.lastCapacityError(); isNominated && !wait.NodeExpected && ClaimOfEvent(failure) == ClaimOfEvent(wait.Event) {
		wait.CapacityError = failure
	}
	if p.isMeantForOtherNodes(all) {
		return wait
	}
	wait.Fits = choose(p.snap, all, p.pod)
	// A NodeClaim for the pod shows Karpenter's own choice. It already counts against the pool's limits.
	claim := wait.Starting
	if nominated := p.claims[ClaimOfEvent(wait.Event)]; isNominated && claim == nil && slices.Contains(p.unfinished, nominated) {
		claim = nominated
	}
	if i := slices.IndexFunc(all, func(fit Fit) bool { return claim != nil && isOfPool(claim, fit.Pool) && fit.IsEligible() }); i >= 0 {
		wait.Fits = choose(p.snap, []Fit{{Pool: all[i].Pool}}, p.pod)
	}
	for i := range wait.Fits {
		p.addObserved(&wait.Fits[i], wait)
	}
	sortByCloseness(wait.Fits)
	return wait
}

// lastEvent returns the pod's last event from Karpenter with one of the reasons, or nil.
func (p pendingPod) lastEvent(reasons ...string) *corev1.Event {
	for _, event := range slices.Backward(p.events[eventObject{"Pod", p.pod.Namespace, p.pod.Name}]) {
		isSamePod := event.InvolvedObject.UID == "" || event.InvolvedObject.UID == p.pod.UID
		if isSamePod && slices.Contains(reasons, event.Reason) {
			return event
		}
	}
	return nil
}

// lastCapacityError returns the last event for which a NodeClaim of the pod was deleted, or nil. Older versions of Karpenter write it only
// for the NodeClaim.
func (p pendingPod) lastCapacityError() *corev1.Event {
	if ofClaim := p.events[eventObject{kind: "NodeClaim", name: ClaimOfEvent(p.lastEvent(nominatedReason))}]; len(ofClaim) > 0 {
		return ofClaim[len(ofClaim)-1]
	}
	return p.lastEvent(noCapacityReason)
}

// startingClaim returns the NodeClaim whose node is on its way for the pod. The nominated one may be out of date, because Karpenter repeats
// that event only after two minutes.
func (p pendingPod) startingClaim(nomination *corev1.Event, fits []Fit) (_ *karpenter.NodeClaim, nodeExpected bool) {
	name := ClaimOfEvent(nomination)
	failure := p.lastCapacityError()
	if p.claims == nil {
		// Karpenter gives a NodeClaim up sooner, so a nomination that it has repeated for so long is of a node that exists.
		const repetition = 2 * time.Minute // a paste has a count, but may have no times
		isOverdue := max(facts.LastSeen(*nomination).Sub(facts.FirstSeen(*nomination)), time.Duration(min(nomination.Count, 1000)-1)*repetition) > passing.NewNode
		return nil, !isOverdue && (failure == nil || ClaimOfEvent(failure) != name)
	}
	nominated := p.claims[name]
	if slices.Contains(p.unfinished, nominated) && LaunchError(nominated) == nil {
		return nominated, true
	}
	for _, claim := range slices.Backward(p.unfinished) {
		mayTake := func(fit Fit) bool { return isOfPool(claim, fit.Pool) && fit.IsEligible() && !fit.Has(PoolVolume) }
		precedesFailure := failure != nil && claim.CreationTimestamp.Time.Before(facts.LastSeen(*failure))
		if LaunchError(claim) == nil && !precedesFailure && p.mayHold(claim) && (len(fits) == 0 || slices.ContainsFunc(fits, mayTake)) {
			return claim, true
		}
	}
	if nominated != nil && p.isJustInitialized(nominated) {
		return nominated, true
	}
	return nil, false
}

// isJustInitialized reports whether the scheduler may have yet to try the node of a NodeClaim.
func (l *launches) isJustInitialized(claim *karpenter.NodeClaim) bool {
	return claim.IsTrue(karpenter.ConditionInitialized) && passing.Within(passing.Launch, claim.Condition(karpenter.ConditionInitialized).LastTransitionTime.Time, l.at)
}

// mayHold reports whether a NodeClaim's instance is large enough for the pod, or is not chosen yet.
func (p pendingPod) mayHold(claim *karpenter.NodeClaim) bool {
	requests := podfit.Requests(p.pod)
	for name := range requests {
		if len(claim.Status.Allocatable) > 0 && amountOf(requests, name) > amountOf(claim.Status.Allocatable, name) {
			return false
		}
	}
	return true
}

// isMeantForOtherNodes reports whether no NodePool is eligible for the pod, while it names its node, or selects a node or a node group
// that Karpenter does not manage.
func (p pendingPod) isMeantForOtherNodes(fits []Fit) bool {
	namesNode := func(obstacle PoolObstacle) bool {
		return obstacle.Kind != PodIgnored && obstacle.Required.Requirement.Key == corev1.LabelHostname
	}
	mayLaunch := func(fit Fit) bool { return !slices.ContainsFunc(fit.Obstacles, namesNode) }
	if !slices.ContainsFunc(fits, mayLaunch) {
		return true
	}
	if slices.ContainsFunc(fits, func(fit Fit) bool { return fit.Suits() && fit.IsEligible() }) {
		return false
	}
	if p.selectsNodeGroup(fits) {
		return true
	}
	anySuits := slices.ContainsFunc(fits, Fit.Suits)
	requests := podfit.Requests(p.pod)
	nodes, _ := p.snap.Nodes()
	for i := range nodes {
		node := &nodes[i]
		if node.Labels[karpenter.NodePoolLabel] != "" || !hasDevices(node, requests) || !podfit.MatchesNodeAffinity(p.pod, node) {
			continue
		}
		if !anySuits || podfit.IsNodeEligible(p.pod, node) {
			return true
		}
	}
	return false
}

// selectsNodeGroup reports whether the pod requires a label in which a provider names its node groups, and that no NodePool defines.
// That group may have no nodes.
func (p pendingPod) selectsNodeGroup(fits []Fit) bool {
	return slices.ContainsFunc(podfit.RequiredLabels(p.pod), func(label podfit.RequiredLabel) bool {
		key := label.Requirement.Key
		defines := func(fit Fit) bool {
			_, isDefined := offeredLabels(p.snap, fit.Pool)[key]
			return isDefined
		}
		return slices.Contains(platform.PoolLabels, key) && !requirement.Of(label.Requirement).AllowsAbsence() && !slices.ContainsFunc(fits, defines)
	})
}

func hasDevices(node *corev1.Node, requests corev1.ResourceList) bool {
	for name := range requests {
		if podfit.IsExtendedResource(name) && amountOf(requests, name) > 0 && amountOf(node.Status.Capacity, name) == 0 {
			return false
		}
	}
	return true
}

// addObserved adds the obstacles that only NodeClaims and events show. The kind of an obstacle decides whether it leads.
func (p pendingPod) addObserved(fit *Fit, wait PoolWait) {
	if wait.Starting != nil {
		fit.add(p.obstaclesOfClaim(wait.Starting, fit.Pool)...)
		return
	}
	p.addRejections(fit, wait)
	launches := Fit{Obstacles: p.withoutInstance(fit.Pool)}
	launchFails := fit.Has(LaunchFailed) || launches.Has(LaunchFailed)
	var inferred []PoolObstacle
	if !launchFails && !wait.NodeExpected {
		inferred = p.inferredFromEvents(*fit)
	}
	*fit = fit.Without(p.symptoms(wait, launchFails)...)
	fit.add(slices.Concat(launches.Obstacles, inferred)...)
}

// obstaclesOfClaim returns what keeps the NodeClaim that is starting for the pod from becoming a node.
func (p pendingPod) obstaclesOfClaim(claim *karpenter.NodeClaim, pool *karpenter.NodePool) []PoolObstacle {
	switch {
	case IsLaunchOverdue(claim, p.at):
		return []PoolObstacle{{Kind: LaunchFailed, Claim: claim}}
	case claim.IsTrue(karpenter.ConditionInitialized):
		return nil
	}
	return p.withoutNode(claim, pool)
}

// addRejections adds why Karpenter would not choose the pool for the pod: the other pods, and its own FailedScheduling event.
func (p pendingPod) addRejections(fit *Fit, wait PoolWait) {
	if !wait.NodeExpected {
		p.addPodNeeds(fit)
	}
	if wait.Event != nil && wait.Event.Reason == failedReason {
		fit.add(p.reportedObstacles(*fit, wait.Event)...)
	}
}

// symptoms returns the kinds of obstacle that only follow from a launch.
func (p pendingPod) symptoms(wait PoolWait, launchFails bool) []PoolObstacleKind {
	switch {
	case launchFails: // a static pool then lacks one of its replicas
		return []PoolObstacleKind{PoolStatic}
	case wait.NodeExpected, p.isStillNominated(wait): // that node may be what fills the limits, and a higher one launches no other
		return []PoolObstacleKind{PoolLimit}
	}
	return nil
}

// inferredFromEvents returns the obstacles that recent events about the pool and its deleted NodeClaims suggest.
func (p pendingPod) inferredFromEvents(fit Fit) (obstacles []PoolObstacle) {
	if failure := p.capacityErrorOf(fit.Pool, !fit.OK()); failure != nil {
		obstacles = append(obstacles, PoolObstacle{Kind: LaunchFailed, Message: failure.Reason + ": " + failure.Message, Event: failure, Inferred: true})
	}
	// Karpenter repeats this event every minute, and leaves such a pool out of the pod's event.
	for _, event := range slices.Backward(p.events[eventObject{kind: "NodePool", name: fit.Pool.Name}]) {
		if event.Reason == noInstanceTypesReason && passing.Within(passing.Nomination, facts.LastSeen(*event), p.at) {
			return append(obstacles, PoolObstacle{Kind: PoolRejects, Message: event.Message, Event: event, Inferred: true})
		}
	}
	return obstacles
}

// isStillNominated reports whether Karpenter's last word on the pod is a recent nomination, whose launch has not failed.
func (p pendingPod) isStillNominated(wait PoolWait) bool {
	if wait.Event == nil || wait.Event.Reason != nominatedReason || wait.CapacityError != nil {
		return false
	}
	return passing.Within(passing.Nomination, facts.LastSeen(*wait.Event), p.at)
}

// capacityErrorOf returns a recent event for which a NodeClaim of the pool was deleted, or nil. That of another pod counts only if nothing
// else is known against the pool.
func (p pendingPod) capacityErrorOf(pool *karpenter.NodePool, isRejected bool) *corev1.Event {
	isRecent := func(event *corev1.Event) bool {
		return event != nil && passing.Within(passing.NewNode, facts.LastSeen(*event), p.at)
	}
	if own := p.lastCapacityError(); isRecent(own) && p.poolOfClaim(ClaimOfEvent(own)) == pool.Name {
		return own
	}
	if other := p.soldOut[pool.Name]; isRecent(other) && !isRejected {
		return other
	}
	return nil
}
