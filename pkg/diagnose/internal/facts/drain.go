package facts

import "github.com/noderes/kubectl-noderes/pkg/disruption/drain"

// KubeletMinor returns the kubelet's actual minor version. If that is unknown, it returns Rules.Minor, the nearest version that the plugin
// can simulate.
func (n *Node) KubeletMinor() int {
	if n.Object != nil {
		if minor := drain.MinorOf(n.Object.Status.NodeInfo.KubeletVersion); minor > 0 {
			return int(min(minor, 1000)) // the version is untrusted input
		}
	}
	return n.Rules.Minor
}

// ServerMinor returns the minor version of the API server, or 0 if it is unknown.
func (n *Node) ServerMinor() uint {
	if n.Snap == nil {
		return 0
	}
	return drain.MinorOf(n.Snap.Manifest().Server)
}
