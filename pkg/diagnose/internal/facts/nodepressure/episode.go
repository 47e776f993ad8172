package nodepressure

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// The kubelet evicts by priority before size, so its first victim need not be the pod that caused the pressure. This file reads the
// evictions of a node together.

// episodeGap is the longest pause between two evictions of one episode: the default of evictionPressureTransitionPeriod.
const episodeGap = 5 * time.Minute

// Victim is a pod that the kubelet evicted under node pressure. A StatefulSet's pod is replaced under its name, so only an event shows it.
type Victim struct {
	Eviction
	Pod      types.NamespacedName
	UID      types.UID
	Evidence report.Evidence
	// Gone is set if the pod no longer exists.
	Gone bool
}

// VictimsOn returns the pods that a node's kubelet has evicted under pressure, by their status and by events, oldest first.
var VictimsOn = facts.MemoizePerNode(func(node *facts.Node) (victims []Victim) {
	exists := map[types.UID]bool{}
	for i := range node.Pods {
		pod := facts.NewPodWithoutCgroups(node, &node.Pods[i])
		exists[pod.Object.UID] = true
		if evicted, _ := LastEviction(pod); evicted.Completed && evicted.Kind == eviction.NodeLow {
			victims = append(victims, Victim{Eviction: evicted, Pod: nameOf(pod.Object), UID: pod.Object.UID,
				Evidence: pod.PodField("status.message", evicted.Text, "evicted")})
		}
	}
	isOfNode := func(event *corev1.Event) bool {
		return node.Name != "" && event.InvolvedObject.Kind == "Pod" && cmp.Or(event.Source.Host, event.ReportingInstance) == node.Name
	}
	for _, event := range slices.Backward(node.EventsOf(isOfNode, facts.ReasonEvicted)) {
		pod := event.InvolvedObject
		if message := eviction.ParseMessage(event.Message); message.Kind == eviction.NodeLow && pod.UID != "" && !exists[pod.UID] {
			exists[pod.UID] = true // the kubelet can repeat the event
			victims = append(victims, Victim{Message: message, Text: event.Message, At: facts.LastSeen(event), Gone: true,
				Pod: types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}, UID: pod.UID, Evidence: facts.EventEvidence(event, "evicted, and since deleted")})
		}
	}
	slices.SortStableFunc(victims, func(left, right Victim) int { return left.At.Compare(right.At) })
	return victims
})

func nameOf(pod *corev1.Pod) types.NamespacedName {
	return types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}
}

// Excess returns by how much the containers that the kubelet's message lists exceeded their requests.
func (e Eviction) Excess() (excess int64) {
	const maxAmount = 1 << 50 // keeps the sum from overflowing
	for _, consumer := range e.Consumers {
		usage, errUsage := resource.ParseQuantity(consumer.Usage)
		request, errRequest := resource.ParseQuantity(consumer.Request)
		if errUsage != nil || errRequest != nil {
			continue
		}
		above := min(max(usage.Value()-request.Value(), 0), maxAmount)
		if consumer.Pod { // it includes the containers
			return above
		}
		excess += above
	}
	return excess
}

// EpisodeOf returns the victims of the pressure in which an eviction took place: those for its resource that follow each other closely. It
// returns nil for an eviction without a time.
func EpisodeOf(node *facts.Node, evicted Eviction) []Victim {
	if evicted.At.IsZero() {
		return nil
	}
	victims := slices.DeleteFunc(slices.Clone(VictimsOn(node)), func(victim Victim) bool { return victim.Resource != evicted.Resource })
	first, _ := slices.BinarySearchFunc(victims, evicted.At, func(victim Victim, at time.Time) int { return victim.At.Compare(at) })
	end := first
	for last := evicted.At; end < len(victims) && victims[end].At.Sub(last) <= episodeGap; end++ {
		last = victims[end].At
	}
	for next := evicted.At; first > 0 && next.Sub(victims[first-1].At) <= episodeGap; first-- {
		next = victims[first-1].At
	}
	return victims[first:end]
}

// CulpritOf returns the victim of an eviction's episode that was furthest above its request.
func CulpritOf(node *facts.Node, evicted Eviction) (Victim, bool) {
	episode := EpisodeOf(node, evicted)
	if len(episode) == 0 {
		return Victim{}, false
	}
	culprit := slices.MaxFunc(episode, func(left, right Victim) int { return cmp.Compare(left.Excess(), right.Excess()) })
	return culprit, culprit.Excess() > 0
}

// OtherCulpritOf is [CulpritOf] for a pod's eviction. It returns false unless the culprit is of another workload, and was further above
// its request.
func OtherCulpritOf(pod *facts.Pod, evicted Eviction) (Victim, bool) {
	culprit, found := CulpritOf(pod.Node, evicted)
	return culprit, found && culprit.Excess() > evicted.Excess() && !isOfSameWorkload(pod, culprit.Pod)
}

// isOfSameWorkload reports whether a pod of that name, which may be gone, has the workload of another.
func isOfSameWorkload(pod *facts.Pod, other types.NamespacedName) bool {
	own := workload.SubjectOf(&pod.Object.ObjectMeta)
	isReplica := func(replica *corev1.Pod) bool { return nameOf(replica) == other }
	isOwner := func(owner workload.Ref) bool { return owner.Namespace == own.Namespace && owner.Name == own.Name }
	return isReplica(pod.Object) || slices.ContainsFunc(facts.ReplicasOf(pod), isReplica) || slices.ContainsFunc(workload.PossibleOwners(other.Namespace, other.Name), isOwner)
}

// NeighborsAboveRequest returns the pods of other workloads that now exceed their memory requests on a pod's node, and that the kubelet may
// evict, in its order.
func NeighborsAboveRequest(pod *facts.Pod) []eviction.Candidate {
	return slices.DeleteFunc(evictableNeighbors(pod), func(candidate eviction.Candidate) bool { return !candidate.Exceeds() })
}

func evictableNeighbors(pod *facts.Pod) []eviction.Candidate {
	return slices.DeleteFunc(slices.Clone(memoryQueueOf(pod.Node)), func(candidate eviction.Candidate) bool {
		return eviction.Critical(candidate.Pod) || isOfSameWorkload(pod, nameOf(candidate.Pod))
	})
}

var memoryQueueOf = facts.MemoizePerNode(func(node *facts.Node) []eviction.Candidate {
	queue, _ := RankForEviction(node, Signal{Name: SignalMemory})
	return queue.Order
})

// NextVictimInsteadOf returns the pod that the kubelet evicts first if a memory pressure returns, and the workload of an evicted pod is
// then below its request. The culprit counts with its usage at that time, and the others with their present one.
func NextVictimInsteadOf(pod *facts.Pod, evicted Eviction) (types.NamespacedName, bool) {
	culprit, hasCulprit := OtherCulpritOf(pod, evicted)
	candidates := evictableNeighbors(pod)
	for i, candidate := range candidates {
		if hasCulprit && nameOf(candidate.Pod) == culprit.Pod {
			candidates[i].Known = true
			candidates[i].Usage = candidate.Request + culprit.Excess()
		}
	}
	candidates = slices.DeleteFunc(candidates, func(candidate eviction.Candidate) bool { return !candidate.Exceeds() })
	if len(candidates) == 0 {
		return culprit.Pod, hasCulprit
	}
	return nameOf(eviction.Rank(candidates, false)[0].Pod), true
}
