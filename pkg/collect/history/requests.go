package history

import (
	"context"
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// ReadRequests queries a server for what the pods of a namespace, or of all, requested. It returns the responses by bundle path, or an
// error if any query fails.
func ReadRequests(ctx context.Context, server Server, ask UsageAsk, namespace string) (files map[string][]byte, err error) {
	source, err := findSource(ctx, server, ask) // only to select our cluster
	if err != nil {
		return nil, err
	}
	for _, labels := range []prometheus.Labels{prometheus.ExportedLabels, prometheus.UsualLabels} {
		files, err = readQuerySet(ctx, server, prometheus.RequestsIndexFile, ask.Window, prometheus.RequestsQueries(ask.Window, labels, namespace, source.Match), prometheus.ReadRequests)
		if !errors.Is(err, prometheus.ErrNoRequests) {
			break
		}
	}
	return files, err
}
