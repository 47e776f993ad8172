package supply

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// affinityVerdict says whether other pods keep a pod off the new nodes of a NodePool. The zero value says that they do not.
type affinityVerdict struct {
	// misfit excludes every new node. Without one, doubt says why they may all be excluded.
	misfit podfit.Misfit
	doubt  string
}

func (v affinityVerdict) excludes() bool { return v.misfit.Predicate != "" }

func (v affinityVerdict) allows() bool { return !v.excludes() && v.doubt == "" }

// or returns the better verdict of two alternatives.
func (v affinityVerdict) or(other affinityVerdict) affinityVerdict {
	if other.allows() || (v.excludes() && !other.excludes()) {
		return other
	}
	return v
}

type affinityKey struct{ pool, namespace, replicaSet, pod string }

// affinityVerdictOf applies pod affinity, anti-affinity and topology spread to the nodes that a NodePool could launch for a Pending pod.
// [FitOf] leaves them out, because a simulation moves the other pods.
func affinityVerdictOf(s *snapshot.Snapshot, pool *karpenter.NodePool, pod *corev1.Pod) affinityVerdict {
	key := affinityKey{pool: pool.Name, namespace: pod.Namespace, pod: pod.Name}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == "ReplicaSet" {
		key = affinityKey{pool: pool.Name, namespace: pod.Namespace, replicaSet: owner.Name}
	}
	return s.Derived(key, func() affinityVerdict {
		withoutVolumes := *pod // they only narrow the labels here
		withoutVolumes.Spec.Volumes = nil
		cluster := facts.SchedulerView(s)
		return affinityTrial{snap: s, cluster: cluster, filter: cluster.FilterFor(&withoutVolumes), pool: pool, pod: pod}.verdict()
	})
}

// affinityTrial tries a pod in each topology domain that a new node of a NodePool can be in.
type affinityTrial struct {
	snap    *snapshot.Snapshot
	cluster *podfit.Cluster
	filter  *podfit.Filter
	pool    *karpenter.NodePool
	pod     *corev1.Pod
}

func (t affinityTrial) verdict() affinityVerdict {
	offered := offeredLabels(t.snap, t.pool)
	for _, volume := range boundVolumes(t.snap, t.pod) {
		if terms := volumeTerms(volume); len(terms) == 1 {
			offered.AddAll(terms[0])
		}
	}
	var verdicts []affinityVerdict
	for _, term := range requiredTerms(t.pod) {
		if narrowed, _, conflict := offered.Narrow(requirement.Set{}.AddAll(term), classOf(t.pool).IsWellKnownLabel); conflict == "" {
			verdicts = append(verdicts, t.tryLabels(narrowed))
		}
	}
	if len(verdicts) == 0 { // a label is the obstacle
		return affinityVerdict{}
	}
	best := bestVerdict(verdicts)
	if best.allows() || t.lacksOnlyToleration() {
		return affinityVerdict{}
	}
	return best
}

func bestVerdict(alternatives []affinityVerdict) affinityVerdict {
	best := alternatives[0]
	for _, verdict := range alternatives[1:] {
		best = best.or(verdict)
	}
	return best
}

// tryLabels returns the worst verdict of any topology key. The anti-affinity of another pod may have a key that this pod does not name.
func (t affinityTrial) tryLabels(offered requirement.Set) (worst affinityVerdict) {
	keys := append(slices.Collect(maps.Keys(offered)), corev1.LabelTopologyZone)
	for _, term := range slices.Concat(podfit.AffinityTerms(t.pod), podfit.AntiAffinityTerms(t.pod)) {
		keys = append(keys, term.TopologyKey)
	}
	for _, spread := range t.filter.Spreads {
		keys = append(keys, spread.TopologyKey)
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		verdict := t.tryKey(key, offered.Get(requirement.NormalizeLabel(key)))
		if verdict.excludes() {
			return verdict
		}
		worst.doubt = cmp.Or(worst.doubt, verdict.doubt)
	}
	return worst
}

// tryKey returns the best verdict of the values that a new node can have for a topology key.
func (t affinityTrial) tryKey(key string, allowed requirement.Values) affinityVerdict {
	const newValue = "?" // no node has it
	if key == corev1.LabelHostname {
		return t.tryDomain(key, newValue)
	}
	values := allowed.Only()
	isListed := len(values) > 0
	if !isListed {
		values = t.presentValues(key, allowed)
	}
	if len(values) == 0 {
		values = []string{newValue}
	}
	var verdicts []affinityVerdict
	for _, value := range values {
		verdicts = append(verdicts, t.tryDomain(key, value))
	}
	best := bestVerdict(verdicts)
	if best.excludes() && !isListed {
		return affinityVerdict{doubt: "a new node with any known " + key + " " + best.misfit.String()}
	}
	return best
}

// presentValues returns the allowed values that nodes have for a label.
func (t affinityTrial) presentValues(key string, allowed requirement.Values) []string {
	values := map[string]bool{}
	for i := range t.cluster.Hosts {
		if value, found := t.cluster.Hosts[i].Node.Labels[key]; found && allowed.Allows(value) {
			values[value] = true
		}
	}
	return slices.Sorted(maps.Keys(values))
}

func (t affinityTrial) tryDomain(key, value string) affinityVerdict {
	host := podfit.SchedulerHost(&corev1.Node{Name: "new node", Labels: map[string]string{key: value}}, nil)
	verdict := t.filter.Check(&host)
	doubt := verdict.Unknown
	for _, misfit := range verdict.Misfits {
		if misfit.Key != key {
			continue
		}
		// The counts of a spread change with each pod that starts or ends.
		mayPass := misfit.Predicate == podfit.TopologySpread || (misfit.Predicate == podfit.PodAffinity && t.mayBeJoined())
		if !mayPass {
			return affinityVerdict{misfit: misfit}
		}
		doubt = "a new node " + misfit.String()
	}
	return affinityVerdict{doubt: doubt}
}

// mayBeJoined reports whether the pod's affinity selects another pod that may come to a new node: one without a node, or of a DaemonSet.
func (t affinityTrial) mayBeJoined() bool {
	terms := podfit.AffinityTerms(t.pod)
	pods, _ := t.snap.Pods()
	for i := range pods {
		other := &pods[i]
		selects := func(term podfit.Term) bool { return term.Match(other) != podfit.NoMatch }
		isSelf := other.Namespace == t.pod.Namespace && other.Name == t.pod.Name
		mayCome := other.Spec.NodeName == "" || podfit.IsDaemon(other)
		if mayCome && !isSelf && facts.IsActivePod(other) && slices.ContainsFunc(terms, selects) {
			return true
		}
	}
	return false
}

// lacksOnlyToleration reports whether a present node of the pool would take the pod but for a taint, so that it needs no new one.
func (t affinityTrial) lacksOnlyToleration() bool {
	filter := t.filter.ForReplica(t.pod) // with its volumes
	for i := range t.cluster.Hosts {
		host := &t.cluster.Hosts[i]
		if host.Node.Labels[karpenter.NodePoolLabel] != t.pool.Name || slices.ContainsFunc(host.Node.Spec.Taints, IsLifecycleTaint) {
			continue
		}
		verdict := filter.Check(host)
		if verdict.Unknown == "" && len(verdict.Misfits) == 1 && verdict.Misfits[0].Predicate == podfit.TaintToleration {
			return true
		}
	}
	return false
}
