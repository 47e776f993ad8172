package nodefix

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
)

// nodeSteps are the commands that a signature can name. They depend on the node's distribution.
var nodeSteps = map[string]func(*facts.Node) check.Remedy{
	"ListPods":                 ListPodsFix,
	"ExplainNode":              ExplainNodeFix,
	"RestartKubelet":           RestartKubeletFix,
	"EnableKubelet":            EnableKubeletFix,
	"ReadKubeletLog":           ReadKubeletLogFix,
	"RestartRuntime":           RestartRuntimeFix,
	"RestartRuntimeAndKubelet": RestartRuntimeAndKubeletFix,
	"RepairRuntime":            RepairRuntimeFix,
	"ShareMounts":              shareMountsFix,
	"RenewCredentials":         RenewCredentialsFix,
	"ExplainNetworkPod":        explainNetworkPod,
	"DeleteNetworkPod":         deleteNetworkPod,
	"ReadNetworkLog":           readNetworkLog,
	"ReadUnreadKills":          readOOMKillsFix,
	"Reboot":                   func(n *facts.Node) check.Remedy { return check.Remedy{Steps: Reboot(n.Name)} },
	"Recount":                  func(n *facts.Node) check.Remedy { return check.Remedy{Steps: AfterRecount(n)} },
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
	"ReadKills": func(n *facts.Node) check.Remedy { return check.Remedy{Steps: ReadOOMKills(n)} },
}

// settingSteps are the steps of a signature that take the names of kubelet settings.
var settingSteps = map[string]func(node string, fields ...string) change.Steps{
	"SetKubelet":     SetKubelet,
	"RelaxKubelet":   RelaxKubelet,
	"UpgradeKubelet": UpgradeKubelet,
}

// readOOMKillsFix returns a remedy that shows the kernel's OOM kill reports, or an empty one if the snapshot already has some.
func readOOMKillsFix(n *facts.Node) check.Remedy {
	if log, err := n.KernelLog(); err == nil && len(log.Kills) > 0 {
		return check.Remedy{}
	}
	return check.Remedy{Steps: ReadOOMKills(n)}
}

// FixFor returns the fix for a recognized error message, with the commands and wording for this node's distribution.
func FixFor(n *facts.Node, m signatures.Match) check.Remedy {
	r := namedFix(n, m.Step, m.Fix)
	r.Warn(m.Caution.Kind, m.Caution.Text)
	return r
}

// AlternativesFor returns the alternative to [FixFor], if the message has one.
func AlternativesFor(n *facts.Node, m signatures.Match) []check.Remedy {
	if m.Instead == "" {
		return nil
	}
	r := namedFix(n, m.InsteadStep, m.Instead)
	r.Alternative = true
	return []check.Remedy{r}
}

// namedFix returns a fix with the step that a signature names.
func namedFix(n *facts.Node, step, summary string) (r check.Remedy) {
	name, fields, _ := strings.Cut(step, " ")
	if build := nodeSteps[name]; build != nil && n.Name != "" {
		r = build(n)
	} else if state := settingSteps[name]; state != nil {
		r.Steps = state(n.Name, strings.Fields(fields)...)
	}
	r.Summary = expandPlaceholders(n, summary)
	return r
}

// TopMemory returns the command that lists the node's pods by memory usage.
func TopMemory(n *facts.Node) change.Steps {
	return change.Plugin("top", "pods", "--sort-by", "memory", "--node", n.Name)
}

// ListPodsFix returns a remedy that lists the pods of a node, including those of its plugins.
func ListPodsFix(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: change.Inspect("", "get", "pods", "-A", "-o", "wide", "--field-selector", "spec.nodeName="+n.Name)}
}

func RestartKubeletFix(n *facts.Node) check.Remedy { return check.Remedy{Steps: RestartKubelet(n)} }

func EnableKubeletFix(n *facts.Node) check.Remedy { return check.Remedy{Steps: EnableKubelet(n)} }

func ReadKubeletLogFix(n *facts.Node) check.Remedy { return check.Remedy{Steps: ReadKubeletLog(n)} }

func RestartRuntimeFix(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: RestartRuntime(n), Cautions: runtimeRestartCautions(n)}
}

// RestartRuntimeAndKubeletFix returns a remedy that restarts the container runtime and the kubelet, with one command if that restarts
// both.
func RestartRuntimeAndKubeletFix(n *facts.Node) check.Remedy {
	r := RestartRuntimeFix(n)
	if kubelet := RestartKubelet(n); !n.IsTalos() && !kubelet.Equal(r.Steps) {
		r.Steps = r.Steps.Then(kubelet)
	}
	return r
}

// RepairRuntimeFix returns a remedy that shows the container runtime's log and restarts the runtime. If that takes a reboot, or the
// runtime is not known, it only shows the log.
func RepairRuntimeFix(n *facts.Node) check.Remedy {
	if n.IsTalos() || n.Described() == nil {
		return check.Remedy{Steps: ReadRuntimeLog(n)}
	}
	return check.Remedy{Steps: ReadRuntimeLog(n).Then(RestartRuntime(n)), Cautions: runtimeRestartCautions(n)}
}

// shareMountsFix returns a remedy that sets shared propagation on all mounts of the node.
func shareMountsFix(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: Shell(n, change.Modifies, "mount --make-rshared /").Irreversible("The earlier propagation of each mount was not read; a reboot restores it.")}
}

func ExplainNodeFix(n *facts.Node) check.Remedy {
	return check.Remedy{Steps: change.ExplainNode(n.Name)}
}
