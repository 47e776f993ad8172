package nodes

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	nodeRule(nodeNotReady, report.NodeNotReady, report.KubeletCheckpointInvalid, report.ReservedMemoryMismatch, report.TooManyNUMANodes, report.KubeletConfigInvalid)
}

var (
	startErrors      = signatures.Load("kubelet-start")
	stateErrors      = signatures.Load("kubelet-state")
	apiErrors        = signatures.Load("kubelet-api")
	notReadyMessages = signatures.Load("node-not-ready")
)

// nodeRepairDelay is how long a node is NotReady before Karpenter repairs it, if node repair is enabled.
const nodeRepairDelay = 30 * time.Minute

// nodeNotReady explains a NotReady node that no other rule explains. It uses the kubelet log if the kubelet failed to start, and otherwise
// the Ready condition.
func nodeNotReady(n *Node) []check.Finding {
	cond, ready, known := n.Ready()
	if hypothetical := len(n.Supposed) > 0; n.Name == "" || hypothetical || ready {
		return nil
	}
	if kubelet.Of(n.Node).FailsToStart() {
		return nil // the rules about the kubelet's managers report this
	}
	log := n.log()
	if log.exitCause.found() {
		return []check.Finding{n.startFailedFinding(log.exitCause)}
	}
	if !known {
		return n.findingsFromLogOnly(log)
	}
	if n.Object.DeletionTimestamp != nil {
		return nil
	}
	if _, startError, ok := strings.Cut(cond.Message, "Failed to start ContainerManager "); ok {
		f := n.startFailedFinding(logEntry{message: startError, line: cond.Message})
		f.Because = n.ReadyEvidence()
		return []check.Finding{f}
	}
	f := n.notReadyFinding(cond, log)
	if n.explainStillStarting(cond, &f) {
		passing.Mark(&f)
	}
	return []check.Finding{f}
}

// findingsFromLogOnly explains a node from its kubelet log, if the Node or its Ready condition is missing.
func (n *Node) findingsFromLogOnly(log kubeletLog) []check.Finding {
	const minRepeats = 3 // a healthy kubelet logs such errors once or twice
	if e := log.apiError; e.found() && (e.times >= minRepeats || registrationError().MatchString(e.line)) {
		return []check.Finding{n.cannotPostStatusFinding(e, "")}
	}
	for _, e := range []logEntry{log.runtime, log.network} {
		if !e.found() || justStarted().MatchString(e.message) {
			continue
		}
		f := check.NewFinding(report.NodeNotReady, report.Likely, n.Subject(), fmt.Sprintf("The node cannot run pods, by its kubelet's log: %s.", strings.TrimSuffix(check.Clip(e.message), ".")), e.evidence("the last that the kubelet said of its node"))
		n.explainNotReady(&f, e.message)
		return []check.Finding{f}
	}
	return nil
}

// justStarted matches the Ready messages of a kubelet that has not checked its runtime yet.
var justStarted = lazyregexp.New(`status check may not have completed yet|has yet to be successful|missing node capacity|network state unknown`)

// explainStillStarting rewrites f if the node has only just joined or its kubelet has just restarted, and reports whether it did.
func (n *Node) explainStillStarting(cond corev1.NodeCondition, f *check.Finding) bool {
	const kubeletStartupTime = 2 * time.Minute
	age := n.At.Sub(n.Object.CreationTimestamp.Time)
	notReadyFor := n.At.Sub(cond.LastTransitionTime.Time)
	switch {
	case n.NoClock: // its age is only a lower bound
		return false
	case cond.Status == corev1.ConditionUnknown && slices.ContainsFunc(n.Pods, hasServed): // it had started, and is lost
		return false
	case age < passing.NodeStart:
		f.Figures = append([]report.Figure{report.FigureCause.Row(f.Headline)}, f.Figures...)
		f.Headline = fmt.Sprintf("it joined %s ago and is not ready yet", check.Duration(age))
	case notReadyFor < kubeletStartupTime && justStarted().MatchString(cond.Message):
		f.Headline = fmt.Sprintf("its kubelet started %s ago and is not ready yet", check.Duration(notReadyFor))
	default:
		return false
	}
	f.State = "not ready yet"
	f.Reason = "NodeStarting"
	f.Key = ""
	f.ShortFix = "wait for the node"
	f.Remedies = append([]check.Remedy{{Action: report.ActionWait, Summary: "This is normal for a few minutes. If it persists, run this again.", Steps: change.Inspect("", "get", "nodes", n.Name, "--watch")}}, f.Remedies...)
	return true
}

// hasServed reports whether a pod shows that its node has been Ready. Those of DaemonSets and static pods also run before that.
func hasServed(pod corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(&pod)
	runsEarly := owner != nil && (owner.Kind == "DaemonSet" || owner.Kind == "Node")
	return !runsEarly && slices.ContainsFunc(pod.Status.ContainerStatuses, func(status corev1.ContainerStatus) bool { return status.Ready })
}

// shutdownTaint is the taint of a node whose machine is stopped.
const shutdownTaint = "node.cloudprovider.kubernetes.io/shutdown"

// registrationError matches the errors of a kubelet that cannot register or read its Node. A healthy kubelet briefly logs the other errors too.
var registrationError = lazyregexp.New(`register node|\*v1\.Node\b|signed certificate|certificate has expired|waiting to be issued|agent configuration`)

// startFailedFinding reports the error with which the kubelet exits at startup.
func (n *Node) startFailedFinding(e logEntry) check.Finding {
	code, cause, remedies := n.explainStartError(e.message)
	f := check.NewFinding(code, report.Proven, n.Subject(),
		fmt.Sprintf("The kubelet does not start, by its own log: %s.", strings.TrimSuffix(check.Clip(e.message), ".")), e.evidence("the kubelet's last message before it exited"))
	if _, _, known := n.Ready(); !known {
		f.Cap(report.Likely)
	}
	cause.ApplyTo(&f)
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(e.message))}
	f.Because = append(f.Because, n.ReadyEvidence()...)
	if strings.Contains(e.message, "memorymanager") {
		f.Because = append(f.Because, kubelet.Of(n.Node).MemoryCheckpointMismatches()...)
	}
	f.Remedies = remedies
	if fault := n.Fault(facts.NoCgroupV2); fault != "" && cause.Reason == "RootfsInfoUnavailable" {
		f.Reason = "CgroupV2Unsupported"
		f.ShortFix = "update the kubelet"
		f.Headline = "its version does not know cgroup v2, which newer systems have"
		f.Figures = append(f.Figures, report.Figure{Name: "version", Label: screen.Detail, Prefix: "version: ", Text: fault})
		f.Remedies = []check.Remedy{{Summary: "Update the kubelet, or boot the node with systemd.unified_cgroup_hierarchy=0. If it has cgroup v1 already (stat -fc %T /sys/fs/cgroup says tmpfs), start the container runtime first, then the kubelet."}}
	}
	if fault := n.Fault(facts.LosesKubepods); fault != "" && cause.Reason == "KubepodsCgroupIncomplete" {
		f.Figures = append(f.Figures, report.Figure{Name: "version", Label: screen.Detail, Prefix: "version: ", Text: fault})
		f.Remedies = []check.Remedy{{Summary: "Restart the kubelet again. If that does not help, reboot the node.", Steps: nodefix.RestartKubelet(n.Node)}}
	}
	return f
}

// stateFile captures the checkpoint file that a kubelet asks to delete before it is restarted.
var stateFile = lazyregexp.New(`checkpoint file "?(/[A-Za-z0-9._/-]{1,200})`)

// explainStartError returns the code, the cause and the fixes for an error with which the kubelet exits.
func (n *Node) explainStartError(message string) (report.Code, diagnosis.Cause, []check.Remedy) {
	if m := reservedCgroup().FindStringSubmatch(message); m != nil {
		return report.KubeletConfigInvalid, diagnosis.Cause{Reason: "ReservedCgroupMissing", Key: m[2], Headline: "the cgroup of what it reserves is not there"},
			[]check.Remedy{reservedCgroupFix(strings.ToLower(m[1]), m[2], message, nodefix.RestartKubelet(n.Node))}
	}
	if cause, known := diagnosis.Recognize(n.Node, message, startErrors); known {
		return report.NodeNotReady, cause, cause.Fixes()
	}
	m, known := stateErrors.Match(message)
	switch code := report.Code(m.Values["code"]); {
	case code == report.KubeletCheckpointInvalid:
		cause, remedies := n.explainRejectedCheckpoint(m, message)
		return code, cause, remedies
	case known && code != report.KubeletConfigInvalid:
		cause := diagnosis.CauseOf(n.Node, m)
		return code, cause, cause.Fixes()
	}
	if remedies, isSetting := nodefix.ConfigFixes(kubelet.Of(n.Node), message); isSetting || known {
		return report.KubeletConfigInvalid, diagnosis.Cause{Reason: "ConfigRejected", Headline: kubelet.ConfigErrorHeadline(message)}, remedies
	}
	return report.NodeNotReady, diagnosis.Cause{Reason: "KubeletStartFailed", ShortFix: "check the kubelet's log", Headline: "the kubelet exits at startup"},
		[]check.Remedy{{Summary: "Fix the error in the message, then restart the kubelet.", Steps: nodefix.RestartKubelet(n.Node)}}
}

// explainRejectedCheckpoint returns the cause and the fixes for a CPU or Memory Manager checkpoint file that the kubelet rejects.
func (n *Node) explainRejectedCheckpoint(m signatures.Match, message string) (diagnosis.Cause, []check.Remedy) {
	file := "/" + facts.CPUStatePath
	if fileMatch := stateFile().FindStringSubmatch(message); fileMatch != nil {
		file = fileMatch[1]
	} else if strings.Contains(message, "memorymanager") || strings.Contains(message, "memory manager") {
		file = "/" + facts.MemoryStatePath
	}
	name := path.Base(file)
	cause := diagnosis.Cause{Reason: m.Reason, Key: name, Headline: name + " " + m.Values["problem"]}
	switch m.Reason {
	case "PolicyChanged":
		return cause, nodefix.PolicyChangeFixes(kubelet.Of(n.Node), file)
	case "MachineStateChanged":
		cause.Headline = "memory_manager_state " + m.Values["problem"]
		return cause, append(nodefix.CheckpointFixes(kubelet.Of(n.Node), file), check.Remedy{
			Summary: "Delete the file after each boot, before the kubelet starts.", Effect: "The kernel reserves a different amount of each NUMA node's memory at every boot, and the kubelet compares exactly."})
	}
	return cause, nodefix.CheckpointFixes(kubelet.Of(n.Node), file)
}

// reservedCgroup matches the error of a kubelet that cannot enforce a reservation on its cgroup.
var reservedCgroup = lazyregexp.New(`enforce (System|Kube) Reserved Cgroup Limits on \\?"([^"\\]*)`)

// reservedCgroupFix returns the fix for a kubelet that cannot enforce a reservation on its cgroup. reservation is "system" or "kube", and
// message is the kubelet's error.
func reservedCgroupFix(reservation, group, message string, restart change.Steps) check.Remedy {
	setting := reservation + "ReservedCgroup"
	r := check.Remedy{
		Summary: fmt.Sprintf("Remove %s-reserved from enforceNodeAllocatable, or create %s before the kubelet starts. Then restart the kubelet.", reservation, group), Steps: restart,
		Effect: "The reservation is still subtracted from allocatable; only the limit on the reserved cgroup is removed.",
	}
	switch {
	case group == "":
		r.Summary = fmt.Sprintf("Set %s, which names no cgroup, or remove %s-reserved from enforceNodeAllocatable. Then restart the kubelet.", setting, reservation)
	case !strings.HasPrefix(group, "/"):
		r.Summary = fmt.Sprintf("Write %s as /%s, or remove %s-reserved from enforceNodeAllocatable. Then restart the kubelet.", setting, group, reservation)
	case strings.Contains(message, "missing paths"):
		r.Summary = fmt.Sprintf("Remove %s-reserved from enforceNodeAllocatable: on cgroup v1, systemd does not create %s in every controller. Then restart the kubelet.", reservation, group)
	}
	return r
}

// notReadyFinding reports the node's Ready condition.
func (n *Node) notReadyFinding(cond corev1.NodeCondition, log kubeletLog) check.Finding {
	since := ""
	if !cond.LastTransitionTime.IsZero() {
		since = " since " + check.UTC(cond.LastTransitionTime.Time)
	}
	if cond.Status == corev1.ConditionUnknown {
		return n.unreachableFinding(cond, log, since)
	}
	f := check.NewFinding(report.NodeNotReady, report.Proven, n.Subject(), fmt.Sprintf("The kubelet reports that the node is not ready%s: %s.", since, strings.TrimSuffix(check.Clip(cond.Message), ".")), n.ReadyEvidence()...)
	n.explainNotReady(&f, cond.Message)
	return f
}

// explainNotReady adds why a node cannot run pods, from its kubelet's message.
func (n *Node) explainNotReady(f *check.Finding, message string) {
	f.Reason = "KubeletNotReady"
	f.ShortFix = "check the kubelet's log"
	f.Headline = "the kubelet reports the node as not ready"
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(message))}
	f.Remedies = []check.Remedy{{Summary: "Read the kubelet's log on the node.", Steps: nodefix.ReadKubeletLog(n.Node)}}
	if cause, known := diagnosis.Recognize(n.Node, message, notReadyMessages); known {
		cause.ApplyTo(f)
		if cause.Reason == "NetworkPluginNotReady" {
			n.explainNoNetwork(f)
		}
	}
}

// unreachableFinding reports a node whose kubelet has stopped posting its status, or never did. It names the first cause that it finds: an
// API error in the kubelet log, a stopped machine, or a runtime or network error. Otherwise it adds what is known about the outage.
func (n *Node) unreachableFinding(cond corev1.NodeCondition, log kubeletLog, since string) check.Finding {
	if log.apiError.found() {
		return n.cannotPostStatusFinding(log.apiError, since)
	}
	f := check.NewFinding(report.NodeNotReady, report.Proven, n.Subject(), fmt.Sprintf("The node's kubelet has not answered%s: it does not run, or it does not reach the API server.", since), n.ReadyEvidence()...)
	f.Reason = "NodeStatusUnknown"
	f.ShortFix = "check machine and kubelet"
	f.Headline = "its kubelet has not answered" + since
	if cond.Reason == "NodeStatusNeverUpdated" {
		f.Reason = "NodeStatusNeverUpdated"
		f.Headline = "its kubelet has never answered"
	}
	f.Remedies = []check.Remedy{{Summary: "Check whether the machine is up. If it is, read the kubelet's log.", Steps: nodefix.ReadKubeletLog(n.Node)}}
	if n.Object.Spec.Unschedulable && n.PodsErr == nil && len(n.drainablePods()) == 0 {
		f.Figures = []report.Figure{report.FigureNote.Row("the node is cordoned and has only DaemonSet pods")}
		f.Remedies[0].Summary = "The node was drained, so it was probably shut down on purpose. If not, check the machine and the kubelet's log."
	}
	if slices.ContainsFunc(n.Object.Spec.Taints, func(t corev1.Taint) bool { return t.Key == shutdownTaint }) {
		describeStoppedInstance(n, &f)
		return f
	}
	for _, e := range []logEntry{log.runtime, log.network} {
		if e.found() {
			n.explainNotReady(&f, e.message)
			f.Cap(report.Likely)
			f.Because = append(f.Because, e.evidence("the last that the kubelet said of its node"))
			return f
		}
	}
	if log.lastError != "" {
		f.Figures = append(f.Figures, report.Figure{Name: "log", Label: screen.Message, Text: check.Clip(log.lastError)})
		f.Because = append(f.Because, facts.KubeletLogEvidence(log.lastError, "its last error"))
	}
	n.addOutageContext(&f, cond)
	n.Gaps.AddFailure("nodes/"+n.Name+"/kubelet.log", report.FailureNotCollected, "", "why the kubelet does not answer", "the kubelet's log, from the node itself")
	offerKarpenterReplacement(n, &f, cond)
	return f
}

// describeStoppedInstance rewrites the finding for an unreachable node whose machine the cloud controller reports as stopped.
func describeStoppedInstance(n *Node, f *check.Finding) {
	f.Reason = "InstanceStopped"
	f.ShortFix = "start the machine"
	f.Headline = "its machine is switched off, by the cloud"
	f.Because = append(f.Because, n.APIEvidence("spec.taints", shutdownTaint, "the cloud's controller sees the machine stopped"))
	f.Remedies = []check.Remedy{{Summary: "Start the machine in the cloud's console."}, {Summary: "If it is to stay off, delete the node, so that its pods go elsewhere.", Steps: change.Delete(change.Node(n.Name)),
		Cautions: report.Warn(report.CautionDataLoss, "Its pods are deleted, and their data on its disks is lost.")}}
}

// offerKarpenterReplacement makes deleting the node the first fix, if Karpenter manages it and it has been unreachable for longer than
// Karpenter's node repair waits.
func offerKarpenterReplacement(n *Node, f *check.Finding, cond corev1.NodeCondition) {
	preserved := n.Object.Annotations[karpenter.DoNotRepairAnnotation] == "true" // someone wants to examine the machine
	if n.Object.Labels[karpenter.NodePoolLabel] != "" && !preserved && n.At.Sub(cond.LastTransitionTime.Time) > nodeRepairDelay {
		f.Remedies = append([]check.Remedy{{Summary: "Delete the node; Karpenter then terminates the instance and launches another if needed. If its feature gate NodeRepair is on, you can wait for that instead.",
			Steps: change.Delete(change.Node(n.Name)), Cautions: report.Warn(report.CautionDataLoss, "Data on the node's local disk is lost.")}}, f.Remedies...)
	}
}

// addOutageContext adds the other nodes that became unreachable at the same time, and the node's last warning event before that. If there
// are neither, it names a pod that may have caused the outage.
func (n *Node) addOutageContext(f *check.Finding, cond corev1.NodeCondition) {
	const (
		sameOutageWindow = 2 * time.Minute
		warningWindow    = 10 * time.Minute
	)
	at := cond.LastTransitionTime.Time
	var others []string
	nodes, _ := n.Snap.Nodes()
	for _, node := range nodes {
		for _, c := range node.Status.Conditions {
			unreachable := c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
			if node.Name != n.Name && unreachable && c.LastTransitionTime.Sub(at).Abs() < sameOutageWindow {
				others = append(others, node.Name)
			}
		}
	}
	if len(others) > 0 {
		f.Headline = fmt.Sprintf("it has not answered since %s, nor %s", check.UTC(at), check.Truncate(otherNodesText(others), 20))
		f.Figures = append(f.Figures, report.FigureNote.Row(fmt.Sprintf("%d of %s stopped reporting at the same time", len(others)+1, check.Plural(len(nodes), "node"))))
		f.Remedies[0].Summary = "Look for what these nodes share, not for each: the network or load balancer between them and the API server, a zone, a certificate. Their kubelets' logs name it."
	}
	events := n.EventsOf(func(e *corev1.Event) bool {
		seen := facts.LastSeen(*e)
		justBefore := seen.After(at.Add(-warningWindow)) && !seen.After(at)
		return n.IsNodeEvent(e) && e.Type == corev1.EventTypeWarning && justBefore
	}, "SystemOOM", "OOMKilling", "EvictionThresholdMet", "FreeDiskSpaceFailed", "ImageGCFailed", "ContainerGCFailed", "TaskHung", "KernelOops", "Ext4Error", "IOError", "ReadonlyFilesystem")
	if len(events) == 0 {
		if len(others) == 0 {
			n.addSuspect(f, at)
		}
		return
	}
	addWarningBeforeOutage(n, f, events[len(events)-1], at, len(others) > 0)
}

// addWarningBeforeOutage adds the last warning event before the node became unreachable at the given time. A node-wide OOM becomes the
// likely cause, unless other nodes became unreachable too, or a restarted kubelet may have reported an old kill.
func addWarningBeforeOutage(n *Node, f *check.Finding, last corev1.Event, at time.Time, othersUnreachable bool) {
	f.Figures = append(f.Figures, report.Figure{Name: "event", Label: screen.Message, Text: check.Truncate(fmt.Sprintf("%s %s: %s", facts.LastSeen(last).UTC().Format("15:04 UTC"), last.Reason, last.Message), 200)})
	f.Because = append(f.Because, facts.EventEvidence(last, "the last warning about the node before it fell silent"))
	nodeWideOOM := last.Reason == "SystemOOM" || (last.Reason == "OOMKilling" && !strings.Contains(last.Message, "Memory cgroup"))
	if n.Replayed(last) {
		f.Figures[len(f.Figures)-1].Text += "; its kubelet had just restarted, and may have reported older kills"
	} else if nodeWideOOM && !othersUnreachable {
		f.Cap(report.Likely) // only the timing connects the two
		f.Reason = "SilentAfterOOM"
		f.ShortFix = "restart the machine"
		f.Headline = "it ran out of memory, and has not answered since " + check.UTC(at)
		f.Remedies[0].Summary = "If the machine does not answer, restart it in its console. Then set memory limits on its pods, and reserve memory for the system (systemReserved)."
	}
}

// otherNodesText returns the end of the sentence "it has not answered, nor ...": "has NAME" for one node, or "have N other nodes".
func otherNodesText(names []string) string {
	if len(names) == 1 {
		return "has " + names[0]
	}
	return fmt.Sprintf("have %d other nodes", len(names))
}

// cannotPostStatusFinding reports a kubelet that is running, according to its log, but cannot post its status.
func (n *Node) cannotPostStatusFinding(e logEntry, since string) check.Finding {
	cause, known := diagnosis.Recognize(n.Node, e.message, apiErrors)
	if !known {
		cause = diagnosis.Cause{Reason: "NodeStatusUpdateFailed", ShortFix: "check the kubelet's log", Headline: "the kubelet runs, but cannot update the node's status",
			Remedy: check.Remedy{Summary: "Fix the error in the message, then restart the kubelet.", Steps: nodefix.RestartKubelet(n.Node)}}
	}
	f := check.NewFinding(report.NodeNotReady, report.Likely, n.Subject(), fmt.Sprintf("The node's kubelet runs, and the API server does not accept its status%s: %s.", since, strings.TrimSuffix(check.Clip(e.message), ".")), e.evidence("the kubelet's last message about the API server"))
	f.Because = append(f.Because, n.ReadyEvidence()...)
	cause.ApplyTo(&f)
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(e.message))}
	return f
}
