package nodes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// logEntry is a line of the kubelet log, with its error stripped of wrapping prefixes.
type logEntry struct {
	message, line string
	times         int // number of occurrences
}

func (l logEntry) found() bool { return l.message != "" }

func (l logEntry) evidence(means string) report.Evidence {
	return facts.KubeletLogEvidence(l.line, means)
}

// kubeletLog holds the last unresolved problem of each kind in a kubelet log.
type kubeletLog struct {
	exitCause         logEntry // why its last start failed, or who stopped it
	apiError          logEntry // why the API server does not accept its status
	runtime           logEntry // why it starts no pods
	network           logEntry // why its node has no pod network
	lastNotReadyCause logEntry // the later of runtime and network, even if it is resolved
	cniPod            logEntry // the failure of its CNI pod; message is the pod's namespace/name
	lastError         string
	running           bool // it has started, and none of the above is set
}

// fatalPhrases are the phrases that precede the error with which a kubelet exits. Up to 1.23, each startup step had its own.
var fatalPhrases = []string{
	"Failed to start ContainerManager", "Failed to start cAdvisor", "command failed", "Failed to run kubelet", "failed to run Kubelet", "ubelet exited", "panic: ", "Error: failed to parse kubelet flag:",
	"failed to load Kubelet config file", "Failed to listen and serve", "Failed to start OOM watcher", "Failed at step ", "Failed to initialize internal modules", "Failed to construct kubelet dependencies",
	"Failed to initialize CSINode", "Kubelet failed to get node info", "Failed to load environment files: ", "kubelet: /lib",
	"Failed to load kubelet config file", "Failed to validate kubelet configuration", "Failed to validate kubelet flags", "Failed to parse kubelet flag", "Failed to set feature gates",
}

// embeddedFatalPhrases are the fatal errors of programs that embed the kubelet, such as k3s. The phrase is part of the error.
var embeddedFatalPhrases = []string{"containerd exited", "containerd: exit status", "containerd: fork/exec", "starting kubernetes: ", "Failed to find memory cgroup"}

// managerErrorPhrases are CPU and Memory Manager errors. The kubelet exits a line later, which an excerpt may omit.
var managerErrorPhrases = []string{"ould not initialize checkpoint manager", "ailed to initialize cpu manager", "ailed to initialize memory manager", "Policy start error", "policy start error"}

var exitPhrases = slices.Concat(fatalPhrases, managerErrorPhrases)

// legacyExitError captures the exit error of kubelets before 1.10, which has no klog header.
var legacyExitError = lazyregexp.New(`(?:^|kubelet(?:-wrapper)?\[[0-9]+\]: )error: (.{1,1000})`)

// flagUnknown captures the error for an unknown flag, which precedes the usage text.
var flagUnknown = lazyregexp.New(`(?:\bError: |\] )(unknown (?:shorthand )?flag: .{1,200})|Incorrect Usage:? (flag provided but not defined: .{1,100})`)

// systemdExitMessages matches systemd's messages for a failed or stopped kubelet, most specific first. They count only if the kubelet logged no error.
var systemdExitMessages = []lazyregexp.Regexp{
	lazyregexp.New(`(ExecStartPre=.{1,300}? \(code=(?:exited, status=[1-9]|killed|dumped).{0,30}?\))`),
	lazyregexp.New(`((?:Start-pre|[Ss]tart) operation timed out|Watchdog timeout|Dependency failed for .{1,80}|Failed with result 'oom-kill'|Result: oom-kill)`),
	lazyregexp.New(`(?i)main (?:process exited, |PID: [0-9]+ \()(code=[^)]+)`),
	lazyregexp.New(`(Active: inactive \(dead\)|could not be found|\bis masked)`),
	lazyregexp.New(`(?i)control process exited, (code=(?:exited, status=[1-9]|killed).{0,30})`),
	lazyregexp.New(`(Start request repeated too quickly|Result: start-limit)`),
}

// unitOrProgram captures the systemd unit, or the program that embeds the kubelet.
var unitOrProgram = lazyregexp.New(`\b(k3s|k3s-agent|rke2-server|rke2-agent|k0scontroller|k0sworker|snap\.microk8s\.daemon-kubelite|snap\.microk8s\.daemon-kubelet)\.service\b|\b(k3s|rke2|k0s|microk8s\.daemon-kubelite)\[[0-9]+\]: `)

// detectSystemdUnit returns the systemd unit that wrote the log, such as k3s-agent. It returns "" for kubelet.service or an unknown unit.
func detectSystemdUnit(data []byte) string {
	m := unitOrProgram().FindSubmatch(data)
	if m == nil {
		return ""
	}
	if len(m[1]) > 0 {
		return string(m[1])
	}
	agent := bytes.Contains(data, []byte(" agent"))
	switch program := string(m[2]); {
	case program == "k3s" && agent:
		return "k3s-agent"
	case program == "rke2" && agent:
		return "rke2-agent"
	case program == "rke2":
		return "rke2-server"
	case program == "k0s":
		return "k0sworker"
	case program == "k3s":
		return program
	}
	return "snap.microk8s.daemon-kubelite"
}

// cleanExit matches a clean exit or SIGTERM.
var cleanExit = lazyregexp.New(`status=(?:0/|15/)`)

// unitStateChange matches systemd's start and stop messages for the kubelet's unit, and captures their time.
var unitStateChange = lazyregexp.New(`^(.{0,40}?)(?: \S+)? systemd\[[0-9]+\]: (Started|Starting|Stopped) (?:.{0,60}(?i:kubelet|kubernetes|k3s|rke2|k0s|microk8s))`)

// apiErrorPhrases are the errors of a running kubelet that cannot post its status. k3s and RKE2 make further requests first.
var apiErrorPhrases = []string{
	"Unable to register node", "ailed to list *v1", "The currently active ", "ailed while requesting a signed certificate from the control plane", "ailed to request signed certificate",
	"Error updating node status, will retry", "Failed to ensure lease exists, will retry", "Failed to ensure node lease exists, will retry", "failed to ensure lease exists, will retry", "ailed to update lease",
	"Waiting to retrieve agent configuration; server is not ready: ", "failed to get CA certs: ",
}

// nodeNotFound captures the node name that the kubelet uses for itself.
var nodeNotFound = lazyregexp.New(`node \\?"([a-z0-9.-]{1,253})\\?" not found`)

// notRegistered prefixes the error of a kubelet that does not find its own Node.
const notRegistered = "not registered: "

// awaitsCertificate matches the messages of a kubelet that has requested its first certificate.
var awaitsCertificate = lazyregexp.New(`(?i)certificate signing request (?:\S{1,60} )?is approved, waiting to be issued|Waiting for client certificate to be issued`)

// startedPhrases are messages that a kubelet logs only after a successful start.
var startedPhrases = []string{"Successfully registered node", "Node was previously registered", "SyncLoop ADD", "SyncLoop (ADD", "SyncLoop (PLEG)", "SyncLoop (probe)"}

// notReadyPhrases are messages that a kubelet repeats while its node cannot run pods.
var notReadyPhrases = []string{"kipping pod synchronization", "ontainer runtime not ready", "ontainer runtime sanity check failed", "Node became not ready", "ontainer runtime network not ready"}

// becameReady matches the messages of a node that becomes Ready.
var becameReady = lazyregexp.New(`just became ready|event="?NodeReady\b|Recording NodeReady event`)

// runtimeTimeout matches a kubelet's error about a request to its container runtime that timed out.
var runtimeTimeout = lazyregexp.New(`(?i)(?:sandbox|ListContainers|ContainerStatus|getKubeletContainers|garbage collection|GenericPLEG|ListImages|from (?:runtime|image) service failed).*deadline ?exceeded`)

// logrusLine matches a log line of k3s, RKE2 or k0s.
var logrusLine = lazyregexp.New(`(?:level=(fatal|error|warning|info) msg=|\b(FATA|ERRO|WARN|INFO)\[[0-9TZ:.+-]+\] )(.*)`)

// resolvedAfter is how long a repeating error must be absent to count as resolved.
const resolvedAfter = 30 * time.Second

// readLog parses the kubelet's log. The result is empty if there is no log.
func (n *Node) readLog() kubeletLog {
	data, err := n.Files.File("kubelet.log")
	if err != nil {
		return kubeletLog{}
	}
	if n.Object == nil {
		n.Unit = detectSystemdUnit(data[:min(maxLogBytes, len(data))])
	}
	r := logReader{node: n.Name}
	for line := range facts.LogTail(data, maxLogBytes) {
		r.read(line)
	}
	return r.result()
}

// maxLogBytes is how much of the end of a log is read. Older errors are no longer relevant.
const maxLogBytes = 16 << 20

// logReader parses a kubelet log line by line.
type logReader struct {
	node string
	log  kubeletLog
	// previousError is the one that the next lines wrap. reason is a more specific cause logged before the last error.
	previousError, reason string
	service               logEntry // systemd's last message about an exit
	servicePriority       int      // its priority, by its index in systemdExitMessages
	stopped               logEntry // systemd has stopped the unit since
	disabled              bool     // the unit is not enabled at boot
	at, runtimeAt         time.Time
	networkAt             time.Time
}

// read parses one log line, in klog or logrus format, and updates the reader's state.
func (r *logReader) read(line string) {
	text, severity := unwrapLogrusLine(line)
	header := facts.KlogHead().FindStringSubmatchIndex(text) // the submatches are the severity letter and the time
	if header != nil {
		severity = text[header[2]:header[3]]
		if at, err := time.Parse("0102 15:04:05", text[header[4]:header[5]]); err == nil {
			r.at = at
		}
	}
	r.readHealth(text, line)
	r.readAPIError(text, line)
	r.readExitError(text, line, severity, header)
	r.readService(text, line)
	if severity != "E" && severity != "F" {
		return
	}
	r.log.lastError = text
	if header != nil {
		r.log.lastError = strings.TrimSpace(text[header[1]:])
	}
}

// unwrapLogrusLine returns the message of a logrus line and, for an error or a fatal error, the klog severity letter "E" or "F". Any other
// line is only trimmed.
func unwrapLogrusLine(line string) (text, severity string) {
	text = strings.TrimSpace(line)
	if m := logrusLine().FindStringSubmatch(text); m != nil {
		severity = map[string]string{"fatal": "F", "FATA": "F", "error": "E", "ERRO": "E"}[m[1]+m[2]]
		text = m[3]
		if quoted, err := strconv.QuotedPrefix(text); err == nil {
			text, _ = strconv.Unquote(quoted)
		}
	}
	return text, severity
}

// readHealth records whether a log line shows that the kubelet started, that the node became Ready, or why it is not ready.
func (r *logReader) readHealth(text, line string) {
	for _, startedPhrase := range startedPhrases {
		if strings.Contains(text, startedPhrase) {
			r.log.exitCause = logEntry{}
			r.service = logEntry{}
			r.servicePriority = 0
			r.stopped = logEntry{}
			r.log.running = true
			if strings.HasPrefix(startedPhrase, "SyncLoop") { // the sync loop runs only while the runtime is healthy
				r.log.runtime = logEntry{}
			}
		}
	}
	if m := cniPodFailure().FindStringSubmatch(text); m != nil {
		r.log.cniPod = logEntry{m[1], strings.TrimSpace(line), r.log.cniPod.times + 1}
	}
	if becameReady().MatchString(text) {
		r.log.runtime = logEntry{}
		r.log.network = logEntry{}
		r.log.running = true
	}
	r.readNotReadyCause(text, line)
}

// readNotReadyCause records why the node cannot run pods, if the log line says so. It counts as a network problem only if the message does
// not also blame the container runtime.
func (r *logReader) readNotReadyCause(text, line string) {
	for _, phrase := range notReadyPhrases {
		_, after, ok := strings.Cut(text, phrase)
		if !ok {
			continue
		}
		message := extractConditionMessage(after)
		if message == "" {
			return
		}
		entry := &r.log.runtime
		lastSeen := &r.runtimeAt
		if strings.Contains(message, "NetworkReady=false") && !strings.Contains(message, "PLEG") && !strings.Contains(message, "container runtime is down") {
			entry = &r.log.network
			lastSeen = &r.networkAt
		}
		*entry = logEntry{message, strings.TrimSpace(line), entry.times + 1}
		*lastSeen = r.at
		r.log.lastNotReadyCause = *entry
		return
	}
}

// cniPodFailure matches a failure of a network plugin's pod.
var cniPodFailure = lazyregexp.New(`(?:Probe failed|Error syncing pod).*\bpod="([a-z0-9-]{1,63}/(?:aws-node|calico-node|canal|rke2-canal|cilium|kube-flannel(?:-ds)?|weave-net|kube-router|antrea-agent|ovnkube-node|kindnet)-[a-z0-9]{5})"`)

// conditionPatterns capture the message of the node's condition in the different log formats.
var conditionPatterns = []lazyregexp.Regexp{
	lazyregexp.New(`"message":"((?:[^"\\]|\\.){1,1000})`),
	lazyregexp.New(`\bMessage:(.{1,1000}?)\}`),
	lazyregexp.New(`(?:err|networkReady|runtimeReady)="((?:[^"\\]|\\.){1,1000})`),
}

// extractConditionMessage returns the message of the node condition in the rest of a log line, or the trimmed text if no known format
// matches.
func extractConditionMessage(rest string) string {
	for _, pattern := range conditionPatterns {
		if m := pattern().FindStringSubmatch(rest); m != nil {
			return strings.ReplaceAll(m[1], `\"`, `"`)
		}
	}
	return strings.Trim(rest, `" :-`)
}

// podFromAPI shows that the kubelet reaches the API server again: it logs nothing when its lease recovers.
var podFromAPI = lazyregexp.New(`SyncLoop (?:ADD" source="api" pods=\[[^\]]|\(ADD, "api"\): "[^"])`)

// readAPIError looks for errors that keep the kubelet from reaching the API server.
func (r *logReader) readAPIError(text, line string) {
	line = strings.TrimSpace(line)
	nodeRegistered := strings.Contains(text, startedPhrases[0]) || strings.Contains(text, startedPhrases[1])
	if nodeRegistered || podFromAPI().MatchString(text) { // the kubelet reaches the API server again
		r.log.apiError = logEntry{}
	}
	// With a wrong node name this error is permanent. With the right one, it appears until the node is registered.
	noOtherError := !r.log.apiError.found() || strings.HasPrefix(r.log.apiError.message, notRegistered)
	if m := nodeNotFound().FindStringSubmatch(text); m != nil && (m[1] != r.node || noOtherError) {
		message := fmt.Sprintf("node %q not found", m[1])
		if m[1] == r.node {
			message = notRegistered + message
		}
		r.log.apiError = logEntry{message, line, r.log.apiError.times + 1}
	}
	if m := awaitsCertificate().FindString(text); m != "" {
		r.log.apiError = logEntry{m, line, r.log.apiError.times + 1}
	}
	for _, phrase := range apiErrorPhrases {
		i := strings.Index(text, phrase)
		if i < 0 {
			continue
		}
		message := extractError(text, i+len(phrase))
		if strings.Contains(message, "could not find the requested resource") { // the API server does not serve this kind
			continue
		}
		if _, cause, ok := strings.Cut(message, "with API server: "); ok { // the format before structured logging
			message = cause
		}
		if _, cause, ok := strings.Cut(message, ": "); ok && strings.HasPrefix(phrase, "ailed to list") { // skip the kind of object
			message = cause
		}
		r.log.apiError = logEntry{message, line, r.log.apiError.times + 1}
	}
}

// specificCauses are specific causes that a kubelet logs before a vaguer exit error.
var specificCauses = []lazyregexp.Regexp{
	lazyregexp.New(`static policy invalid state: (.{1,1000})`), // before 1.19 a panic follows
	lazyregexp.New(`(?i)(part of the existing bootstrap client certificate .{1,300}?is expired: [0-9-]+ [0-9:]+)`),
}

// readExitError records the error with which the kubelet exits, if the log line has one. severity is the klog severity letter, and header
// has the submatch indexes of the klog header, or is nil.
func (r *logReader) readExitError(text, line, severity string, header []int) {
	line = strings.TrimSpace(line)
	setExitCause := func(message string) {
		message = strings.TrimSpace(message)
		if message != "" {
			r.log.exitCause = logEntry{message, line, 1}
			r.log.running = false
			r.stopped = logEntry{}
		}
	}
	if m := legacyExitError().FindStringSubmatch(text); m != nil {
		setExitCause(m[1])
	}
	if message, ok := exitErrorAtPhrase(text, r.previousError); ok {
		setExitCause(message)
	} else if severity == "F" { // a fatal line is the last one before the exit
		if header != nil {
			text = text[header[1]:]
		}
		setExitCause(text)
	}
	if m := flagUnknown().FindStringSubmatch(text); m != nil {
		setExitCause(m[1] + m[2])
	}
	r.preferSpecificCause(text)
	if _, field, ok := strings.Cut(text, `err="`); ok && !strings.HasSuffix(text, ">") {
		r.previousError = strings.TrimSuffix(field, `"`) // completes a later line that a pager cut off with ">"
	}
}

// exitErrorAtPhrase returns the exit error in a log line that has one of the known phrases. previousError completes a truncated error.
func exitErrorAtPhrase(text, previousError string) (string, bool) {
	for _, phrase := range exitPhrases {
		if i := strings.Index(text, phrase); i >= 0 {
			return restoreTruncated(extractError(text, i+len(phrase)), previousError), true
		}
	}
	for _, phrase := range embeddedFatalPhrases {
		if i := strings.Index(text, phrase); i >= 0 {
			return text[i:], true
		}
	}
	return "", false
}

// preferSpecificCause remembers a specific cause in a log line, and uses it in place of the vague exit error that follows such a cause.
func (r *logReader) preferSpecificCause(text string) {
	for _, pattern := range specificCauses {
		if m := pattern().FindStringSubmatch(text); m != nil {
			r.reason = strings.TrimSpace(m[1])
		}
	}
	if r.reason != "" && (strings.HasPrefix(r.log.exitCause.message, "[cpumanager] static policy invalid state,") || strings.Contains(r.log.exitCause.message, "unable to load bootstrap kubeconfig")) {
		r.log.exitCause.message = r.reason
	}
}

// readService looks for systemd's messages about the kubelet's unit.
func (r *logReader) readService(text, line string) {
	line = strings.TrimSpace(line)
	if strings.HasPrefix(text, "Loaded: ") {
		r.disabled = strings.Contains(text, "; disabled")
	}
	if m := unitStateChange().FindStringSubmatch(text); m != nil {
		r.stopped = logEntry{}
		if m[2] == "Stopped" {
			r.stopped = logEntry{strings.TrimSpace("it was stopped " + m[1]), line, 1}
		}
	}
	// The patterns are sorted by falling priority. Only one that is at least as specific as the recorded message can replace it.
	lessSpecificCount := max(r.servicePriority-1, 0)
	for i, pattern := range systemdExitMessages[:len(systemdExitMessages)-lessSpecificCount] {
		m := pattern().FindStringSubmatch(text)
		if m == nil || cleanExit().MatchString(m[1]) {
			continue
		}
		r.service = logEntry{strings.TrimSpace(m[1]), line, 1}
		r.servicePriority = len(systemdExitMessages) - i
		if r.disabled {
			r.service.message += ", and disabled"
		}
		return
	}
}

// result returns the parsed log without the errors that have stopped repeating. If the kubelet logged no exit error, systemd's message is
// used as the exit cause.
func (r *logReader) result() kubeletLog {
	if r.log.runtime.found() && r.at.Sub(r.runtimeAt) > resolvedAfter {
		r.log.runtime = logEntry{}
	}
	if r.log.network.found() && r.at.Sub(r.networkAt) > resolvedAfter {
		r.log.network = logEntry{}
	}
	if !r.log.exitCause.found() {
		r.log.exitCause = r.service
	}
	if !r.log.exitCause.found() {
		r.log.exitCause = r.stopped
	}
	return r.log
}

// restoreTruncated completes an error message that a pager cut off with ">", using the earlier error that the message wraps.
func restoreTruncated(message, previousError string) string {
	truncated, ok := strings.CutSuffix(message, ">")
	if !ok {
		return message
	}
	separator := strings.LastIndex(truncated, ": ")
	if separator < 0 {
		return message
	}
	wrappers := truncated[:separator+len(": ")]
	innermost := truncated[len(wrappers):]
	if innermost != "" && strings.HasPrefix(previousError, innermost) {
		return wrappers + previousError
	}
	return message
}

// extractError returns the error in a log line: the err field of a JSON or structured line, or else the text from offset on.
func extractError(line string, offset int) string {
	message := strings.TrimLeft(line[offset:], `": `)
	if i := strings.Index(line, "{"); i >= 0 {
		var object struct{ Err, Error string }
		if json.NewDecoder(strings.NewReader(line[i:])).Decode(&object) == nil && object.Err+object.Error != "" {
			message = object.Err + object.Error
		}
	}
	for _, field := range []string{`err="`, `error="`} {
		if _, rest, ok := strings.Cut(line[offset:], field); ok {
			message = unquoteLogField(rest)
			break
		}
	}
	for _, prefix := range []string{"failed to run Kubelet: ", "Failed to start ContainerManager "} {
		message = strings.TrimPrefix(message, prefix)
	}
	return strings.TrimSpace(message)
}

// unquoteLogField returns the value of a quoted log field, given the rest of the line after its opening quote. The closing quote must be
// followed by a space or the end of the line. Otherwise the log was copied without its escapes, and the whole rest is the value.
func unquoteLogField(rest string) string {
	quoted, err := strconv.QuotedPrefix(`"` + rest)
	if err == nil {
		afterQuote := rest[len(quoted)-len(`"`):]
		if afterQuote == "" || afterQuote[0] == ' ' {
			value, _ := strconv.Unquote(quoted)
			return value
		}
	}
	return strings.TrimSuffix(strings.TrimSpace(rest), `"`)
}
