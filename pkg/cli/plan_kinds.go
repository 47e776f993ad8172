package cli

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// kindRole is what plan -f does with an object.
type kindRole int

const (
	ignoredKind   kindRole = iota // concerns neither nodes nor resources
	simulatedKind                 // replaces the cluster's object in the simulation
	classKind                     // a NodeClass, whose changes drift nodes
	comparedKind                  // passes only if it is as in the cluster
)

var simulatedKinds = []string{"NodePool", "PodDisruptionBudget", "Deployment", "StatefulSet", "HorizontalPodAutoscaler"}

// comparedKinds are compared with the cluster, as is any kind that sets containers or resources. The value is true for namespaced
// kinds.
var comparedKinds = map[string]bool{
	"DaemonSet": true, "Job": true, "CronJob": true, "Pod": true, "LimitRange": true, "ResourceQuota": true, "VerticalPodAutoscaler": true,
	"ScaledObject": true, "ScaledJob": true, "MachineDeployment": true, "MachinePool": true, "MachineSet": true, "CapacityBuffer": true,
	"PriorityClass": false, "RuntimeClass": false, "Node": false, "NodeClaim": false, "NodeOverlay": false, "Provisioner": false,
	"AWSNodeTemplate": false, "MachineConfig": false, "KubeletConfig": false,
}

// planRoleOf returns how plan -f treats an object: it is simulated, checked for drift, compared with the cluster or ignored.
func planRoleOf(o manifest.Object) kindRole {
	_, compared := comparedKinds[o.Kind]
	switch {
	case slices.Contains(simulatedKinds, o.Kind):
		return simulatedKind
	case strings.HasSuffix(o.Kind, "NodeClass"):
		return classKind
	case o.Kind == "CustomResourceDefinition", bytes.Contains(o.JSON, []byte(`"helm.sh/hook":"test`)): // an install runs no tests
		return ignoredKind
	case compared, setsResources(o.JSON):
		return comparedKind
	}
	return ignoredKind
}

// setsResources reports whether an object's spec has containers, or CPU or memory requests or limits, at any depth.
func setsResources(object []byte) bool {
	var o struct{ Spec any }
	if json.Unmarshal(object, &o) != nil {
		return false
	}
	var search func(key string, value any) bool
	search = func(key string, value any) bool {
		switch value := value.(type) {
		case []any:
			return key == "containers" || slices.ContainsFunc(value, func(item any) bool { return search(key, item) })
		case map[string]any:
			for name, field := range value {
				isAmount := (key == "requests" || key == "limits") && (name == "cpu" || name == "memory")
				if isAmount || search(name, field) {
					return true
				}
			}
		}
		return false
	}
	return search("", o.Spec)
}

// isClusterScoped reports whether an object's kind has no namespace. An unknown kind counts as namespaced, because it most likely runs
// pods.
func isClusterScoped(o manifest.Object) bool {
	namespaced, known := comparedKinds[o.Kind]
	return o.Kind == "NodePool" || planRoleOf(o) == classKind || (known && !namespaced)
}

// suggestKind returns the known kind that differs from the given one only in case, or "".
func suggestKind(kind string) string {
	for _, known := range append([]string{"EC2NodeClass", "AKSNodeClass"}, simulatedKinds...) {
		if kind != known && strings.EqualFold(kind, known) {
			return known
		}
	}
	return ""
}
