package managed

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
)

// argumentKeys are the maps in well-known charts whose entries become command-line flags, by the prefix of the label helm.sh/chart.
// Source: charts/cluster-autoscaler/values.yaml in kubernetes/autoscaler.
var argumentKeys = map[string]string{"cluster-autoscaler-9.": "extraArgs"}

// argumentKey returns the Helm values key and value that correspond to an edit that appends a command-line flag.
// ok is false for any other edit, or if the chart's key for flags is unknown.
func (o *managedObject) argumentKey(edits []change.Edit) (key, value string, ok bool) {
	if len(edits) == 0 {
		return "", "", false
	}
	flag, value, isFlag := strings.Cut(strings.TrimPrefix(fix.AppendedArgument(edits[0]), "--"), "=")
	for chart, key := range argumentKeys {
		if isFlag && strings.HasPrefix(o.Metadata.Labels["helm.sh/chart"], chart) {
			return key + "." + flag, value, true
		}
	}
	return "", "", false
}
