package snapshot

import (
	"bytes"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/internal/values"
)

// WithValues returns the snapshot with this content for cluster/values.json, the outline of a chart's values. All else is shared with s.
func (s *Snapshot) WithValues(outline []byte) *Snapshot {
	with := *s
	with.values = outline
	return &with
}

// stored reads a file as it is written to a bundle.
func (s *Snapshot) stored(path string) ([]byte, error) {
	if path == values.GivenFile && s.values != nil {
		return bytes.Clone(s.values), nil
	}
	return s.tree.ReadFile(path)
}

// addManager keeps the outline of a custom resource that workloads can be generated from, and reports whether the item is one.
func (o *savedObjects) addManager(item objectstream.Item) bool {
	group, _, _ := strings.Cut(item.APIVersion, "/")
	if item.Err != nil || !strings.Contains(group, ".") || strings.HasSuffix(group, ".k8s.io") {
		return false
	}
	source, err := values.FromObject(item.JSON)
	hasResources := func(p values.Part) bool {
		return slices.ContainsFunc(p.Outline, func(e values.Entry) bool { return e.Kind == values.Resources })
	}
	if err != nil || !(source.HoldsValues() || slices.ContainsFunc(source.Parts, hasResources)) {
		return false
	}
	o.managers = append(o.managers, source)
	return true
}
