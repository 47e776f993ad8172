package scripts

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	rule      = regexp.MustCompile(`(?m)^([a-z][a-z0-9-]*):`)
	described = regexp.MustCompile(`(?m)^## ([a-z0-9-]+): `)
	mentioned = regexp.MustCompile("(?m)(?:`|^    )make ([a-z][a-z0-9-]*)")
)

func names(pattern *regexp.Regexp, text string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestHelpListsEveryTarget(t *testing.T) {
	makefile := read(t, filepath.Join(root, "Makefile"))
	targets := names(rule, makefile)
	listed := names(described, makefile)
	partsOfLint := []string{"fmt", "vet", "plaingo", "staticcheck", "golangci-lint"}
	for _, target := range targets {
		isPart := strings.HasSuffix(target, "-build") || slices.Contains(partsOfLint, target)
		if !isPart && !slices.Contains(listed, target) {
			t.Errorf("make help does not list %s; add a line \"## %[1]s: WHAT IT DOES\"", target)
		}
	}
	for _, target := range listed {
		if !slices.Contains(targets, target) {
			t.Errorf("make help lists %s, which does not exist", target)
		}
	}
}

func TestDocsNameOnlyTargetsThatExist(t *testing.T) {
	targets := names(rule, read(t, filepath.Join(root, "Makefile")))
	checked := 0
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/development/*.md"} {
		pages, _ := filepath.Glob(filepath.Join(root, pattern))
		for _, page := range pages {
			for _, target := range names(mentioned, read(t, page)) {
				checked++
				if !slices.Contains(targets, target) {
					t.Errorf("%s names make %s, which does not exist", page, target)
				}
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d mentions of a target were found", checked)
	}
}
