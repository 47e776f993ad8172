package fileset

import (
	"bytes"
	"path/filepath"

	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const pipeToExplain = " | kubectl noderes explain -f -"

var workloadSign = lazyregexp.New(`\bkind["']?\s*:\s*["']?(?:Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet|Job|CronJob|NodePool|HelmRelease)\b|\bcontainers["']?\s*:`)

// MayHoldWorkload reports whether a text, which need not be valid, has the keys of a workload or a NodePool.
func MayHoldWorkload(data []byte) bool {
	return unwrap.FindNear(workloadSign(), data, "kind", "containers") != nil
}

func explainCommand(path string) string { return "kubectl noderes explain -f " + quotePath(path) }

// UnreadPath describes a file or directory that is read only if the user names it.
func UnreadPath(path, reason string) report.UnreadFile {
	return report.UnreadFile{File: path, Reason: reason, Command: explainCommand(path)}
}

var terraformWorkload = lazyregexp.New(`"(?:helm_release|kubectl_manifest|kubernetes_(?:manifest|deployment|stateful_set|daemon_?set|pod|job|cron_job)(?:_v1)?)"`)

// WhyUnread says why a file could not be read as objects, without quoting it. It returns "" for a file that has no bearing on workloads.
func WhyUnread(path string, data []byte) string {
	if isTerraform(path) && terraformWorkload().Match(data) {
		return "Terraform, which only plan, budgets, placement and whatif read"
	}
	isManifest := IsYAMLOrJSON(path) && topLevelKind().Match(data) && !bytes.Contains(data, []byte("Secret"))
	switch {
	case !isManifest && !MayHoldWorkload(data) && filepath.Ext(path) != ".jsonnet":
		if IsYAMLOrJSON(path) && sizingKey().Match(data) && looksLikeHelmValues(filepath.Base(path), data) {
			return "Helm values, which need their chart"
		}
		return ""
	case NeedsRendering(path) || (templateAction().Match(data) && !hasSyntaxError(data)):
		return "a template, which must be rendered first"
	}
	if err := safeyaml.CheckSyntax(data); err != nil {
		return err.Error()
	}
	return "not a valid manifest"
}

var (
	// objectKeys are at the top of a manifest, in YAML or JSON. Helm values and other configurations have them further down, if at all.
	objectKeys = lazyregexp.New(`(?m)^["']?apiVersion["']?\s*:|\A\s*\{\s*"(?:apiVersion|kind)"`)
	// placeholder is what a tool replaces in a value.
	placeholder = lazyregexp.New(`:\s*["']?(?:\$[({A-Z]|<|__|%|#[@{]|@[A-Za-z_.]+@)|<%|\b[A-Z]+_ME\b`)
)

// HasPlaceholder reports whether a text has a value that a tool is meant to fill in.
func HasPlaceholder(data []byte) bool { return placeholder().Match(data) }

// IsBroken reports whether a file that could not be read as objects is a manifest, as opposed to a template or some other text.
func IsBroken(path string, data []byte) bool {
	isManifest := objectKeys().Match(data) || (topLevelKind().Match(data) && MayHoldWorkload(data))
	if !isManifest || NeedsRendering(path) {
		return false
	}
	if safeyaml.CheckSyntax(data) == nil {
		return !HasPlaceholder(data) && !bytes.Contains(data, []byte("{{")) && MayHoldWorkload(data)
	}
	return hasSyntaxError(data)
}

// hasSyntaxError reports whether a text is neither YAML nor a template of it.
func hasSyntaxError(data []byte) bool {
	isTemplate := templateAction().Match(quotedText().ReplaceAll(withoutBlockScalars(data), nil)) || bytes.Contains(data, []byte("<%"))
	return !isTemplate && safeyaml.CheckSyntax(data) != nil
}

// quotedText matches comments, and the strings of one line. What looks like an action in those cannot be why a file does not parse.
var quotedText = lazyregexp.New(`(?m)^\s*#.*|"[^"{\n]*(?:\{+[^"{}\n]*\}+[^"{\n]*)*"|'[^'\n]*'`)

// blockScalarStart matches the line that begins a block scalar, and captures what stands before its key.
var blockScalarStart = lazyregexp.New(`^( *(?:- +)*)[^\s#].*: +[|>][-+1-9]{0,2}\s*$`)

// withoutBlockScalars removes the strings of several lines, in which manifests hold the templates of Vault or Prometheus.
func withoutBlockScalars(data []byte) (rest []byte) {
	keyIndent := -1
	for line := range bytes.Lines(data) {
		indent := len(line) - len(bytes.TrimLeft(line, " "))
		if keyIndent >= 0 && (indent > keyIndent || len(bytes.TrimSpace(line)) == 0) {
			continue
		}
		keyIndent = -1
		if start := blockScalarStart().FindSubmatch(line); start != nil {
			keyIndent = len(start[1])
		}
		rest = append(rest, line...)
	}
	return rest
}
