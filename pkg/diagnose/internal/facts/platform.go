package facts

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/platform"
)

// Platform is what the node's platform allows.
func (n *Node) Platform() platform.Platform { return platform.Of(n.Described()) }

// UnknownVersion is a note that the rules of another kubelet version are used. It is "" if the version is supported, or was not read.
func (n *Node) UnknownVersion() string {
	if !n.RulesKnown || n.RulesExact {
		return ""
	}
	if minor := n.KubeletMinor(); minor != n.Rules.Minor {
		return fmt.Sprintf("kubelet 1.%d is treated as 1.%d", minor, n.Rules.Minor)
	}
	return fmt.Sprintf("the kubelet is treated as 1.%d", n.Rules.Minor)
}
