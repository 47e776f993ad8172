package operators

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func allOf(conditions ...func(Guard) bool) func(Guard) bool {
	return func(g Guard) bool {
		return !slices.ContainsFunc(conditions, func(condition func(Guard) bool) bool { return !condition(g) })
	}
}

func hasNameSuffix(suffix string) func(Guard) bool {
	return func(g Guard) bool { return strings.HasSuffix(g.PDB.Name, suffix) }
}

// requiresAllPods reports whether the PodDisruptionBudget allows no eviction even with every pod healthy.
func requiresAllPods(g Guard) bool {
	s := g.PDB.Status
	return s.ExpectedPods > 0 && s.DesiredHealthy >= s.ExpectedPods
}

// The labels that name the Postgres cluster of a pod.
const (
	cnpgCluster    = "cnpg.io/cluster"
	zalandoCluster = "cluster-name"
)

// otherInstances returns the pods that share the blocked pod's workload and its value of a label. The workload matters because a
// connection pooler has that label too.
func (g Guard) otherInstances(label string) []*corev1.Pod {
	blocked := g.Blocked[0]
	return slices.DeleteFunc(slices.Clone(g.Neighbors), func(pod *corev1.Pod) bool {
		isOfCluster := pod.Labels[label] == blocked.Labels[label] && workload.SubjectOf(&pod.ObjectMeta) == workload.SubjectOf(&blocked.ObjectMeta)
		return pod.Name == blocked.Name || !isOfCluster
	})
}

// otherSelected returns the pods of the PodDisruptionBudget beside the blocked one.
func (g Guard) otherSelected() []*corev1.Pod {
	selector, err := metav1.LabelSelectorAsSelector(g.PDB.Spec.Selector)
	return slices.DeleteFunc(slices.Clone(g.Neighbors), func(pod *corev1.Pod) bool {
		return err != nil || pod.Name == g.Blocked[0].Name || !selector.Matches(labels.Set(pod.Labels))
	})
}

func isUnready(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil || !facts.PodReady(pod) }

func isOnlyInstance(label string) func(Guard) bool {
	return func(g Guard) bool {
		return len(g.Blocked) > 0 && g.Blocked[0].Labels[label] != "" && !g.IsPartial && len(g.otherInstances(label)) == 0
	}
}

func hasUnreadyInstance(label string) func(Guard) bool {
	return func(g Guard) bool {
		lacksPod := g.PDB.Status.CurrentHealthy < g.PDB.Status.ExpectedPods
		return lacksPod || (len(g.Blocked) > 0 && slices.ContainsFunc(g.otherInstances(label), isUnready))
	}
}

// hasSafeToEvictPod reports whether any pod that the PodDisruptionBudget blocks is annotated safe-to-evict=true.
func hasSafeToEvictPod(g Guard) bool {
	return slices.ContainsFunc(g.Blocked, func(pod *corev1.Pod) bool { return pod.Annotations[autoscaler.SafeToEvict] == "true" })
}

// hasLegacyDrainCleaner reports whether Strimzi's Drain Cleaner runs with STRIMZI_DENY_EVICTION=false.
func hasLegacyDrainCleaner(g Guard) bool { return programsOf(g.Snap).hasLegacyDrainCleaner }
