package prometheus

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// KnownLabels are the supported label names, in order of precedence for a series that has several.
func KnownLabels() []Labels { return []Labels{ExportedLabels, UsualLabels, OldLabels} }

// All returns a PromQL selector that matches all of [Metrics] for the subject's pods.
func (s Subject) All(l Labels) string {
	names := make([]string, len(Metrics()))
	for i, m := range Metrics() {
		names[i] = m.Name
	}
	return strings.Replace(s.Selector(l), "{", "{__name__=~"+strconv.Quote(strings.Join(names, "|"))+",", 1)
}

// namesScrapeTarget reports whether the labels in l name the scraped pod, such as kube-state-metrics, because the series has its real pod
// in the exported_* labels.
func (l Labels) namesScrapeTarget(labels map[string]string) bool {
	return l != ExportedLabels && labels[ExportedLabels.Pod] != ""
}

// Matcher returns a function that reports whether a series belongs to one of the subject's pods.
func (s Subject) Matcher() func(labels map[string]string, l Labels) bool {
	pods, err := regexp.Compile("^(?:" + s.Pods + ")$")
	return func(labels map[string]string, l Labels) bool {
		if err != nil || l.namesScrapeTarget(labels) {
			return false
		}
		return labels[l.Namespace] == s.Namespace && pods.MatchString(labels[l.Pod])
	}
}

// ParseSeries parses a response of /api/v1/series into the labels of each series, including __name__.
func ParseSeries(data []byte) ([]map[string]string, error) {
	var answer struct {
		Status    string              `json:"status"`
		ErrorType string              `json:"errorType"`
		Error     string              `json:"error"`
		Data      []map[string]string `json:"data"`
	}
	err := json.Unmarshal(data, &answer)
	switch {
	case answer.Status == "error":
		return nil, &ServerError{answer.ErrorType, answer.Error}
	case err != nil:
		return nil, errNotPrometheus(data, err)
	case answer.Status != "success":
		return nil, errors.New("not a Prometheus response")
	}
	return answer.Data, nil
}

// clusterLabel matches the usual names of a label that tells clusters apart.
var clusterLabel = lazyregexp.New(`^(?:\w+_)?cluster(?:_?id|_?name)?$`)

// OneCluster returns the label matchers that select the cluster of the pods with these UIDs, or nil if the series are all from one cluster.
// If the cluster is ambiguous, the error lists the candidates.
func OneCluster(series []map[string]string, uids map[types.UID]bool) ([]string, error) {
	labels := map[string]bool{}
	for _, s := range series {
		for label := range s {
			labels[label] = true
		}
	}
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		if !clusterLabel().MatchString(label) {
			continue
		}
		clusters, candidates, unlabelled := clustersByLabel(series, label, uids)
		switch {
		case len(clusters) < 2:
			continue
		case len(candidates) != 1:
			return nil, fmt.Errorf("the server has such pods in several clusters (%s): select one with --prometheus-match %s=NAME", strings.Join(slices.Sorted(maps.Keys(clusters)), ", "), label)
		case unlabelled: // the empty alternative also matches the series without the label
			return []string{label + "=~" + strconv.Quote(regexp.QuoteMeta(candidates[0])+"|")}, nil
		default:
			return []string{label + "=" + strconv.Quote(candidates[0])}, nil
		}
	}
	return nil, nil
}

// OnlyCluster returns a matcher for each cluster label that has one value in the series. If they are a sample, other series may be of other
// clusters.
func OnlyCluster(series []map[string]string) (match []string) {
	labels := map[string]bool{}
	for _, s := range series {
		for label := range s {
			labels[label] = true
		}
	}
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		if !clusterLabel().MatchString(label) {
			continue
		}
		if clusters, _, _ := clustersByLabel(series, label, nil); len(clusters) == 1 { // some scrape jobs may lack the label
			match = append(match, label+"=~"+strconv.Quote(Named(slices.Collect(maps.Keys(clusters))...)+"|"))
		}
	}
	return match
}

// clustersByLabel returns all values of a cluster label, and as candidates those on the series of the pods with these UIDs. unlabelled
// reports whether some series lacks the label.
func clustersByLabel(series []map[string]string, label string, uids map[types.UID]bool) (clusters map[string]bool, candidates []string, unlabelled bool) {
	clusters = map[string]bool{}
	matching := map[string]bool{}
	for _, s := range series {
		value := s[label]
		if value == "" { // only some scrape jobs may add the label
			unlabelled = true
			continue
		}
		clusters[value] = true
		hasOwnUID := s["uid"] != "" && uids[types.UID(s["uid"])]
		if hasOwnUID || pathHasPodUID(s["id"], uids) {
			matching[value] = true
		}
	}
	return clusters, slices.Collect(maps.Keys(matching)), unlabelled
}

// pathHasPodUID reports whether a cgroup path contains one of the UIDs.
func pathHasPodUID(id string, uids map[types.UID]bool) bool {
	if id == "" {
		return false
	}
	id = strings.ReplaceAll(id, "_", "-")
	for uid := range uids {
		if strings.Contains(id, "pod"+string(uid)) {
			return true
		}
	}
	return false
}
