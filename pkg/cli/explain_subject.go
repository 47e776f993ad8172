package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// findingHint suggests explain finding if a pod name is really a finding code, a Kubernetes reason or an alert. Otherwise it returns
// nil.
func findingHint(name string) error {
	_, _, isAlert := findAlert(name)
	if _, isCode := report.Lookup(report.Code(name)); !isCode && !isAlert && len(report.Explaining(name)) == 0 {
		return nil
	}
	return fmt.Errorf("to read what %s means, run: %s", name, change.Plugin("explain", "finding", name))
}

// findNamespace searches all namespaces for the named workloads, for -A. It fails unless they are all in exactly one namespace.
func (o *ExplainPodOptions) findNamespace(ctx context.Context, refs []workload.Ref) (string, error) {
	client, err := o.cluster.client()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, o.cluster.timeout)
	defer cancel()
	namespace := ""
	for _, ref := range refs {
		ref.Namespace = ""
		found, err := collect.NamespacesOf(ctx, client, ref)
		switch {
		case err != nil:
			return "", err
		case len(found) == 0:
			return "", &workload.NotFoundError{Ref: ref, In: "any namespace"}
		case len(found) > 1:
			return "", fmt.Errorf("%s exists in %s: choose one with -n", ref.Argument(), formatNames("namespace", found))
		case namespace != "" && found[0] != namespace:
			return "", fmt.Errorf("%s is in namespace %q, not %q: all names must be in one namespace", ref.Argument(), found[0], namespace)
		}
		namespace = found[0]
	}
	return namespace, nil
}

// reportField matches a template that reads a report's field at the top of the document.
var reportField = lazyregexp.New(`[={] ?\$?\.?(answer|findings|gaps|metadata)\b`)

// printItemsHint suggests .items[*] if the JSONPath template expects a single report and would print nothing for a list of reports.
func (o *ExplainPodOptions) printItemsHint() {
	m := reportField().FindStringSubmatch(o.output)
	if m != nil && strings.HasPrefix(o.output, formatJSONPath) && !strings.Contains(o.output, "items") {
		printMessage(o.ErrOut, hinted+"a workload or a selection gives a list of reports; use {.items[*]."+m[1]+"} instead of {."+m[1]+"}")
	}
}
