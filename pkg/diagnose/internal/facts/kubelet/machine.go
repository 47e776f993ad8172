package kubelet

import (
	"io/fs"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// CPUsSource returns the evidence source of the node's CPU list: lscpu or sysfs.
func (n *Node) CPUsSource() string {
	if topo, err := n.Topology(); err == nil && topo.Source == "lscpu" {
		return "node:lscpu -p"
	}
	return n.Source("sys/devices/system/cpu/online")
}

// NUMANodesEvidence quotes the IDs of the machine's NUMA nodes, from sysfs or lscpu.
func (n *Node) NUMANodesEvidence(topo *topology.Topology) report.Evidence {
	var ids []int
	for _, node := range topo.NUMANodes {
		ids = append(ids, node.ID)
	}
	source := n.Source("sys/devices/system/node")
	if topo.Source == topology.Lscpu {
		source = "node:lscpu -p"
	}
	return report.Evidence{Source: source, Field: "NUMA nodes", Value: facts.FormatIDList(ids), Means: check.Plural(len(ids), "node")}
}

// IsolatedCPUs returns the CPUs that are excluded from the kernel's load balancing, from sysfs or else the kernel command line, with
// evidence. It returns false if neither source gives them.
func (n *Node) IsolatedCPUs() (cpuset.Set, report.Evidence, bool) {
	if topo, err := n.Topology(); err == nil && topo.Kernel.Isolated.Known {
		set := topo.Kernel.Isolated.CPUs
		return set, n.FileEvidence("sys/devices/system/cpu/isolated", "", set.String(), "isolated by the kernel command line"), true
	}
	line, err := fs.ReadFile(n.FS, "proc/cmdline")
	if err != nil {
		return cpuset.Set{}, report.Evidence{}, false
	}
	set, text, ok := parseIsolcpus(string(line))
	return set, n.FileEvidence("proc/cmdline", "isolcpus", text, "isolated by the kernel command line"), ok
}

// parseIsolcpus parses the last isolcpus=[flag,…]list of a kernel command line. Flags other than domain do not affect load balancing
// (kernel-parameters.txt).
func parseIsolcpus(cmdline string) (set cpuset.Set, text string, ok bool) {
	for word := range strings.FieldsSeq(cmdline) {
		list, found := strings.CutPrefix(word, "isolcpus=")
		if !found {
			continue
		}
		text = check.Clip(list)
		hasDomainFlag := false
		hasFlags := false
		for list != "" && (list[0] < '0' || list[0] > '9') {
			flag, rest, _ := strings.Cut(list, ",")
			hasDomainFlag = hasDomainFlag || flag == "domain"
			hasFlags = true
			list = rest
		}
		parsed, err := cpuset.Parse(list)
		set = parsed
		ok = err == nil
		if hasFlags && !hasDomainFlag {
			set = cpuset.Set{}
		}
	}
	return set, text, ok
}
