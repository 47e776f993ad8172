package nodefix

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
)

// nodeSteps are the commands that a signature can name. They depend on the node's distribution.
var nodeSteps = map[string]func(*facts.Node) check.Remedy{
	"ListPods":                 ShowsPods,
	"ExplainNode":              ExplainsNode,
	"RestartKubelet":           RestartsKubelet,
	"EnableKubelet":            EnablesKubelet,
	"ReadKubeletLog":           ReadsKubeletLog,
	"RestartRuntime":           RestartsRuntime,
	"RestartRuntimeAndKubelet": RestartsRuntimeAndKubelet,
	"RepairRuntime":            RepairsRuntime,
	"ShareMounts":              sharesMounts,
	"RenewCredentials":         RenewsCredentials,
	"ExplainNetworkPod":        explainNetworkPod,
	"DeleteNetworkPod":         deleteNetworkPod,
	"ReadNetworkLog":           readNetworkLog,
	"ReadUnreadKills":          readUnreadKills,
	"ListCSRs":                 func(*facts.Node) check.Remedy { return check.Remedy{Steps: change.Inspect("", "get", "csr")} },
	"CreateJoinToken": func(*facts.Node) check.Remedy {
		return check.Remedy{Steps: change.Run(change.Modifies, "kubeadm", "token", "create", "--print-join-command").Transient()} // the token expires
	},
	"RestoreKubeletConfig": func(n *facts.Node) check.Remedy {
		return check.Remedy{Steps: Shell(n, change.Modifies, "kubeadm upgrade node phase kubelet-config").Irreversible("It overwrites the kubelet's configuration file, so copy that first.")}
	},
	"DeleteNodePassword": func(n *facts.Node) check.Remedy {
		return check.Remedy{Steps: change.Delete(change.Object{APIVersion: "v1", Kind: "Secret", Namespace: "kube-system", Name: n.Name + ".node-password.k3s"})}
	},
	"ReadKills":    func(n *facts.Node) check.Remedy { return check.Remedy{Steps: ReadKills(n)} },
	"ReadLastBoot": func(n *facts.Node) check.Remedy { return check.Remedy{Steps: LastBoot(n)} },
}

// readUnreadKills shows the kernel's reports of OOM kills, unless they were collected.
func readUnreadKills(n *facts.Node) check.Remedy {
	if log, err := n.KernelLog(); err == nil && len(log.Kills) > 0 {
		return check.Remedy{}
	}
	return check.Remedy{Steps: ReadKills(n)}
}

// RemedyFor is the fix of a matched signature on this node.
func RemedyFor(n *facts.Node, m signatures.Match) check.Remedy {
	var r check.Remedy
	if step := nodeSteps[m.Step]; step != nil && n.Name != "" {
		r = step(n)
	}
	r.Summary = expandPlaceholders(n, m.Fix)
	r.Warn(m.Caution.Kind, m.Caution.Text)
	return r
}

// TopMemory lists the node's pods by their memory.
func TopMemory(n *facts.Node) change.Steps {
	return change.Plugin("top", "pods", "--sort-by", "memory", "--node", n.Name)
}

// ShowsPods lists the pods of a node, among them its plugins.
func ShowsPods(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: change.Inspect("", "get", "pods", "-A", "-o", "wide", "--field-selector", "spec.nodeName="+n.Name)}
}

func RestartsKubelet(n *facts.Node) check.Remedy { return check.Remedy{Steps: RestartKubelet(n)} }

func EnablesKubelet(n *facts.Node) check.Remedy { return check.Remedy{Steps: EnableKubelet(n)} }

func ReadsKubeletLog(n *facts.Node) check.Remedy { return check.Remedy{Steps: ReadKubeletLog(n)} }

func RestartsRuntime(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: RestartRuntime(n), Cautions: runtimeCautions(n)}
}

// RestartsRuntimeAndKubelet restarts both, with a single command if that restarts the other too.
func RestartsRuntimeAndKubelet(n *facts.Node) check.Remedy {
	r := RestartsRuntime(n)
	if kubelet := RestartKubelet(n); !n.IsTalos() && !kubelet.Equal(r.Steps) {
		r.Steps = r.Steps.Then(kubelet)
	}
	return r
}

// RepairsRuntime reads the log of the container runtime, and starts it again. Where that takes a reboot, or the runtime is not known, it only reads.
func RepairsRuntime(n *facts.Node) check.Remedy {
	if n.IsTalos() || n.Described() == nil {
		return check.Remedy{Steps: ReadRuntimeLog(n)}
	}
	return check.Remedy{Steps: ReadRuntimeLog(n).Then(RestartRuntime(n)), Cautions: runtimeCautions(n)}
}

func sharesMounts(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: Shell(n, change.Modifies, "mount --make-rshared /").Irreversible("The earlier propagation of each mount was not read; a reboot restores it.")}
}

func ExplainsNode(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: change.ExplainNode(n.Name)}
}
