package managers

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Edited is the node after an edit of its kubelet's configuration, or nil. Pods with the same fix share it.
func (n *Node) Edited(e change.Edit) *Node {
	after, known := n.edits[string(e.Patch)]
	if !known {
		after = n.applyEdit(e)
		n.edits[string(e.Patch)] = after
	}
	return after
}

func (n *Node) applyEdit(e change.Edit) *Node {
	var fields map[string]json.RawMessage
	data, _, err := n.KubeletConfig()
	if err != nil || n.ConfigErr != nil || json.Unmarshal(e.Patch, &fields) != nil {
		return nil
	}
	var served struct {
		Config json.RawMessage `json:"kubeletconfig"`
	}
	if json.Unmarshal(data, &served) == nil && served.Config != nil {
		e.Patch = slices.Concat([]byte(`{"kubeletconfig":`), e.Patch, []byte("}"))
	}
	if data, err = e.Apply(data, nil); err != nil {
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
	after.Gaps = &gap.Log{} // what a check lacks is no gap of the report
	return after
}
