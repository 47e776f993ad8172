package podfit

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/utils/ptr"
)

// Index finds the pods and anti-affinity terms of a cluster by label, so that a filter for each workload does not read every pod. The
// cluster must not change, and the index is not safe for concurrent use.
type Index struct {
	cluster *Cluster
	pods    []placedPod
	terms   []placedTerm
	// podsByLabel has positions in pods, for the keys in isIndexed. termsByLabel has positions in terms, by [Index.anchorsOf].
	podsByLabel, termsByLabel positions
	isIndexed                 map[string]bool
	domains                   map[string]*domains
}

type placedPod struct {
	pod  *corev1.Pod
	node *corev1.Node
}

type placedTerm struct {
	*Term
	node *corev1.Node
}

// label is one of a pod. Every pod has the zero value.
type label struct{ key, value string }

func labelsOf(pod *corev1.Pod) []label {
	all := make([]label, 1, len(pod.Labels)+1)
	for key, value := range pod.Labels {
		all = append(all, label{key, value})
	}
	return all
}

// positions has indexes of a list by label.
type positions map[label][]int

func (p positions) add(position int, under ...label) {
	for _, one := range under {
		p[one] = append(p[one], position)
	}
}

// under returns those of any of the labels, in order.
func (p positions) under(wanted []label) (found []int) {
	for _, one := range wanted {
		found = append(found, p[one]...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// NewIndex indexes a cluster.
func NewIndex(cluster *Cluster) *Index {
	index := &Index{cluster: cluster, podsByLabel: positions{}, termsByLabel: positions{}, isIndexed: map[string]bool{}, domains: map[string]*domains{}}
	for pod, node := range cluster.Pods {
		index.podsByLabel.add(len(index.pods), label{})
		index.pods = append(index.pods, placedPod{pod, node})
	}
	for _, host := range cluster.Hosts {
		for i, term := range host.repels {
			index.termsByLabel.add(len(index.terms), index.anchorsOf(term.selector)...)
			index.terms = append(index.terms, placedTerm{&host.repels[i], host.Node})
		}
	}
	return index
}

func (index *Index) indexKey(key string) {
	if index.isIndexed[key] {
		return
	}
	index.isIndexed[key] = true
	for i, placed := range index.pods {
		if value, found := placed.pod.Labels[key]; found {
			index.podsByLabel.add(i, label{key, value})
		}
	}
}

// anchorsOf returns the labels under which to look up the pods that a selector may match, so that it need not be tested on all pods. For
// "app in (a, b), tier=web", these are either app=a and app=b, or tier=web, whichever fewer pods have. A selector without such a requirement
// gets the zero label, under which every pod is indexed.
func (index *Index) anchorsOf(selector labels.Selector) []label {
	requirements, _ := selector.Requirements()
	best := []label{{}}
	fewest := len(index.pods)
	for _, requirement := range requirements {
		if operator := requirement.Operator(); operator != selection.Equals && operator != selection.In {
			continue
		}
		index.indexKey(requirement.Key())
		var anchors []label
		pods := 0
		for _, value := range requirement.ValuesUnsorted() {
			anchor := label{requirement.Key(), value}
			anchors = append(anchors, anchor)
			pods += len(index.podsByLabel[anchor])
		}
		if pods <= fewest {
			best = anchors
			fewest = pods
		}
	}
	return best
}

func (index *Index) anchorsOfTerms(terms []Term) (anchors []label) {
	for _, term := range terms {
		anchors = append(anchors, index.anchorsOf(term.selector)...)
	}
	return anchors
}

func (index *Index) anchorsOfFilter(filter *Filter) []label {
	anchors := index.anchorsOfTerms(slices.Concat(filter.affinity.attracts, filter.affinity.repels))
	for _, spread := range filter.Spreads {
		anchors = append(anchors, index.anchorsOf(spread.selector)...)
	}
	return anchors
}

// FilterFor is [Cluster.FilterFor].
func (index *Index) FilterFor(pod *corev1.Pod) *Filter { return index.filterOn(index.cluster, pod) }

// filterOn returns a filter for a cluster that has the nodes and pods of the indexed one.
func (index *Index) filterOn(cluster *Cluster, pod *corev1.Pod) *Filter {
	filter := &Filter{cluster: cluster, affinity: uncountedAffinity(pod), Spreads: uncountedSpreads(pod)}
	for _, spread := range filter.Spreads {
		spread.setDomains(index.domainsOf(spread))
	}
	for _, i := range index.podsByLabel.under(index.anchorsOfFilter(filter)) {
		other := index.pods[i]
		filter.affinity.countPod(other.pod, other.node, 1)
		for _, spread := range filter.Spreads {
			spread.count(other.pod, other.node, 1)
		}
	}
	for _, i := range index.termsByLabel.under(labelsOf(pod)) {
		filter.affinity.countTermsOfOthers([]Term{*index.terms[i].Term}, index.terms[i].node, 1)
	}
	return filter.ForReplica(pod)
}

// domainsOf returns the same domains for all constraints that agree in what [Spread.includes] reads.
func (index *Index) domainsOf(spread *Spread) *domains {
	spec := &spread.pod.Spec
	key, _ := json.Marshal([]any{ // API types always encode
		spread.TopologyKey, spread.allKeys, spread.NodeAffinityPolicy, spread.NodeTaintsPolicy,
		spec.NodeSelector, ptr.Deref(spec.Affinity, corev1.Affinity{}).NodeAffinity, spec.Tolerations,
	})
	if index.domains[string(key)] == nil {
		index.domains[string(key)] = spread.domainsIn(index.cluster)
	}
	return index.domains[string(key)]
}
