// Package lifecycle has the rules for pods that do not start: they are unschedulable, or the kubelet cannot create their containers. These
// rules read API objects rather than node files.
package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload/imagepull"
)

// Wait is what keeps a pod or container from starting, as the scheduler or the kubelet reports it.
type Wait struct {
	// Code is that of the cause. It is "" for an intended wait, such as a scheduling gate.
	Code      report.Code
	Container string

	// reason and message are those of Kubernetes.
	reason, message string
	// cause is set for a wait that Kubernetes gives no reason for.
	cause report.Reason
	// explanation is what the objects show about such a wait, if anything.
	explanation *explanation
	// originalMessage is the scheduler's original message, if message rewords it.
	originalMessage string
	remedy          check.Remedy // for a wait without a code, which no rule handles
	because         []report.Evidence
	// scaleUpMessage is an autoscaler's message about the node that it is launching for the pod.
	scaleUpMessage string
	since          time.Time
	usualDuration  time.Duration
}

// IsUnusual reports whether the wait is a problem: it is longer than that of a healthy pod, or its cause is permanent.
// A wait whose start is unknown is not too long. Without a clock, every reported failure counts.
func (w Wait) IsUnusual(pod *facts.Pod) bool {
	if w.Code == "" || pod.Object.DeletionTimestamp != nil {
		return false
	}
	failed := w.cause == "" && w.scaleUpMessage == "" // Kubernetes reports a failure, not work in progress
	overdue := !w.since.IsZero() && pod.At.Sub(w.since) > w.usualDuration
	untimedFailure := failed && pod.NoClock
	return overdue || untimedFailure || w.isPermanent(pod)
}

// isPermanent reports whether retries fail the same way until somebody changes the pod, the nodes or the registry.
func (w Wait) isPermanent(pod *facts.Pod) bool {
	switch w.Code {
	case report.ImageNotPulled:
		return w.reason == "InvalidImageName" || whyNotPulled(pod, w, imageOf(pod, w.Container)).reason == imageNotFound
	case report.PodUnschedulable:
		return canNeverFit(pod, w) || waitsForOldPods(pod, w)
	case report.ContainerNotCreated, report.SandboxNotCreated:
		return diagnosis.LimitTooSmall(pod, w.Container, w.message, &check.Finding{})
	default:
		return false
	}
}

// WaitsOf returns a pod's waits. A pod that is running, has terminated or was just created has none.
func WaitsOf(pod *facts.Pod) []Wait {
	if pod.Ended() {
		return nil
	}
	if pod.Object.Spec.NodeName == "" {
		return schedulingWaits(pod)
	}
	var out []Wait
	for _, container := range pod.Containers() {
		if container.Status == nil || container.Status.State.Waiting == nil || startFailed(container) {
			continue
		}
		if code := codeOf(container.Status.State.Waiting.Reason); code != "" {
			out = append(out, waitOfContainer(pod, container, code))
		}
	}
	if len(out) > 0 {
		return out
	}
	for _, find := range []func(*facts.Pod) []Wait{initContainerWaits, imagePullWaits, volumeOrSandboxWaits, failedDaemonPodWaits, unexplainedWaits} {
		if out := find(pod); len(out) > 0 {
			return out
		}
	}
	return nil
}

// startFailed reports whether the container was created but failed to start. container-start-failed and container-start-oom cover that.
func startFailed(container facts.Container) bool {
	end := container.End()
	startError := end != nil && (end.Reason == "StartError" || end.Reason == "ContainerCannotRun")
	return container.Status.State.Waiting.Reason == "RunContainerError" && startError
}

// codeOf maps a container's waiting reason to a code. It is "" for a normal start and for CrashLoopBackOff.
func codeOf(reason string) report.Code {
	switch reason {
	case "", "ContainerCreating", "PodInitializing", "CrashLoopBackOff":
		return ""
	}
	if imagepull.Failed(reason) {
		return report.ImageNotPulled
	}
	return report.ContainerNotCreated
}

// waitOfContainer returns the Wait for a waiting container, with the reason and message from its status, or from an event that has more
// detail.
func waitOfContainer(pod *facts.Pod, container facts.Container, code report.Code) Wait {
	w := container.Status.State.Waiting
	out := Wait{Code: code, Container: container.Name, reason: w.Reason, message: w.Message, since: earliestStart(pod, container), usualDuration: passing.ContainerCreation,
		because: []report.Evidence{pod.PodField(container.Field("status")+".state.waiting", w.Reason, w.Message)}}
	if s := pod.Object.Status; w.Reason == "Blocked" && s.Message != "" { // older kubelets leave a pod Pending if it fails their checks
		out.reason = s.Reason
		out.message = s.Message
		out.usualDuration = 0
		out.because = append(out.because, pod.PodField("status.message", s.Message, "why it is blocked"))
	} else if strings.Contains(w.Reason, " ") { // old kubelets put the error there, and the step that failed into the message
		out.reason = w.Message
		out.message = w.Reason
	}
	// Before 1.32 the message names the image alone; the event has the cause.
	for _, e := range slices.Backward(pod.PodEvents("Failed")) {
		if strings.HasPrefix(e.Message, "Failed to pull image") && facts.EventContainer(e) == container.Name && !strings.Contains(w.Message, ": ") {
			out.message = e.Message
			out.because = append(out.because, facts.EventEvidence(e, "why the image was not pulled"))
			break
		}
	}
	return out
}

// earliestStart is the earliest time at which a container could have started: after its pod reached the node, its last exit, and the init
// containers before it.
func earliestStart(pod *facts.Pod, container facts.Container) time.Time {
	last := onNodeSince(pod)
	for _, containerFacts := range pod.Containers() {
		precedes := containerFacts.RunsToCompletion() && (!container.Init || containerFacts.Index < container.Index)
		if containerFacts.Name != container.Name && !precedes {
			continue
		}
		if end := containerFacts.End(); end != nil && end.FinishedAt.After(last) {
			last = end.FinishedAt.Time
		}
	}
	return last
}

// onNodeSince returns when the pod was scheduled, or when it was created if that is not recorded.
func onNodeSince(pod *facts.Pod) time.Time {
	for _, cond := range pod.Object.Status.Conditions {
		if cond.Type == corev1.PodScheduled && cond.Status == corev1.ConditionTrue && !cond.LastTransitionTime.IsZero() {
			return cond.LastTransitionTime.Time
		}
	}
	return pod.Object.CreationTimestamp.Time
}

// setupFailureReasons are the event reasons for a pod whose volumes or sandbox cannot be set up. Old kubelets use FailedSync.
var setupFailureReasons = []string{"FailedMount", "FailedAttachVolume", "FailedMapVolume", "FailedCreatePodSandBox", "FailedCreatePodContainer", "NetworkNotReady", "FailedPrepareDynamicResources", "FailedSync"}

// genericVolumeTimeout matches the kubelet's generic volume timeouts, whose cause is in another event. The second form is from 1.15 and earlier.
var genericVolumeTimeout = lazyregexp.New(`^(?:Unable to attach or mount volumes|Unable to mount volumes for pod .{1,600}: (?:timeout expired|timed out) waiting|Volume not attached according to node status|Volume has not been added to the list of VolumesInUse)`)

// systemdScopePrefix matches the prefix that systemd-run adds to a mount error.
var systemdScopePrefix = lazyregexp.New(`Running scope as unit:? \S+\s*`)

// Causes of waits that Kubernetes gives no reason for.
const (
	nodeRestarted report.Reason = "NodeRestarted"
	notScheduled  report.Reason = "NoSchedulerResponse"
)

// volumeOrSandboxWaits returns the wait of a pod whose containers cannot start because a volume or the sandbox fails. That can also happen
// after a node restart.
func volumeOrSandboxWaits(pod *facts.Pod) []Wait {
	since, endedByNodeRestart, pending := podSetupPendingSince(pod)
	if !pending {
		return nil
	}
	w := Wait{since: since, usualDuration: passing.PodSetup}
	events := slices.DeleteFunc(pod.PodEvents(setupFailureReasons...), func(e corev1.Event) bool { return facts.LastSeen(e).Before(since) })
	if len(events) == 0 {
		if !endedByNodeRestart {
			return nil
		}
		w.Code = report.SandboxNotCreated
		w.cause = nodeRestarted
		w.message = "its node restarted, and its kubelet has not started it again"
		return []Wait{w}
	}
	last := mostSpecificSetupFailure(pod, events)
	w.Code = report.SandboxNotCreated
	w.reason = last.Reason
	w.message = systemdScopePrefix().ReplaceAllString(last.Message, "")
	oldVolumeTimeout := last.Reason == "FailedSync" && strings.Contains(last.Message, "waiting for volumes")
	if slices.Contains([]string{"FailedMount", "FailedAttachVolume", "FailedMapVolume"}, last.Reason) || oldVolumeTimeout {
		w.Code = report.VolumeNotMounted
	}
	w.because = []report.Evidence{facts.EventEvidence(last, "the last failure")}
	return []Wait{w}
}

// podSetupPendingSince returns since when the pod has waited for its volumes and sandbox: since it was scheduled, or since the last exit of
// a container. pending is false if a container has started, unless it completed or a node restart ended it.
func podSetupPendingSince(pod *facts.Pod) (since time.Time, endedByNodeRestart, pending bool) {
	since = onNodeSince(pod)
	for _, container := range pod.Containers() {
		if container.Status == nil {
			continue
		}
		end := container.Status.State.Terminated
		done := container.RunsToCompletion() && end != nil && end.ExitCode == 0
		waiting := container.Status.State.Waiting
		hasStarted := waiting == nil || waiting.Reason == "CrashLoopBackOff"
		if hasStarted && !done && !facts.TerminatedByNodeRestart(end) {
			return since, endedByNodeRestart, false
		}
		endedByNodeRestart = endedByNodeRestart || facts.TerminatedByNodeRestart(end)
		if end := container.End(); end != nil && end.FinishedAt.After(since) {
			since = end.FinishedAt.Time
		}
	}
	return since, endedByNodeRestart, true
}

// mostSpecificSetupFailure returns the latest of the events that names a cause and is not resolved, or else the latest one. events must not
// be empty.
func mostSpecificSetupFailure(pod *facts.Pod, events []corev1.Event) corev1.Event {
	// FailedSync repeats what another event says, if there is one.
	if others := slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool { return e.Reason == "FailedSync" }); len(others) > 0 {
		events = others
	}
	last := events[len(events)-1]
	for _, e := range slices.Backward(events) {
		if !genericVolumeTimeout().MatchString(e.Message) && !mountedSince(pod, e, last) {
			return e
		}
	}
	return last
}

const (
	maxHeadlineReason = 70  // characters of a reason that stands in a headline
	maxReasonLength   = 300 // and of one that is shown on one screen
)

// Finding returns the finding, under the given code, for a wait that is not yet unusually long. If the cause is known, its fix advises
// waiting first.
func (w Wait) Finding(pod *facts.Pod, code report.Code) check.Finding {
	var f check.Finding
	switch {
	case w.Code == report.ContainerNotCreated && w.message != "":
		f = containerNotCreatedAs(pod, w, code)
	case w.Code == report.PodUnschedulable && w.cause == "" && rollout.SuccessionOf(pod) != nil:
		return w.supersededFinding(pod, code, rollout.SuccessionOf(pod))
	case w.scaleUpMessage != "":
		return w.waitingForNewNodeFinding(pod, code)
	case w.Code == report.PodUnschedulable && len(parseFailures(w.message).list) > 0:
		f = podUnschedulableAs(pod, w, code)
	default:
		return w.finding(pod, code, explanation{})
	}
	if f.Remedies[0].Action == report.ActionWait {
		return f
	}
	f.Remedies[0].Action = report.ActionWait
	f.Remedies[0].Summary = w.awaited(pod) + " If the pod still has not started then: " + f.Remedies[0].Summary
	return f
}

// waitingForNewNodeFinding returns the finding for a pod whose new node is being launched, and says if that takes unusually long.
func (w Wait) waitingForNewNodeFinding(pod *facts.Pod, code report.Code) check.Finding {
	e := explanation{reason: "WaitingForNewNode", shortFix: "wait for the new node", headline: "a node is on its way for it, as is usual",
		figures: []report.Figure{{Name: "node", Label: screen.Node, Text: check.Truncate(w.scaleUpMessage, maxReasonLength/2)}}}
	since := w.since
	wait := poolWaitOf(pod)
	if wait.Starting != nil {
		since = wait.Starting.CreationTimestamp.Time
		e.figures[0] = report.Figure{Name: "NodeClaim", Label: screen.Node, Text: "NodeClaim " + wait.Starting.Name + " is starting"}
	}
	if waited := pod.At.Sub(since); waited > passing.Join {
		e.headline = "a new node is launching for it, and is taking unusually long: " + check.Duration(waited)
		if claim := awaitedClaim(wait); claim != "" {
			e.remedy = diagnosis.AwaitNodeFix(claim)
		}
	}
	if stopped, ok := explainPools(pod); ok && wait.Starting != nil {
		e.figures = append(e.figures, stopped.figures...)
		e.because = stopped.because
		e.remedy = stopped.remedy
	}
	if left := supply.ReplicasOf(pod).OverLimit; len(left) > 0 && e.remedy.Summary == "" {
		e.figures = append(e.figures, report.FigureNote.Row("the NodePool's limits leave no node for "+check.Plural(len(left), "other replica")))
		e.remedy = check.Next("Explain a replica that gets no node.", change.ExplainPod(left[0].Namespace, left[0].Name))
	}
	return w.finding(pod, code, e)
}

// kubernetesReason excludes the free text that old kubelets put into a reason field.
var kubernetesReason = lazyregexp.New(`^[A-Z][A-Za-z0-9]{1,63}$`)

// finding builds the finding for the wait from an explanation. The message from Kubernetes becomes the headline if the explanation has
// none.
func (w Wait) finding(pod *facts.Pod, code report.Code, e explanation) check.Finding {
	text := w.message
	if w.reason != "" {
		text = strings.TrimSuffix(w.reason+": "+w.message, ": ")
	}
	f := check.NewFinding(code, report.Proven, pod.Subject(w.Container),
		fmt.Sprintf("%s%s: %s.", w.subjectText(), w.durationText(pod), strings.TrimSuffix(check.Clip(text), ".")), slices.Concat(w.because, e.because)...)
	f.Reason = cmp.Or(e.reason, w.cause, report.Reason(kubernetesReason().FindString(w.reason)), "Pending")
	f.Key = e.key
	f.ShortFix = cmp.Or(e.shortFix, "see the pod's events")
	f.Headline = check.Headline(e.headline)
	if e.confidence != "" {
		f.Cap(e.confidence)
	}
	if e.remedy.Summary != "" {
		f.Remedies = e.fixes()
	} else if w.remedy.Summary != "" {
		f.Remedies = []check.Remedy{w.remedy}
		if w.Code == report.InitContainerRuns { // the init container may be at another step of its script
			f.Cap(report.Likely)
		}
	}
	f.Figures = report.Figures(e.figures).Top(maxFigures)
	quoted := len(f.Figures)
	w.addMessage(&f, text, e.headline != "")
	if e.replacesMessage && len(f.Figures) > quoted {
		f.Figures[quoted].Wide = true
	}
	// The code differs from that of the wait while the wait is not yet unusually long.
	if code == w.Code && !w.since.IsZero() && len(f.Figures) <= maxFigures {
		f.Figures = append(f.Figures, report.Figure{Name: "waiting", Label: screen.When, Text: fmt.Sprintf("waiting since %s, for %s", pod.Clocks([]time.Time{w.since}), check.Duration(pod.At.Sub(w.since)))})
	}
	return f
}

// addMessage shows the message from Kubernetes in f. text is that message with its reason. Without another headline, a short text becomes
// the headline, and a long message is both truncated to a headline and added as a figure.
func (w Wait) addMessage(f *check.Finding, text string, hasHeadline bool) {
	message := facts.InnermostError(cmp.Or(w.originalMessage, w.message))
	switch {
	case !hasHeadline && len(text) <= maxHeadlineReason:
		f.Headline = strings.TrimSuffix(text, ".")
		return
	case !hasHeadline:
		line, _, _ := strings.Cut(message, "\n")
		f.Headline = check.Truncate(line, maxHeadlineReason)
	case w.cause != "" || w.message == "": // there is no message from Kubernetes to quote
		return
	}
	f.Figures = append(f.Figures, report.FigureMessage.Row(check.TruncateMiddle(message, maxReasonLength)))
}

// limitTooSmall reports a container or sandbox that cannot be created within its memory limit.
func (w Wait) limitTooSmall(pod *facts.Pod, code report.Code) (check.Finding, bool) {
	f := w.finding(pod, code, explanation{headline: "the memory limit is too small"})
	ok := diagnosis.LimitTooSmall(pod, w.Container, w.message, &f)
	return f, ok
}

func (w Wait) subjectText() string {
	switch w.Code {
	case report.ImageNotPulled:
		return "Container " + w.Container + " has waited for its image"
	case report.ContainerNotCreated:
		return "The kubelet has tried to create container " + w.Container
	case report.VolumeNotMounted:
		return "The pod has waited for a volume"
	case report.SandboxNotCreated:
		return "The pod has waited for its sandbox"
	case report.InitContainerRuns:
		return "The pod has waited for its init container " + w.Container
	case "":
		return "The pod has waited"
	}
	return "The pod has waited for a node"
}

func (w Wait) durationText(pod *facts.Pod) string {
	if w.since.IsZero() || pod.At.Before(w.since) {
		return ""
	}
	return " for " + check.Duration(pod.At.Sub(w.since))
}
