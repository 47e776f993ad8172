package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// explainOnlyPod answers --from without a subject, which is clear only if the input has one pod and no node or NodePool.
func (o *ExplainPodOptions) explainOnlyPod(cmd *cobra.Command) error {
	if err := o.validate(); err != nil {
		return err
	}
	s, err := o.open()
	if err != nil {
		return err
	}
	// A list that the input lacks is as good as an empty one.
	pods, _ := s.Pods()
	nodes, _ := s.Nodes()
	pools, _ := diagnose.NodePools(s, diagnose.Options{})
	if len(pods) != 1 || len(nodes)+len(s.ReadNodes())+len(pools) > 0 {
		return errNoSubject(cmd, o.from, s)
	}
	return o.execute(cmd, nil)
}

// findingHint is for a pod's name that is a finding code, a Kubernetes reason or an alert. It is nil for other names.
func findingHint(name string) error {
	_, _, isAlert := findAlert(name)
	if _, isCode := report.Lookup(report.Code(name)); !isCode && !isAlert && len(report.Explaining(name)) == 0 {
		return nil
	}
	return fmt.Errorf("to read what %s means, run: %s", name, change.Plugin("explain", "finding", name))
}

// findNamespace resolves -A for workloads that are named: they must be in one namespace.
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
			return "", fmt.Errorf("%s exists in %s: choose one with -n", ref.Argument(), listed("namespace", found))
		case namespace != "" && found[0] != namespace:
			return "", fmt.Errorf("%s is in namespace %q, not %q: all names must be in one namespace", ref.Argument(), found[0], namespace)
		}
		namespace = found[0]
	}
	return namespace, nil
}

// reportField matches a template that reads a report's field at the top of the document.
var reportField = regexp.MustCompile(`[={] ?\$?\.?(answer|findings|gaps|metadata)\b`)

// hintAtItems explains why a template that was written for one report prints nothing for a list.
func (o *ExplainPodOptions) hintAtItems() {
	m := reportField.FindStringSubmatch(o.output)
	if m != nil && strings.HasPrefix(o.output, formatJSONPath) && !strings.Contains(o.output, "items") {
		tell(o.ErrOut, hinted+"a workload or a selection gives a list of reports; use {.items[*]."+m[1]+"} instead of {."+m[1]+"}")
	}
}
