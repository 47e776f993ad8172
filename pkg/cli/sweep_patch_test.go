package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/kubectl/pkg/scheme"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/dump"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// TestSweepPatchHasTheChangesOfItsScreen applies the output of -o patch to the input of each case. A fix that is partly manual,
// protects pods first or resizes one to keep its data may be absent, but only whole and with a note.
// With -v, it lists the screens whose fix has no edit although a patch is printed, for a person to read.
func TestSweepPatchHasTheChangesOfItsScreen(t *testing.T) {
	checked := 0
	eachRun(t, cases.All(), func(t *testing.T, run cases.Run) {
		answers := answersWithEdits(t, run.Args)
		if len(answers) == 0 {
			return
		}
		patch := runCommand(t, append(slices.Clip(run.Args), "-o", "patch"))
		if patch.Status == ExitError && patch.Stdout == "" { // the command has no such format
			return
		}
		stored := storedObjectsOf(run.Args)
		shown := map[change.Object]bool{}
		for _, answer := range answers {
			if len(answer.Fix.Edits) == 0 && patch.Stdout != "" {
				t.Logf("%s advises %q, and the patch is:\n%s", answer.Subject, answer.Fix.Summary, patch.Stdout)
				if len(answer.Fix.Settings) > 0 && strings.Contains(patch.Stdout, "("+string(answer.Code)+")") {
					t.Error("the patch replaces a setting of the program with another fix")
				}
			}
			isLeftOut := isPartlyManual(answer.Fix) && notesManualPart(patch.Stderr, answer.Code)
			if isLeftOut || notesProtection(patch.Stderr, answer.Fix) || notesResize(patch.Stderr, answer) {
				if strings.Contains(patch.Stdout, "("+string(answer.Code)+")") {
					t.Errorf("the patch has a part of a fix that it says it leaves out:\n%s", patch.Stdout)
				}
				continue
			}
			for _, id := range patchedObjectsOf(answer.Fix) {
				if shown[id] { // the first answer about an object wins
					continue
				}
				shown[id] = true
				checked++
				if problems := contradictions(t, answer.Fix, id, stored(id), patch.Stdout); len(problems) > 0 {
					t.Errorf("%s: %s, after:\n%s", id, strings.Join(problems, "; "), patch.Stdout)
				}
			}
		}
	})
	t.Logf("%d patched objects", checked)
	if checked == 0 {
		t.Error("no patch was applied")
	}
}

// isPartlyManual reports whether a fix has edits, and also a manual step and a change outside of any object.
func isPartlyManual(fix *report.Fix) bool {
	isManual := func(step report.Step) bool { return step.Manual != "" }
	hasNoObject := func(field change.FieldChange) bool { return field.Object == change.Object{} }
	return len(fix.Edits) > 0 && slices.ContainsFunc(fix.Steps, isManual) && slices.ContainsFunc(fix.Changes, hasNoObject)
}

// notesManualPart reports whether standard error says that the fix of a finding is left out because of its manual part.
func notesManualPart(stderr string, code report.Code) bool {
	return slices.ContainsFunc(strings.Split(stderr, "\n"), func(note string) bool {
		return strings.Contains(note, "("+string(code)+")") && strings.HasSuffix(note, "a part of the fix is a manual change")
	})
}

// notesProtection reports whether a fix begins with an annotation, which standard error asks to run before the rest is printed.
func notesProtection(stderr string, fix *report.Fix) bool {
	first, _, hasMore := strings.Cut(fix.Command, " &&")
	return hasMore && strings.Contains(first, " annotate ") && strings.Contains(stderr, first)
}

// notesResize reports whether a fix only resizes pods, and standard error says that it is left out for that.
func notesResize(stderr string, answer report.Answer) bool {
	editsManifest := slices.ContainsFunc(answer.Fix.Edits, func(edit change.Edit) bool { return edit.Subresource != "resize" })
	return !editsManifest && slices.ContainsFunc(strings.Split(stderr, "\n"), func(note string) bool {
		return strings.Contains(note, "("+string(answer.Code)+")") && strings.HasSuffix(note, "resizes the running pod")
	})
}

// answersWithEdits returns the answers of a command that advise a fix, if any finding has edits.
func answersWithEdits(t *testing.T, args []string) (answers []report.Answer) {
	t.Helper()
	if slices.Contains([]string{"scan", "top"}, args[0]) { // a table has no Changes
		return nil
	}
	type item struct {
		Metadata struct{ File string }
		Answer   *report.Answer
	}
	var list struct {
		item
		Items []item
	}
	out := runCommand(t, append(slices.Clip(args), "-o", "json")).Stdout
	if !strings.Contains(out, `"edits"`) {
		return nil
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatal(err)
	}
	for _, one := range append(list.Items, list.item) {
		// Differing manifests of one name get no patch.
		if one.Answer != nil && compose.AdvisesFix(*one.Answer) && one.Metadata.File == "" {
			answers = append(answers, *one.Answer)
		}
	}
	isRejection := func(answer report.Answer) bool { return answer.Code.Group() == report.GroupAdmission }
	if slices.ContainsFunc(answers, isRejection) { // the alignment of running replicas is then an Also row, without Changes
		answers = slices.DeleteFunc(answers, func(answer report.Answer) bool { return answer.Code.Has(report.Alignment) })
	}
	return answers
}

// storedObjectsOf returns a function that finds an object in the inputs of a command. One that they lack is empty.
func storedObjectsOf(args []string) func(change.Object) []byte {
	var inputs []string
	for i, arg := range args[1:] {
		if args[i] == "--from" || args[i] == "-f" {
			inputs = append(inputs, arg)
		}
	}
	return func(id change.Object) []byte {
		for _, input := range inputs {
			if s, _, err := dump.Open(input, time.Time{}); err == nil {
				if object, err := s.ObjectJSON(id); err == nil {
					return object
				}
			}
		}
		return []byte("{}")
	}
}

func patchedObjectsOf(fix *report.Fix) (objects []change.Object) {
	for _, edit := range fix.Edits {
		if edit.Type != change.TypeDelete {
			objects = append(objects, edit.Object)
		}
	}
	return objects
}

// contradictions returns the values of a fix that an object lacks after the patch.
func contradictions(t *testing.T, fix *report.Fix, id change.Object, stored []byte, patch string) (problems []string) {
	t.Helper()
	patched := stored
	var operations []string
	for text := range strings.SplitSeq("\n"+patch, "\n---\n") {
		var document map[string]any
		if err := yaml.Unmarshal([]byte(text), &document); err != nil {
			t.Fatal(err)
		}
		operations = append(operations, revision.TextAt(document, "patch"))
		name := cmp.Or(revision.TextAt(document, "metadata", "name"), id.Name) // a kubelet's configuration has none
		if document["kind"] == id.Kind && name == id.Name && revision.TextAt(document, "metadata", "namespace") == id.Namespace {
			patched = mergePatch(t, id, patched, document)
		}
	}
	// If the patch has the fix, the fix changes nothing afterwards.
	fixed := patched
	hasOperations := false
	for _, edit := range fix.Edits {
		if edit.Object != id || edit.Type == change.TypeDelete {
			continue
		}
		if document, isPartialObject := edit.Document(); isPartialObject {
			fixed = mergePatch(t, id, fixed, document)
			continue
		}
		hasOperations = true
		isPrinted := func(text string) bool { return text != "" && jsonpatch.Equal([]byte(text), edit.Patch) }
		if fix.Budgets == nil && !slices.ContainsFunc(operations, isPrinted) {
			fixed = applyOperations(t, id, stored, fixed, edit)
		}
	}
	for _, key := range revision.Compare(revision.Decode(patched), revision.Decode(fixed)) {
		problems = append(problems, fmt.Sprintf("%s is %v instead of %v", key.Path, key.Old, key.New))
	}
	if id.Kind == "NodePool" && fix.Budgets != nil {
		if budgets := revision.Encode(revision.At(revision.Decode(patched), "spec", "disruption", "budgets")); !jsonpatch.Equal(budgets, revision.Encode(fix.Budgets)) {
			problems = append(problems, fmt.Sprintf("the budgets are not %v", fix.Budgets))
		}
	}
	for _, field := range fix.Changes {
		if field.Object == id && !hasOperations && hasOtherAmount(patched, field) {
			problems = append(problems, field.Field+" is not "+field.New)
		}
	}
	return problems
}

// applyOperations adds to an object what a JSON patch changes in its stored form.
func applyOperations(t *testing.T, id change.Object, stored, object []byte, edit change.Edit) []byte {
	t.Helper()
	resolved, err := edit.Resolved(stored)
	document, isPartialObject := resolved.Document()
	if err != nil || !isPartialObject {
		t.Fatalf("the patch lacks %s: %v", edit.Patch, err)
	}
	return mergePatch(t, id, object, document)
}

// mergePatch applies a partial object as kubectl patch does.
func mergePatch(t *testing.T, id change.Object, object []byte, patch map[string]any) []byte {
	t.Helper()
	merge := jsonpatch.MergePatch
	if typed, err := scheme.Scheme.New(schema.FromAPIVersionAndKind(id.APIVersion, id.Kind)); err == nil {
		merge = func(object, patch []byte) ([]byte, error) {
			return strategicpatch.StrategicMergePatch(object, patch, typed)
		}
	}
	merged, err := merge(object, revision.Encode(patch))
	if err != nil {
		t.Fatal(err)
	}
	return merged
}

// hasOtherAmount reports whether an object sets a request or limit of Changes to another value.
func hasOtherAmount(object []byte, field change.FieldChange) bool {
	side, name, _ := strings.Cut(field.Field, ".")
	spec := revision.At(revision.Decode(object), "spec")
	for _, template := range []string{"jobTemplate", "template"} {
		if inner := revision.At(spec, template, "spec"); inner != nil {
			spec = inner
		}
	}
	for _, container := range slices.Concat(revision.ListAt(spec, "containers"), revision.ListAt(spec, "initContainers")) {
		got, err := resource.ParseQuantity(revision.TextAt(container, "resources", side, name))
		if err == nil && revision.TextAt(container, "name") == field.Container {
			want, err := resource.ParseQuantity(field.New)
			return err != nil || !got.Equal(want)
		}
	}
	return false
}
