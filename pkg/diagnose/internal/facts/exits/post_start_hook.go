package exits

import (
	"cmp"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The texts for a container that the kubelet killed because its postStart hook failed.
const (
	HookHeadline = "the postStart hook fails, so the kubelet kills the container"
	HookShortFix = "fix the postStart hook"
	HookFix      = "Correct the lifecycle.postStart command in the pod template, or move that work into the program."
)

// HookFailure is a postStart hook that failed, for which the kubelet stops the container.
type HookFailure struct {
	// InRun reports whether the failure belongs to the container's last run.
	InRun    bool
	Evidence report.Evidence
	// Figures quote the hook's output, if the kubelet passed it on.
	Figures []report.Figure
}

// FindHookFailure returns the failure of a container's postStart hook, from its status or else its events.
func FindHookFailure(c *facts.Pod, k facts.Container) (HookFailure, bool) {
	const means = "the postStart hook failed"
	if k.Status == nil || k.Lifecycle == nil || k.Lifecycle.PostStart == nil {
		return HookFailure{}, false
	}
	var h HookFailure
	var message string
	if events := ContainerEvents(c, k, "FailedPostStartHook"); len(events) > 0 {
		last := events[len(events)-1]
		h.InRun = k.End() != nil && DuringRun(k.End(), facts.LastSeen(last))
		h.Evidence, message = facts.EventEvidence(last, means), last.Message
	}
	// Old kubelets append the error to the reason.
	if w := k.Status.State.Waiting; w != nil && strings.HasPrefix(w.Reason, "PostStartHookError") {
		h.InRun, h.Evidence = true, c.PodField(k.Field("status")+".state.waiting", strings.TrimSpace(w.Reason+" "+w.Message), means)
		message = cmp.Or(message, w.Message)
	}
	_, output, ok := strings.Cut(message, "message: ")
	if output = strings.Trim(output, `" `); ok && output != "" {
		h.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(output))}
	}
	return h, h.Evidence.Source != ""
}
