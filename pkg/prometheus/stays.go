package prometheus

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Stay is the time that one pod spent on one node, by its first and last sample. A sample can be a step later than what it shows.
type Stay struct {
	Pod                  types.NamespacedName
	UID                  types.UID
	Node                 string
	OwnerKind, OwnerName string
	First, Last          time.Time
	// Reason is the pod's last status.reason or the reason of its DisruptionTarget condition, if it had one.
	Reason string
}

// Stays returns the period that each pod spent on its node, sorted by pod name and time. A pod that kube-state-metrics did not report has
// no node, owner or First.
func (h *History) Stays() []Stay {
	var all []Stay
	for _, pod := range h.Pods() {
		if len(h.infos[pod]) == 0 {
			all = append(all, Stay{Pod: pod, Last: h.Last(pod)})
		}
		for _, i := range h.infos[pod] {
			all = append(all, Stay{Pod: pod, UID: types.UID(i.uid), Node: i.node, OwnerKind: i.ownerKind, OwnerName: i.ownerName, First: i.first.At(), Last: i.last.At()})
		}
	}
	all = mergeStays(all)
	// Each stay gets the most specific reason that was set at its last sample.
	for i, s := range all {
		for _, t := range h.tracks[PodReason][key{pod: s.Pod}] {
			applies := slices.ContainsFunc(t.Points, func(p Point) bool { return p.Value == 1 && p.At().Equal(s.Last) })
			if applies && vagueness(t.Of) <= vagueness(all[i].Reason) {
				all[i].Reason = t.Of
			}
		}
	}
	return all
}

// vagueness ranks a pod's removal reason, so that the most specific one is lowest. TerminationByKubelet is vague, because the kubelet uses
// it for all of its causes.
func vagueness(reason string) int {
	return slices.Index([]string{"terminationbykubelet", "other", ""}, strings.ToLower(reason))
}

// mergeStays merges the entries that belong to the same pod, and sorts the result. A pod has several, because each page and each change of
// its address or node starts a new series.
func mergeStays(all []Stay) []Stay {
	type identity struct {
		pod types.NamespacedName
		uid types.UID
	}
	joined := map[identity]Stay{}
	for _, s := range all {
		if known, ok := joined[identity{s.Pod, s.UID}]; ok {
			// The entry that ends last is kept in s, and completed from the other.
			if known.Last.After(s.Last) {
				s, known = known, s
			}
			s.Node = cmp.Or(s.Node, known.Node)
			s.First = slices.MinFunc([]time.Time{s.First, known.First}, time.Time.Compare)
		}
		joined[identity{s.Pod, s.UID}] = s
	}
	return slices.SortedFunc(maps.Values(joined), func(left, right Stay) int {
		return cmp.Or(cmp.Compare(left.Pod.String(), right.Pod.String()), left.Last.Compare(right.Last), cmp.Compare(left.UID, right.UID))
	})
}
