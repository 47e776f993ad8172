// Package history discovers Prometheus-compatible servers and queries them for the history of pods. A server is reached by a URL with its
// own credentials, or through the API server.
package history

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

const (
	// maxConcurrentQueries bounds the concurrent queries: by default Prometheus runs 20 for all its clients.
	maxConcurrentQueries = 6
	// maxSeries is the limit of a series request.
	maxSeries = 200_000
	// maxPeers is the largest number of peer pods that are read for comparison. With more, peers are skipped.
	maxPeers = 100

	queryRangePath = "/api/v1/query_range"
)

// Server is a Prometheus-compatible server.
type Server struct {
	// Name is the display name. It contains no credentials.
	Name string
	// Get reads a path of its API, such as /api/v1/series.
	Get func(ctx context.Context, path string, query url.Values) ([]byte, error)
}

// StatusError is an HTTP error response.
type StatusError struct {
	Code int
	Text string
	// RetryAfter is the response's header of that name.
	RetryAfter string
}

func (e *StatusError) Error() string {
	text := fmt.Sprintf("%d %s", e.Code, http.StatusText(e.Code))
	if e.Text != "" {
		text += ": " + e.Text
	}
	return text
}

// Ask is a request for history.
type Ask struct {
	prometheus.Window
	Subjects []prometheus.Subject
	// Pods are present ones, which tell this cluster's series from those of others.
	Pods []prometheus.PresentPod
	// Metrics are the metrics to query.
	Metrics []prometheus.Metric
	// Unasked is true if the user did not set --since, and the history is read only to explain a kill.
	Unasked bool
	// Nodes also requests the history of the nodes that hosted a terminated pod.
	Nodes bool
}

// Answers are the responses, by their file names in a bundle's history folder.
type Answers struct {
	Files map[string][]byte
	// Failed has the errors of the failed queries.
	Failed map[string]error
}

// ErrNothing is returned if a server has no data for the pods.
var ErrNothing = errors.New("it has no data for these pods in that time range")

// Read queries the server for the requested metrics of each subject. Errors of single queries are returned in [Answers.Failed].
// It fails if a subject's series cannot be listed, if the server has no data, or if all queries fail.
func Read(ctx context.Context, server Server, ask Ask) (Answers, error) {
	index, match, err := planQueries(ctx, server, ask)
	if err != nil {
		return Answers{}, err
	}
	if len(index.Queries) == 0 && index.Warning != "" {
		return Answers{}, &prometheus.PartialError{Warning: index.Warning}
	}
	if len(index.Queries) == 0 {
		return Answers{}, ErrNothing
	}
	out := queryAll(ctx, server, index.Queries)
	if len(out.Files) == 0 {
		return Answers{}, firstQueryError(out.Failed)
	}
	data, err := json.Marshal(index)
	if err != nil {
		return Answers{}, err
	}
	out.Files[strings.TrimPrefix(prometheus.IndexFile, prometheus.Folder+"/")] = append(data, '\n')
	if ask.Nodes {
		out.addNodeHistory(ctx, server, index, match)
	}
	return out, nil
}

// planQueries returns an index with a query for each requested metric that the server has for a subject. It also returns the label
// matchers of the first subject, which select the cluster.
func planQueries(ctx context.Context, server Server, ask Ask) (prometheus.Index, []string, error) {
	index := prometheus.Index{Server: server.Name, Window: ask.Window, Unasked: ask.Unasked}
	var match []string
	for i, subject := range ask.Subjects {
		series, err := findSeries(ctx, server, ask, subject)
		metrics := ask.Metrics
		if subject.Peers {
			if err != nil || series.pods > maxPeers {
				continue // peers are optional
			}
			metrics = prometheus.PeerMetrics()
		}
		if err != nil {
			return prometheus.Index{}, nil, err
		}
		if !subject.Peers {
			index.Warning = cmp.Or(index.Warning, series.warning)
		}
		subject.Match = append(slices.Clone(subject.Match), series.match...)
		if i == 0 {
			match = subject.Match
		}
		prefix := "" // keeps the file names of the subjects distinct
		if i > 0 {
			prefix = strconv.Itoa(i) + "-"
		}
		for _, m := range metrics {
			if labels, ok := series.labels[m.Name]; ok {
				index.Queries = append(index.Queries, m.Queries(subject, labels, ask.Window, prefix)...)
			}
		}
	}
	return index, match, nil
}

// queryAll runs range queries concurrently, and returns each response or error by file name.
func queryAll(ctx context.Context, server Server, queries []prometheus.Query) Answers {
	out := Answers{Files: map[string][]byte{}, Failed: map[string]error{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentQueries)
	for _, q := range queries {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			data, err := queryRange(ctx, server, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				out.Failed[q.File] = err
				return
			}
			out.Files[q.File] = data
		})
	}
	wg.Wait()
	return out
}

// firstQueryError returns the error whose file name sorts first, so that the choice is deterministic. failed must not be empty.
func firstQueryError(failed map[string]error) error {
	return failed[slices.Min(slices.Collect(maps.Keys(failed)))]
}

// successPrefix is how a successful response begins.
var successPrefix = []byte(`{"status":"success","data":{"resultType":"matrix",`)

// queryRange runs one range query and returns the body of its successful response.
func queryRange(ctx context.Context, server Server, q prometheus.Query) ([]byte, error) {
	start, end := q.Range()
	data, err := server.Get(ctx, queryRangePath, url.Values{
		"query": {q.Query}, "start": {formatUnixSeconds(start)}, "end": {formatUnixSeconds(end)}, "step": {strconv.Itoa(q.StepSeconds)},
	})
	if err != nil {
		return nil, withHint(err)
	}
	if bytes.HasPrefix(data, successPrefix) && bytes.HasSuffix(bytes.TrimSpace(data), []byte("}")) {
		return data, nil // it looks successful and complete, so parsing can wait until it is used
	}
	if _, err := prometheus.ParseAnswer(data); err != nil {
		return nil, err
	}
	return data, nil
}

func formatUnixSeconds(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

// withHint appends advice, such as a flag to set, to well-known HTTP errors of Prometheus servers.
func withHint(err error) error {
	var status *StatusError
	if !errors.As(err, &status) {
		return err
	}
	// If the body is a JSON error of the Prometheus API, show only its message.
	if _, parseErr := prometheus.ParseAnswer([]byte(status.Text)); errors.As(parseErr, new(*prometheus.ServerError)) {
		status = &StatusError{Code: status.Code, Text: parseErr.Error()}
	}
	switch {
	case status.Code == http.StatusUnprocessableEntity && strings.Contains(status.Text, "too many samples"):
		return fmt.Errorf("%w; try a shorter --since", status)
	case status.Code == http.StatusUnauthorized && strings.Contains(status.Text, "no org id"):
		return fmt.Errorf("%w; the server requires a tenant: --prometheus-header X-Scope-OrgID=NAME", status)
	case status.Code == http.StatusForbidden && strings.Contains(status.Text, "Missing Authentication Token"):
		return fmt.Errorf("%w; Amazon Managed Prometheus requires SigV4: run aws-sigv4-proxy and pass its address to --prometheus", status)
	case status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden:
		return fmt.Errorf("%w; see --prometheus-token-file and --prometheus-header", status)
	}
	return status
}

// Sum adds the requested history to totals. It queries one day at a time, so that memory does not grow with the time range.
// After a [prometheus.PartialError] the totals are usable, but may be too low.
func Sum(ctx context.Context, server Server, ask Ask, totals prometheus.Totals) error {
	ask.Metrics = prometheus.TotalMetrics()
	hasData := false
	var partial *prometheus.PartialError
	for _, day := range ask.Days() {
		ask.Window = day
		h, err := readPods(ctx, server, ask)
		if err != nil && !errors.Is(err, ErrNothing) && !isOnlyPartialError(err, &partial) {
			return err // the totals would be wrong if any query is missing
		}
		if h == nil { // a day without data; if its response was partial, partial keeps the warning until all days are read
			continue
		}
		totals.Add(h)
		hasData = true
	}
	if partial != nil {
		for _, total := range totals {
			total.Partial = true
		}
		return &prometheus.PartialError{Warning: partial.Warning}
	}
	if !hasData {
		return ErrNothing
	}
	return nil
}

// isOnlyPartialError reports whether err is a partial response and nothing else, and if so sets partial.
func isOnlyPartialError(err error, partial **prometheus.PartialError) bool {
	for {
		joined, ok := err.(interface{ Unwrap() []error })
		if !ok {
			return errors.As(err, partial)
		}
		if len(joined.Unwrap()) != 1 {
			return false
		}
		err = joined.Unwrap()[0]
	}
}
