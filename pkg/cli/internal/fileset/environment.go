package fileset

import (
	"path/filepath"
	"slices"
	"strings"
)

// Usual names of directories. A base may hold placeholders that every overlay replaces.
var (
	baseNames        = []string{"base", "bases", "common", "upstream", "vendor"}
	environmentNames = []string{"prod", "production", "prd", "live", "preprod", "staging", "stage", "stg", "qa", "uat", "dev", "development"}
	environmentHomes = []string{"overlays", "envs", "environments"}
)

// environmentsAmong returns the scanned kustomizations in dirs that are deployed themselves, although another one builds on them.
func (r *reader) environmentsAmong(dirs []string) (environments []*kustomization) {
	isVaried := map[*kustomization]bool{}
	for _, user := range r.kustomizations {
		bases := filter(user.bases, func(base *kustomization) bool { return !base.isComponent() })
		for _, base := range bases {
			// A kustomization that gathers several, and leaves them in their namespaces, is their deployment.
			isMoved := user.spec.Namespace != "" && user.spec.Namespace != base.spec.Namespace
			isVaried[base] = isVaried[base] || len(bases) == 1 || isMoved
		}
	}
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(dirs))) {
		if candidate := r.kustomizations[dir]; isVaried[candidate] && r.looksDeployed(candidate) {
			environments = append(environments, candidate)
		}
	}
	return environments
}

// looksDeployed reports whether a kustomization has a namespace of its own or the name of an environment, and is not named as a base.
func (r *reader) looksDeployed(k *kustomization) bool {
	name := filepath.Base(k.dir)
	if hasWord(name, baseNames) {
		return false
	}
	if hasWord(name, environmentNames) || slices.Contains(environmentHomes, filepath.Base(filepath.Dir(k.dir))) {
		return true
	}
	return k.spec.Namespace != "" && !hasWord(r.relative(k.dir), baseNames)
}

func hasWord(path string, words []string) bool {
	own := strings.FieldsFunc(strings.ToLower(path), func(r rune) bool { return strings.ContainsRune("/-_.", r) })
	return slices.ContainsFunc(own, func(word string) bool { return slices.Contains(words, word) })
}
