package past

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Server answers the few queries that the plugin asks as a Prometheus does that has these series.
type Server []Series

var rangeQuery = regexp.MustCompile(`^(last|max)_over_time\(([a-z_]+)\{(.*)\}\[([0-9]+)s\]\)$`)

var matcher = regexp.MustCompile(`([a-z_][a-z0-9_]*)(=~|=)("(?:[^"\\]|\\.)*")`)

// Get answers a path of the API.
func (s Server) Get(_ context.Context, path string, query url.Values) ([]byte, error) {
	start := moment(query.Get("start"))
	end := moment(query.Get("end"))
	switch path {
	case "/api/v1/series":
		var found []map[string]string
		for _, selector := range query["match[]"] {
			is := matches(selector)
			for _, series := range s {
				inside := slices.ContainsFunc(series.Samples, func(sample Sample) bool { return !sample.At.Before(start) && !sample.At.After(end) })
				if inside && is(series.Labels) {
					found = append(found, series.Labels)
				}
			}
		}
		return json.Marshal(map[string]any{"status": "success", "data": found})
	case "/api/v1/query_range":
		return s.queryRange(query.Get("query"), start, end, query.Get("step"))
	}
	return nil, fmt.Errorf("no such path: %s", path)
}

func (s Server) queryRange(query string, start, end time.Time, step string) ([]byte, error) {
	parts := rangeQuery.FindStringSubmatch(query)
	every, err := strconv.Atoi(step)
	if parts == nil || err != nil || every <= 0 {
		return nil, fmt.Errorf("not understood: %s", query)
	}
	over, _ := strconv.Atoi(parts[4])
	width := time.Duration(over) * time.Second
	is := matches(parts[3])
	result := []any{}
	for _, series := range s {
		if series.Labels["__name__"] != parts[2] || !is(series.Labels) {
			continue
		}
		values := [][2]any{}
		next := 0
		for at := start; !at.After(end); at = at.Add(time.Duration(every) * time.Second) {
			value := math.Inf(-1)
			found := false
			for next < len(series.Samples) && !series.Samples[next].At.After(at.Add(-width)) {
				next++
			}
			for _, sample := range series.Samples[next:] {
				if sample.At.After(at) {
					break
				}
				found = true
				if parts[1] == "last" || sample.Value > value {
					value = sample.Value
				}
			}
			if found {
				values = append(values, [2]any{at.Unix(), strconv.FormatFloat(value, 'f', -1, 64)})
			}
		}
		if len(values) > 0 {
			labels := map[string]string{}
			for name, text := range series.Labels {
				if (name != "__name__" || parts[1] == "last") && text != "" {
					labels[name] = text
				}
			}
			result = append(result, map[string]any{"metric": labels, "values": values})
		}
	}
	return json.Marshal(map[string]any{"status": "success", "data": map[string]any{"resultType": "matrix", "result": result}})
}

func matches(selector string) func(map[string]string) bool {
	type want struct {
		label string
		value *regexp.Regexp
	}
	var all []want
	for _, m := range matcher.FindAllStringSubmatch(selector, -1) {
		value, err := strconv.Unquote(m[3])
		if m[2] == "=" {
			value = regexp.QuoteMeta(value)
		}
		if err == nil {
			all = append(all, want{m[1], regexp.MustCompile("^(?:" + value + ")$")})
		}
	}
	return func(labels map[string]string) bool {
		return !slices.ContainsFunc(all, func(w want) bool { return !w.value.MatchString(labels[w.label]) })
	}
}

func moment(text string) time.Time {
	seconds, _ := strconv.ParseFloat(text, 64)
	return time.UnixMilli(int64(seconds * 1000)).UTC()
}

// OpenMetrics writes the series as promtool takes them for blocks.
func OpenMetrics(w io.Writer, all []Series) error {
	for i, series := range all {
		name := series.Labels["__name__"]
		if i == 0 || all[i-1].Labels["__name__"] != name {
			// Counters would have to be named as the format wants them.
			if _, err := fmt.Fprintf(w, "# TYPE %s unknown\n", name); err != nil {
				return err
			}
		}
		key := Key(series.Labels)
		for _, sample := range series.Samples {
			if _, err := fmt.Fprintf(w, "%s %s %d\n", key, strings.TrimSuffix(strconv.FormatFloat(sample.Value, 'f', -1, 64), ".0"), sample.At.Unix()); err != nil {
				return err
			}
		}
	}
	_, err := io.WriteString(w, "# EOF\n")
	return err
}
