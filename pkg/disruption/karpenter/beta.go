package karpenter

import "encoding/json"

// fromBeta converts a NodePool of karpenter.sh/v1beta1 (0.32 to 0.37) as Karpenter's own conversion to v1 does
// (pkg/apis/v1beta1/nodepool_conversion.go of 1.0). Other versions are unchanged.
func fromBeta(data []byte) []byte {
	var version struct {
		APIVersion string `json:"apiVersion"`
	}
	if json.Unmarshal(data, &version) != nil || version.APIVersion != "karpenter.sh/v1beta1" {
		return data
	}
	var object map[string]any
	if json.Unmarshal(data, &object) != nil {
		return data
	}
	spec := member(object, "spec")
	if spec == nil {
		return data
	}
	setDefault(spec, "disruption", map[string]any{})
	disruption := member(spec, "disruption")
	if disruption == nil {
		return data
	}
	if policy := disruption["consolidationPolicy"]; policy == nil || policy == "WhenUnderutilized" {
		disruption["consolidationPolicy"] = string(WhenEmptyOrUnderutilized)
		setDefault(disruption, "consolidateAfter", "0s")
	}
	if template := member(member(spec, "template"), "spec"); template != nil && disruption["expireAfter"] != nil {
		setDefault(template, "expireAfter", disruption["expireAfter"])
	}
	delete(disruption, "expireAfter")
	object["apiVersion"] = "karpenter.sh/v1"
	converted, err := json.Marshal(object)
	if err != nil {
		return data
	}
	return converted
}
