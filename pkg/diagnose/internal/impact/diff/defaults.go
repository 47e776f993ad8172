package diff

import (
	"maps"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
)

// fieldsOf decodes a manifest as the API server would store it, as far as that bears on a comparison.
func fieldsOf(manifest *revision.Manifest) map[string]any {
	return withDefaults(manifest.Kind, manifest.JSON)
}

// withDefaults decodes an object, and fills in the defaults of the fields that are compared. Those of a NodeClass are its provider's.
func withDefaults(kind string, data []byte) map[string]any {
	if kind == "NodePool" {
		if defaulted, err := karpenter.WithDefaults(data, karpenter.DefaultRules()); err == nil {
			data = defaulted
		}
	}
	object := revision.Decode(data)
	spec := revision.MapAt(object, "spec")
	switch {
	case spec == nil:
		return object
	case kind == "HorizontalPodAutoscaler":
		defaultHPA(spec)
	case kind == "LimitRange":
		for _, item := range revision.ListAt(spec, "limits") {
			defaultLimitRangeItem(revision.MapAt(item))
		}
	}
	return object
}

// defaultHPA also converts the spec of autoscaling/v1, which has only a target for CPU, to v2.
func defaultHPA(spec map[string]any) {
	const defaultUtilization = 80.0
	if spec["minReplicas"] == nil {
		spec["minReplicas"] = 1.0
	}
	utilization := spec["targetCPUUtilizationPercentage"]
	delete(spec, "targetCPUUtilizationPercentage")
	if len(revision.ListAt(spec, "metrics")) > 0 || revision.IsUnknown(spec["metrics"]) {
		return
	}
	if utilization == nil {
		utilization = defaultUtilization
	}
	target := map[string]any{"type": "Utilization", "averageUtilization": utilization}
	spec["metrics"] = []any{map[string]any{"type": "Resource", "resource": map[string]any{"name": "cpu", "target": target}}}
}

// defaultLimitRangeItem follows SetDefaults_LimitRangeItem in pkg/apis/core/v1/defaults.go.
func defaultLimitRangeItem(item map[string]any) {
	if item["type"] != "Container" {
		return
	}
	fill := func(field string, sources ...string) {
		amounts := map[string]any{}
		for _, source := range append(sources, field) { // later sources override earlier ones
			maps.Copy(amounts, revision.MapAt(item, source))
		}
		if len(amounts) > 0 {
			item[field] = amounts
		}
	}
	fill("default", "max")
	fill("defaultRequest", "min", "default")
}
