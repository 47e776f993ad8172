package history

import (
	"context"
	"encoding/json"
	"errors"
	"path"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// ReadKarpenter queries a server for Karpenter's counters. It returns the responses by bundle path, or an error if any query fails.
func ReadKarpenter(ctx context.Context, server Server, w prometheus.Window, match []string) (map[string][]byte, error) {
	return readQuerySet(ctx, server, prometheus.KarpenterIndexFile, w, prometheus.KarpenterQueries(w, match), prometheus.ReadKarpenter)
}

// ReadAutoscaler queries a server for Cluster Autoscaler's metrics. It returns the responses by bundle path, or an error if any query
// fails.
func ReadAutoscaler(ctx context.Context, server Server, w prometheus.Window, match []string) (map[string][]byte, error) {
	return readQuerySet(ctx, server, prometheus.AutoscalerIndexFile, w, prometheus.AutoscalerQueries(w, match), prometheus.ReadAutoscaler)
}

// readQuerySet runs the queries and returns their responses and an index file, keyed by bundle path. It returns an error if any query fails
// or parse rejects the responses.
func readQuerySet[T any](ctx context.Context, server Server, indexFile string, w prometheus.Window, queries []prometheus.Query,
	parse func(func(string) ([]byte, error), time.Duration, time.Time) (T, error)) (map[string][]byte, error) {
	answers := queryAll(ctx, server, queries)
	if len(answers.Failed) > 0 {
		return nil, firstQueryError(answers.Failed)
	}
	data, err := json.Marshal(prometheus.Index{Server: server.Name, Window: w, Queries: queries})
	files := map[string][]byte{indexFile: append(data, '\n')}
	for name, answer := range answers.Files {
		files[path.Join(path.Dir(indexFile), name)] = answer
	}
	// The responses are parsed only to validate them.
	_, parseErr := parse(func(name string) ([]byte, error) { return files[name], nil }, 0, time.Time{})
	if err := errors.Join(err, parseErr); err != nil {
		return nil, err
	}
	return files, nil
}
