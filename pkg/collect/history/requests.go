package history

import (
	"context"
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// ReadRequests queries a server for what the pods of a namespace, or of all, requested. It returns the responses by bundle path, or an
// error if any query fails.
func ReadRequests(ctx context.Context, server Server, w prometheus.Window, namespace string, match []string) (files map[string][]byte, err error) {
	for _, labels := range []prometheus.Labels{prometheus.ExportedLabels, prometheus.UsualLabels} {
		files, err = readQuerySet(ctx, server, prometheus.RequestsIndexFile, w, prometheus.RequestsQueries(w, labels, namespace, match), prometheus.ReadRequests)
		if !errors.Is(err, prometheus.ErrNoRequests) {
			break
		}
	}
	return files, err
}
