package evictions

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// containerTool returns the container engine that runs a kind or k3d node, and "" for any other node.
func containerTool(n *facts.Node) string {
	if n.Object == nil {
		return ""
	}
	if rest, ok := strings.CutPrefix(n.Object.Spec.ProviderID, "kind://"); ok {
		if tool, _, _ := strings.Cut(rest, "/"); tool == "podman" || tool == "nerdctl" {
			return tool
		}
		return "docker"
	}
	if strings.HasPrefix(n.Name, "k3d-") && strings.Contains(n.Object.Status.NodeInfo.KubeletVersion, "k3s") {
		return "docker"
	}
	return ""
}

// sharedDiskFix returns the fix for a full disk on a node that is a container, and so shares its host's disk. tool is the container engine.
func sharedDiskFix(tool string) check.Remedy {
	return check.Remedy{
		Summary: fmt.Sprintf("Free disk space on the host: this node is a container and shares the host's disk. Show what %s uses:", tool),
		Steps:   change.Run(change.Reads, tool, "system", "df"),
		Effect:  fmt.Sprintf("%s system prune deletes stopped containers and unused images on the host, which the kubelet cannot do.", tool),
	}
}
