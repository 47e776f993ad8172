package fileset

import (
	"path/filepath"
	"slices"
	"strings"
)

// role is what the name of a file says about it, for every command.
type role int

const (
	roleOther role = iota
	roleManifest
	roleKustomization
	roleTerraform
	// roleTemplate is the source of a tool that generates manifests, and roleTextTemplate a template of any kind of text.
	roleTemplate
	roleTextTemplate
)

// chartFile makes its directory a Helm chart.
const chartFile = "Chart.yaml"

func roleOf(path string) role {
	switch {
	case IsKustomization(path):
		return roleKustomization
	case isTerraform(path):
		return roleTerraform
	case IsYAMLOrJSON(path):
		return roleManifest
	case isTemplateName(path):
		return roleTemplate
	case slices.Contains([]string{".tpl", ".tmpl", ".template"}, filepath.Ext(path)):
		return roleTextTemplate
	}
	return roleOther
}

// IsYAMLOrJSON reports whether a file has the extension of a file of objects.
func IsYAMLOrJSON(path string) bool {
	return slices.Contains([]string{".json", ".yaml", ".yml"}, filepath.Ext(path))
}

// NeedsRendering reports whether a file's name is that of a tool's source, which may generate manifests.
func NeedsRendering(path string) bool {
	return slices.Contains([]role{roleTerraform, roleTemplate, roleTextTemplate}, roleOf(path))
}

// IsToolDirectory reports whether a directory of this name holds what a tool has downloaded or keeps for itself.
func IsToolDirectory(name string) bool {
	return slices.Contains([]string{".git", ".terraform", ".terragrunt-cache", "node_modules"}, name)
}

func isInToolDirectory(relativePath string) bool {
	return slices.ContainsFunc(strings.Split(relativePath, "/"), IsToolDirectory)
}

func isHidden(relativePath string) bool { return strings.Contains("/"+relativePath, "/.") }

// IsExcluded reports whether a search leaves out a file, because it is in a hidden directory, or in one with fixtures or the code of others.
func IsExcluded(relativePath string) bool {
	dir := "/" + relativePath[:strings.LastIndex(relativePath, "/")+1]
	return slices.ContainsFunc([]string{"/.", "/vendor/", "/node_modules/", "/testdata/"}, func(part string) bool { return strings.Contains(dir, part) })
}

// HasUpperCaseExtension reports whether a file ends in .YAML or the like, which kubectl skips in a directory too.
func HasUpperCaseExtension(path string) bool {
	return !IsYAMLOrJSON(path) && IsYAMLOrJSON(strings.ToLower(path))
}
