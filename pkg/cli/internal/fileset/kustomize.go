package fileset

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"

	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
)

// A build has two phases, because kustomize has no option to stay offline. The scan reads a kustomization and every file that it
// names, and takes out the parts that need the network or a program. Kustomize then sees only what the scan has kept.

// IsKustomization reports whether a file has the name of a kustomization.
func IsKustomization(path string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(path))
}

// Kustomization returns the kustomization file of a directory.
func Kustomization(dir string) (string, error) {
	if paths := kustomizationFiles(dir); len(paths) > 0 {
		return paths[0], nil
	}
	return "", fmt.Errorf("%s is not a directory with a kustomization.yaml", dir)
}

func kustomizationFiles(dir string) (paths []string) {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		if path := filepath.Join(dir, name); isRegular(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// kustomization is the result of scanning one directory.
type kustomization struct {
	dir string
	// spec has only local parts.
	spec types.Kustomization
	// bases are its resources and components that are directories, and configurations the directories of its plugins.
	bases, configurations []*kustomization
	// files has what it reads, by the path that kustomize asks for.
	files map[string][]byte
	// yamlFiles are the paths of those that are not the data of a generator.
	yamlFiles []string
	// yamlTexts are its files and inline patches that kustomize parses. resourceTexts are those with objects.
	yamlTexts     []namedText
	resourceTexts [][]byte
	missing       []missingPart
	// standIn has the kind and name of an object that was added in the place of a missing part.
	standIn [2]string
	// definition describes every input by its name, also one that could not be read.
	definition map[string]any
	size       buildSize
	// err is the first reason why it cannot be built.
	err     error
	scanned bool
	// isBroken is set if its own file does not parse.
	isBroken bool
}

type namedText struct {
	name string
	text []byte
}

func (k *kustomization) isComponent() bool { return k.spec.Kind == types.ComponentKind }

// graph returns the kustomization and all kustomizations that it depends on, directly or not, each once.
func (k *kustomization) graph() []*kustomization {
	all := []*kustomization{k}
	seen := map[*kustomization]bool{k: true}
	for i := 0; i < len(all); i++ {
		for _, below := range slices.Concat(all[i].bases, all[i].configurations) {
			if !seen[below] {
				seen[below] = true
				all = append(all, below)
			}
		}
	}
	return all
}

// scanOverlays scans the kustomizations in dirs, and returns those that no other one uses. Components are returned separately, except for
// one in the directory that the user named, which is built like an overlay.
func (r *reader) scanOverlays(dirs []string) (overlays, unusedComponents []*kustomization) {
	isUsed := map[*kustomization]bool{}
	var all []*kustomization
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(dirs))) {
		all = append(all, r.scanKustomization(dir))
	}
	for _, scanned := range r.kustomizations {
		for _, below := range slices.Concat(scanned.bases, scanned.configurations) {
			isUsed[below] = true
		}
	}
	for _, scanned := range all {
		switch {
		case isUsed[scanned]:
			continue
		case scanned.isComponent() && scanned.dir != r.dir:
			unusedComponents = append(unusedComponents, scanned)
		default:
			overlays = append(overlays, scanned)
		}
	}
	return overlays, unusedComponents
}

// addOverlay builds a kustomization and adds its objects. Remote bases, charts and plugins are recorded as unread, as is the whole overlay
// if the build fails.
func (r *reader) addOverlay(overlay *kustomization) error {
	shown := r.displayPath(overlay.dir)
	r.watchdog.begin("kustomization " + shown)
	r.configurations++
	build := r.newBuild(overlay)
	objects, err := build.objects(shown)
	if err != nil {
		r.addUnbuiltOverlay(build, err)
		return nil
	}
	r.addMissingParts(build)
	return r.addObjects(objects, Object{Overlay: shown, Source: r.relative(overlay.dir)})
}

// objects runs the build and decodes its output. shown is the overlay's path for messages.
func (b *build) objects(shown string) ([]manifest.Object, error) {
	built, err := b.run()
	if err != nil {
		return nil, err
	}
	var objects []manifest.Object
	for _, data := range built {
		decoded, err := manifest.Decode(data, shown)
		if err != nil && !errors.Is(err, manifest.ErrEmpty) {
			return nil, err
		}
		for _, object := range decoded {
			object.Place = shown + ", " + object.Kind + " " + object.Name
			objects = append(objects, object)
		}
	}
	return objects, nil
}

// addUnbuiltOverlay records an overlay whose build failed as unread. If a remote base, chart or plugin was left out, the overlay is not
// treated as invalid, because kubectl may still be able to build it.
func (r *reader) addUnbuiltOverlay(b *build, err error) {
	shown := r.displayPath(b.top.dir)
	overlay := Unread{Kind: Invalid, Name: "kustomization " + shown, ID: r.relative(b.top.dir), Overlay: shown, Digest: r.digestOfInputs(b.graph)}
	missing := b.missingParts()
	_, byKustomize := errors.AsType[buildError](err)
	if byKustomize && len(missing) > 0 {
		overlay.Kind = missing[0].kind
		overlay.Advice = fmt.Sprintf("it cannot be built without its %s: %s", overlay.Kind, renderAdvice(b.command(shown)))
		r.addUnread(overlay)
		return
	}
	overlay.Err = fmt.Errorf("kustomization %s: %w", shown, err)
	if byKustomize {
		overlay.Err = fmt.Errorf("%w; `%s` shows the details, which can include values", overlay.Err, b.command(shown))
	}
	overlay.texts = b.inputTexts()
	r.addUnread(overlay)
}

// inputTexts returns the contents of all files of the build. It returns nil if the files of any kustomization are unknown, because the
// result would be incomplete.
func (b *build) inputTexts() [][]byte {
	var texts [][]byte
	for _, k := range b.graph {
		if len(k.files) == 0 {
			return nil
		}
		texts = slices.AppendSeq(texts, maps.Values(k.files))
	}
	return texts
}

// addUnusedComponent records a component that no kustomization uses. A Kustomization of Flux may.
func (r *reader) addUnusedComponent(component *kustomization) {
	r.addUnread(Unread{Kind: Unreferenced, Name: "component " + r.displayPath(component.dir), ID: r.relative(component.dir), OnlyIfChanged: true,
		Digest: r.digestOfInputs(component.graph()), Advice: "no kustomization uses it; if Flux does, " + renderAdvice(fluxCommand)})
}

func (r *reader) digestOfInputs(graph []*kustomization) string {
	inputs := map[string]any{}
	for _, k := range graph {
		inputs[r.relative(k.dir)] = k.definition
	}
	return digestOf(toJSON(inputs))
}
