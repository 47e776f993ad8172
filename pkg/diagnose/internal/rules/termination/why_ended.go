package termination

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var (
	programErrors = signatures.Load("program-errors")
	imageHints    = signatures.Load("image-hints")
)

// ofFault are the lines of a log that name an error: what comes after them is often where in the program it came up.
var ofFault = regexp.MustCompile(`(?i)panic: |\bfatal\b|error: |exception\b|\[emerg\]`)

// lastLine is the line of a program's last words that tells most: the one with the known trouble, with an error, or the last.
func lastLine(message string) string {
	message = strings.TrimSpace(message)
	at := len(message)
	if m := ofFault.FindStringIndex(message); m != nil {
		at = m[0]
	}
	if whole, ok := programErrors.Match(message); ok {
		for line := range strings.Lines(message) {
			if programErrors.Is(line, whole.Reason) {
				return strings.TrimSpace(line)
			}
		}
	}
	begin := strings.LastIndexByte(message[:at], '\n') + 1
	line, _, _ := strings.Cut(message[begin:], "\n")
	return strings.TrimSpace(line)
}

// atProbe stands for the exit code of a container that runs and fails its probe.
const atProbe = -1

// usually is what ends the program of a known image with that code, "" where none is known.
func usually(k facts.Container, code int32) string {
	name, _, _ := strings.Cut(k.Image[strings.LastIndexByte(k.Image, '/')+1:], ":")
	event := fmt.Sprint(code)
	if code == atProbe {
		event = "probe"
	}
	m, _ := imageHints.Match(name + " " + event)
	return m.Fix
}

// ofArchitecture is a name of one in that of an image, as the field calls it and as Go does.
var ofArchitecture = regexp.MustCompile(`(?:^|[-_/:.])(amd64|x86[-_]64|arm64v8|arm64|aarch64|arm32v[67]|armv7|armhf)(?:[-_/:.]|$)`)

// otherArchitecture is the one that an image's name has, where it is not the node's; else "".
func otherArchitecture(c *facts.Pod, k facts.Container) string {
	m := ofArchitecture.FindStringSubmatch(k.Image)
	if m == nil || c.Node.Object == nil || c.Node.Object.Status.NodeInfo.Architecture == "" {
		return ""
	}
	arch := "arm"
	switch {
	case strings.HasPrefix(m[1], "amd") || strings.HasPrefix(m[1], "x86"):
		arch = "amd64"
	case strings.Contains(m[1], "64"):
		arch = "arm64"
	}
	if arch == c.Node.Object.Status.NodeInfo.Architecture || arch == "arm" && c.Node.Object.Status.NodeInfo.Architecture == "arm64" { // which runs both, as a rule
		return ""
	}
	return arch
}

// afterEnd returns the fix for a program that exited by itself. If its termination message or its image
// names the cause, that becomes the finding's reason and headline.
func afterEnd(c *facts.Pod, f *report.Finding, k facts.Container, end *corev1.ContainerStateTerminated, otherwise string) string {
	cause, known := diagnosis.Recognize(c.Node, end.Message, programErrors)
	if arch := otherArchitecture(c, k); !known && arch != "" {
		known, cause = true, diagnosis.Cause{Reason: "ExecFormatError", ShortFix: "build for the node's CPU",
			Headline: fmt.Sprintf("the image is built for %s, but the node is %s", arch, c.Node.Object.Status.NodeInfo.Architecture),
			Remedy:   report.Remedy{Summary: "Use an image built for the node's architecture, or select matching nodes with kubernetes.io/arch."}}
	}
	if known {
		f.Reason, f.Key, f.ShortFix, f.Headline = cause.Reason, "", cause.ShortFix, fmt.Sprintf("%s (exit code %d)", cause.Headline, end.ExitCode)
		f.Cap(report.Likely)
		return cause.Remedy.Summary
	}
	if often := usually(k, end.ExitCode); often != "" {
		return "Check the log for the cause of the exit. " + often
	}
	const atOnce = 2 * time.Second
	if end.StartedAt.IsZero() || end.FinishedAt.Sub(end.StartedAt.Time) > atOnce {
		return otherwise
	}
	if user := runsAs(c, k); user != "" {
		return fmt.Sprintf("Check the log for why the process exited immediately. \"permission denied\" means that it cannot access its files as %s.", user)
	}
	if c.Node.Object != nil {
		if arch := c.Node.Object.Status.NodeInfo.Architecture; arch != "" && arch != "amd64" {
			return fmt.Sprintf("Check the log for why the process exited immediately. \"exec format error\" means that the image is not built for %s.", check.Cut(arch, 20))
		}
	}
	return otherwise
}
