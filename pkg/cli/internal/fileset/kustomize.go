package fileset

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

func isKustomization(path string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(path))
}

// Kustomization returns the kustomization file of a directory.
func Kustomization(dir string) (string, error) {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		if path := filepath.Join(dir, name); filesys.MakeFsOnDisk().Exists(path) {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not a directory with a kustomization.yaml", dir)
}

// topLevelOverlays returns the kustomization directories that are not a component, and that no other one in dirs uses as a base.
// If there are none, as in a cycle, it returns all of dirs.
func topLevelOverlays(dirs []string) []string {
	used := map[string]bool{}
	for _, dir := range dirs {
		var k types.Kustomization
		path, _ := Kustomization(dir)
		if data, err := readFile(path); err != nil || k.Unmarshal(data) != nil {
			continue // its build has the error
		}
		used[dir] = used[dir] || k.Kind == types.ComponentKind
		k.FixKustomization()
		for _, base := range slices.Concat(k.Resources, k.Components) {
			used[filepath.Join(dir, base)] = true
		}
	}
	dirs = slices.Compact(slices.Sorted(slices.Values(dirs)))
	if tops := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return used[dir] }); len(tops) > 0 {
		return tops
	}
	return dirs // a cycle, which the build reports
}

// buildKustomization runs kustomize on dir and adds the resulting objects. It fails if the build needs the network, Helm or a plugin.
func (r *reader) buildKustomization(dir string) error {
	absolute, err := filepath.Abs(dir) // kustomize would clone a relative path that looks like a repository
	if err != nil {
		return err
	}
	files := &localFiles{FileSystem: filesys.MakeFsOnDisk()}
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, absolute)
	if files.refused != "" {
		return fmt.Errorf("%s needs %s, which is not loaded here: %s", dir, files.refused, renderAdvice("kubectl kustomize "+dir))
	}
	if err != nil {
		return fmt.Errorf("kustomization %s: %w", dir, err)
	}
	text, err := built.AsYaml()
	if err != nil {
		return fmt.Errorf("kustomization %s: %w", dir, err)
	}
	objects, err := manifest.Decode(text, dir)
	if err != nil {
		return err
	}
	return r.add(objects, Object{Overlay: dir})
}

// localFiles is a file system that refuses to read a kustomization that would use the network or run a program.
// Kustomize has no option to disable the network.
type localFiles struct {
	filesys.FileSystem
	refused string
}

// ReadFile reads a file for kustomize. It fails for a kustomization that needs more than local files, and records why in l.refused.
func (l *localFiles) ReadFile(path string) ([]byte, error) {
	data, err := readFile(path)
	var k types.Kustomization
	// A link can give a kustomization any name, so every file that parses as one is checked.
	if err != nil || k.Unmarshal(data) != nil {
		return data, err
	}
	if needs := externalDependency(&k); needs != "" {
		l.refused = cmp.Or(l.refused, needs)
		return nil, fmt.Errorf("%s needs %s", path, needs)
	}
	return data, nil
}

// remote matches what kustomize downloads or clones. A generator's file can have a key before it.
var remote = lazyregexp.New(`(?i)(?:^|=)(?:git::|https?:|[a-z][a-z0-9+.-]*://|[a-z][a-z0-9-]*@|github\.com[/:])`)

// externalDependency describes what a kustomization needs besides local files: a Helm chart, a plugin or a remote file.
// It returns "" if local files are enough.
func externalDependency(k *types.Kustomization) string {
	k.FixKustomization()
	switch {
	case len(k.HelmCharts) > 0:
		return "a Helm chart (--enable-helm)"
	case len(k.Generators)+len(k.Transformers)+len(k.Validators) > 0:
		return "a plugin"
	}
	paths := slices.Concat(k.Resources, k.Components, k.Crds, k.Configurations, []string{k.OpenAPI["path"]})
	//lint:ignore SA1019 kustomize still loads them
	for _, patch := range slices.Concat(k.Patches, k.PatchesJson6902) { //nolint:staticcheck // as above
		paths = append(paths, patch.Path)
	}
	//lint:ignore SA1019 kustomize still loads them
	for _, patch := range k.PatchesStrategicMerge { //nolint:staticcheck // as above
		if inline := strings.Contains(strings.TrimSpace(string(patch)), "\n") && !remote().MatchString(strings.Fields(string(patch))[0]); !inline {
			paths = append(paths, string(patch))
		}
	}
	for _, replacement := range k.Replacements {
		paths = append(paths, replacement.Path)
	}
	for _, configMapArgs := range k.ConfigMapGenerator {
		paths = slices.Concat(paths, configMapArgs.FileSources, configMapArgs.EnvSources)
	}
	for _, secretArgs := range k.SecretGenerator {
		paths = slices.Concat(paths, secretArgs.FileSources, secretArgs.EnvSources)
	}
	if slices.ContainsFunc(paths, remote().MatchString) {
		return "a remote file or base"
	}
	return ""
}
