package render

import (
	"fmt"
	"io"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// patch is what is to change in one object.
type patch struct {
	comments []string
	// edit is the first edit of the object. fields has all of its edits as a partial object, and is nil if edit has no such form.
	edit   change.Edit
	fields map[string]any
	// inPlan is set for the edit of a plan, whose -o patch has only partial objects.
	inPlan bool
}

// Patches writes the edits of the recommended fixes as one YAML document for each object. A plan has one document for each edit, in the
// order of its steps.
func Patches(w io.Writer, reports []report.Report) error {
	var b strings.Builder
	for _, p := range patchesOf(reports).ordered {
		document := p.fields
		if document == nil && p.inPlan {
			p.comments = append(p.comments, strings.TrimSpace(fmt.Sprintf("Not a partial object: %s %s %s", p.edit.Type, p.edit.Object, string(p.edit.Patch))))
		} else if document == nil && p.edit.Type == change.TypeJSON {
			document = p.edit.Kustomization()
			p.comments = append(p.comments, "This is an item for the patches of a kustomization, because a partial object would replace the whole list.")
		}
		if err := writePatchDocument(&b, p.comments, document); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// patchSet collects the patches of several remedies.
type patchSet struct {
	ordered []*patch
	// byObject has the partial objects, into which later edits of the same object are merged.
	byObject map[change.Object]*patch
}

// patchesOf merges the edits of the recommended fixes.
func patchesOf(reports []report.Report) patchSet {
	set := patchSet{byObject: map[change.Object]*patch{}}
	for _, r := range reports {
		if r.Plan != nil {
			set.addPlan(r.Plan)
		} else {
			set.addSharedNames(r.Findings)
		}
	}
	for _, fix := range compose.ForPatch(reports).Held() {
		set.addRemedy(fix)
	}
	return set
}

// addSharedNames says why manifests of one name get no edit: a patch finds its object by name, so it would apply to each of them.
func (s *patchSet) addSharedNames(findings []report.Finding) {
	for _, f := range findings {
		if subject := f.Subject; subject.File != "" && f.Severity != report.Info {
			comment := fmt.Sprintf("No edit for %s %s (%s): differing objects have that name. Pass only the one in %s.",
				subject.Kind, qualified(subject.Namespace, subject.Name), f.Code, subject.File)
			s.ordered = append(s.ordered, &patch{comments: []string{comment}})
		}
	}
}

// addRemedy adds the edits of a fix. Its warning and manual steps become a comment on the first patch that it changes.
func (s *patchSet) addRemedy(fix compose.Recommendation) {
	summary := strings.TrimSpace(fix.Summary + " " + parenthesized(string(fix.Code)))
	caution := strings.TrimSpace(warningText("", essentialWarning(fix.Remedy)) + " " + otherManualSteps(fix.Remedy))
	for _, e := range podsLast(fix.Edits) {
		if p := s.addEdit(summary, e); p != nil && caution != "" {
			p.comments = append(p.comments, caution)
			caution = ""
		}
	}
}

// podsLast returns the edits with those of pods at the end, because kubectl patch reads only the first document of a file.
func podsLast(edits []change.Edit) []change.Edit {
	var pods, others []change.Edit
	for _, edit := range edits {
		if edit.Kind == "Pod" {
			pods = append(pods, edit)
		} else {
			others = append(others, edit)
		}
	}
	return append(others, pods...)
}

// addEdit merges an edit into the patch of its object, or adds a new patch. It returns that patch, or nil if the edit adds nothing.
func (s *patchSet) addEdit(summary string, e change.Edit) *patch {
	fields, isPartialObject := e.Document()
	if p := s.byObject[e.Object]; isPartialObject && p != nil {
		if !mergeFields(p.fields, fields) {
			return nil
		}
		p.comments = appendUnique(p.comments, summary)
		return p
	}
	p := s.addPatch([]string{summary}, e)
	if isPartialObject {
		s.byObject[e.Object] = p
	}
	return p
}

// addPatch adds an edit as a patch of its own.
func (s *patchSet) addPatch(comments []string, e change.Edit) *patch {
	fields, _ := e.Document()
	p := &patch{comments: comments, edit: e, fields: fields}
	switch {
	case e.Type == change.TypeDelete:
		p.comments = append(p.comments, "Delete "+e.Object.String()+"; no patch can do that.")
	case e.Kind == change.KubeletKind:
		p.comments = append(p.comments, "For the kubelet of node "+e.Name+".")
	}
	s.ordered = append(s.ordered, p)
	return p
}

// writePatchDocument writes a YAML document that starts with its comments. If document is nil, it writes only the comments.
func writePatchDocument(b *strings.Builder, comments []string, document map[string]any) error {
	if document != nil {
		b.WriteString("---\n")
	}
	for _, comment := range comments {
		b.WriteString("# " + Escape(comment) + "\n")
	}
	if document == nil {
		return nil
	}
	text, err := yaml.Marshal(document)
	b.WriteString(escapeLines(string(text)))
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
