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
func FindHookFailure(pod *facts.Pod, container facts.Container) (HookFailure, bool) {
	const means = "the postStart hook failed"
	if container.Status == nil || container.Lifecycle == nil || container.Lifecycle.PostStart == nil {
		return HookFailure{}, false
	}
	var h HookFailure
	var message string
	if events := ContainerEvents(pod, container, "FailedPostStartHook"); len(events) > 0 {
		last := events[len(events)-1]
		h.InRun = container.End() != nil && DuringRun(container.End(), facts.LastSeen(last))
		h.Evidence = facts.EventEvidence(last, means)
		message = last.Message
	}
	// Old kubelets append the error to the reason.
	if w := container.Status.State.Waiting; w != nil && strings.HasPrefix(w.Reason, "PostStartHookError") {
		h.InRun = true
		h.Evidence = pod.PodField(container.Field("status")+".state.waiting", strings.TrimSpace(w.Reason+" "+w.Message), means)
		message = cmp.Or(message, w.Message)
	}
	_, output, ok := strings.Cut(message, "message: ")
	output = strings.Trim(output, `" `)
	if ok && output != "" {
		h.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(output))}
	}
	return h, h.Evidence.Source != ""
}
