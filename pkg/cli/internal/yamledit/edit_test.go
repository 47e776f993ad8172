package yamledit

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

type editFunc func(*File) (Edit, error)

func set(path string, value any) editFunc {
	return func(f *File) (Edit, error) { return f.Set(strings.Fields(path), value) }
}

func remove(path string) editFunc {
	return func(f *File) (Edit, error) {
		node, _ := f.Documents[0].Descend(strings.Fields(path))
		return node.Remove()
	}
}

func appendPatch(f *File) (Edit, error) {
	return f.Documents[0].Append([]string{"patches"}, Mapping{{"patch", Block{{"kind", "Job"}}}})
}

func TestEditsChangeOnlyTheirBytes(t *testing.T) {
	budget := func(nodes string) any { return map[string]any{"nodes": nodes} }
	tests := []struct {
		name, text string
		edit       editFunc
		// want is "" if the edit must fail.
		want string
	}{
		{"comment", "a: 1Gi  # was 1Gi\nb: 1Gi\n", set("a", "2Gi"), "a: 2Gi  # was 1Gi\nb: 1Gi\n"},
		{"quotes", "a: '1Gi'\n", set("a", "2Gi"), "a: '2Gi'\n"},
		{"characters of several bytes", "\ufeffa: {größe: ü, b: 1Gi}", set("a b", "2Gi"), "\ufeffa: {größe: ü, b: 2Gi}"},
		{"anchor and tag", "a: &size !!str 1Gi\n", set("a", "2Gi"), "a: &size !!str 2Gi\n"},
		{"alias", "a: &size 1Gi\nb: *size\n", set("b", "2Gi"), ""},
		{"below an alias", "a: &size {x: 1}\nb: *size\n", set("b y", "2Gi"), ""},
		{"string that looks like a number", "a: 500m\n", set("a", "1"), "a: \"1\"\n"},
		{"number stays one", "a: 1\n", set("a", "2"), "a: 2\n"},
		{"percentage becomes a number", "a: \"0%\"\n", set("a", 1.0), "a: 1\n"},
		{"words of a folded text", "a: >- # heap\n  -Xms1g\n  -Xmx1g -ea\n", set("a", "-Xms1g -Xmx2g -ea"), "a: >- # heap\n  -Xms1g\n  -Xmx2g -ea\n"},
		{"embedded YAML with CRLF", "a: |\r\n\r\n    b:\r\n      c: 1Gi\r\n", set("a b c", "2Gi"), "a: |\r\n\r\n    b:\r\n      c: 2Gi\r\n"},
		{"key in embedded YAML", "a: |\n  b: 1\nc: 2\n", set("a d", "x"), "a: |\n  b: 1\n  d: x\nc: 2\n"},
		{"key before the next comment", "a:\n    b:\n    - 1\n\n# c\nc: 2\n", set("a d e", "x"), "a:\n    b:\n    - 1\n    d:\n        e: x\n\n# c\nc: 2\n"},
		{"no final line end", "a: 1\r\nb: 2", set("c", "x"), "a: 1\r\nb: 2\r\nc: x\r\n"},
		{"flow mapping", "a: { b: [1, 2], }\n", set("a c d", "x"), "a: { b: [1, 2], c: {d: x}, }\n"},
		{"JSON", `{"a": {"b": "1"}}`, set("a c", "x"), `{"a": {"b": "1", "c": "x"}}`},
		{"empty mapping", "a: {} # none\nb: 1\n", set("a c", "x"), "a: # none\n  c: x\nb: 1\n"},
		{"null", "a:\nb: 1\n", set("a c", "x"), "a:\n  c: x\nb: 1\n"},
		{"scalar for null", "a:\nb: 1\n", set("a", 1.0), "a: 1\nb: 1\n"},
		{"only comments", "# nothing\n", set("a b", "x"), "# nothing\na:\n  b: x\n"},
		{"named item", "a:\n- name: x\n  b: 1\nc: 2\n", set("a [z] b", 2.0), "a:\n- name: x\n  b: 1\n- name: z\n  b: 2\nc: 2\n"},
		{"key of an item", "a:\n  - name: x\n  - name: z\n", set("a [x] b", 2.0), "a:\n  - name: x\n    b: 2\n  - name: z\n"},
		{"missing index", "a: [1]\n", set("a [3] b", 2.0), ""},
		{"items", "a:\n- nodes: '0' # x\n- nodes: 5% # y\n", set("a", []any{budget("5%"), budget("1")}), "a:\n- nodes: 5% # y\n- nodes: \"1\"\n"},
		{"first patch", "kind: Kustomization\n", appendPatch, "kind: Kustomization\npatches:\n  - patch: |-\n      kind: Job\n"},
		{"removal", "a:\n  b: 1 # x\n  c: 2\n", remove("a b"), "a:\n  c: 2\n"},
		{"removal of the last key", "a:\n  b: 1\nc: 2\n", remove("a b"), "c: 2\n"},
		{"removal in a flow mapping", "a: {b: 1, c: 2, d: 3}\n", remove("a c"), "a: {b: 1, d: 3}\n"},
		{"removal beside a dash", "- b: 1\n  c: 2\n", remove("[0] b"), ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f, err := Parse([]byte(test.text))
			if err != nil {
				t.Fatal(err)
			}
			var got []byte
			edit, err := test.edit(f)
			if err == nil {
				got, err = f.Apply(edit)
			}
			if diff := cmp.Diff(test.want, string(got)); diff != "" {
				t.Errorf("error %v, text (-want +got):\n%s", err, diff)
			}
		})
	}
}

// FuzzEdit checks that no text makes an edit of any node panic.
func FuzzEdit(f *testing.F) {
	for _, seed := range []string{"a: &x {b: [1, 'c'], d}\ne: *x\n", "- |\n  a:\n  - b\n- !!str\n", "? a\n: {b: c,\n}\n---\n", "a: [b: c]\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(_ *testing.T, text string) {
		parsed, err := Parse([]byte(text))
		if err != nil {
			return
		}
		apply := func(edit Edit, _ error) { parsed.Apply(edit) }
		for _, document := range parsed.Documents {
			document.Walk(func(node *Node) {
				apply(node.Replace("one two"))
				apply(node.Set([]string{"key"}, "value"))
				apply(node.Set(nil, []any{"item"}))
				apply(node.Remove())
			})
		}
	})
}

func TestOverlappingEditsAreAnError(t *testing.T) {
	f, err := Parse([]byte("a: 1Gi\nb: 1Gi\n"))
	if err != nil {
		t.Fatal(err)
	}
	replacement, _ := set("a", "2Gi")(f)
	removal, _ := remove("a")(f)
	if text, err := f.Apply(append(replacement, removal...)); !errors.Is(err, ErrForm) {
		t.Errorf("got %q and error %v, want %v", text, err, ErrForm)
	}
}
