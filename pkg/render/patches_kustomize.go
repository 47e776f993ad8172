package render

import (
	"io"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// KustomizePatches writes the edits of [Patches] as items for the patches of a kustomization, one YAML document each. An edit that
// kustomize cannot apply as a patch becomes a comment.
func KustomizePatches(w io.Writer, reports []report.Report) error {
	var b strings.Builder
	for _, p := range patchesOf(reports).ordered {
		item, comment, err := p.kustomizeItem()
		if err != nil {
			return err
		}
		if err := writePatchDocument(&b, appendLine(p.comments, comment), item); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// kustomizeItem returns the patch with its target, or nil, and a comment on where it belongs.
func (p patch) kustomizeItem() (item map[string]any, comment string, err error) {
	object := p.edit.Object
	comment = "This is an item for the patches of the kustomization that has " + object.String() + "."
	switch {
	case p.edit.Type == change.TypeDelete, p.edit.Type == "":
		return nil, "", nil
	case p.edit.Type == change.TypeCreate, object.Kind == change.KubeletKind:
		return nil, "No kustomization has " + object.String() + ". -o patch prints it.", nil
	case p.fields == nil:
		return p.edit.Kustomization(), comment, nil
	}
	// An overlay can replace the namespace, and a mismatch would fail the whole build.
	metadata, _ := p.fields["metadata"].(map[string]any)
	delete(metadata, "namespace")
	text, err := yaml.Marshal(p.fields)
	return map[string]any{"target": map[string]any{"kind": object.Kind, "name": object.Name}, "patch": string(text)}, comment, err
}
