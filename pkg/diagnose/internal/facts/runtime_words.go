package facts

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

var (
	// runcLogLine matches a line of runc's log, which CRI-O passes on unchanged.
	runcLogLine = lazyregexp.New(`time="[^"]*" level=(\w+) msg="((?:[^"\\]|\\.)*)"`)
	// dockerErrorWrapper matches the wrapper around the errors of Docker 1.12 and 1.13.
	dockerErrorWrapper = lazyregexp.New(`^\{"message":"(.*)"\}\)?$`)
	// cgroupPathPattern matches a container's cgroup path, which is long and adds nothing.
	cgroupPathPattern = lazyregexp.New(`/sys/fs/cgroup/[^\s"]*[0-9a-f]{64}[^\s"/]*/`)
	// errorPrefixes matches the prefixes that each layer adds to an error. The cause follows the last one.
	errorPrefixes = lazyregexp.New(`: ErrImagePull: |[Ff]ailed to pull (?:and unpack )?image "[^"]*": |failed to resolve reference "[^"]*": |failed to (?:copy|do request|authorize): |httpReadSeeker: failed open: | desc = |Error response from daemon: |failed to (?:create|start) containerd task: |failed to create shim(?: task)?: |OCI runtime create failed: |(?:runc|crun|container) create failed: |` +
		`unable to start container process: |\w+_linux\.go:[0-9]+: |error during container init: |(?:container init|starting container process) caused:? \\*"?|failed to generate (?:container "[^"]*" )?spec: |failed to create containerd container: |stderr: |Output: |\(durationBeforeRetry [^)]{1,40}\)\.? Error: "?|` +
		`failed to set ?up network for sandbox "[^"]*": |failed to set up pod "[^"]*" network: |failed \(add\): |add cmd: |(?:MountVolume|AttachVolume|MapVolume)\.\w+ failed for volume "[^"]*" ?: `)
)

// ExtractRuncErrors returns the texts of the error and fatal lines in runc's log output, dropping its warnings. A message without such
// lines is returned unchanged.
func ExtractRuncErrors(message string) string {
	var errors []string
	for _, m := range runcLogLine().FindAllStringSubmatch(message, -1) {
		if m[1] == "error" || m[1] == "fatal" {
			errors = append(errors, strings.ReplaceAll(m[2], `\"`, `"`))
		}
	}
	if len(errors) == 0 {
		return message
	}
	return strings.Join(errors, "\n")
}

// InnermostError returns the root cause in an error message of a container runtime or plugin, without the prefixes that each layer added.
func InnermostError(message string) string {
	message, _, _ = strings.Cut(ExtractRuncErrors(message), ", failed to clean up sandbox")
	message = textAfterErrorPrefixes(message)
	message = strings.TrimSuffix(strings.TrimSpace(strings.ReplaceAll(message, `\"`, `"`)), ": unknown")
	if m := dockerErrorWrapper().FindStringSubmatch(message); m != nil {
		message = m[1]
	}
	message = cgroupPathPattern().ReplaceAllString(message, "…/")
	if strings.Count(message, `"`)%2 == 1 { // the opening quote was in a removed prefix
		message = strings.TrimSuffix(message, `"`)
	}
	return message
}

// textAfterErrorPrefixes returns the text after the last known error prefix that is followed by more than punctuation and the word
// "unknown". It returns the whole message if there is no such prefix.
func textAfterErrorPrefixes(message string) string {
	const punctuation = "\\\":.,] \n"
	for _, match := range slices.Backward(errorPrefixes().FindAllStringIndex(message, -1)) {
		rest := strings.TrimSpace(message[match[1]:])
		if strings.TrimPrefix(strings.Trim(rest, punctuation), "unknown") != "" {
			return rest
		}
	}
	return message
}
