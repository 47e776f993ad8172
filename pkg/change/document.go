package change

import (
	"encoding/json"
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"
)

// Document returns the edit as a partial object, the form that kustomize, kubectl patch --patch-file and
// a manifest in Git take. A deletion has none, nor has a JSON patch that is not resolved.
func (e Edit) Document() (map[string]any, bool) {
	patch := e.Patch
	if e.Type == TypeJSON {
		patch = e.AsMerge
	}
	var document map[string]any
	if json.Unmarshal(patch, &document) != nil || document == nil {
		return nil, false
	}
	document["kind"] = e.Kind
	if e.APIVersion != "" {
		document["apiVersion"] = e.APIVersion
	}
	if e.Kind == KubeletKind {
		return document, true
	}
	metadata, _ := document["metadata"].(map[string]any)
	if metadata == nil {
		metadata = map[string]any{}
	}
	metadata["name"] = e.Name
	if e.Namespace != "" {
		metadata["namespace"] = e.Namespace
	}
	document["metadata"] = metadata
	return document, true
}

// Kustomization is the edit as an item of a kustomization's patches, the form for a JSON patch that no partial object can express.
func (e Edit) Kustomization() map[string]any {
	target := map[string]any{"kind": e.Kind, "name": e.Name}
	if e.Namespace != "" {
		target["namespace"] = e.Namespace + "|default" // a pattern, which also matches a base that leaves the namespace to an overlay
	}
	return map[string]any{"target": target, "patch": string(e.Patch)}
}

// EditOf is the edit of a partial object in YAML, which reports of earlier releases have in place of edits.
func EditOf(document string) (Edit, bool) {
	var named struct {
		APIVersion, Kind string
		Metadata         struct{ Namespace, Name string }
	}
	patch, err := yaml.YAMLToJSON([]byte(document))
	if err != nil || json.Unmarshal(patch, &named) != nil || named.Kind == "" {
		return Edit{}, false
	}
	return Edit{Object: Object{APIVersion: named.APIVersion, Kind: named.Kind, Namespace: named.Metadata.Namespace, Name: named.Metadata.Name}, Type: TypeStrategic, Patch: patch}, true
}

// PatchText is the first patch in the form of a report's "patch" field: a YAML document for a strategic patch,
// YAML fields for the kubelet, and otherwise the argument of kubectl patch.
func (s Steps) PatchText() string {
	for _, step := range s {
		for _, e := range step.Edits {
			var text []byte
			switch {
			case e.Kind == KubeletKind:
				text, _ = yaml.JSONToYAML(e.Patch)
			case e.Type == TypeStrategic, e.CopyOf != "":
				if document, ok := e.Document(); ok {
					text, _ = yaml.Marshal(document)
				}
			case e.Type == TypeMerge, e.Type == TypeJSON:
				text = e.Patch
			}
			if len(text) > 0 {
				return string(text)
			}
		}
	}
	return ""
}

// Snippet is the first edit of each step that belongs in a source, as YAML to paste there: the fields of a container if it changes
// only one, and otherwise those below the pod template or the object. It is empty without such an edit.
func (s Steps) Snippet() (text string) {
	for _, step := range s {
		text += s.snippetOf(step)
	}
	return text
}

func (s Steps) snippetOf(step Step) string {
	if !step.InSource || len(step.Edits) == 0 {
		return ""
	}
	return step.Edits[0].snippet(len(s) > 1)
}

// snippet names the workload of a template if the fix has other steps too.
func (e Edit) snippet(named bool) string {
	patch := e.Patch
	if e.Type == TypeJSON {
		patch = e.AsMerge
	}
	fields := decodeObject(patch)
	into := e.Kind + " " + e.Name
	of := ""
	if named {
		of = " of " + into
	}
	if fields == nil {
		return ""
	}
	if template := soleObjectAt(fields, "spec", "template"); template != nil {
		fields = template
		into = "the pod template" + of
	} else if template := soleObjectAt(fields, "spec", "jobTemplate", "spec", "template"); template != nil {
		fields = template
		into = "the pod template" + of
	}
	if spec := soleObjectAt(fields, "spec"); len(spec) == 1 {
		for _, list := range []string{"containers", "initContainers"} {
			if items, _ := spec[list].([]any); len(items) == 1 {
				fields, _ = items[0].(map[string]any)
				into = fmt.Sprint("container ", fields["name"], of)
				delete(fields, "name")
			}
		}
	}
	text, _ := yaml.JSONToYAML(encode(fields))
	return "# merge into " + strings.Join(strings.Fields(into), " ") + "\n" + string(text)
}

// soleObjectAt returns the object at a path, or nil if there are fields outside that path.
func soleObjectAt(fields map[string]any, path ...string) map[string]any {
	for _, name := range path {
		if len(fields) != 1 {
			return nil
		}
		fields, _ = fields[name].(map[string]any)
	}
	return fields
}
