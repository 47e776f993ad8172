package prometheus

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Folder is where a bundle has the answers, and IndexFile the list of them.
const (
	Folder    = "cluster/history"
	IndexFile = Folder + "/queries.json"
)

// Index records the server and the queries.
type Index struct {
	// Server is who answered, without credentials.
	Server string `json:"server"`
	Window        // that was asked about
	// Unasked is true if the history was read without --since, only to explain a kill.
	Unasked bool `json:"unasked,omitempty"`
	// NeedsSince hides the history from a question without --since, so that a demo can show its cluster both ways.
	NeedsSince bool `json:"needsSince,omitempty"`
	// Warning is why the server's list of series was incomplete.
	Warning string  `json:"warning,omitempty"`
	Queries []Query `json:"queries"`
}

// key identifies a container of a pod. An empty container means the pod itself or its cgroup.
type key struct {
	pod       types.NamespacedName
	container string
}

// Track is one series of a metric: that of one cgroup, or of one value of the label that distinguishes series of kube-state-metrics.
type Track struct {
	// Of is the cgroup's path, or that label's value.
	Of     string
	Points []Point
}

// History is the parsed responses.
type History struct {
	Index
	// Partial is true if responses are missing or incomplete, so an absent event may still have happened.
	Partial bool
	// interval is the time between two scrapes, or a step if that is longer.
	interval time.Duration
	tracks   map[string]map[key][]Track // by metric; none is without points
	// infos has each pod's nodes and owners, from kube_pod_info.
	infos map[types.NamespacedName][]podInfo
}

type podInfo struct {
	uid, node, ownerKind, ownerName string
	first, last                     Point
}

// Read parses the responses in a bundle, limited to the duration since before until; zero values mean the whole stored range. Without an
// index it returns nil and the error. Otherwise it returns what is readable, with the joined errors of the rest.
func Read(file func(string) ([]byte, error), since time.Duration, until time.Time) (*History, error) {
	return ReadOf(file, since, until, nil)
}

// ReadOf is like [Read], but drops the series of same-named pods in other clusters. live holds the UIDs of this cluster's current pods.
func ReadOf(file func(string) ([]byte, error), since time.Duration, until time.Time, live map[types.UID]bool) (*History, error) {
	data, err := file(IndexFile)
	if err != nil {
		return nil, err
	}
	h := &History{tracks: map[string]map[key][]Track{}, infos: map[types.NamespacedName][]podInfo{}}
	if err := json.Unmarshal(data, &h.Index); err != nil {
		return nil, fmt.Errorf("%s: %w", IndexFile, err)
	}
	if h.NeedsSince && since == 0 {
		return nil, fs.ErrNotExist
	}
	if err := h.narrowWindow(since, until); err != nil {
		return nil, err
	}
	all, unread := h.readSeries(file)
	all, ambiguous := withoutOtherClusters(all, live, h.Step)
	h.Partial = unread != nil || ambiguous != nil
	h.setTracks(all)
	h.interval = h.scrapeInterval()
	return h, errors.Join(unread, ambiguous)
}

// narrowWindow sets the step to the longest of any query, and limits the stored window to the duration since before until. It fails if the
// stored window is invalid, or if less than one step remains.
func (h *History) narrowWindow(since time.Duration, until time.Time) error {
	const (
		maxStepSeconds = 1 << 30
		maxStoredSteps = 1e6
	)
	step := 0
	for _, q := range h.Queries {
		step = max(step, q.StepSeconds)
	}
	h.Step = time.Duration(min(step, maxStepSeconds)) * time.Second
	if h.Step <= 0 || !h.Until.After(h.From) || h.Until.Sub(h.From)/h.Step > maxStoredSteps {
		return fmt.Errorf("%s has no time range", IndexFile)
	}
	if !until.IsZero() && until.Before(h.Until) {
		h.Until = until
	}
	if from := h.Until.Add(-max(since, h.Step)); since > 0 && from.After(h.From) {
		h.From = from
	}
	if h.Until.Sub(h.From) < h.Step {
		return fmt.Errorf("the stored data begin at %s, after the requested time range", h.From.Format(time.RFC3339))
	}
	return nil
}

// setTracks groups the series by metric and container into tracks, whose points are sorted by time.
func (h *History) setTracks(all []podSeries) {
	found := map[string]map[key]map[string][]Point{}
	for _, s := range all {
		h.addSeries(found, s)
	}
	for metric, byKey := range found {
		h.tracks[metric] = map[key][]Track{}
		for at, byTrack := range byKey {
			if len(byTrack[""]) > 0 && isCounter(metric) {
				// The label that distinguishes runs was dropped or added within the window, but it is still one counter.
				byTrack = map[string][]Point{"": slices.Concat(slices.Collect(maps.Values(byTrack))...)}
			}
			for _, of := range slices.Sorted(maps.Keys(byTrack)) {
				h.tracks[metric][at] = append(h.tracks[metric][at], Track{of, sortAndDeduplicate(byTrack[of])})
			}
		}
	}
}

func isCounter(metric string) bool { return strings.HasSuffix(metric, "_total") }

// readSeries reads the stored response of each query, and returns the series of pods, trimmed to the window. The error lists the responses
// that are missing or partial.
func (h *History) readSeries(file func(string) ([]byte, error)) ([]podSeries, error) {
	var all []podSeries
	var errs []error
	partialErr := PartialError{Warning: h.Warning}
	for i := range h.Queries {
		q := &h.Queries[i]
		if !fs.ValidPath(q.File) || path.Base(q.File) != q.File {
			errs = append(errs, fmt.Errorf("%s refers to %q, which is not a file in the same folder", IndexFile, q.File))
			continue
		}
		data, err := file(Folder + "/" + q.File)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		series, warning, err := ParseWithWarning(data)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", q.File, err))
			continue
		}
		partialErr.Warning = cmp.Or(partialErr.Warning, warning)
		for _, s := range series {
			s.Points = slices.DeleteFunc(s.Points, func(p Point) bool { return p.At().Before(h.From) || p.At().After(h.Until) })
			pod := types.NamespacedName{Namespace: s.Labels[q.Labels.Namespace], Name: s.Labels[q.Labels.Pod]}
			if pod.Name == "" || len(s.Points) == 0 || q.Labels.namesScrapeTarget(s.Labels) {
				continue
			}
			all = append(all, podSeries{s, q, pod})
			if first := s.Points[0].At(); partialErr.From.IsZero() || first.Before(partialErr.From) {
				partialErr.From = first
			}
			if last := s.Points[len(s.Points)-1].At(); last.After(partialErr.Until) {
				partialErr.Until = last
			}
		}
	}
	if partialErr.Warning != "" {
		errs = append(errs, &partialErr)
	}
	return all, errors.Join(errs...)
}

// reasons are those that are read, as Kubernetes spells them: Azure's store does not keep the case of labels.
var reasons = []string{OOMKilled, "Completed", "Error", "StartError", "ContainerCannotRun", "Evicted"}

// trackLabel maps a metric to the label that distinguishes its series.
var trackLabel = map[string]string{LastReason: "reason", EndedReason: "reason", PodReason: "reason", ResourceLimits: "resource"}

// addSeries appends the points of a series to found, which is indexed by metric, container and track. It skips the pod's sandbox, and
// records the node and owner from kube_pod_info.
func (h *History) addSeries(found map[string]map[key]map[string][]Point, s podSeries) {
	q := s.query
	id := key{s.pod, s.Labels[q.Labels.Container]}
	isKubeStateMetric := strings.HasPrefix(q.Metric, "kube_")
	unnamedSandbox := !isKubeStateMetric && id.container == "" && s.Labels["name"] != ""
	if id.container == "POD" || unnamedSandbox {
		return
	}
	if q.Metric == Created {
		id.container = "" // a container label here would name kube-state-metrics itself
	}
	track := trackNameOf(s, isKubeStateMetric)
	if q.Metric == PodInfo {
		h.infos[id.pod] = append(h.infos[id.pod], podInfo{s.Labels["uid"], s.Labels["node"], s.Labels["created_by_kind"], s.Labels["created_by_name"], s.Points[0], s.Points[len(s.Points)-1]})
	}
	if found[q.Metric] == nil {
		found[q.Metric] = map[key]map[string][]Point{}
	}
	if found[q.Metric][id] == nil {
		found[q.Metric][id] = map[string][]Point{}
	}
	found[q.Metric][id][track] = append(found[q.Metric][id][track], s.Points...)
}

// trackNameOf returns the label value that distinguishes a series from others of its metric and container: a reason, a resource, a pod's
// UID or a cgroup path. A known reason is returned as Kubernetes spells it.
func trackNameOf(s podSeries, isKubeStateMetric bool) string {
	if label, ok := trackLabel[s.query.Metric]; ok {
		value := s.Labels[label]
		if i := slices.IndexFunc(reasons, func(reason string) bool { return strings.EqualFold(reason, value) }); i >= 0 {
			return reasons[i]
		}
		return value
	}
	if isKubeStateMetric {
		return s.Labels["uid"] // distinguishes successive pods with the same name
	}
	return s.Labels["id"]
}

// sortAndDeduplicate sorts points by time, and keeps the highest of those with the same time. Such duplicates come from two servers that
// scrape the same target.
func sortAndDeduplicate(points []Point) []Point {
	slices.SortFunc(points, func(left, right Point) int {
		switch {
		case left.Millis != right.Millis:
			return int(min(max(left.Millis-right.Millis, -1), 1))
		case left.Value > right.Value:
			return -1
		case left.Value < right.Value:
			return 1
		}
		return 0
	})
	return slices.CompactFunc(points, func(left, right Point) bool { return left.Millis == right.Millis })
}

// Pods returns all pods that have a series.
func (h *History) Pods() []types.NamespacedName {
	seen := map[types.NamespacedName]bool{}
	for _, byKey := range h.tracks {
		for at := range byKey {
			seen[at.pod] = true
		}
	}
	return slices.SortedFunc(maps.Keys(seen), func(left, right types.NamespacedName) int { return strings.Compare(left.String(), right.String()) })
}

// Seen divides the window into cells, and reports for each whether the pod has any sample in it.
func (h *History) Seen(pod types.NamespacedName, cells int) []bool {
	out := make([]bool, cells)
	width := h.Until.Sub(h.From) / time.Duration(cells)
	for _, byKey := range h.tracks {
		for at, tracks := range byKey {
			if at.pod != pod {
				continue
			}
			for _, t := range tracks {
				for _, p := range t.Points {
					// A sample covers the step before it.
					if i := int((p.At().Sub(h.From) - 1) / width); i >= 0 && i < cells {
						out[i] = true
					}
				}
			}
		}
	}
	return out
}

// First returns the time of a pod's first sample, or the end of the window if it has none.
func (h *History) First(pod types.NamespacedName) time.Time {
	first := h.Until
	for _, byKey := range h.tracks {
		for at, tracks := range byKey {
			for _, t := range tracks {
				if begin := t.Points[0].At(); at.pod == pod && begin.Before(first) {
					first = begin
				}
			}
		}
	}
	return first
}

// Last returns the time of a pod's last sample, or the start of the window if it has none.
func (h *History) Last(pod types.NamespacedName) time.Time {
	last := h.From
	for _, byKey := range h.tracks {
		for at, tracks := range byKey {
			for _, t := range tracks {
				if end := t.Points[len(t.Points)-1].At(); at.pod == pod && end.After(last) {
					last = end
				}
			}
		}
	}
	return last
}

// Node is the pod's last node, or "" if unknown.
func (h *History) Node(pod types.NamespacedName) string { return h.NodeAt(pod, h.Until) }

// NodeAt returns the node on which the pod of this name ran at a time, or "" if it is unknown.
func (h *History) NodeAt(pod types.NamespacedName, at time.Time) string {
	last := int64(0)
	node := ""
	for _, i := range h.infos[pod] {
		if i.node != "" && i.last.Millis >= last && !i.first.At().After(at) {
			last = i.last.Millis
			node = i.node
		}
	}
	return node
}

// Tells reports whether the pod or one of its containers has a series of the metric.
func (h *History) Tells(metric string, pod types.NamespacedName) bool {
	for at := range h.tracks[metric] {
		if at.pod == pod {
			return true
		}
	}
	return false
}
