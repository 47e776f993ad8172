package snapshot

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/dryrun"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
)

// WithValues returns the snapshot with this content for cluster/values.json, the outline of a chart's values. All else is shared with s.
func (s *Snapshot) WithValues(outline []byte) *Snapshot {
	return s.withOverlayFile(values.GivenFile, outline)
}

// WithDryRuns returns the snapshot with this content for cluster/dry-runs.json, the API server's checks of its fixes.
func (s *Snapshot) WithDryRuns(results []byte) *Snapshot {
	return s.withOverlayFile(dryrun.File, results)
}

// withOverlayFile returns a shallow copy of the snapshot in which path has this content. nil removes an earlier overlay.
func (s *Snapshot) withOverlayFile(path string, data []byte) *Snapshot {
	with := *s
	with.added = map[string][]byte{}
	maps.Copy(with.added, s.added)
	if with.added[path] = data; data == nil {
		delete(with.added, path)
	}
	return &with
}

// readRawFile returns a file's content as it is written to a bundle, without masking. An overlay file takes precedence.
func (s *Snapshot) readRawFile(path string) ([]byte, error) {
	if data, ok := s.added[path]; ok {
		return bytes.Clone(data), nil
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
