package drains

import (
	"cmp"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Cluster is a snapshot, indexed for any number of drains.
type Cluster struct {
	snap *snapshot.Snapshot
	// mu guards the parts that are built at their first use.
	mu sync.Mutex

	podsByNode, podsByNamespace map[string][]*corev1.Pod
	// podsOf has the active pods of each workload, and usersOf those of each claim.
	podsOf  map[workload.Subject][]*corev1.Pod
	usersOf map[types.NamespacedName][]*corev1.Pod
	// terminating are the active pods that have been deleted.
	terminating []*corev1.Pod
	// notServing has the active pods that are not Ready or are terminating, by namespace.
	notServing map[string][]*corev1.Pod
	// serving counts the other active pods, and replicasOf has all. Both are by [serviceOf].
	serving    map[workload.Subject]int
	replicasOf map[workload.Subject][]*corev1.Pod

	pdbs      disruption.PDBs
	pdbsErr   error
	lookup    drain.Lookup
	workloads facts.Workloads
	quotas    map[string][]corev1.ResourceQuota
	ranges    map[string][]corev1.LimitRange
	classes   policy.PriorityClasses
	kubelets  rollout.Kubelets

	scheduling func() *scheduling
	volumes    func() *volumes
}

type clusterKey struct{}

// Of returns the model of a snapshot's drains.
func Of(s *snapshot.Snapshot) *Cluster {
	return s.Derived(clusterKey{}, func() *Cluster { return read(s) })
}

func read(s *snapshot.Snapshot) *Cluster {
	c := &Cluster{snap: s, workloads: facts.ReadWorkloads(s), kubelets: rollout.ReadKubelets(s)}
	c.scheduling = sync.OnceValue(func() *scheduling { return newScheduling(s) })
	c.volumes = sync.OnceValue(c.readVolumes)
	c.indexPods()

	pdbs, listErr := s.PodDisruptionBudgets()
	c.pdbs, c.pdbsErr = disruption.NewPDBs(pdbs)
	c.pdbsErr = cmp.Or(listErr, s.Partial("cluster/poddisruptionbudgets.json"), c.pdbsErr)
	c.lookup = lookupOf(s)
	c.quotas = byNamespace(s.ResourceQuotas)
	c.ranges = byNamespace(s.LimitRanges)
	c.classes = policy.ReadPriorityClasses(s)
	return c
}

func (c *Cluster) indexPods() {
	c.podsByNode = map[string][]*corev1.Pod{}
	c.podsByNamespace = map[string][]*corev1.Pod{}
	c.podsOf = map[workload.Subject][]*corev1.Pod{}
	c.usersOf = map[types.NamespacedName][]*corev1.Pod{}
	c.notServing = map[string][]*corev1.Pod{}
	c.serving = map[workload.Subject]int{}
	c.replicasOf = map[workload.Subject][]*corev1.Pod{}
	pods, _ := c.snap.Pods() // the scheduler's view knows which nodes lack their pods
	for i := range pods {
		pod := &pods[i]
		c.podsByNode[pod.Spec.NodeName] = append(c.podsByNode[pod.Spec.NodeName], pod)
		c.podsByNamespace[pod.Namespace] = append(c.podsByNamespace[pod.Namespace], pod)
		if facts.IsActivePod(pod) {
			c.indexActivePod(pod)
		}
	}
}

func (c *Cluster) indexActivePod(pod *corev1.Pod) {
	owner := workload.SubjectOf(&pod.ObjectMeta)
	c.podsOf[owner] = append(c.podsOf[owner], pod)
	service := serviceOf(pod, owner)
	c.replicasOf[service] = append(c.replicasOf[service], pod)
	for _, claim := range claimsOf(pod) {
		c.usersOf[claim] = append(c.usersOf[claim], pod)
	}
	if facts.IsServing(pod) {
		c.serving[service]++
	} else {
		c.notServing[pod.Namespace] = append(c.notServing[pod.Namespace], pod)
	}
	if pod.DeletionTimestamp != nil {
		c.terminating = append(c.terminating, pod)
	}
}

// serviceOf returns what is down if none of its pods is Ready. That is the pod's workload, unless an operator has one for each replica.
func serviceOf(pod *corev1.Pod, owner workload.Subject) workload.Subject {
	if name := operators.ClusterOf(pod); name != "" {
		return workload.Subject{Namespace: pod.Namespace, Name: name}
	}
	return owner
}

// LabelOf returns a label of a workload's pods, or "".
func (c *Cluster) LabelOf(owner workload.Subject, key string) (value string) {
	for _, pod := range c.podsOf[owner] {
		value = cmp.Or(value, pod.Labels[key])
	}
	return value
}

// clock returns the time of a question, or zero if it is not known. at replaces the time of the snapshot, unless it is zero.
func (c *Cluster) clock(at time.Time) time.Time {
	now, isRecorded := c.snap.Now()
	if hasOwnTime := !at.IsZero() && !at.Equal(now); hasOwnTime {
		return at
	}
	if isRecorded {
		return now
	}
	return time.Time{}
}

// lookupOf returns what kubectl would ask the API server, apart from the PodDisruptionBudgets.
func lookupOf(s *snapshot.Snapshot) drain.Lookup {
	lookup := drain.Lookup{Minor: drain.MinorOf(s.Manifest().Server)}
	sets, err := s.DaemonSets()
	if err != nil || s.Partial("cluster/daemonsets.json") != nil {
		return lookup
	}
	exists := map[types.NamespacedName]bool{}
	for i := range sets {
		exists[types.NamespacedName{Namespace: sets[i].Namespace, Name: sets[i].Name}] = true
	}
	lookup.HasDaemonSet = func(namespace, name string) bool {
		return exists[types.NamespacedName{Namespace: namespace, Name: name}]
	}
	return lookup
}

// byNamespace groups a list of the snapshot. One that was not read is empty.
func byNamespace[T any, P interface {
	*T
	GetNamespace() string
}](list func() ([]T, error)) map[string][]T {
	items, _ := list()
	grouped := map[string][]T{}
	for i := range items {
		namespace := P(&items[i]).GetNamespace()
		grouped[namespace] = append(grouped[namespace], items[i])
	}
	return grouped
}

// IsOnlyReplica reports whether a workload has no Ready pod while a drain moves this one.
func (c *Cluster) IsOnlyReplica(pod *corev1.Pod) bool {
	return facts.IsServing(pod) && !podfit.IsDaemon(pod) && !runsOnce(pod) && c.serving[serviceOf(pod, workload.SubjectOf(&pod.ObjectMeta))] == 1
}

// runsOnce reports whether a pod has a task to finish, instead of serving.
func runsOnce(pod *corev1.Pod) bool {
	policy := pod.Spec.RestartPolicy
	return policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure || controllerKind(pod) == workload.Job.Kind
}
