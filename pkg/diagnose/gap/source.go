package gap

import (
	"path"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// sources gives each source its name on a screen and its access. A list of API objects is named after its resource.
var sources = map[report.GapSource]struct {
	name   string
	access report.GapAccess
}{
	report.SourceObjects:       {"", report.AccessAPI},
	report.SourceEvents:        {"", report.AccessAPI},
	report.SourceMetricsAPI:    {"", report.AccessAPI},
	report.SourceContainerLog:  {"container log", report.AccessAPI},
	report.SourceKubeletConfig: {"kubelet config", report.AccessKubelet},
	report.SourceKubeletStats:  {"kubelet stats", report.AccessKubelet},
	report.SourceKernelLog:     {"kernel log", report.AccessPrivileged},
	report.SourceCgroupTree:    {"cgroup stats", report.AccessDebugPod},
	report.SourceCgroupFile:    {"some cgroup files", report.AccessDebugPod},
	report.SourceTopology:      {"CPU topology", report.AccessDebugPod},
	report.SourceProc:          {"/proc", report.AccessDebugPod},
	report.SourceCheckpoints:   {"kubelet checkpoints", report.AccessDebugPod},
	report.SourceSecondSample:  {"second sample", report.AccessDebugPod},
}

// nodePaths classify a path below a node's folder in a bundle. The first match counts.
var nodePaths = []struct {
	prefix string
	source report.GapSource
}{
	{"kernel.log", report.SourceKernelLog},
	{"configz.json", report.SourceKubeletConfig},
	{"stats-summary.json", report.SourceKubeletStats},
	{"metrics-", report.SourceKubeletStats},
	{"root/sys/fs/cgroup/", report.SourceCgroupFile},
	{"root/sys/fs/cgroup", report.SourceCgroupTree},
	{"root/sys/devices", report.SourceTopology},
	{"root/proc", report.SourceProc},
	{"root/", report.SourceCheckpoints},
	{"samples", report.SourceSecondSample},
}

// sourcesByGroup lists the sources that the rules of each group read. A gap in one of them matters most for an answer of that group.
var sourcesByGroup = map[report.Group][]report.GapSource{
	report.GroupCPU:       {report.SourceCgroupTree, report.SourceCgroupFile, report.SourceSecondSample, report.SourceKubeletStats, report.SourceMetricsAPI},
	report.GroupMemory:    {report.SourceKernelLog, report.SourceCgroupTree, report.SourceCgroupFile, report.SourceProc, report.SourceKubeletStats, report.SourceMetricsAPI, report.SourceContainerLog},
	report.GroupPlacement: {report.SourceCheckpoints, report.SourceTopology, report.SourceKubeletConfig, report.SourceCgroupTree, report.SourceCgroupFile},
	report.GroupAdmission: {report.SourceCheckpoints, report.SourceTopology, report.SourceKubeletConfig},
	report.GroupStart:     {report.SourceEvents, report.SourceContainerLog, report.SourceObjects},
	report.GroupShrinking: {report.SourceEvents, report.SourceObjects},
	report.GroupNode:      {report.SourceEvents, report.SourceKernelLog, report.SourceKubeletConfig, report.SourceKubeletStats},
}

// sourceOf returns the data source that a path in a bundle belongs to.
func sourceOf(wanted string) report.GapSource {
	switch parts := strings.SplitN(wanted, "/", 3); {
	case wanted == "cluster/events.json":
		return report.SourceEvents
	case len(parts) == 2 && parts[0] == "cluster" && strings.HasPrefix(parts[1], "pods.metrics.k8s.io."):
		return report.SourceMetricsAPI
	case len(parts) == 2 && parts[0] == "cluster" && path.Ext(wanted) == ".json":
		return report.SourceObjects
	case len(parts) == 3 && parts[0] == "cluster" && parts[1] == "logs":
		return report.SourceContainerLog
	case len(parts) == 3 && parts[0] == "nodes":
		for _, p := range nodePaths {
			if strings.HasPrefix(parts[2], p.prefix) {
				return p.source
			}
		}
	}
	return report.SourceOther
}

// sourceName returns the display name of a gap's source.
func sourceName(g report.Gap) string {
	if name := sources[g.Source].name; name != "" {
		return name
	}
	return strings.TrimSuffix(path.Base(g.Wanted), ".json")
}
