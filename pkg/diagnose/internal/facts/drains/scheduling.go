package drains

import (
	"encoding/json"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// scheduling is what all trials share. What a pod's template needs is computed once, so that draining each node of a large cluster does
// not count its pods again and again.
type scheduling struct {
	snap  *snapshot.Snapshot
	view  *podfit.Cluster
	index *podfit.Index
	rooms []room
	// cordoned has the indexes of such nodes, and spares a new node like the one with an index.
	cordoned []int
	spares   map[int]*podfit.Host
	// zones numbers the zones. The first ones have a node in the snapshot.
	zones          map[string]int
	zonesWithNodes int
	// shapes are by [podConstraintsOf], and selections by [nodeConstraintsOf].
	shapes     map[string]*shape
	selections map[string]*selection
	demands    map[*corev1.Pod]demand
}

// demand is what the scheduler needs to know of a pod.
type demand struct {
	*shape
	need amounts
}

// shape stands for the pods that count the same other pods, and are counted by the same.
type shape struct {
	sample    *corev1.Pod
	repels    []podfit.Term
	selection *selection
	// filter counts the pods of the snapshot. It is built at its first use.
	filter *podfit.Filter
}

// selection is the nodes whose labels and taints allow a pod, if they are not cordoned.
type selection struct {
	sample          *corev1.Pod
	toleratesCordon bool
	// eligible has their indexes, among the first checked hosts.
	eligible []int
	checked  int
}

func newScheduling(snap *snapshot.Snapshot) *scheduling {
	view := facts.SchedulerView(snap)
	s := &scheduling{
		snap: snap, view: view, index: podfit.NewIndex(view), spares: map[int]*podfit.Host{}, zones: map[string]int{},
		shapes: map[string]*shape{}, selections: map[string]*selection{}, demands: map[*corev1.Pod]demand{},
	}
	for i := range view.Hosts {
		s.rooms = append(s.rooms, s.roomOf(&view.Hosts[i]))
		if s.rooms[i].isCordoned {
			s.cordoned = append(s.cordoned, i)
		}
	}
	s.zonesWithNodes = len(s.zones)
	return s
}

// spareLike returns a new node like a present one, which is in no trial.
func (s *scheduling) spareLike(index int) *podfit.Host {
	if s.spares[index] == nil {
		s.spares[index] = new(supply.NewHostLike(s.snap, &s.view.Hosts[index], "a spare node"))
	}
	return s.spares[index]
}

// demandOf is [scheduling.newDemand] for a pod of the snapshot.
func (s *scheduling) demandOf(pod *corev1.Pod) demand {
	known, found := s.demands[pod]
	if !found {
		known = s.newDemand(pod)
		s.demands[pod] = known
	}
	return known
}

func (s *scheduling) newDemand(pod *corev1.Pod) demand {
	if podfit.IsDaemon(pod) && pod.Spec.Affinity != nil { // each names its own node, and is never scheduled
		pod = new(*pod)
		pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: pod.Spec.Affinity.PodAntiAffinity}
	}
	key := podConstraintsOf(pod)
	if s.shapes[key] == nil {
		sample := new(*pod)
		s.shapes[key] = &shape{sample: sample, repels: podfit.AntiAffinityTerms(sample), selection: s.selectionOf(sample)}
	}
	return demand{shape: s.shapes[key], need: amountsOf(pod)}
}

func (s *scheduling) selectionOf(pod *corev1.Pod) *selection {
	key := nodeConstraintsOf(pod)
	if s.selections[key] == nil {
		s.selections[key] = &selection{sample: pod, toleratesCordon: tolerates(pod, cordonTaint)}
		s.selections[key].extend(s.view.Hosts)
	}
	return s.selections[key]
}

// extend checks the hosts that are new.
func (s *selection) extend(hosts []podfit.Host) {
	for ; s.checked < len(hosts); s.checked++ {
		if podfit.IsNodeEligible(s.sample, uncordoned(hosts[s.checked].Node)) {
			s.eligible = append(s.eligible, s.checked)
		}
	}
}

var cordonTaint = corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}

func tolerates(pod *corev1.Pod, taint corev1.Taint) bool {
	_, isKeptOff := podfit.UntoleratedTaint(pod, &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{taint}}})
	return !isKeptOff
}

func uncordoned(node *corev1.Node) *corev1.Node {
	if !node.Spec.Unschedulable {
		return node
	}
	open := *node
	open.Spec.Unschedulable = false
	open.Spec.Taints = slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(taint corev1.Taint) bool { return taint.Key == cordonTaint.Key })
	return &open
}

// nodeConstraintsOf is equal for pods that may use the same nodes.
func nodeConstraintsOf(pod *corev1.Pod) string {
	var affinity *corev1.NodeAffinity
	if pod.Spec.Affinity != nil {
		affinity = pod.Spec.Affinity.NodeAffinity
	}
	return keyOf(pod.Spec.NodeSelector, affinity, pod.Spec.Tolerations)
}

// podConstraintsOf is equal for pods that count the same other pods. It ignores the labels that only number replicas.
func podConstraintsOf(pod *corev1.Pod) string {
	shared := maps.Clone(pod.Labels)
	for _, key := range []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation} {
		delete(shared, key)
	}
	return keyOf(pod.Namespace, shared, pod.Spec.Affinity, pod.Spec.TopologySpreadConstraints, pod.Spec.NodeSelector, pod.Spec.Tolerations)
}

func keyOf(fields ...any) string {
	data, _ := json.Marshal(fields) // API types always encode
	return string(data)
}
