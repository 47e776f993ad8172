package supply

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Karpenter drops the Nominated events of all pods beyond a burst of 10 and 5 a second (Karpenter 1.16,
// pkg/controllers/provisioning/scheduling/events.go). This file finds the NodeClaims of those pods by the room that is left on them.

// unannouncedClaim returns the starting NodeClaim that has room for a pod without a Nominated event, or nil. nodeExpected is also set if
// the NodeClaims were not read, and Karpenter has nominated another pod of the same controller.
func (p pendingPod) unannouncedClaim(lastWord *corev1.Event) (_ *karpenter.NodeClaim, nodeExpected bool) {
	if p.claims == nil {
		owner := metav1.GetControllerOfNoCopy(p.pod)
		return nil, lastWord == nil && owner != nil && p.nominatedControllers()[objectName{p.pod.Namespace, owner.Name}]
	}
	claim := p.claimsByPod()[objectName{p.pod.Namespace, p.pod.Name}]
	return claim, claim != nil
}

type objectName struct{ namespace, name string }

// nominatedControllers returns the controllers of the unschedulable pods for which Karpenter expects a node.
func (l *launches) nominatedControllers() map[objectName]bool {
	type key struct{ at time.Time }
	return l.snap.Derived(key{l.at}, func() map[objectName]bool {
		controllers := map[objectName]bool{}
		for _, applicant := range l.applicants() {
			owner := metav1.GetControllerOfNoCopy(applicant.pod)
			if owner == nil || applicant.standing != nominated || !passing.Within(passing.Nomination, facts.LastSeen(*applicant.lastWord), l.at) {
				continue
			}
			if _, nodeExpected := applicant.startingClaim(applicant.lastWord, nil); nodeExpected {
				controllers[objectName{applicant.pod.Namespace, owner.Name}] = true
			}
		}
		return controllers
	})
}

// claimsByPod places the unschedulable pods on the starting NodeClaims. A pod for which none has room is left out.
func (l *launches) claimsByPod() map[objectName]*karpenter.NodeClaim {
	type key struct{ at time.Time }
	return l.snap.Derived(key{l.at}, func() map[objectName]*karpenter.NodeClaim {
		placed := map[objectName]*karpenter.NodeClaim{}
		nodes := l.startingNodes()
		if len(nodes) == 0 {
			return placed
		}
		for _, applicant := range l.applicants() {
			if i := slices.IndexFunc(nodes, applicant.mayTake); i >= 0 {
				nodes[i].reserve(applicant.requests)
				placed[objectName{applicant.pod.Namespace, applicant.pod.Name}] = nodes[i].claim
			}
		}
		return placed
	})
}

// startingNode is the node that a NodeClaim is about to give the scheduler.
type startingNode struct {
	claim *karpenter.NodeClaim
	// free is nil until the instance is chosen.
	free   map[corev1.ResourceName]int64
	labels requirement.Set
}

// startingNodes returns the NodeClaims whose launch has not failed, the smallest first.
func (l *launches) startingNodes() (nodes []*startingNode) {
	for _, claim := range l.claims {
		isStarting := claim.DeletionTimestamp == nil && (slices.Contains(l.unfinished, claim) || l.isJustInitialized(claim))
		if !isStarting || LaunchError(claim) != nil || IsLaunchOverdue(claim, l.at) {
			continue
		}
		labels := requirement.Set{}.AddLabels(claim.Labels)
		for _, own := range claim.Spec.Requirements {
			labels.Add(own.Key, requirement.Of(own.NodeSelectorRequirement))
		}
		nodes = append(nodes, &startingNode{claim: claim, free: l.freeOn(claim), labels: labels})
	}
	slices.SortFunc(nodes, func(left, right *startingNode) int {
		return cmp.Or(cmp.Compare(left.free[corev1.ResourceCPU], right.free[corev1.ResourceCPU]), cmp.Compare(left.claim.Name, right.claim.Name))
	})
	return nodes
}

// freeOn returns a NodeClaim's allocatable resources, less the pods of its node. Until that has joined, it has the DaemonSet pods of
// another node of the pool.
func (l *launches) freeOn(claim *karpenter.NodeClaim) map[corev1.ResourceName]int64 {
	if len(claim.Status.Allocatable) == 0 {
		return nil
	}
	var present []*corev1.Pod
	if host := facts.SchedulerView(l.snap).Host(claim.Status.NodeName); host != nil {
		present = host.Pods
	} else if models := emptyNodesOf(l.snap, claim.Labels[karpenter.NodePoolLabel]); len(models) > 0 {
		present = models[0].Pods
	}
	node := startingNode{free: map[corev1.ResourceName]int64{}}
	for name, quantity := range claim.Status.Allocatable {
		node.free[name] = podfit.Amount(name, quantity)
	}
	for _, pod := range present {
		node.reserve(amountsFor(pod))
	}
	return node.free
}

// amountsFor returns what a pod takes of a node, in the scheduler's units.
func amountsFor(pod *corev1.Pod) map[corev1.ResourceName]int64 {
	amounts := map[corev1.ResourceName]int64{corev1.ResourcePods: 1}
	for name, quantity := range podfit.Requests(pod) {
		if !quantity.IsZero() {
			amounts[name] = podfit.Amount(name, quantity)
		}
	}
	return amounts
}

func (n *startingNode) reserve(amounts map[corev1.ResourceName]int64) {
	for name, amount := range amounts {
		if _, isListed := n.free[name]; isListed {
			n.free[name] -= amount
		}
	}
}

func (n *startingNode) hasRoomFor(amounts map[corev1.ResourceName]int64) bool {
	for name, amount := range amounts {
		if n.free != nil && amount > n.free[name] {
			return false
		}
	}
	return true
}

// standing is what Karpenter last said about a pod. Pods get their room in this order.
type standing int

const (
	nominated standing = iota
	unmentioned
	rejected
)

// applicant is an unschedulable pod that may take room on a starting node.
type applicant struct {
	pendingPod
	lastWord *corev1.Event
	standing standing
	requests map[corev1.ResourceName]int64
	// allowedBy caches whether a pool's labels, taints and devices allow the pod.
	allowedBy map[string]bool
}

// applicants returns the pods in the order of Karpenter's queue: the largest first, and then the oldest.
func (l *launches) applicants() (all []applicant) {
	pods, _ := l.snap.Pods()
	for i := range pods {
		pod := pendingPod{launches: l, pod: &pods[i]}
		if !waitsForNewNode(pod.pod) {
			continue
		}
		next := applicant{pendingPod: pod, lastWord: pod.lastEvent(nominatedReason, failedReason), requests: amountsFor(pod.pod), allowedBy: map[string]bool{}}
		if next.lastWord == nil {
			next.standing = unmentioned
		} else if next.lastWord.Reason == failedReason {
			next.standing = rejected
		}
		all = append(all, next)
	}
	slices.SortFunc(all, func(left, right applicant) int {
		return cmp.Or(
			cmp.Compare(left.standing, right.standing),
			cmp.Compare(right.requests[corev1.ResourceCPU], left.requests[corev1.ResourceCPU]),
			cmp.Compare(right.requests[corev1.ResourceMemory], left.requests[corev1.ResourceMemory]),
			left.pod.CreationTimestamp.Compare(right.pod.CreationTimestamp.Time),
			cmp.Compare(left.pod.Name, right.pod.Name),
			cmp.Compare(left.pod.Namespace, right.pod.Namespace),
		)
	})
	return all
}

func (a applicant) mayTake(node *startingNode) bool {
	if a.standing == nominated {
		return node.claim.Name == ClaimOfEvent(a.lastWord)
	}
	if !node.hasRoomFor(a.requests) || (a.standing == rejected && !a.isRejectionOutdatedBy(node)) {
		return false
	}
	return a.isAllowedByPoolOf(node.claim) && a.selects(node)
}

// schedulingPass is how long after its events Karpenter may create the NodeClaims of the same pass.
const schedulingPass = 10 * time.Second

// topologyError matches the errors that a NodeClaim's size and labels cannot disprove.
var topologyError = lazyregexp.New(`topology constraint|offering|minValues|hostport|volume limit|Dynamic Resource`)

// isRejectionOutdatedBy reports whether a node was launched after Karpenter had rejected the pod, and shows that the cause may be gone.
func (a applicant) isRejectionOutdatedBy(node *startingNode) bool {
	isLater := node.claim.CreationTimestamp.Sub(facts.LastSeen(*a.lastWord)) > schedulingPass
	return isLater && node.free != nil && !topologyError().MatchString(errorOfPool(a.lastWord.Message, node.claim.Labels[karpenter.NodePoolLabel]))
}

func (a applicant) isAllowedByPoolOf(claim *karpenter.NodeClaim) bool {
	pool := PoolsOf(a.snap)[claim.Labels[karpenter.NodePoolLabel]]
	if pool == nil {
		return true
	}
	isAllowed, isKnown := a.allowedBy[pool.Name]
	if !isKnown {
		isAllowed = !FitOf(a.snap, pool, a.pod).Has(PoolLabel, PoolLacksDevice, PoolTaint, PoolVolume, PodIgnored) && !affinityVerdictOf(a.snap, pool, a.pod).excludes()
		a.allowedBy[pool.Name] = isAllowed
	}
	return isAllowed
}

// selects reports whether the NodeClaim's own labels and taints allow the pod and its volumes.
func (a applicant) selects(node *startingNode) bool {
	spec := &node.claim.Spec
	if slices.ContainsFunc(spec.Taints, func(taint corev1.Taint) bool { return !Tolerates(&a.pod.Spec, taint) }) {
		return false
	}
	return len(labelConflicts(a.snap, &karpenter.NodePool{Spec: karpenter.NodePoolSpec{Template: karpenter.NodeClaimTemplate{Spec: *spec}}}, node.labels, a.pod)) == 0
}

// Replicas are the unschedulable pods of one controller that get a node, and those that a NodePool's limits stop.
type Replicas struct{ Served, OverLimit []*corev1.Pod }

// ReplicasOf divides the unschedulable pods of a pod's controller. The caller must not change them.
func ReplicasOf(pod *facts.Pod) Replicas {
	type key struct {
		controller objectName
		at         time.Time
	}
	owner := metav1.GetControllerOfNoCopy(pod.Object)
	if owner == nil || len(launchesOf(pod.Snap, pod.At).unfinished) == 0 {
		return Replicas{}
	}
	return pod.Snap.Derived(key{objectName{pod.Object.Namespace, owner.Name}, pod.At}, func() Replicas {
		var replicas Replicas
		for _, replica := range pod.Snap.Replicas(workload.SubjectOf(&pod.Object.ObjectMeta)) {
			if controller := metav1.GetControllerOfNoCopy(replica); !waitsForNewNode(replica) || controller == nil || controller.Name != owner.Name {
				continue
			}
			if wait := WaitOf(pod.Snap, replica, pod.At); wait.NodeExpected {
				replicas.Served = append(replicas.Served, replica)
			} else if len(wait.Fits) > 0 && wait.Fits[0].Has(PoolLimit) {
				replicas.OverLimit = append(replicas.OverLimit, replica)
			}
		}
		return replicas
	})
}
