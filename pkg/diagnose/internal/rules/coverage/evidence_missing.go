package coverage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// evidenceMissing adds the finding for a pod that the data show neither as healthy nor as failing: no rule found a problem,
// and neither CPU time nor memory was checked.
func evidenceMissing(c *facts.Pod, findings []check.Finding) []check.Finding {
	answers := func(f check.Finding) bool {
		problem := f.Severity != report.Info || f.Code.Role() == report.RoleCause && !f.OfWorkload
		return f.Code == report.EvidenceMissing || f.Code.Has(report.AllClear) || problem && f.Code.Group() != report.GroupPlacement && !f.Code.Has(report.Minor)
	}
	if slices.ContainsFunc(findings, answers) {
		return findings
	}
	return append(findings, notChecked(c))
}

func notChecked(c *facts.Pod) check.Finding {
	what := "its cgroups on node " + c.Object.Spec.NodeName + " were not read"
	switch {
	case c.Object.Spec.NodeName == "":
		f := check.NewFinding(report.EvidenceMissing, report.Proven, c.Subject(""),
			"The pod is not assigned to a node, so there is no node data for it yet.",
			c.PodField("spec.nodeName", "", "not scheduled"), c.PodField("status.phase", string(c.Object.Status.Phase), ""))
		f.Reason, f.Headline, f.ShortFix = "NotScheduled", "the pod is not assigned to a node yet", "check scheduler events"
		return f
	case c.Ended():
		return endedWithoutCause(c)
	case c.GroupsErr == nil:
		what = "the cgroup files that were read are not sufficient"
	}
	f := check.NewFinding(report.EvidenceMissing, report.Proven, c.Subject(""),
		fmt.Sprintf("There is not enough data to diagnose this pod: %s%s. The gaps list what is missing.", what, endsText(c, "; ")),
		append([]report.Evidence{c.PodField("status.phase", string(c.Object.Status.Phase), "")}, endsEvidence(c)...)...)
	f.Reason, f.Headline = check.ReasonNotChecked, "CPU throttling and memory usage were not checked"
	if text := limitsText(c); text != "" {
		f.Figures = []report.Figure{{Name: "limits", Text: text}}
	}
	noteNodeRestart(c, &f)
	if reason := c.Object.Status.Reason; reason != "" && c.PodReady() {
		f.Reason, f.State, f.Headline = "StaleStatusReason", "runs", check.Headline("the pod is Ready; status.reason "+reason+" is stale")
		f.Because = append(f.Because, c.PodField("status.reason", reason, "the kubelet has not cleared it"))
	}
	return f
}

// noteNodeRestart reports that a container restarted with its node within the last day.
func noteNodeRestart(c *facts.Pod, f *check.Finding) {
	for _, k := range c.FailedContainers() {
		end := k.End()
		if !facts.TerminatedByNodeRestart(end) || !k.Running() || c.At.Sub(end.FinishedAt.Time) > 24*time.Hour {
			continue
		}
		f.Reason, f.Role, f.State, f.Headline = "NodeRestarted", report.RolePast, "restarted", "terminated when its node or the container runtime restarted"
		f.Cap(report.Likely)
		f.Figures = []report.Figure{{Name: "time", Text: c.Clocks([]time.Time{end.FinishedAt.Time})}}
		f.Remedies = []check.Remedy{{Summary: "If the restart was not planned, read the end of the previous boot's kernel log.", Steps: nodefix.ReadLastBootLog(c.Node)}}
		for _, e := range c.EventsOf(c.IsNodeEvent, "Rebooted") {
			if facts.LastSeen(e).Sub(end.FinishedAt.Time).Abs() < 5*time.Minute {
				f.Headline, f.Because = "terminated when its node rebooted", append(f.Because, facts.EventEvidence(e, "at that time"))
			}
		}
		return
	}
}

// limitsText are the limits of CPU and memory of the pod's containers.
func limitsText(c *facts.Pod) string {
	const most = 3
	var parts []string
	all := c.Containers()
	for _, k := range all {
		var of []string
		if cpu := k.Resources.Limits.Cpu(); !cpu.IsZero() {
			of = append(of, cpu.String()+" CPU")
		}
		if memory := k.Resources.Limits.Memory(); !memory.IsZero() {
			of = append(of, memory.String()+" of memory")
		}
		if len(of) == 0 || k.Init && !k.Sidecar {
			continue
		}
		text := strings.Join(of, " and ")
		if len(all) > 1 {
			text = k.Name + " " + text
		}
		parts = append(parts, text)
	}
	if len(parts) > most {
		parts = append(parts[:most], fmt.Sprintf("%d more", len(parts)-most))
	}
	return strings.Join(parts, "; ")
}

// endedWithoutCause describes a terminated pod by its status.
func endedWithoutCause(c *facts.Pod) check.Finding {
	summary := fmt.Sprintf("The pod has terminated (phase %s) and its cgroups are gone; the available data do not show why%s.", c.Object.Status.Phase, endsText(c, ": "))
	if c.Object.Status.Phase == corev1.PodSucceeded {
		summary = "The pod completed (phase Succeeded) and its cgroups are gone."
	}
	f := check.NewFinding(report.EvidenceMissing, report.Proven, c.Subject(""), summary,
		append([]report.Evidence{c.PodField("status.phase", string(c.Object.Status.Phase), c.Object.Status.Reason)}, endsEvidence(c)...)...)
	f.Reason, f.Headline = "TerminatedWithoutCause", "the pod terminated, and the available data do not show why"
	if says := strings.Trim(c.Object.Status.Reason+": "+c.Object.Status.Message, ": "); says != "" {
		f.Headline = check.Truncate(says, check.LongestHeadline)
		f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(says))}
	}
	if bad := c.FailedContainers(); len(bad) > 0 {
		signal := ""
		if known, ok := facts.SignalOf(bad[0].End().ExitCode); ok {
			signal = " (" + known.Name + ")"
		}
		f.Headline = fmt.Sprintf("%s exited with code %d%s; the available data do not show why", bad[0].Name, bad[0].End().ExitCode, signal)
	}
	if c.Object.Status.Phase == corev1.PodSucceeded {
		f.Reason, f.Role, f.State, f.Headline = "Completed", report.RoleHealthy, "ended", "the pod completed (phase Succeeded)"
	}
	if status := c.Object.Status; strings.Contains(status.Message, "node shutdown") {
		f.Reason, f.Headline = "NodeShutdown", "the kubelet terminated the pod during a node shutdown"
		f.Because = append(f.Because, c.PodField("status.message", check.Clip(status.Message), ""))
		f.Remedies = []check.Remedy{{Summary: "Only the Pod object is left. Delete it if its controller has not created a replacement.",
			Steps: change.Delete(change.Pod(c.Object.Namespace, c.Object.Name)), Cautions: report.Warn(report.CautionDataLoss, "This deletes the pod's status and logs.")}}
	}
	return f
}

func endsText(c *facts.Pod, before string) string {
	var parts []string
	for _, k := range c.FailedContainers() {
		parts = append(parts, fmt.Sprintf("container %s exited with code %d%s", k.Name, k.End().ExitCode, exitMeans(k.End())))
	}
	if len(parts) == 0 {
		return ""
	}
	return before + strings.Join(parts, ", ")
}

func endsEvidence(c *facts.Pod) []report.Evidence {
	var out []report.Evidence
	for _, k := range c.FailedContainers() {
		out = append(out, c.EndEvidence(k, "the last exit"))
	}
	return out
}

// exitMeans says what an exit code above 128 is: a signal, whoever sent it.
func exitMeans(end *corev1.ContainerStateTerminated) string {
	if end.Reason == "ContainerStatusUnknown" {
		return " (a placeholder: the kubelet could not get the container's status; it does not indicate an OOM kill)"
	}
	s, ok := facts.SignalOf(end.ExitCode)
	if !ok {
		return ""
	}
	text := fmt.Sprintf("128 + %d, %s", end.ExitCode-128, s.Name)
	if s.Means != "" {
		text += ": " + s.Means
	}
	return " (" + text + ")"
}
