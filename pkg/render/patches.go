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
	set := patchSet{byObject: map[change.Object]*patch{}}
	for _, r := range reports {
		for _, remedy := range leadingRemedies(r) {
			set.addRemedy(remedy)
		}
	}
	return writePatchDocuments(w, set.ordered)
}

// patchSet collects the patches of several remedies.
type patchSet struct {
	ordered []*patch
	// byObject has the partial objects, into which later edits of the same object are merged.
	byObject map[change.Object]*patch
}

// addRemedy adds the edits of a remedy. Its warning and manual steps become a comment on the first patch that it changes.
func (s *patchSet) addRemedy(remedy report.Remedy) {
	caution := strings.TrimSpace(warningText("", essentialWarning(remedy)) + " " + otherManualSteps(remedy))
	for _, e := range editsOf(remedy) {
		if p := s.addEdit(remedy, e); p != nil && caution != "" {
			p.comments = append(p.comments, caution)
			caution = ""
		}
	}
}

// addEdit merges an edit into the patch of its object, or adds a new patch. It returns that patch, or nil if the edit adds nothing.
func (s *patchSet) addEdit(remedy report.Remedy, e change.Edit) *patch {
	fields, isPartialObject := e.Document()
	p := s.byObject[e.Object]
	switch {
	case !isPartialObject:
		p = standalonePatch(remedy.Summary, e)
		s.ordered = append(s.ordered, p)
	case p == nil:
		p = partialObjectPatch(remedy, e, fields)
		s.byObject[e.Object] = p
		s.ordered = append(s.ordered, p)
	case mergeFields(p.fields, fields):
		p.comments = append(p.comments, remedy.Summary)
	default:
		return nil
	}
	return p
}

// standalonePatch returns the patch for an edit that cannot be written as a partial object, such as a deletion or a JSON patch.
func standalonePatch(summary string, e change.Edit) *patch {
	if e.Type == change.TypeDelete {
		return &patch{comments: []string{"Delete " + e.Object.String() + "; no patch can do that."}}
	}
	if e.Type == change.TypeJSON {
		return &patch{comments: []string{summary, "This is an item for the patches of a kustomization, because a partial object would replace the whole list."}, fields: e.Kustomization()}
	}
	return &patch{comments: []string{summary, "JSON patch for " + e.Object.String() + ": " + string(e.Patch)}}
}

// partialObjectPatch returns a patch with the fields that an edit sets, and comments that say where to apply it.
func partialObjectPatch(remedy report.Remedy, e change.Edit, fields map[string]any) *patch {
	p := &patch{comments: []string{remedy.Summary}, fields: fields}
	if isForKustomize(remedy, e.Object) {
		p.target = &e.Object
		p.comments = append(p.comments, "This is an item for the patches of the kustomization that has "+e.Object.String()+".")
	}
	if e.Kind == change.KubeletKind {
		p.comments = append(p.comments, "For the kubelet of node "+e.Name+".")
	}
	return p
}

// writePatchDocuments writes each patch as a YAML document that starts with its comments. A patch without fields has only the comments.
func writePatchDocuments(w io.Writer, patches []*patch) error {
	var b strings.Builder
	for _, p := range patches {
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

// leadingRemedies returns the first remedy with edits of each finding, starting with the lead. A finding's other remedies must not be
// applied together with it. A remedy that is marked as an alternative is chosen only if the finding's first remedy is marked too. Findings
// that are consequences of others are skipped.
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
