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
		inNamespace := labels[l.Namespace] == s.Namespace || slices.Contains(s.OtherNamespaces, labels[l.Namespace])
		return inNamespace && pods.MatchString(labels[l.Pod])
	}
}

// AnyOf returns a function that reports whether one of the subjects has a pod.
func AnyOf(subjects []Subject) func(types.NamespacedName) bool {
	var matchers []func(map[string]string, Labels) bool
	for _, subject := range subjects {
		matchers = append(matchers, subject.Matcher())
	}
	return func(pod types.NamespacedName) bool {
		labels := map[string]string{UsualLabels.Namespace: pod.Namespace, UsualLabels.Pod: pod.Name}
		return slices.ContainsFunc(matchers, func(matches func(map[string]string, Labels) bool) bool { return matches(labels, UsualLabels) })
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

// clusterLabel matches a label that says by its name that it tells clusters apart. It never selects a cluster.
var clusterLabel = lazyregexp.New(`^(?:\w+_)?cluster(?:_?id|_?name)?$`)

// CheckOneCluster returns an error if the series say that they are of several clusters. It is the last resort where no present pod can
// show which is ours: for pods that are gone, and for the metrics of an autoscaler, which name no pod.
func CheckOneCluster(series []map[string]string) error {
	values := map[string][]string{}
	for _, s := range series {
		for name, value := range s {
			if value != "" && !slices.Contains(values[name], value) && clusterLabel().MatchString(name) {
				values[name] = append(values[name], value)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if len(values[name]) > 1 {
			return fmt.Errorf("the server has several clusters (%s): select one with --prometheus-match %s=NAME", strings.Join(slices.Sorted(slices.Values(values[name])), ", "), name)
		}
	}
	return nil
}
