package collect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// openShiftStore needs the user's token, which is not sent to a server that the user did not name.
const openShiftStore = `OpenShift's monitoring is at route openshift-monitoring/thanos-querier: add ` +
	`--prometheus "https://$(oc -n openshift-monitoring get route thanos-querier -o jsonpath={.spec.host})" --prometheus-token-file <(oc whoami -t)`

// withWayOut adds to the failure of discovery how to reach the store of the cluster's provider, which has no Service.
func (c *collector) withWayOut(ctx context.Context, h *History, services []history.Service, failure error) error {
	store := ""
	if slices.ContainsFunc(services, history.Service.OpenShift) {
		store = openShiftStore
	} else if h.Since > 0 {
		store = providerStoreOf(c.anyNode(ctx))
	}
	switch {
	case store != "":
		return fmt.Errorf("%w; %s", failure, store)
	case errors.Is(failure, errNoService):
		return fmt.Errorf("%w: set --prometheus URL", failure)
	}
	return failure
}

// anyNode returns the first node of the cluster, or an empty one if none can be listed.
func (c *collector) anyNode(ctx context.Context) *corev1.Node {
	node := &corev1.Node{}
	_ = c.client.api.Each(ctx, "/api/v1/nodes", url.Values{"limit": {"1"}}, apiclient.Protobuf, func(item apiclient.ListItem) error {
		return cmp.Or(item.Decode(node), apiclient.ErrStop)
	})
	return node
}

// providerStoreOf returns how to query the managed store of a node's provider, or "". What the node does not tell is a placeholder.
func providerStoreOf(node *corev1.Node) string {
	cloud, place, _ := strings.Cut(node.Spec.ProviderID, "://")
	hasLabelOf := func(domain string) bool {
		for label := range node.Labels {
			if strings.HasPrefix(label, domain) {
				return true
			}
		}
		return false
	}
	switch {
	case hasLabelOf("node.openshift.io/"):
		return openShiftStore
	case cloud == "gce", hasLabelOf("cloud.google.com/gke-"):
		project, _, _ := strings.Cut(place, "/")
		return "for Google Managed Prometheus, add --prometheus https://monitoring.googleapis.com/v1/projects/" + plainOr(project, "PROJECT") +
			"/location/global/prometheus --prometheus-token-file <(gcloud auth print-access-token)"
	case cloud == "azure", hasLabelOf("kubernetes.azure.com/"):
		return "for Azure Monitor, add --prometheus https://WORKSPACE." + plainOr(node.Labels[corev1.LabelTopologyRegion], "REGION") + ".prometheus.monitor.azure.com " +
			"--prometheus-token-file <(az account get-access-token --resource https://prometheus.monitor.azure.com --query accessToken -o tsv)"
	case cloud == "aws", hasLabelOf("eks.amazonaws.com/"):
		return fmt.Sprintf("for Amazon Managed Prometheus, run aws-sigv4-proxy --name aps --region %s --host aps-workspaces.%[1]s.amazonaws.com --port 127.0.0.1:8005, "+
			"and add --prometheus http://127.0.0.1:8005/workspaces/WORKSPACE_ID", plainOr(node.Labels[corev1.LabelTopologyRegion], "REGION"))
	}
	return ""
}

// plainOr returns a name if it is safe in a command, and else the placeholder.
func plainOr(name, placeholder string) string {
	if name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return placeholder
	}
	return name
}
