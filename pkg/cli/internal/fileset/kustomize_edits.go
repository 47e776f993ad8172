package fileset

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// This file separates the edits of local objects from those of objects that come from a remote base, chart or plugin.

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
	spec.Replicas = keep(spec.Replicas, splitter.keepReplicas)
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
		"replicas", "configMapGenerator", "secretGenerator", "generators", "generatorOptions", "sortOptions", "buildMetadata"} {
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
		if target := patch.Target; target != nil { // kustomize accepts a target that matches nothing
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
		return string(patch) // the build will report the error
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

// keepReplicas returns false for the count of a workload of a missing part, and adds it to the edits.
func (e *editSplitter) keepReplicas(replicas types.Replica) bool {
	isLocal := func(kind string) bool { return e.local.has(kind, replicas.Name) }
	if slices.ContainsFunc([]string{"Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"}, isLocal) {
		return true
	}
	e.remote["replicas."+replicas.Name] = replicas.Count
	return false
}
