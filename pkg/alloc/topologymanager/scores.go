package topologymanager

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// The values of numa-allocation-strategy: whether the fuller or the emptier nodes win a tie, or neither.
const (
	noStrategy     = "none"
	mostAllocated  = "most-allocated"
	leastAllocated = "least-allocated"
)

var strategies = []string{leastAllocated, mostAllocated, noStrategy}

const maxWeight = 100

// parseWeights reads numa-score-weights, such as cpu=3,memory=1.
func parseWeights(text string) (map[string]int, error) {
	weights := map[string]int{}
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		resource, value, ok := strings.Cut(entry, "=")
		resource = strings.TrimSpace(resource)
		switch {
		case !ok:
			return nil, fmt.Errorf("invalid weight entry %q: expected resource=weight", entry)
		case resource == "":
			return nil, fmt.Errorf("empty resource name in weight entry %q", entry)
		}
		if err := validateWeightedResource(resource); err != nil {
			return nil, fmt.Errorf("invalid resource name %q in weight entry %q: %w", resource, entry, err)
		}
		weight, err := strconv.Atoi(strings.TrimSpace(value))
		if err != nil {
			return nil, fmt.Errorf("invalid weight value for %q: %w", resource, err)
		}
		if weight < 0 || weight > maxWeight {
			return nil, fmt.Errorf("invalid weight entry %q: weight must be in range [0, %d], got %d", entry, maxWeight, weight)
		}
		if _, twice := weights[resource]; twice {
			return nil, fmt.Errorf("duplicate resource %q in weight entries", resource)
		}
		weights[resource] = weight
	}
	return weights, nil
}

// validateWeightedResource returns an error if the resource cannot have a weight. Only cpu, memory, huge pages and extended resources can.
func validateWeightedResource(resource string) error {
	const quota = "requests."
	if strings.HasPrefix(resource, quota) {
		return fmt.Errorf("must not use the %q prefix (reserved for quota notation)", quota)
	}
	extended := strings.Contains(resource, "/") && !strings.Contains(resource, "kubernetes.io/") && len(validation.IsQualifiedName(quota+resource)) == 0
	native := resource == "cpu" || resource == "memory" || strings.HasPrefix(resource, "hugepages-")
	if native || extended {
		return nil
	}
	return errors.New("must be a known native resource (cpu, memory, hugepages-<size>) or a valid extended resource (e.g., nvidia.com/gpu)")
}
