package dump

import (
	"path"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// kinds are those that are read, by the names that collectors give their files and folders.
var kinds = map[string]string{
	"pods": "Pod", "nodes": "Node", "events": "Event", "replicasets": "ReplicaSet", "deployments": "Deployment", "daemonsets": "DaemonSet",
	"statefulsets": "StatefulSet", "jobs": "Job", "cronjobs": "CronJob", "limitranges": "LimitRange",
	"resourcequotas": "ResourceQuota", "resource-quota": "ResourceQuota",
	"poddisruptionbudgets": "PodDisruptionBudget", "pod-disruption-budgets": "PodDisruptionBudget",
	"persistentvolumes": "PersistentVolume", "pvs": "PersistentVolume", "pv": "PersistentVolume",
	"persistentvolumeclaims": "PersistentVolumeClaim", "pvcs": "PersistentVolumeClaim", "pvc": "PersistentVolumeClaim",
	"nodepools.karpenter.sh": "NodePool", "nodeclaims.karpenter.sh": "NodeClaim",
}

// trimObjectExt removes a .json, .yaml or .yml extension from a file name.
func trimObjectExt(name string) string {
	if fileset.IsYAMLOrJSON(name) {
		return strings.TrimSuffix(name, path.Ext(name))
	}
	return name
}

// kindFromPathRule returns a rule that reads the object files matching pattern. The path element at index, such as "pods" or
// "pods.json", names the kind of their objects.
func kindFromPathRule(pattern string, index int) rule {
	return rule{
		pattern: pattern,
		wants: func(parts []string) bool {
			return kinds[trimObjectExt(parts[index])] != "" && fileset.IsYAMLOrJSON(parts[len(parts)-1])
		},
		read: func(r *reading, f file) error {
			kind := kinds[trimObjectExt(f.parts[index])]
			if last := len(f.parts) - 1; last > index && trimObjectExt(f.parts[last]) == allNamespacesMarker {
				r.allNamespaces[kind] = true
			}
			return r.addObjectList(f, kind)
		},
	}
}

// isNodeFile reports whether name is a file below a node's sys/ or proc/ that the diagnosis uses.
func isNodeFile(name string) bool {
	switch path.Base(name) {
	case "cpumap":
		return strings.HasPrefix(name, "sys/devices/system/node/")
	case "cpu.cfs_quota_us", "cpu.cfs_period_us", "cpuacct.usage", "memory.usage_in_bytes", "memory.oom_control": // cgroup v1
		return strings.HasPrefix(name, "sys/fs/cgroup/")
	}
	return (strings.HasPrefix(name, "sys/") || strings.HasPrefix(name, "proc/")) && reader.Reads(name)
}
