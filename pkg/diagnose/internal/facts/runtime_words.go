package facts

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// logged is a line of runc's own log, which CRI-O hands on whole.
	logged = regexp.MustCompile(`time="[^"]*" level=(\w+) msg="((?:[^"\\]|\\.)*)"`)
	// answered is how docker 1.12 and 1.13 wrapped what they said.
	answered = regexp.MustCompile(`^\{"message":"(.*)"\}\)?$`)
	// cgroupFolder is that of a container, which fills lines and tells nothing.
	cgroupFolder = regexp.MustCompile(`/sys/fs/cgroup/[^\s"]*[0-9a-f]{64}[^\s"/]*/`)
	// passedOn are the layers through which an error comes: its cause stands behind the last of them.
	passedOn = regexp.MustCompile(`: ErrImagePull: |[Ff]ailed to pull (?:and unpack )?image "[^"]*": |failed to resolve reference "[^"]*": |failed to (?:copy|do request|authorize): |httpReadSeeker: failed open: | desc = |Error response from daemon: |failed to (?:create|start) containerd task: |failed to create shim(?: task)?: |OCI runtime create failed: |(?:runc|crun|container) create failed: |` +
		`unable to start container process: |\w+_linux\.go:[0-9]+: |error during container init: |(?:container init|starting container process) caused:? \\*"?|failed to generate (?:container "[^"]*" )?spec: |failed to create containerd container: |stderr: |Output: |\(durationBeforeRetry [^)]{1,40}\)\.? Error: "?|` +
		`failed to set ?up network for sandbox "[^"]*": |failed to set up pod "[^"]*" network: |failed \(add\): |add cmd: |(?:MountVolume|AttachVolume|MapVolume)\.\w+ failed for volume "[^"]*" ?: `)
)

// WithoutWarnings keeps the errors of a runtime's log: warnings stand before them and do not matter.
func WithoutWarnings(message string) string {
	var errors []string
	for _, m := range logged.FindAllStringSubmatch(message, -1) {
		if m[1] == "error" || m[1] == "fatal" {
			errors = append(errors, strings.ReplaceAll(m[2], `\"`, `"`))
		}
	}
	if len(errors) == 0 {
		return message
	}
	return strings.Join(errors, "\n")
}

// CauseIn is the cause in a message of a container runtime or a plugin, without the layers that passed it on.
func CauseIn(message string) string {
	message, _, _ = strings.Cut(WithoutWarnings(message), ", failed to clean up sandbox")
	for _, at := range slices.Backward(passedOn.FindAllStringIndex(message, -1)) {
		const empty = "\\\":.,] \n"
		if rest := strings.TrimSpace(message[at[1]:]); strings.TrimPrefix(strings.Trim(rest, empty), "unknown") != "" {
			message = rest
			break
		}
	}
	message = strings.TrimSuffix(strings.TrimSpace(strings.ReplaceAll(message, `\"`, `"`)), ": unknown")
	if m := answered.FindStringSubmatch(message); m != nil {
		message = m[1]
	}
	message = cgroupFolder.ReplaceAllString(message, "…/")
	if strings.Count(message, `"`)%2 == 1 { // a layer that is gone opened the quotation
		message = strings.TrimSuffix(message, `"`)
	}
	return message
}
