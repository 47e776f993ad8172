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

// debugPodNamespace returns the value of --node-pod-namespace, or else of its environment variable, or else the default namespace for debug
// pods.
func debugPodNamespace(flag *pflag.Flag) string {
	if flag.Changed {
		return flag.Value.String()
	}
	return cmp.Or(os.Getenv(namespaceVariable), nodepod.DefaultNamespace)
}

// parseFlagOrEnv parses the KEY=VALUE pairs of a flag, or those of the environment variable if the flag is not set.
func parseFlagOrEnv(pairs []string, flag, variable string, parse func([]string) (map[string]string, error)) (map[string]string, error) {
	source := flag
	if value := os.Getenv(variable); pairs == nil && value != "" {
		pairs = strings.Split(value, ",")
		source = "$" + variable
	}
	parsed, err := parse(pairs)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	return parsed, nil
}

// debugPodMetadata parses the labels and annotations for debug pods from the flags or the environment.
func (o *accessOptions) debugPodMetadata() (m *nodepod.Metadata, err error) {
	m = &nodepod.Metadata{}
	m.Labels, err = parseFlagOrEnv(o.labels, "--node-pod-labels", labelsVariable, nodepod.ParseLabels)
	if err != nil {
		return nil, err
	}
	m.Annotations, err = parseFlagOrEnv(o.annotations, "--node-pod-annotations", annotationsVariable, nodepod.ParseAnnotations)
	return m, err
}
