package drain

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// What OpenShift's Machine Config Operator writes down on a node (machine-config-operator, pkg/daemon/constants).
const (
	configState  = "machineconfiguration.openshift.io/state"
	configReason = "machineconfiguration.openshift.io/reason"
)

var (
	configErrors = signatures.Load("machine-config")
	drainErrors  = signatures.Load("drain")
)

// MachineConfigFailed reports that OpenShift's Machine Config Operator cannot update the node, and why.
func (n *Node) MachineConfigFailed() []check.Finding {
	node := n.State.Node
	if node == nil || !slices.Contains([]string{"Degraded", "Unreconcilable"}, node.Annotations[configState]) {
		return nil
	}
	reason := node.Annotations[configReason]
	f := check.NewFinding(report.NodeUpdateFailed, report.Proven, n.Subject(),
		fmt.Sprintf("OpenShift's Machine Config Operator cannot update %s: %s.", n.Title(), check.Clip(reason)),
		n.Field("metadata.annotations["+configState+"]", node.Annotations[configState], "the update has failed for now"),
		n.Field("metadata.annotations["+configReason+"]", check.Clip(reason), "the operator's error message"))
	f.Headline = "OpenShift's Machine Config Operator cannot update the node"
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(reason))}
	remedy := check.Remedy{Summary: "Fix the error in the message. The operator retries automatically.", Steps: change.Inspect("", "get", "machineconfigpools")}
	if match, known := configErrors.Match(reason); known {
		match.ApplyTo(&f)
		remedy.Summary = match.Fix
	}
	f.Remedies = []check.Remedy{remedy}
	return []check.Finding{f}
}

// DrainFails reports a failed drain from the event of the controller that updates or removes the node.
func (n *Node) DrainFails() []check.Finding {
	event, ok := n.LastEvent(func(e corev1.Event) bool {
		if trace.IsFromKarpenter(&e) || e.Source.Component == "cluster-autoscaler" {
			return false
		}
		_, known := drainErrors.Match(e.Message)
		return known
	})
	if !n.State.Node.Spec.Unschedulable {
		return nil
	}
	if !ok || n.At.Sub(facts.LastSeen(event)) > scaledown.MaxDrainEventAge {
		return n.talosDrainFailed()
	}
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("The controller that updates or removes %s cannot drain it: %s.", n.Title(), check.Clip(event.Message)), n.EventEvidence(event, "by "+check.Truncate(event.Source.Component, 60)))
	f.Headline = "the drain failed: " + check.Truncate(event.Message, 60)
	m, _ := drainErrors.Match(event.Message)
	if n.isReleasedByPDB(m.Values["pod"]) {
		return nil
	}
	f.Reason = m.Reason
	if pod := m.Values["pod"]; pod != "" {
		f.Headline = "a PodDisruptionBudget blocks eviction of pod " + pod
	}
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(event.Message))}
	f.Remedies = []check.Remedy{{Summary: "Find the PodDisruptionBudget that allows 0 disruptions. The usual causes are an unhealthy pod or a single replica.", Steps: change.Inspect("", "get", "poddisruptionbudgets", "-A")}}
	return []check.Finding{f}
}

// isReleasedByPDB reports whether the only PodDisruptionBudget of a pod on the node allows an eviction now. An event that says otherwise is
// out of date.
func (n *Node) isReleasedByPDB(name string) bool {
	i := slices.IndexFunc(n.State.Pods, func(pod *corev1.Pod) bool { return pod.Name == name })
	if i < 0 || n.PDBsErr != nil {
		return false
	}
	pdbs := n.Matching.Matching(n.State.Pods[i])
	return len(pdbs) == 1 && pdbs[0].Status.DisruptionsAllowed > 0
}

// talosEvictionError matches what Talos writes to the kernel log if it cannot drain its node before an upgrade.
var talosEvictionError = lazyregexp.New(`\[talos\].*failed to evict pod ([\w.-]+/[\w.-]+): (.+)`)

// talosDrainFailed reports a failed drain by Talos, which records it only in the kernel log.
func (n *Node) talosDrainFailed() []check.Finding {
	node := n.State.Node
	if !strings.HasPrefix(node.Status.NodeInfo.OSImage, "Talos") {
		return nil
	}
	log, err := n.Snap.Node(node.Name).File("kernel.log")
	if err != nil {
		return nil
	}
	found := talosEvictionError().FindAllSubmatch(log, -1)
	if len(found) == 0 {
		return nil
	}
	line := string(found[len(found)-1][0])
	pod := string(found[len(found)-1][1])
	why := string(found[len(found)-1][2])
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(), fmt.Sprintf("Talos cannot drain %s: %s.", n.Title(), check.Clip(line)),
		report.Evidence{Source: "node:kernel.log", Field: "last line of the drain", Value: check.Clip(line), Means: "Talos drains the node before an upgrade or a reboot"})
	f.Headline = "Talos cannot evict pod " + check.Truncate(pod, 100)
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(why))}
	f.Remedies = []check.Remedy{{Summary: "Find the PodDisruptionBudget that allows 0 disruptions. The usual causes are an unhealthy pod or a single replica.", Steps: change.Inspect("", "get", "poddisruptionbudgets", "-A")}}
	f.Reason = "DrainFailed"
	if drainErrors.Is(why, "EvictedPodMoved") {
		f.Reason = "EvictedPodMoved"
		f.ShortFix = "reboot the node"
		f.Headline = "Talos waits for pod " + check.Truncate(pod, 100) + ", which has already moved to another node"
		f.Remedies = []check.Remedy{{Summary: "Reboot the node, then upgrade it without another drain. Update Talos, which should not wait for a pod that has moved.", Steps: nodefix.RebootTalos(node.Name),
			Cautions: report.Warn(report.CautionRestart, "The pods that are still on the node restart.")}}
	}
	return []check.Finding{f}
}
