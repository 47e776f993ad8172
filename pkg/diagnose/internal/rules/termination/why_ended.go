package termination

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var (
	programErrors = signatures.Load("program-errors")
	imageHints    = signatures.Load("image-hints")
)

// errorLine matches a log line that names an error. A stack trace often follows it.
var errorLine = lazyregexp.New(`(?i)panic: |\bfatal\b|error: |exception\b|\[emerg\]`)

// mostInformativeLine returns the most informative line of a termination message: a known error, any error, or else the last line.
func mostInformativeLine(message string) string {
	message = strings.TrimSpace(message)
	if known, ok := programErrors.Match(message); ok {
		for line := range strings.Lines(message) {
			if programErrors.Is(line, known.Reason) {
				return strings.TrimSpace(line)
			}
		}
	}
	offsetInLine := len(message)
	if match := errorLine().FindStringIndex(message); match != nil {
		offsetInLine = match[0]
	}
	lineStart := strings.LastIndexByte(message[:offsetInLine], '\n') + 1
	line, _, _ := strings.Cut(message[lineStart:], "\n")
	return strings.TrimSpace(line)
}

// probeFailureCode stands for the exit code of a container that runs and fails its probe.
const probeFailureCode = -1

// imageHint returns the usual cause of that exit code for a well-known image, or "".
func imageHint(container facts.Container, code int32) string {
	name, _, _ := strings.Cut(container.Image[strings.LastIndexByte(container.Image, '/')+1:], ":")
	event := fmt.Sprint(code)
	if code == probeFailureCode {
		event = "probe"
	}
	m, _ := imageHints.Match(name + " " + event)
	return m.Fix
}

// architectureInImageName matches a CPU architecture in an image name, in the spelling of Linux, Docker or Go.
var architectureInImageName = lazyregexp.New(`(?:^|[-_/:.])(amd64|x86[-_]64|arm64v8|arm64|aarch64|arm32v[67]|armv7|armhf)(?:[-_/:.]|$)`)

// incompatibleArchitecture returns the architecture in the image's name if the node cannot run it, or "".
func incompatibleArchitecture(pod *facts.Pod, container facts.Container) string {
	m := architectureInImageName().FindStringSubmatch(container.Image)
	if m == nil || pod.Node.Object == nil || pod.Node.Object.Status.NodeInfo.Architecture == "" {
		return ""
	}
	arch := "arm"
	switch {
	case strings.HasPrefix(m[1], "amd") || strings.HasPrefix(m[1], "x86"):
		arch = "amd64"
	case strings.Contains(m[1], "64"):
		arch = "arm64"
	}
	node := pod.Node.Object.Status.NodeInfo.Architecture
	if arch == node || (arch == "arm" && node == "arm64") { // arm64 usually runs 32-bit programs too
		return ""
	}
	return arch
}

// exitAdvice returns the fix for a program that exited by itself. If its termination message or its image
// names the cause, that becomes the finding's reason and headline.
func exitAdvice(pod *facts.Pod, f *check.Finding, container facts.Container, end *corev1.ContainerStateTerminated, fallback string) string {
	cause, known := diagnosis.Recognize(pod.Node, end.Message, programErrors)
	if arch := incompatibleArchitecture(pod, container); !known && arch != "" {
		known = true
		cause = diagnosis.Cause{Reason: "ExecFormatError", ShortFix: "build for the node's CPU",
			Headline: fmt.Sprintf("the image is built for %s, but the node is %s", arch, pod.Node.Object.Status.NodeInfo.Architecture),
			Remedy:   check.Remedy{Summary: "Use an image built for the node's architecture, or select matching nodes with kubernetes.io/arch."}}
	}
	if known {
		f.Reason = cause.Reason
		f.Key = ""
		f.ShortFix = cause.ShortFix
		f.Headline = fmt.Sprintf("%s (exit code %d)", cause.Headline, end.ExitCode)
		f.Cap(report.Likely)
		return cause.Remedy.Summary
	}
	if hint := imageHint(container, end.ExitCode); hint != "" {
		return "Check the log for the cause of the exit. " + hint
	}
	return immediateExitAdvice(pod, container, end, fallback)
}

// immediateExitAdvice returns the advice for a process that exited right after its start, if a non-root user or the node's architecture
// can be the cause. Otherwise it returns fallback.
func immediateExitAdvice(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated, fallback string) string {
	const immediately = 2 * time.Second
	if end.StartedAt.IsZero() || end.FinishedAt.Sub(end.StartedAt.Time) > immediately {
		return fallback
	}
	if user := nonRootUser(pod, container); user != "" {
		return fmt.Sprintf("Check the log for why the process exited immediately. \"permission denied\" means that it cannot access its files as %s.", user)
	}
	if pod.Node.Object != nil {
		if arch := pod.Node.Object.Status.NodeInfo.Architecture; arch != "" && arch != "amd64" {
			return fmt.Sprintf("Check the log for why the process exited immediately. \"exec format error\" means that the image is not built for %s.", check.Truncate(arch, 20))
		}
	}
	return fallback
}
