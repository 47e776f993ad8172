package nodepod

import (
	"fmt"
	"slices"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Metadata are labels and annotations that a user adds to the debug pod, because a policy requires them.
type Metadata struct {
	Labels, Annotations map[string]string
}

// ParseLabels parses and validates KEY=VALUE pairs as labels of a debug pod. The labels that identify debug pods cannot be set.
func ParseLabels(pairs []string) (map[string]string, error) {
	labels, err := parsePairs(pairs, ManagedBy, Component, RunID)
	if errs := metavalidation.ValidateLabels(labels, field.NewPath("labels")); len(errs) > 0 {
		return nil, errs[0]
	}
	return labels, err
}

// ParseAnnotations parses and validates KEY=VALUE pairs as annotations of a debug pod. The plugin's own annotation cannot be set.
func ParseAnnotations(pairs []string) (map[string]string, error) {
	annotations, err := parsePairs(pairs, Purpose)
	if errs := apivalidation.ValidateAnnotations(annotations, field.NewPath("annotations")); len(errs) > 0 {
		return nil, errs[0]
	}
	return annotations, err
}

// parsePairs parses KEY=VALUE pairs into a map, and rejects the reserved keys.
func parsePairs(pairs []string, reserved ...string) (map[string]string, error) {
	parsed := map[string]string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		switch {
		case !ok:
			return nil, fmt.Errorf("%q is not KEY=VALUE", pair)
		case slices.Contains(reserved, key):
			return nil, fmt.Errorf("%s cannot be set, because the plugin finds its debug pods by it", key)
		}
		parsed[key] = value
	}
	return parsed, nil
}

// addMissing copies the entries whose keys are not set yet.
func addMissing(to, from map[string]string) {
	for key, value := range from {
		if _, set := to[key]; !set {
			to[key] = value
		}
	}
}
