package collect

import (
	"context"
	"net/url"

	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
)

// readMetricsAPI lists pod or node usage from the Metrics API, as a fallback for kubelets that did not answer.
// The built-in view role allows this for pods.
func (t *Top) readMetricsAPI(ctx context.Context, c *collector) {
	resource := kubeletstats.PodMetrics
	path := "/pods"
	where := " of all namespaces"
	switch {
	case t.want.OfNodes:
		resource = kubeletstats.NodeMetrics
		path = "/nodes"
		where = ""
	case t.want.Namespace != "":
		path = "/namespaces/" + url.PathEscape(t.want.Namespace) + "/pods"
		where = " in namespace " + t.want.Namespace
	}
	recordMetricsGap(c.builder, resource, c.list(ctx, resource, metricsAPI+path, t.labelled(), own), where)
}

// UsesMetricsAPI reports whether figures come from the Metrics API.
func (r TopReading) UsesMetricsAPI() bool {
	_, errPods := r.Snapshot.File("cluster/" + kubeletstats.PodMetrics + ".json")
	_, errNodes := r.Snapshot.File("cluster/" + kubeletstats.NodeMetrics + ".json")
	return errPods == nil || errNodes == nil
}
