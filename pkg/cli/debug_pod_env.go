package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// These environment variables set what a cluster's policies require of every debug pod. A flag overrides its variable.
const (
	imageVariable       = "NODERES_NODE_POD_IMAGE"
	namespaceVariable   = "NODERES_NODE_POD_NAMESPACE"
	labelsVariable      = "NODERES_NODE_POD_LABELS"
	annotationsVariable = "NODERES_NODE_POD_ANNOTATIONS"
)

// debugPodNamespace is the value of --node-pod-namespace, or else of its variable.
func debugPodNamespace(flag *pflag.Flag) string {
	if flag.Changed {
		return flag.Value.String()
	}
	return cmp.Or(os.Getenv(namespaceVariable), nodepod.DefaultNamespace)
}

// pairsOf parses the KEY=VALUE pairs of a flag, or else of its variable.
func pairsOf(pairs []string, flag, variable string, parse func([]string) (map[string]string, error)) (map[string]string, error) {
	source := flag
	if value := os.Getenv(variable); pairs == nil && value != "" {
		pairs, source = strings.Split(value, ","), "$"+variable
	}
	parsed, err := parse(pairs)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	return parsed, nil
}

func (o *accessOptions) metadata() (m *nodepod.Metadata, err error) {
	m = &nodepod.Metadata{}
	if m.Labels, err = pairsOf(o.labels, "--node-pod-labels", labelsVariable, nodepod.ParseLabels); err != nil {
		return nil, err
	}
	m.Annotations, err = pairsOf(o.annotations, "--node-pod-annotations", annotationsVariable, nodepod.ParseAnnotations)
	return m, err
}
