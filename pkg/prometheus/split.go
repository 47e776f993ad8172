package prometheus

import "k8s.io/apimachinery/pkg/types"

// Split returns a history for each group of pods, such as a workload. The time for a question about one then does not grow with the others.
func (h *History) Split[Group comparable](groupOf func(types.NamespacedName) Group) map[Group]*History {
	parts := map[Group]*History{}
	partOfPod := map[types.NamespacedName]*History{}
	for _, pod := range h.Pods() {
		group := groupOf(pod)
		if parts[group] == nil {
			parts[group] = &History{Index: h.Index, Partial: h.Partial, tracks: map[string]map[key][]Track{}, infos: h.infos}
		}
		partOfPod[pod] = parts[group]
	}
	for metric, byKey := range h.tracks {
		for at, tracks := range byKey {
			part := partOfPod[at.pod]
			if part.tracks[metric] == nil {
				part.tracks[metric] = map[key][]Track{}
			}
			part.tracks[metric][at] = tracks
		}
	}
	for _, part := range parts {
		part.interval = part.scrapeInterval()
	}
	return parts
}
