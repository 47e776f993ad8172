package prometheus

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// PresentPod is a pod that exists in this cluster, by which its series are told from those of other clusters.
type PresentPod struct {
	types.NamespacedName
	UID  types.UID
	Node string
	// Workload is the name with which the names of its replicas begin.
	Workload string
	// HasUniqueName is set if its name has a random suffix.
	HasUniqueName bool
}

// Identity is what some series say about the cluster that they are of.
type Identity struct {
	// HasOurs is set if a series is of a present pod.
	HasOurs bool
	// IsDecisive is set if both exporters have such a series, so that any label that stands for a cluster shows.
	IsDecisive bool
	// Match separates the series of this cluster from those of others. It is empty if there are no others.
	Match []string
}

// kinship is how surely a series is of the present pod of its name.
type kinship int

const (
	unrelated kinship = iota
	// refuted series have the name of a present pod, and another UID or node.
	refuted
	sameName
	// samePod series have its UID, or else its node or a name that no other cluster has.
	samePod
)

// sighting is a series of a pod.
type sighting struct {
	labels   map[string]string
	exporter string
	pod      types.NamespacedName
	kinship  kinship
}

// Exporter returns the first word of a metric's name: "kube" for kube-state-metrics and "container" for the kubelet.
func Exporter(metric string) string {
	prefix, _, _ := strings.Cut(metric, "_")
	return prefix
}

// Identify finds the present pods among the label sets of series, which include __name__. areConcurrent says that all the series have a
// sample at about the same time. Otherwise an installation may have changed its labels between them, and only a label that both exporters
// have can stand for a cluster.
func Identify(series []map[string]string, pods []PresentPod, areConcurrent bool) Identity {
	present := make(map[types.NamespacedName]PresentPod, len(pods))
	workloads := map[types.NamespacedName]bool{}
	for _, pod := range pods {
		present[pod.NamespacedName] = pod
		workloads[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Workload}] = true
	}
	ours, others := splitByKinship(sightingsOf(series, present))
	if len(ours) == 0 {
		return Identity{}
	}
	home := commonLabelsOf(ours)
	// A pod that has just left this cluster can have labels of its node. Then kube-state-metrics still shows that it was ours.
	wasOurs := map[types.NamespacedName]bool{}
	for _, s := range others {
		if s.kinship == unrelated && home[s.exporter] != nil && len(home.differences(s)) == 0 {
			wasOurs[s.pod] = true
		}
	}
	var foreign []stranger
	for _, s := range others {
		labels := home.differences(s)
		isNamesake := s.kinship != unrelated || (hasWorkloadIn(s.pod, workloads) && !wasOurs[s.pod])
		if !areConcurrent || !isNamesake {
			// Our own series lack a label from before it was added.
			labels = slices.DeleteFunc(labels, func(label string) bool { return !home.isShared(label) || s.labels[label] == "" })
		}
		if len(labels) > 0 {
			foreign = append(foreign, stranger{s.labels, labels})
		}
	}
	return Identity{HasOurs: true, IsDecisive: len(home) > 1, Match: home.matchersAgainst(foreign)}
}

func sightingsOf(series []map[string]string, present map[types.NamespacedName]PresentPod) (out []sighting) {
	for _, labels := range series {
		i := slices.IndexFunc(KnownLabels(), func(l Labels) bool { return labels[l.Pod] != "" })
		if i < 0 {
			continue
		}
		names := KnownLabels()[i]
		s := sighting{labels: labels, exporter: Exporter(labels["__name__"]), pod: types.NamespacedName{Namespace: labels[names.Namespace], Name: labels[names.Pod]}}
		if pod, isPresent := present[s.pod]; isPresent {
			s.kinship = kinshipOf(labels, pod)
		}
		out = append(out, s)
	}
	return out
}

func kinshipOf(labels map[string]string, pod PresentPod) kinship {
	uid := uidOf(labels)
	node := cmp.Or(labels["exported_node"], labels["node"])
	if name := labels["__name__"]; name != PodInfo && Exporter(name) == Exporter(PodInfo) {
		node = "" // it is that of kube-state-metrics itself
	}
	hasUIDInPath := strings.Contains(strings.ReplaceAll(labels["id"], "_", "-"), "pod"+string(pod.UID))
	switch {
	case pod.UID != "" && (uid == pod.UID || hasUIDInPath):
		return samePod
	case pod.UID != "" && uid != "":
		return refuted
	case pod.Node != "" && node != "" && node != pod.Node:
		return refuted
	case pod.HasUniqueName, pod.Node != "" && cmp.Or(node, labels["instance"]) == pod.Node:
		return samePod
	}
	return sameName
}

// splitByKinship returns the series that are most surely ours for each exporter, and the rest. A mere name does not count if only
// contradictions are known beside it.
func splitByKinship(all []sighting) (ours, others []sighting) {
	surest := map[string]kinship{}
	for _, s := range all {
		surest[s.exporter] = max(surest[s.exporter], s.kinship)
	}
	isRefuted := func(s sighting) bool { return s.kinship == refuted }
	if !slices.Contains(slices.Collect(maps.Values(surest)), samePod) && slices.ContainsFunc(all, isRefuted) {
		return nil, all
	}
	for _, s := range all {
		if s.kinship >= sameName && s.kinship == surest[s.exporter] {
			ours = append(ours, s)
		} else {
			others = append(others, s)
		}
	}
	return ours, others
}

// hasWorkloadIn reports whether a pod's name is that of one of the workloads, followed by up to two generated parts.
func hasWorkloadIn(pod types.NamespacedName, workloads map[types.NamespacedName]bool) bool {
	for range 2 {
		pod.Name = pod.Name[:max(strings.LastIndexByte(pod.Name, '-'), 0)]
		if workloads[pod] {
			return true
		}
	}
	return false
}

// ownLabels differ between the series of one cluster, because the exporters or Prometheus write them.
var ownLabels = []string{
	"__name__", "uid", "id", "name", "image", "node", "instance", "namespace", "pod", "container", "pod_name", "container_name", "cpu",
	"exported_namespace", "exported_pod", "exported_container", "exported_node",
	"host_ip", "pod_ip", "host_network", "created_by_kind", "created_by_name", "priority_class", "reason", "resource", "unit",
}

// copiedLabel matches a label with a domain, which a scrape has copied from a node or a pod, such as kubernetes_io_hostname.
var copiedLabel = lazyregexp.New(`_(?:io|sh|com|aws)_`)

// variesInCluster reports whether a label says nothing about the cluster.
func variesInCluster(label string) bool {
	return slices.Contains(ownLabels, label) || copiedLabel().MatchString(label)
}

// commonLabels has, for each exporter, the values of each label in our series. A label that some of them lack has the value "" too.
type commonLabels map[string]map[string][]string

func commonLabelsOf(ours []sighting) commonLabels {
	home := commonLabels{}
	for _, s := range ours {
		if home[s.exporter] == nil {
			home[s.exporter] = map[string][]string{}
		}
		for label := range s.labels {
			if _, isKnown := home[s.exporter][label]; !isKnown && !variesInCluster(label) {
				home[s.exporter][label] = nil
			}
		}
	}
	for _, s := range ours {
		for label, values := range home[s.exporter] {
			if len(values) < 2 && !slices.Contains(values, s.labels[label]) { // two show that it is not common
				home[s.exporter][label] = append(values, s.labels[label])
			}
		}
	}
	return home
}

// valueOf returns the value that a label has in all our series of an exporter.
func (home commonLabels) valueOf(exporter, label string) (value string, isCommon bool) {
	values := home[exporter][label]
	if len(values) == 0 {
		return "", home[exporter] != nil
	}
	return values[0], len(values) == 1
}

// isShared reports whether both exporters have the same value for a label, as they do for the external labels of a Prometheus.
func (home commonLabels) isShared(label string) bool {
	ofKubelet, isCommon := home.valueOf(Exporter(WorkingSet), label)
	ofState, isCommonToo := home.valueOf(Exporter(PodInfo), label)
	return isCommon && isCommonToo && ofKubelet == ofState && ofState != ""
}

// differences returns the labels in which a series differs from all our series of its exporter.
func (home commonLabels) differences(s sighting) (labels []string) {
	all := slices.AppendSeq(slices.Collect(maps.Keys(s.labels)), maps.Keys(home[s.exporter]))
	for _, label := range slices.Compact(slices.Sorted(slices.Values(all))) {
		if value, isCommon := home.valueOf(s.exporter, label); isCommon && value != s.labels[label] && !variesInCluster(label) {
			labels = append(labels, label)
		}
	}
	return labels
}

// stranger is a series of another cluster, with the labels that show that.
type stranger struct {
	labels      map[string]string
	differences []string
}

// matchersAgainst returns few matchers that together exclude the strangers.
func (home commonLabels) matchersAgainst(strangers []stranger) (match []string) {
	for len(strangers) > 0 {
		excluded := map[string]int{}
		for _, s := range strangers {
			for _, label := range s.differences {
				excluded[label]++
			}
		}
		label := slices.MaxFunc(slices.Sorted(maps.Keys(excluded)), func(left, right string) int { return excluded[left] - excluded[right] })
		values := []string{""} // some scrape jobs may lack the label
		strangers = slices.DeleteFunc(strangers, func(s stranger) bool {
			isExcluded := slices.Contains(s.differences, label)
			if isExcluded && s.labels[label] == "" {
				values = nil
			}
			return isExcluded
		})
		for exporter := range home {
			if value, isCommon := home.valueOf(exporter, label); isCommon {
				values = append(values, value)
			}
		}
		if plainLabel().MatchString(label) {
			match = append(match, label+"=~"+strconv.Quote(Named(slices.Compact(slices.Sorted(slices.Values(values)))...)))
		}
	}
	return match
}

// plainLabel matches the names that a query can have without quotes.
var plainLabel = lazyregexp.New(`^[a-zA-Z_][a-zA-Z0-9_]*$`)

// Origin returns up to three labels that all the series have, such as cluster="staging". They may show whose series these are.
func Origin(series []map[string]string) string {
	const maxLabels = 3
	if len(series) == 0 {
		return ""
	}
	var common []string
	for _, label := range slices.Sorted(maps.Keys(series[0])) {
		differs := func(other map[string]string) bool { return other[label] != series[0][label] }
		isOfScrape := slices.Contains(scrapeLabels, label) || label == "metrics_path"
		if !variesInCluster(label) && !isOfScrape && !slices.ContainsFunc(series, differs) {
			common = append(common, label+"="+strconv.Quote(series[0][label]))
		}
	}
	return strings.Join(common[:min(len(common), maxLabels)], ", ")
}
