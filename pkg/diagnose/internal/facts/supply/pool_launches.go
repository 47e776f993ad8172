package supply

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// launches is what NodeClaims and Karpenter's events show about new nodes at one time.
type launches struct {
	snap *snapshot.Snapshot
	at   time.Time
	// claims is nil if the NodeClaims were not read. unfinished are those that are not initialized, the oldest first.
	claims     map[string]*karpenter.NodeClaim
	unfinished []*karpenter.NodeClaim
	// events are sorted by when they were last seen. soldOut has the last InsufficientCapacityError of each pool's NodeClaims.
	events  map[eventObject][]*corev1.Event
	soldOut map[string]*corev1.Event
}

type eventObject struct{ kind, namespace, name string }

// Reasons of Karpenter's events.
const (
	nominatedReason       = "Nominated"
	failedReason          = "FailedScheduling" // the scheduler has the same reason
	noCapacityReason      = "InsufficientCapacityError"
	noInstanceTypesReason = "NoCompatibleInstanceTypes"
)

type launchesKey struct{ at time.Time }

func launchesOf(s *snapshot.Snapshot, at time.Time) *launches {
	return s.Derived(launchesKey{at}, func() *launches {
		l := &launches{snap: s, at: at, events: map[eventObject][]*corev1.Event{}, soldOut: map[string]*corev1.Event{}}
		l.readClaims(s)
		l.readEvents(s)
		return l
	})
}

func (l *launches) readClaims(s *snapshot.Snapshot) {
	data, err := s.CustomList("nodeclaims.karpenter.sh")
	if err != nil {
		return
	}
	claims, err := karpenter.DecodeNodeClaims(data)
	if err != nil {
		return
	}
	l.claims = map[string]*karpenter.NodeClaim{}
	for i := range claims {
		claim := &claims[i]
		l.claims[claim.Name] = claim
		if claim.DeletionTimestamp == nil && !claim.IsTrue(karpenter.ConditionInitialized) && !claim.IsTrue(karpenter.ConditionRebooting) {
			l.unfinished = append(l.unfinished, claim)
		}
	}
	slices.SortStableFunc(l.unfinished, func(left, right *karpenter.NodeClaim) int {
		return left.CreationTimestamp.Compare(right.CreationTimestamp.Time)
	})
}

func (l *launches) readEvents(s *snapshot.Snapshot) {
	events := slices.Clone(s.EventsFor(nominatedReason, failedReason, noCapacityReason, noInstanceTypesReason))
	slices.SortStableFunc(events, func(left, right *corev1.Event) int { return facts.LastSeen(*left).Compare(facts.LastSeen(*right)) })
	for _, event := range events {
		if event.Reason == failedReason && !trace.IsFromKarpenter(event) {
			continue
		}
		object := eventObject{kind: event.InvolvedObject.Kind, name: event.InvolvedObject.Name}
		if object.kind == "Pod" {
			object.namespace = event.InvolvedObject.Namespace
		}
		l.events[object] = append(l.events[object], event)
		if object.kind == "NodeClaim" && event.Reason == noCapacityReason {
			l.soldOut[l.poolOfClaim(object.name)] = event
		}
	}
}

// poolOfClaim goes by the name of a NodeClaim that was deleted, which Karpenter generates from that of the pool.
func (l *launches) poolOfClaim(name string) string {
	if claim := l.claims[name]; claim != nil {
		return claim.Labels[karpenter.NodePoolLabel]
	}
	return name[:max(strings.LastIndex(name, "-"), 0)]
}

// LaunchError returns the condition with the error for which a NodeClaim got no instance, or nil.
func LaunchError(claim *karpenter.NodeClaim) *metav1.Condition {
	condition := claim.Condition(karpenter.ConditionLaunched)
	if condition == nil || condition.Status == metav1.ConditionTrue || condition.Reason == "AwaitingReconciliation" || condition.Message == "" {
		return nil
	}
	return condition
}

// IsLaunchOverdue reports whether a NodeClaim has been without an instance for longer than a launch takes.
func IsLaunchOverdue(claim *karpenter.NodeClaim, at time.Time) bool {
	return claim.Status.ProviderID == "" && !claim.CreationTimestamp.IsZero() && at.Sub(claim.CreationTimestamp.Time) >= passing.Launch
}

// LaunchObstacles returns what the NodeClaims show against a new node of a pool, for any pod.
func LaunchObstacles(s *snapshot.Snapshot, pool *karpenter.NodePool, at time.Time) []PoolObstacle {
	l := launchesOf(s, at)
	fit := Fit{Pool: pool}
	fit.add(l.withoutInstance(pool)...)
	if i := slices.IndexFunc(l.unfinished, func(claim *karpenter.NodeClaim) bool { return isOfPool(claim, pool) && l.hasNotRegistered(claim, pool) }); i >= 0 {
		fit.add(l.withoutNode(l.unfinished[i], pool)...)
	}
	return fit.Obstacles
}

func isOfPool(claim *karpenter.NodeClaim, pool *karpenter.NodePool) bool {
	return claim.Labels[karpenter.NodePoolLabel] == pool.Name
}

// withoutInstance returns the obstacle of the pool's oldest NodeClaim that gets no instance, or else that of another pool's.
func (l *launches) withoutInstance(pool *karpenter.NodePool) (obstacles []PoolObstacle) {
	for _, claim := range l.unfinished {
		obstacle := PoolObstacle{Kind: LaunchFailed, Claim: claim, Condition: LaunchError(claim)}
		if obstacle.Condition != nil {
			obstacle.Message = obstacle.Condition.Reason + ": " + obstacle.Condition.Message
		}
		isOverdue := IsLaunchOverdue(claim, l.at)
		if isOfPool(claim, pool) && (isOverdue || obstacle.Condition != nil) {
			return []PoolObstacle{obstacle}
		}
		if isOverdue && len(obstacles) == 0 {
			obstacle.Kind = OtherLaunchFailed
			obstacles = append(obstacles, obstacle)
		}
	}
	return obstacles
}

// failedRegistration returns the pool's condition that earlier instances did not join, or nil. The condition is also False after launches
// that timed out, but then has their reason, and keeps it after a repair (Karpenter 1.16, pkg/controllers/nodeclaim/lifecycle/liveness.go).
func failedRegistration(pool *karpenter.NodePool) *metav1.Condition {
	condition := meta.FindStatusCondition(pool.Status.Conditions, "NodeRegistrationHealthy")
	if condition == nil || condition.Status != metav1.ConditionFalse || condition.Reason != "RegistrationFailed" {
		return nil
	}
	return condition
}

// hasNotRegistered reports whether an instance has not joined in time, or follows one that did not.
func (l *launches) hasNotRegistered(claim *karpenter.NodeClaim, pool *karpenter.NodePool) bool {
	if claim.Status.ProviderID == "" || claim.IsTrue(karpenter.ConditionRegistered) {
		return false
	}
	return l.isOlderThan(claim, passing.Join) || failedRegistration(pool) != nil
}

func (l *launches) isOlderThan(claim *karpenter.NodeClaim, usual time.Duration) bool {
	return !claim.CreationTimestamp.IsZero() && l.at.Sub(claim.CreationTimestamp.Time) > usual
}

// withoutNode returns the obstacle of an unfinished NodeClaim whose instance has not become a usable node in time.
func (l *launches) withoutNode(claim *karpenter.NodeClaim, pool *karpenter.NodePool) []PoolObstacle {
	obstacle := PoolObstacle{Kind: NodeNotJoined, Claim: claim}
	switch registered := claim.Condition(karpenter.ConditionRegistered); {
	case l.hasNotRegistered(claim, pool) && l.isOlderThan(claim, passing.Join):
		obstacle.Condition = registered
	case l.hasNotRegistered(claim, pool):
		obstacle.Condition = failedRegistration(pool)
		obstacle.Inferred = true
	case claim.IsTrue(karpenter.ConditionRegistered) && l.at.Sub(registered.LastTransitionTime.Time) > passing.NodeStart:
		obstacle.Condition = claim.Condition(karpenter.ConditionInitialized)
		obstacle.Agent = FailingAgentOf(l.snap, claim)
	default:
		return nil
	}
	if obstacle.Condition != nil {
		obstacle.Message = obstacle.Condition.Message
	}
	return []PoolObstacle{obstacle}
}
