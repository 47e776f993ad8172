package unwrap

import (
	"bytes"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// This file finds the lines that a terminal shows around the output of a command.

const commands = `(?:sudo |watch )?(?:kubectl|kubecolor|oc|k|kc|kd|kg|helm|kustomize|cat|journalctl|dmesg|talosctl|microk8s|k3s|minikube)(?:\.exe|\.kubectl)?(?: |$)`

var (
	// prompt matches "$ x", "me@host:~$ x", "[me@host dir]# x", "PS C:\> x", "host% kubectl" and a kubectl command alone.
	prompt = lazyregexp.New(`^(?:[$%❯❮➜λ](?: |$)|[╰└]─[$#%❯>]|╰─(?: |$)|(?:\(\S+\) )?(?:\[[\w.~/-][^\]"]*\]|[\w.-]+@[\w.-]+[: ][^$#%]{0,80})[$#%](?: |$)|(?:PS )?[A-Z]:\\[^>]*>|` +
		`(?:[^#\s"{][^"]{0,80}?)?(?:[$%>❯»]|\S#) ?` + commands + `|(?:sudo )?(?:kubectl|oc|helm|kustomize|journalctl) [a-z-])`)
	rootPrompt   = lazyregexp.New(`^# ?` + commands)
	beginsObject = lazyregexp.New(`^(?:apiVersion:|kind:|Name:|---|\{)`)
)

// isPrompt reports whether the first line is a shell prompt or command. A root prompt ("#") also looks like a YAML comment, so it counts
// only if an object follows.
func isPrompt(lines []string) bool {
	line := lines[0]
	if isBlank(line) || indentOf(line) > 0 || dataKey().MatchString(line) {
		return false
	}
	if line[0] == '#' {
		return rootPrompt().MatchString(line) && len(lines) > 1 && beginsObject().MatchString(lines[1])
	}
	return prompt().MatchString(strings.Trim(line, "`"))
}

var (
	// bareSymbol starts the second line of a prompt, which has only a symbol before the command.
	bareSymbol = lazyregexp.New(`^(?:[$%❯❮➜λ](?: |$)|[╰└]─)`)
	// promptStatus matches a first line by its directory, user or icons.
	promptStatus = lazyregexp.New(`^(?:~|/[^\s:]*(?: on |$)|(?:\(\S+\) )?[\w.-]+@[\w.-]+[ :]|# \S+ @ \S+ in )|[☸⎈\x{E000}-\x{F8FF}]`)
	// directoryFirst matches a name with a few words, as the first line of a prompt has them. So may the last line of an output.
	directoryFirst = lazyregexp.New(`^[\w.…/-]*[a-z][\w./-]*(?: (?:on|via|in|took) .{0,100}| \S+)?$`)
)

// startsPrompt reports whether lines[i] is the first line of a prompt of two lines. At the end of a selection, the second may be missing.
func startsPrompt(lines []string, i int) bool {
	line := lines[i]
	if isBlank(line) || indentOf(line) > 0 || dataKey().MatchString(line) {
		return false
	}
	if strings.HasPrefix(line, "╭─") || strings.HasPrefix(line, "┌─") {
		return true
	}
	beginsParagraph := i == 0 || isBlank(lines[i-1])
	if i == len(lines)-1 {
		return i > 0 && line[0] != '/' && promptStatus().MatchString(line)
	}
	next := lines[i+1]
	if !bareSymbol().MatchString(next) {
		return false
	}
	isPlainShell := next[0] == '$' || next[0] == '%'
	return promptStatus().MatchString(line) || (beginsParagraph && !isPlainShell && directoryFirst().MatchString(line))
}

// clientFiles are the source files of client-go that log for discovery, requests, credentials, warnings and the streams of kubectl exec.
const clientFiles = `memcache|cached_discovery|request|round_trippers|loader|client_config|gcp|azure|cert_rotation|warnings|websocket|v[1-5]|portforward`

// clientLog matches what kubectl's libraries log to standard error, in the format of a kubelet's log.
var clientLog = lazyregexp.New(`^[IWE][0-9]{4} [0-9:.]{8,20} +[0-9]+ (?:` + clientFiles + `)\.go:[0-9]+\] `)

// IsClientLog reports whether a text starts with a line that kubectl has logged beside its output.
func IsClientLog(text []byte) bool {
	return len(text) > 0 && strings.IndexByte("IWE", text[0]) >= 0 && clientLog().Match(text)
}

// WithoutClientLog returns a text without the lines of [IsClientLog].
func WithoutClientLog(text []byte) (rest []byte) {
	if !bytes.Contains(text, []byte(".go:")) {
		return text
	}
	for line := range bytes.Lines(text) {
		if !IsClientLog(line) {
			rest = append(rest, line...)
		}
	}
	return rest
}

// isOfTerminal reports whether lines[i] is a part of a prompt, or a line that kubectl has logged.
func isOfTerminal(lines []string, i int) bool {
	return isPrompt(lines[i:]) || startsPrompt(lines, i) || IsClientLog([]byte(lines[i]))
}
