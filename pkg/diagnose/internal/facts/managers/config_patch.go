package managers

import (
	"encoding/json"
	"maps"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// WithConfigPatch returns a copy of the node with a JSON merge patch applied to its kubelet configuration, or nil on failure. The result
// is cached, because several pods can need the same patch.
func (n *Node) WithConfigPatch(patch []byte) *Node {
	after, known := n.edits[string(patch)]
	if !known {
		after = n.applyPatch(patch)
		n.edits[string(patch)] = after
	}
	return after
}

// applyPatch returns a copy of the node with a JSON merge patch applied to its kubelet configuration, or nil on failure.
func (n *Node) applyPatch(patch []byte) *Node {
	var fields map[string]json.RawMessage
	data, _, err := n.KubeletConfig()
	if err != nil || n.ConfigErr != nil || json.Unmarshal(patch, &fields) != nil {
		return nil
	}
	var served struct {
		Config json.RawMessage `json:"kubeletconfig"`
	}
	if json.Unmarshal(data, &served) == nil && served.Config != nil {
		patch = slices.Concat([]byte(`{"kubeletconfig":`), patch, []byte("}"))
	}
	data, err = jsonpatch.MergePatch(data, patch)
	if err != nil {
		return nil
	}
	var set facts.Settings
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		set = append(set, facts.Setting{Field: field, Value: string(fields[field])})
	}
	after, err := n.withConfig(set, data)
	if err != nil {
		return nil
	}
	after.Gaps = &gap.Log{} // Data that only the simulation lacks must not appear as a gap in the report.
	return after
}
