package prometheus

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// podSeries is a series with the query that returned it. It has points, and names a pod.
type podSeries struct {
	Series
	query *Query
	pod   types.NamespacedName
}

var uidInPath = lazyregexp.New(`pod([0-9a-f]{8}(?:[-_][0-9a-f]{4}){3}[-_][0-9a-f]{12})`)

// uidOf returns the pod UID of a series, from its cgroup path or its uid label, or "".
func uidOf(labels map[string]string) types.UID {
	if m := uidInPath().FindStringSubmatch(labels["id"]); m != nil {
		return types.UID(strings.ReplaceAll(m[1], "_", "-"))
	}
	return types.UID(labels["uid"])
}

// ownLabels differ between the series of one cluster.
var ownLabels = []string{"uid", "id", "name", "image", "node", "instance", "namespace", "pod", "container", "exported_namespace", "exported_pod", "exported_container"}

// podInstance is one of the pods that had the same name, with the times of its first and last sample.
type podInstance struct {
	uid         types.UID
	first, last int64
	labels      map[string]string
}

// withoutOtherClusters removes the series of other clusters. A cluster never has two pods with the same name at once, so a pod that
// overlaps with a live one is in another cluster, as is every series with its distinguishing labels. If overlapping pods include no live
// one, it removes all pods of that name and returns an error.
func withoutOtherClusters(all []podSeries, live map[types.UID]bool, step time.Duration) ([]podSeries, error) {
	const reportingLag = 10 * time.Minute // a kubelet reports a container for some minutes after its end
	foreign := map[types.UID]bool{}
	foreignLabels := map[[2]string]bool{}
	ambiguous := map[types.NamespacedName][]string{}
	for pod, list := range podInstancesByName(all) {
		liveIndex := slices.IndexFunc(list, func(incarnation *podInstance) bool { return live[incarnation.uid] })
		overlap := func(left, right *podInstance) bool {
			return left != right && min(left.last, right.last)-max(left.first, right.first) > (step+reportingLag).Milliseconds()
		}
		if liveIndex >= 0 {
			for _, other := range list {
				if overlap(list[liveIndex], other) {
					foreign[other.uid] = true
					for _, label := range distinguishingLabels(list[liveIndex], other) {
						foreignLabels[[2]string{label, other.labels[label]}] = other.labels[label] != ""
					}
				}
			}
			continue
		}
		for i, longest := 1, list[0]; i < len(list); i++ {
			if overlap(longest, list[i]) {
				ambiguous[pod] = distinguishingLabels(longest, list[i])
				break
			}
			if list[i].last > longest.last {
				longest = list[i]
			}
		}
	}
	if len(foreign)+len(ambiguous) == 0 {
		return all, nil
	}
	all = slices.DeleteFunc(all, func(s podSeries) bool {
		uid := uidOf(s.Labels)
		for label, value := range s.Labels {
			if foreignLabels[[2]string{label, value}] && !live[uid] {
				return true
			}
		}
		_, unknown := ambiguous[s.pod]
		return foreign[uid] || unknown
	})
	if len(ambiguous) == 0 {
		return all, nil
	}
	pod := slices.MinFunc(slices.Collect(maps.Keys(ambiguous)), func(left, right types.NamespacedName) int { return strings.Compare(left.String(), right.String()) })
	return all, fmt.Errorf("several pods named %s ran at the same time, so the server stores several clusters: select one with --prometheus-match %s=VALUE",
		pod, append(ambiguous[pod], "LABEL")[0])
}

// podInstancesByName returns the pods that had each name, sorted by their first sample. It uses kube-state-metrics if its series have UIDs,
// and otherwise the cgroup series.
func podInstancesByName(all []podSeries) map[types.NamespacedName][]*podInstance {
	metric := CPUSeconds
	if slices.ContainsFunc(all, func(s podSeries) bool { return s.query.Metric == Restarts && s.Labels["uid"] != "" }) {
		metric = Restarts
	}
	byName := map[types.NamespacedName][]*podInstance{}
	byUID := map[types.UID]*podInstance{}
	for _, s := range all {
		if s.query.Metric != metric {
			continue
		}
		uid := uidOf(s.Labels)
		first := s.Points[0].Millis
		last := s.Points[len(s.Points)-1].Millis
		if known := byUID[uid]; known != nil {
			known.first = min(known.first, first)
			known.last = max(known.last, last)
		} else if uid != "" {
			byUID[uid] = &podInstance{uid: uid, first: first, last: last}
			if metric == Restarts { // a kubelet's series have the labels of their node too
				byUID[uid].labels = s.Labels
			}
			byName[s.pod] = append(byName[s.pod], byUID[uid])
		}
	}
	for _, list := range byName {
		slices.SortStableFunc(list, func(left, right *podInstance) int { return int(min(max(left.first-right.first, -1), 1)) })
	}
	return byName
}

// distinguishingLabels returns the labels in which two pods differ, except those that also differ within one cluster.
func distinguishingLabels(left, right *podInstance) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(right.labels)), func(label string) bool {
		return left.labels[label] == right.labels[label] || label == "__name__" || slices.Contains(ownLabels, label)
	})
}
