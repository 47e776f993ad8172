package fileset

import (
	"bytes"
	"path/filepath"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const pipeToExplain = " | kubectl noderes explain -f -"

var workloadSign = lazyregexp.New(`\bkind["']?\s*:\s*["']?(?:Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet|Job|CronJob|NodePool|HelmRelease)\b|\bcontainers["']?\s*:`)

// MayHoldWorkload reports whether a text, which need not be valid, has the keys of a workload or a NodePool.
func MayHoldWorkload(data []byte) bool {
	if text, err := manifest.Text(data); err == nil {
		data = text
	}
	return unwrap.FindNear(workloadSign(), data, "kind", "containers") != nil
}

// IsToolDirectory reports whether a directory of this name holds what a tool has downloaded or keeps for itself.
func IsToolDirectory(name string) bool { return slices.Contains(toolDirectories, name) }

// UnreadChart describes the Helm chart in a directory.
func UnreadChart(dir string) report.UnreadFile {
	return report.UnreadFile{File: dir, Reason: "a Helm chart", Command: "helm template " + quotePath(dir) + pipeToExplain}
}

// UnreadPath describes a file or directory that is read only if the user names it.
func UnreadPath(path, reason string) report.UnreadFile {
	return report.UnreadFile{File: path, Reason: reason, Command: "kubectl noderes explain -f " + quotePath(path)}
}

var terraformWorkload = lazyregexp.New(`"(?:helm_release|kubectl_manifest|kubernetes_(?:manifest|deployment|stateful_set|daemon_?set|pod|job|cron_job)(?:_v1)?)"`)

// NeedsRendering reports whether a file's name is that of a tool's source, which may generate manifests.
func NeedsRendering(path string) bool {
	return isTemplateName(path) || isTerraform(path) || slices.Contains([]string{".tpl", ".tmpl", ".template"}, filepath.Ext(path))
}

// WhyUnread says why a file could not be read as objects, without quoting it. It returns "" for a file that has no bearing on workloads.
func WhyUnread(path string, data []byte) string {
	if isTerraform(path) && terraformWorkload().Match(data) {
		return "Terraform, which only plan, budgets, placement and whatif read"
	}
	isManifest := isYAMLOrJSON(path) && topLevelKind().Match(data) && !bytes.Contains(data, []byte("Secret"))
	switch {
	case !isManifest && !MayHoldWorkload(data) && filepath.Ext(path) != ".jsonnet":
		if isYAMLOrJSON(path) && sizingKey().Match(data) && looksLikeHelmValues(filepath.Base(path), data) {
			return "Helm values, which need their chart"
		}
		return ""
	case NeedsRendering(path) || templateAction().Match(data):
		return "a template, which must be rendered first"
	}
	if err := safeyaml.CheckSyntax(data); err != nil {
		return err.Error()
	}
	return "not a valid manifest"
}

// IsRelease reports whether objects of a kind stand for workloads that another tool renders.
func IsRelease(kind string) bool {
	return slices.Contains([]string{"HelmRelease", "HelmChart", "Application", "ApplicationSet", "Template"}, kind)
}
