package facts

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/version"
)

// KubeletFault is a known bug of some kubelet versions, from their changelogs. It is reported only if its symptoms are present.
type KubeletFault struct {
	description string
	// firstAffected is the first affected version. fixed lists the first fixed patch release of each minor version, in order; later minor
	// versions are not affected.
	firstAffected string
	fixed         []string
}

var (
	// LosesCPUs: #90377.
	LosesCPUs = KubeletFault{"releases a container's exclusive CPUs when it restarts", "1.18.0", []string{"1.18.4"}}
	// LosesInitCPUs: #104837. There is no older minor version that was fixed.
	LosesInitCPUs = KubeletFault{"releases CPUs reused from an init container once that is deleted", "1.18.0", []string{"1.24.0"}}
	// CountsEnded: #102344 came with 1.22, and #108366 fixed it.
	CountsEnded = KubeletFault{"counts pods that have just terminated", "1.22.0", []string{"1.22.9", "1.23.6"}}
	// CountsEndedAgain: #105560.
	CountsEndedAgain = KubeletFault{"counts terminated pods again when it restarts", "1.22.0", []string{"1.22.3"}}
	// AlignsNothing: #83777, of the policy single-numa-node.
	AlignsNothing = KubeletFault{"rejects pods that request nothing to align", "1.16.0", []string{"1.16.5"}}
	// AlignsOnlyDevices: #83697, of the same policy.
	AlignsOnlyDevices = KubeletFault{"rejects pods that request CPUs and no devices", "1.16.0", []string{"1.16.2"}}
	// BlursOOMs: #100483, with kernels that name an OOM's cgroup in the new way.
	BlursOOMs = KubeletFault{"reports every OOM kill as SystemOOM", "1.0.0", []string{"1.21.0"}}
	// NoCgroupV2: the container manager's part of KEP 2254 came with 1.19.
	NoCgroupV2 = KubeletFault{"does not support cgroup v2", "1.0.0", []string{"1.19.0"}}
	// LosesKubepods: #125923, of cgroup v2 under systemd.
	LosesKubepods = KubeletFault{"can delete the kubepods cgroup at startup", "1.25.0", []string{"1.32.0"}}
	// MissesResize: #138760. The patch releases are the first whose source was seen to have the fix, #140387.
	MissesResize = KubeletFault{"does not resize the pod's cgroup while the container is stopped", "1.0.0", []string{"1.35.11", "1.36.7"}}
)

// Fault describes a known kubelet bug and the version that fixes it. It returns "" if this node's version is unaffected or
// unknown.
func (n *Node) Fault(f KubeletFault) string {
	if n.Object == nil {
		return ""
	}
	v, err := version.ParseGeneric(n.Object.Status.NodeInfo.KubeletVersion)
	if err != nil || v.LessThan(version.MustParseGeneric(f.firstAffected)) {
		return ""
	}
	for _, fixedVersion := range f.fixed {
		fixed := version.MustParseGeneric(fixedVersion)
		if v.LessThan(fixed) {
			return fmt.Sprintf("kubelet %s %s; this is fixed in %s", v, f.description, fixedVersion)
		}
		if v.Minor() == fixed.Minor() { // this patch release has the fix
			return ""
		}
	}
	return ""
}

// HasFixFor reports whether the kubelet's version is known, and does not have the bug.
func HasFixFor(n *Node, f KubeletFault) bool {
	if n.Object == nil {
		return false
	}
	_, err := version.ParseGeneric(n.Object.Status.NodeInfo.KubeletVersion)
	return err == nil && n.Fault(f) == ""
}

// NewerThanServer reports whether the kubelet's minor version is later than the API server's, which the version skew policy forbids. In an
// HA control plane, another API server may be older than the one that answered.
func (n *Node) NewerThanServer() bool {
	if n.Object == nil || n.Snap == nil {
		return false
	}
	kubelet, err := version.ParseGeneric(n.Object.Status.NodeInfo.KubeletVersion)
	server, errServer := version.ParseGeneric(n.Snap.Manifest().Server)
	if err != nil || errServer != nil {
		return false
	}
	if kubelet.Major() != server.Major() {
		return kubelet.Major() > server.Major()
	}
	return kubelet.Minor() > server.Minor()
}
