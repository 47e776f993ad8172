package revision

import (
	"bytes"
	"cmp"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// withInputs returns copies of both revisions' manifests, in which an object differs if another object that it takes values from does.
func withInputs(base, head []Manifest) (baseCopy, headCopy []Manifest) {
	baseCopy = withReleaseInputs(base)
	headCopy = withReleaseInputs(head)
	changed := changedVariables(base, head)
	if len(changed) == 0 {
		return baseCopy, headCopy
	}
	for i := range headCopy {
		headCopy[i].JSON = variable().ReplaceAllFunc(headCopy[i].JSON, func(reference []byte) []byte {
			if changed[string(reference[len("${"):])] {
				return slices.Concat(reference, []byte(" (new value)"))
			}
			return reference
		})
	}
	return baseCopy, headCopy
}

var variable = lazyregexp.New(`\$\{[A-Za-z_][A-Za-z0-9_]*`)

// changedVariables returns the keys of ConfigMaps and Secrets whose values differ. Flux substitutes variables from those.
func changedVariables(base, head []Manifest) map[string]bool {
	difference := map[[3]string]int{}
	count := func(manifests []Manifest, step int) {
		for i := range manifests {
			if kind := manifests[i].Kind; kind != "ConfigMap" && kind != "Secret" {
				continue
			}
			fields := manifests[i].Fields()
			for _, section := range []string{"data", "stringData"} {
				for key, value := range MapAt(fields, section) {
					difference[[3]string{key, manifests[i].Name, string(Encode(value))}] += step
				}
			}
		}
	}
	count(base, -1)
	count(head, 1)
	changed := map[string]bool{}
	sources := substitutionSources(head)
	for entry, surplus := range difference {
		if surplus != 0 {
			changed[entry[0]] = true
			changed[digestVariable] = changed[digestVariable] || sources[entry[1]]
		}
	}
	return changed
}

// digestVariable is how a digest of a text with variables looks. It hides their names, so any variable of Flux may change it.
const digestVariable = "sha256"

// substitutionSources returns the names of the ConfigMaps and Secrets that Flux's Kustomizations take variables from.
func substitutionSources(manifests []Manifest) map[string]bool {
	names := map[string]bool{}
	for i := range manifests {
		if manifests[i].Kind != "Kustomization" {
			continue
		}
		for _, source := range ListAt(manifests[i].Fields(), "spec", "postBuild", "substituteFrom") {
			names[TextAt(source, "name")] = true
		}
	}
	return names
}

// withReleaseInputs returns a copy of the manifests in which each HelmRelease has the content of the ConfigMaps of its valuesFrom, and the
// version of its chartRef.
func withReleaseInputs(manifests []Manifest) []Manifest {
	named := map[[2]string][]*Manifest{}
	for i := range manifests {
		key := [2]string{manifests[i].Kind, manifests[i].Name}
		named[key] = append(named[key], &manifests[i])
	}
	expanded := slices.Clone(manifests)
	for i := range expanded {
		release := &expanded[i]
		hasReferences := bytes.Contains(release.JSON, []byte(`"valuesFrom"`)) || bytes.Contains(release.JSON, []byte(`"chartRef"`))
		if release.Kind != "HelmRelease" || !hasReferences {
			continue
		}
		find := func(reference any) map[string]any {
			namespace := cmp.Or(TextAt(reference, "namespace"), release.Namespace)
			return nearest(named[[2]string{TextAt(reference, "kind"), TextAt(reference, "name")}], namespace, release.Overlay).Fields()
		}
		release.JSON = Encode(expandRelease(release.Fields(), find))
	}
	return expanded
}

// nearest returns the candidate in the namespace, preferably from the same overlay, or nil.
func nearest(candidates []*Manifest, namespace, overlay string) (found *Manifest) {
	for _, candidate := range candidates {
		inNamespace := candidate.Namespace == namespace || candidate.Namespace == "" || namespace == ""
		if inNamespace && (found == nil || candidate.Overlay == overlay) {
			found = candidate
		}
	}
	return found
}

// expandRelease replaces the references of a HelmRelease by what they refer to, where find has that.
func expandRelease(release map[string]any, find func(reference any) map[string]any) map[string]any {
	if reference := MapAt(release, "spec", "chartRef"); reference != nil {
		chart := find(reference)
		for _, field := range []string{"url", "ref", "chart", "version"} {
			reference[field] = At(chart, "spec", field)
		}
	}
	for _, item := range ListAt(release, "spec", "valuesFrom") {
		text, found := At(find(item), "data", cmp.Or(TextAt(item, "valuesKey"), "values.yaml")).(string)
		if !found {
			continue
		}
		reference := MapAt(item)
		delete(reference, "name") // a generator puts a hash of the content there
		var values any
		if yaml.Unmarshal([]byte(text), &values) != nil {
			values = text
		}
		reference["values"] = values
	}
	return release
}
