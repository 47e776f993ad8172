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
	foreignUIDs := map[types.UID]bool{}
	foreignLabels := map[[2]string]bool{}            // by name and value
	ambiguous := map[types.NamespacedName][]string{} // the labels that distinguish the overlapping pods of each name
	for pod, list := range podInstancesByName(all) {
		liveIndex := slices.IndexFunc(list, func(instance *podInstance) bool { return live[instance.uid] })
		if liveIndex < 0 {
			if labels, found := labelsOfFirstOverlap(list, step); found {
				ambiguous[pod] = labels
			}
			continue
		}
		livePod := list[liveIndex]
		for _, other := range list {
			if ranConcurrently(livePod, other, step) {
				foreignUIDs[other.uid] = true
				for _, label := range distinguishingLabels(livePod, other) {
					foreignLabels[[2]string{label, other.labels[label]}] = other.labels[label] != ""
				}
			}
		}
	}
	if len(foreignUIDs)+len(ambiguous) == 0 {
		return all, nil
	}
	all = slices.DeleteFunc(all, func(s podSeries) bool {
		uid := uidOf(s.Labels)
		for label, value := range s.Labels {
			if foreignLabels[[2]string{label, value}] && !live[uid] {
				return true
			}
		}
		_, isAmbiguous := ambiguous[s.pod]
		return foreignUIDs[uid] || isAmbiguous
	})
	if len(ambiguous) == 0 {
		return all, nil
	}
	return all, errSeveralClusters(ambiguous)
}

// ranConcurrently reports whether two different pods have samples in a common period that is too long to be a delay in reporting.
func ranConcurrently(left, right *podInstance, step time.Duration) bool {
	const reportingLag = 10 * time.Minute // a kubelet reports a container for some minutes after its end
	return left != right && min(left.last, right.last)-max(left.first, right.first) > (step+reportingLag).Milliseconds()
}

// labelsOfFirstOverlap finds the first two pods that ran at the same time, and returns the labels that distinguish them. pods must be
// sorted by their first sample, and must not be empty.
func labelsOfFirstOverlap(pods []*podInstance, step time.Duration) (labels []string, found bool) {
	lastToEnd := pods[0]
	for _, pod := range pods[1:] {
		if ranConcurrently(lastToEnd, pod, step) {
			return distinguishingLabels(lastToEnd, pod), true
		}
		if pod.last > lastToEnd.last {
			lastToEnd = pod
		}
	}
	return nil, false
}

// errSeveralClusters returns an error that names the first ambiguous pod, and suggests one of its labels for selecting a cluster.
func errSeveralClusters(ambiguous map[types.NamespacedName][]string) error {
	pod := slices.MinFunc(slices.Collect(maps.Keys(ambiguous)), func(left, right types.NamespacedName) int { return strings.Compare(left.String(), right.String()) })
	return fmt.Errorf("several pods named %s ran at the same time, so the server stores several clusters: select one with --prometheus-match %s=VALUE",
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
		return left.labels[label] == right.labels[label] || slices.Contains(ownLabels, label)
	})
}
