package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// seriesInfo describes the series that a server has for a subject.
type seriesInfo struct {
	// labels has the names of the pod labels, for each metric that the server has.
	labels map[string]prometheus.Labels
	// match selects the subject's cluster.
	match []string
	// pods counts the pods that have series.
	pods int
	// warning is the server's warning of a partial response.
	warning string
	// isProbed is set if labels has metrics that the server is only assumed to have.
	isProbed bool
}

// findSeries discovers which metrics the server has for the subject's pods, which label names they use, and which labels select the
// cluster.
func findSeries(ctx context.Context, server Server, ask Ask, subject prometheus.Subject) (seriesInfo, error) {
	series, warning, err := listSeries(ctx, server, ask.Window, subject)
	isProbed := isUnsupported(err) // such a server needs range queries instead
	if isProbed {
		var found probed
		found, err = probeSeries(ctx, server, ask.Window, func(_ string, labels prometheus.Labels) []string { return subject.Matchers(labels) })
		series = found.series
		warning = found.warning
	}
	if err != nil {
		return seriesInfo{}, err
	}
	out := seriesInfo{labels: map[string]prometheus.Labels{}, warning: warning, isProbed: isProbed}
	matchesSubject := subject.Matcher()
	pods := map[string]bool{}
	for _, s := range series {
		name := s["__name__"]
		for _, labels := range prometheus.KnownLabels() { // the first match wins, because the scraped pod's own labels can shadow the others
			if !matchesSubject(s, labels) {
				continue
			}
			pods[s[labels.Pod]] = true
			if _, known := out.labels[name]; !known {
				out.labels[name] = labels
			}
		}
	}
	if isProbed {
		copyProbedLabels(out.labels)
	}
	out.pods = len(pods)
	// A cluster that no longer runs has no recent series, so the connection has not seen it.
	identity := prometheus.Identify(series, ask.Pods, false)
	out.match = identity.Match
	if identity.IsDecisive || len(out.match) > 0 {
		return out, nil
	}
	return out, prometheus.CheckOneCluster(series)
}

// copyProbedLabels gives all metrics of an exporter the label names that were found for its probed metric. Only a few metrics are probed,
// so the others are assumed to use the same names.
func copyProbedLabels(labelsByMetric map[string]prometheus.Labels) {
	for _, m := range prometheus.Metrics() {
		for _, probe := range probeMetrics {
			if labels, ok := labelsByMetric[probe]; ok && prometheus.Exporter(probe) == prometheus.Exporter(m.Name) {
				labelsByMetric[m.Name] = labels
			}
		}
	}
}

// listSeries returns the label sets of the subject's series from /api/v1/series, and the server's warning if the response is partial.
func listSeries(ctx context.Context, server Server, w prometheus.Window, subject prometheus.Subject) (series []map[string]string, warning string, err error) {
	query := url.Values{"start": {formatUnixSeconds(w.From)}, "end": {formatUnixSeconds(w.Until)}, "limit": {strconv.Itoa(maxSeries)}}
	for _, labels := range prometheus.KnownLabels() {
		query.Add("match[]", subject.All(labels))
	}
	data, err := server.Get(ctx, "/api/v1/series", query)
	if err != nil {
		return nil, "", withHint(err)
	}
	series, err = prometheus.ParseSeries(data)
	return series, prometheus.Warning(data), err
}

// isUnsupported reports whether err means that the server does not support this form of request. Google's managed service accepts no
// regular expression for a metric name. Azure's accepts none in a series request, and limits that request to 12 hours.
func isUnsupported(err error) bool {
	if errors.As(err, new(*prometheus.ServerError)) {
		return true
	}
	var status *StatusError
	return errors.As(err, &status) && slices.Contains([]int{http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusNotImplemented}, status.Code)
}

// probeMetrics are the metrics that probeSeries queries. The labels found for one are assumed for all metrics of its exporter.
var probeMetrics = []string{prometheus.PodInfo, prometheus.Restarts, prometheus.WorkingSet, prometheus.CPUSeconds}

// probed is the result of probeSeries.
type probed struct {
	series  []map[string]string
	warning string
	// metric is the last one that had series, and labels are its label names.
	metric string
	labels prometheus.Labels
}

// probeSeries is like listSeries, but uses range queries for exact metric names, which every server supports, until one metric of each
// exporter has data. matchers returns those for a metric with the given label names.
func probeSeries(ctx context.Context, server Server, w prometheus.Window, matchers func(string, prometheus.Labels) []string) (probed, error) {
	var out probed
	exporterHasData := map[string]bool{}
	for _, name := range probeMetrics {
		for _, labels := range prometheus.KnownLabels() {
			if exporterHasData[prometheus.Exporter(name)] {
				break
			}
			expression := fmt.Sprintf("last_over_time(%s{%s}[%ds])", name, strings.Join(matchers(name, labels), ","), w.Until.Sub(w.From)/time.Second)
			all, warning, err := querySeries(ctx, server, atMoment(expression, w.Until))
			if err != nil {
				return probed{}, err
			}
			out.warning = cmp.Or(out.warning, warning)
			for _, s := range all {
				if s.Labels != nil {
					s.Labels["__name__"] = name
					out.series = append(out.series, s.Labels)
					out.metric = name
					out.labels = labels
					exporterHasData[prometheus.Exporter(name)] = true
				}
			}
		}
	}
	return out, nil
}
