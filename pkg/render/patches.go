package render

import (
	"io"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// patch is what is to change in one object.
type patch struct {
	comments []string
	fields   map[string]any // nil for an edit that is no partial object
	// target is set if kustomize builds the object.
	target *change.Object
}

// document returns the patch as YAML: a partial object or, if it has a target, an item for the patches of a kustomization. That item omits
// the namespace, because an overlay can replace it, and a mismatch would fail the whole build.
func (p patch) document() ([]byte, error) {
	if p.target == nil {
		return yaml.Marshal(p.fields)
	}
	metadata, _ := p.fields["metadata"].(map[string]any)
	delete(metadata, "namespace")
	text, err := yaml.Marshal(p.fields)
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(map[string]any{"target": map[string]any{"kind": p.target.Kind, "name": p.target.Name}, "patch": string(text)})
}

// isForKustomize reports whether a remedy edits the object in a source that kustomize builds.
func isForKustomize(r report.Remedy, object change.Object) bool {
	return slices.ContainsFunc(r.Steps, func(step change.Step) bool { return step.Kustomize && step.Edits[0].Object == object })
}

// Patches writes the edits of the fixes as one YAML document for each object. Where two edits want different
// values for a field, the one of the answer wins, then that of the more severe finding.
func Patches(w io.Writer, reports []report.Report) error {
	var order []*patch
	objects := map[change.Object]*patch{}
	// add returns the patch that got the edit, or nil if the edit adds nothing.
	add := func(remedy report.Remedy, e change.Edit) *patch {
		summary := remedy.Summary
		fields, ok := e.Document()
		p := objects[e.Object]
		switch {
		case !ok && e.Type == change.TypeDelete:
			p = &patch{comments: []string{"Delete " + e.Object.String() + "; no patch can do that."}}
			order = append(order, p)
		case !ok && e.Type == change.TypeJSON:
			p = &patch{comments: []string{summary, "This is an item for the patches of a kustomization, because a partial object would replace the whole list."}, fields: e.Kustomization()}
			order = append(order, p)
		case !ok:
			p = &patch{comments: []string{summary, "JSON patch for " + e.Object.String() + ": " + string(e.Patch)}}
			order = append(order, p)
		case p == nil:
			p = &patch{comments: []string{summary}, fields: fields}
			if isForKustomize(remedy, e.Object) {
				p.target = &e.Object
				p.comments = append(p.comments, "This is an item for the patches of the kustomization that has "+e.Object.String()+".")
			}
			if e.Kind == change.KubeletKind {
				p.comments = append(p.comments, "For the kubelet of node "+e.Name+".")
			}
			objects[e.Object] = p
			order = append(order, p)
		case mergeFields(p.fields, fields):
			p.comments = append(p.comments, summary)
		default:
			return nil
		}
		return p
	}
	for _, r := range reports {
		for _, remedy := range leadingRemedies(r) {
			caution := strings.TrimSpace(warningText("", essentialWarning(remedy)) + " " + otherManualSteps(remedy))
			for _, e := range editsOf(remedy) {
				if p := add(remedy, e); p != nil && caution != "" {
					// once, above the first edit
					p.comments = append(p.comments, caution)
					caution = ""
				}
			}
		}
	}
	var b strings.Builder
	for _, p := range order {
		var text []byte
		if p.fields != nil {
			b.WriteString("---\n")
			var err error
			text, err = p.document()
			if err != nil {
				return err
			}
		}
		for _, comment := range p.comments {
			b.WriteString("# " + Escape(comment) + "\n")
		}
		for line := range strings.Lines(string(text)) {
			b.WriteString(Escape(strings.TrimSuffix(line, "\n")) + "\n")
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// otherManualSteps returns the manual steps that the user must take besides applying a remedy's patch. It returns "" for a remedy with one
// step.
func otherManualSteps(r report.Remedy) string {
	var sentences []string
	for _, step := range r.Procedure {
		if step.Manual != "" && step.YAML == "" && len(r.Procedure) > 1 {
			sentences = append(sentences, step.Manual)
		}
	}
	return strings.Join(sentences, " ")
}

// editsOf returns the edits of a remedy. If it has none, it derives one from the remedy's patch.
func editsOf(r report.Remedy) []change.Edit {
	if len(r.Edits) == 0 && r.Patch != "" {
		if e, ok := change.EditOf(r.Patch); ok {
			return []change.Edit{e}
		}
	}
	return r.Edits
}

// leadingRemedies returns the first remedy with edits of each finding, starting with the lead. A finding's other remedies are alternatives,
// which must not be applied together.
func leadingRemedies(r report.Report) []report.Remedy {
	var out []report.Remedy
	for _, f := range r.Findings {
		i := slices.IndexFunc(f.Remedies, func(r report.Remedy) bool {
			return len(editsOf(r)) > 0 && (!r.Alternative || f.Remedies[0].Alternative)
		})
		optional := f.Plays() == report.RoleHealthy && r.Verification == nil // a lower limit is an option, not a fix
		switch {
		case i < 0 || f.Consequence || optional:
			continue
		case f.Lead:
			out = slices.Insert(out, 0, f.Remedies[i])
		default:
			out = append(out, f.Remedies[i])
		}
	}
	return out
}

// mergeFields recursively adds the fields of more that into lacks, and reports whether it added any. List items are matched by name.
func mergeFields(into, more map[string]any) (changed bool) {
	for key, value := range more {
		existing, known := into[key]
		if !known {
			into[key] = value
			changed = true
			continue
		}
		switch value := value.(type) {
		case map[string]any:
			if existing, ok := existing.(map[string]any); ok {
				changed = mergeFields(existing, value) || changed
			}
		case []any:
			if existing, ok := existing.([]any); ok {
				joined, more := mergeListsByName(existing, value)
				into[key] = joined
				changed = more || changed
			}
		}
	}
	return changed
}

// mergeListsByName merges each named item of more into the item of the same name, or appends it. changed reports whether anything was
// added.
func mergeListsByName(into, more []any) (joined []any, changed bool) {
	for _, item := range more {
		fields, _ := item.(map[string]any)
		name, named := fields["name"].(string)
		if !named {
			continue
		}
		found := false
		for _, existing := range into {
			if existing, ok := existing.(map[string]any); ok && existing["name"] == name {
				found = true
				changed = mergeFields(existing, fields) || changed
			}
		}
		if !found {
			into = append(into, item)
			changed = true
		}
	}
	return into, changed
}
