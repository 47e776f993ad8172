package machinefile

import (
	"maps"
	"slices"
	"strings"
)

// provider is the tool that turns the user's settings into a kubelet's configuration.
type provider struct {
	// name is set if it is known to add a reservation of about one CPU.
	name string
	// hasBase is set if the settings are applied to a configuration that may reserve anything.
	hasBase bool
}

// aksSpellings are the fields that AKS names differently from the kubelet.
var aksSpellings = map[string]string{
	"cpuCfsQuota": "cpuCFSQuota", "cpuCfsQuotaPeriod": "cpuCFSQuotaPeriod", "podMaxPids": "podPidsLimit",
	"imageGcHighThreshold": "imageGCHighThresholdPercent", "imageGcLowThreshold": "imageGCLowThresholdPercent",
	"containerLogMaxSizeMB": "containerLogMaxSize",
}

// providerOf recognizes a provider by its wrapper or its spelling.
func providerOf(fields map[string]any, at position) provider {
	keys := strings.Join(at.keys, ".")
	hasAKSSpelling := slices.ContainsFunc(slices.Collect(maps.Keys(fields)), func(key string) bool { return aksSpellings[key] != "" })
	isGKEFile := at.kind == "" && keys == "kubeletConfig"
	switch {
	case at.kind == "NodeConfig", at.kind == "KubeletConfig":
		return provider{hasBase: true}
	case strings.HasSuffix(keys, "kubeletExtraConfig"):
		return provider{name: "eksctl"}
	case strings.HasSuffix(keys, "kubelet.extraConfig"):
		return provider{name: "Talos"}
	case fields["kind"] == configKind:
		return provider{}
	case containsAny(keys, "config.kubeletConfig", "nodeConfig.kubeletConfig"):
		return provider{name: "GKE"}
	case hasAKSSpelling, containsAny(at.kind, "AKS", "AzureManaged"), containsAny(keys, "agentPoolProfiles", "properties.kubeletConfig"):
		return provider{name: "AKS"}
	case isGKEFile:
		return provider{name: "GKE"}
	}
	return provider{}
}

func providerOfFlags(document any) provider {
	fields, _ := document.(map[string]any)
	if machine, _ := fields["machine"].(map[string]any); machine["kubelet"] != nil {
		return provider{name: "Talos"}
	}
	return provider{hasBase: fields["kind"] == "NodeConfig" || fields["kind"] == "JoinConfiguration"}
}

// groupedFields returns the settings that GKE writes below the name of their manager.
func groupedFields(fields map[string]any) map[string]any {
	grouped := map[string]any{}
	for _, name := range [][2]string{{"topologyManager", "Policy"}, {"topologyManager", "Scope"}, {"memoryManager", "Policy"}} {
		group, _ := fields[name[0]].(map[string]any)
		if value := group[strings.ToLower(name[1])]; value != nil {
			grouped[name[0]+name[1]] = value
		}
	}
	return grouped
}

// respell gives fields the kubelet's names. A KubeletConfiguration is left alone, because the kubelet would ignore other names.
func respell(fields map[string]any, wrapper provider) {
	if fields["kind"] != configKind {
		maps.Copy(fields, groupedFields(fields))
	}
	if wrapper.name != "AKS" && wrapper.name != "GKE" {
		return
	}
	for theirs, ours := range aksSpellings {
		if value, isSet := fields[theirs]; isSet {
			fields[ours] = value
			delete(fields, theirs)
		}
	}
}
