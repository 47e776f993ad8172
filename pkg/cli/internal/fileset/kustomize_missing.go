package fileset

import (
	"bytes"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// An overlay is built without its remote bases, charts and plugins. This file describes those parts, together with the patches
// and settings that would change their objects.

// missingPart is a part of a kustomization that needs the network or a program.
type missingPart struct {
	kind UnreadKind
	name string
	// content describes it, and the local files that it reads.
	content map[string]any
}

// credentialsOrQuery are the parts of an address that a name does without.
var credentialsOrQuery = lazyregexp.New(`^.*@|^(?:git::)?[a-zA-Z][\w+.-]*://|(?s)[?#\s].*`)

func (s *scan) addRemote(address string) {
	name := mask.Text(credentialsOrQuery().ReplaceAllString(address, ""))
	s.addMissing(RemoteBase, name, map[string]any{"address": address})
}

// addProgram records a chart or a plugin by its configuration.
func (s *scan) addProgram(kind UnreadKind, name string, configuration map[string]any) {
	content := maps.Clone(configuration)
	content["(files)"] = s.reader.referencedFiles(s.dir, configuration)
	s.addMissing(kind, name, content)
}

func (s *scan) addMissing(kind UnreadKind, name string, content map[string]any) {
	const maxName = 200
	s.missing = append(s.missing, missingPart{kind: kind, name: name[:min(len(name), maxName)], content: content})
	s.definition[string(kind)+" "+digestOf(toJSON(content))] = true
}

func (s *scan) removeCharts() {
	home := "charts"
	if s.spec.HelmGlobals != nil && s.spec.HelmGlobals.ChartHome != "" {
		home = s.spec.HelmGlobals.ChartHome
	}
	for _, chart := range s.spec.HelmCharts {
		configuration, _ := plain(chart).(map[string]any)
		if dir := filepath.Join(resolve(s.dir, home), chart.Name); isDir(dir) {
			configuration["(chart)"] = s.reader.content(s.dir, dir)
		}
		s.addProgram(HelmChart, chart.Name, configuration)
	}
	s.spec.HelmCharts = nil
}

func hasMissingPart(top *kustomization) bool {
	return slices.ContainsFunc(top.graph(), func(k *kustomization) bool { return len(k.missing) > 0 })
}

func (b *build) missingParts() (parts []missingPart) {
	for _, k := range b.graph {
		parts = append(parts, k.missing...)
	}
	return parts
}

// command returns the command that builds the whole overlay.
func (b *build) command(shown string) string {
	has := func(kind UnreadKind) bool {
		return slices.ContainsFunc(b.missingParts(), func(part missingPart) bool { return part.kind == kind })
	}
	command := "kubectl kustomize " + quotePath(shown)
	if has(HelmChart) {
		command += " --enable-helm"
	}
	if has(Plugin) {
		command += " --enable-alpha-plugins"
	}
	return command
}

// addMissingParts records the parts that a build lacks.
func (r *reader) addMissingParts(b *build) {
	shown := r.shown(b.top.dir)
	advice := renderAdvice(b.command(shown))
	for _, k := range b.graph {
		for _, part := range k.missing {
			content := maps.Clone(part.content)
			content["(kustomizations)"] = r.editsOf(b, k)
			r.addUnread(Unread{Kind: part.kind, Name: string(part.kind) + " " + part.name + " of " + shown, Overlay: shown,
				ID: r.relative(b.top.dir) + " " + r.relative(k.dir) + " " + part.name, Content: toJSON(content), Advice: advice})
		}
	}
}

// editsOf returns the edits that reach the missing parts of owner: its own, those of the overlays above it, and those of components.
func (r *reader) editsOf(b *build, owner *kustomization) map[string]any {
	edits := map[string]any{}
	for _, k := range b.graph {
		name := r.relative(k.dir)
		if b.edits[name] != nil && (k.isComponent() || slices.Contains(k.graph(), owner)) {
			edits[name] = b.edits[name]
		}
	}
	return edits
}

// localObjects are the objects of a build that do not come from a missing part.
type localObjects struct {
	names              map[[2]string]bool
	prefixes, suffixes []string
}

// localObjects returns nil if no part is missing.
func (b *build) localObjects() *localObjects {
	if len(b.missingParts()) == 0 {
		return nil
	}
	local := &localObjects{names: map[[2]string]bool{}}
	for _, k := range b.graph {
		local.prefixes = append(local.prefixes, k.spec.NamePrefix)
		local.suffixes = append(local.suffixes, k.spec.NameSuffix)
		for _, text := range k.resourceTexts {
			objects, _ := manifest.Parse(text, "") // the build reports an error
			for _, object := range objects {
				local.names[[2]string{object.Kind, object.Name}] = true
			}
		}
		for _, generator := range k.spec.ConfigMapGenerator {
			local.addGenerated("ConfigMap", generator.GeneratorArgs)
		}
		for _, generator := range k.spec.SecretGenerator {
			local.addGenerated("Secret", generator.GeneratorArgs)
		}
	}
	return local
}

func creates(generator types.GeneratorArgs) bool {
	return generator.Behavior != "merge" && generator.Behavior != "replace"
}

func (l *localObjects) addGenerated(kind string, generator types.GeneratorArgs) {
	if creates(generator) {
		l.names[[2]string{kind, generator.Name}] = true
	}
}

// has reports whether a name is that of a local object, also after overlays have added their prefixes and suffixes.
func (l *localObjects) has(kind, name string) bool {
	for i := range l.prefixes {
		if l.names[[2]string{kind, name}] {
			return true
		}
		name = strings.TrimSuffix(strings.TrimPrefix(name, l.prefixes[i]), l.suffixes[i])
	}
	return l.names[[2]string{kind, name}]
}

// split returns the spec of a kustomization without what would fail for lack of a missing part, and its edits: everything in it
// that can change the objects of such a part. A wrong guess is safe. It fails the build, or makes the edits larger.
func (l *localObjects) split(k *kustomization) (spec types.Kustomization, edits any) {
	splitter := &editSplitter{local: l, kustomization: k, remote: map[string]any{}}
	spec = k.spec
	spec.Patches = splitter.localPatches(spec.Patches)
	jsonPatches, mergePatches := deprecatedPatches(&spec)
	*jsonPatches = splitter.localPatches(*jsonPatches)
	*mergePatches = splitter.localMergePatches(*mergePatches)
	spec.ConfigMapGenerator = keep(spec.ConfigMapGenerator, func(args types.ConfigMapArgs) bool { return splitter.keepGenerator("ConfigMap", args.GeneratorArgs) })
	spec.SecretGenerator = keep(spec.SecretGenerator, func(args types.SecretArgs) bool { return splitter.keepGenerator("Secret", args.GeneratorArgs) })
	splitter.addSettings()
	if len(splitter.remote) == 0 {
		return spec, nil
	}
	return spec, splitter.remote
}

type editSplitter struct {
	local *localObjects
	*kustomization
	// remote collects the edits.
	remote map[string]any
}

// addSettings adds the fields that apply to every object, with the files that they name.
func (e *editSplitter) addSettings() {
	settings, _ := plain(e.spec).(map[string]any)
	for _, field := range []string{"apiVersion", "kind", "metadata", "resources", "patches", "patchesJson6902", "patchesStrategicMerge",
		"configMapGenerator", "secretGenerator", "generators", "generatorOptions", "sortOptions", "buildMetadata"} {
		delete(settings, field)
	}
	maps.Copy(e.remote, settings)
	e.addFilesNamedIn(settings)
}

func (e *editSplitter) addFilesNamedIn(value any) {
	text := toJSON(value)
	for path, data := range e.files {
		if name := relativeTo(e.dir, path); bytes.Contains(text, []byte(name+`"`)) || bytes.Contains(text, []byte(name+`\"`)) {
			e.remote["(file) "+name] = textContent(data)
		}
	}
}

func (e *editSplitter) addPatch(target string, content any) {
	patches, _ := e.remote["(patches) "+target].([]any)
	e.remote["(patches) "+target] = append(patches, content)
}

func (e *editSplitter) localPatches(patches []types.Patch) (local []types.Patch) {
	for _, patch := range patches {
		text := []byte(patch.Patch)
		if patch.Path != "" {
			text = e.files[resolve(e.dir, patch.Path)]
		}
		if target := patch.Target; target != nil { // it may match nothing
			if !e.local.has(target.Kind, target.Name) {
				e.addPatch(target.Kind+" "+target.Name, map[string]any{"target": target, "patch": textContent(text)})
			}
			local = append(local, patch)
		} else if kept := e.localDocuments(text); kept != "" {
			local = append(local, types.Patch{Patch: kept, Options: patch.Options})
		}
	}
	return local
}

func (e *editSplitter) localMergePatches(patches []types.PatchStrategicMerge) (local []types.PatchStrategicMerge) {
	for _, patch := range patches {
		text := []byte(patch)
		if !isInline(string(patch)) {
			text = e.files[resolve(e.dir, string(patch))]
		}
		if kept := e.localDocuments(text); kept != "" {
			local = append(local, types.PatchStrategicMerge(kept))
		}
	}
	return local
}

// localDocuments returns the documents of a strategic merge patch that are for local objects, and adds the others to the edits.
func (e *editSplitter) localDocuments(patch []byte) string {
	objects, err := manifest.Parse(patch, "")
	if err != nil {
		return string(patch) // the build reports it
	}
	var local []string
	for _, object := range objects {
		if e.local.has(object.Kind, object.Name) {
			local = append(local, "---\n"+string(object.JSON)+"\n")
		} else {
			e.addPatch(object.Kind+" "+object.Name, json.RawMessage(object.JSON))
		}
	}
	if len(local) == len(objects) {
		return string(patch)
	}
	return strings.Join(local, "")
}

// keepGenerator returns false for a generator that changes an object of a missing part, and adds it to the edits.
func (e *editSplitter) keepGenerator(kind string, generator types.GeneratorArgs) bool {
	if creates(generator) || e.local.has(kind, generator.Name) {
		return true
	}
	e.addPatch(kind+" "+generator.Name, generator)
	e.addFilesNamedIn(generator)
	return false
}
