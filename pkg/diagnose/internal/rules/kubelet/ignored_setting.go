package kubelet

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(ignoredSetting, report.KubeletConfigInvalid) }

// ignoredSetting reports unknown fields in the kubelet's configuration file. After strict decoding fails, the kubelet decodes
// leniently and starts without them.
func ignoredSetting(n *nodeView) []check.Finding {
	if n.ConfigErr != nil || n.Config.Served {
		return nil
	}
	var out []check.Finding
	for _, m := range n.Config.Misnamed() {
		name := check.Clip(m.Field)
		f := check.NewFinding(report.KubeletConfigInvalid, report.Likely, n.Subject(), fmt.Sprintf("The kubelet ignores %s in its configuration file, because no such field exists.", name),
			n.ConfigEvidence(name, "set", "not a KubeletConfiguration field"))
		f.Severity = report.Warning
		f.State = "setting ignored"
		f.Reason = "SettingIgnored"
		f.Key = name
		f.Headline = fmt.Sprintf("the kubelet ignores the unknown field %s", check.Truncate(name, 30))
		settings, arguments := n.KubeletSettings()
		r := check.Remedy{Summary: fmt.Sprintf("Rename the field to %s in %s.", m.Meant, settings), Steps: n.renameSetting(m.Field, m.Meant)}
		if m.Meant == "" {
			r.Summary = fmt.Sprintf("Pass the setting as a kubelet flag (%s). It has no configuration field.", arguments)
		}
		if len(r.Steps) == 0 {
			r.Steps = nodefix.SetKubelet(n.Name)
		}
		f.Remedies = []check.Remedy{r}
		out = append(out, f)
	}
	return out
}

// renameSetting returns the step that renames a top-level field of the kubelet's configuration. It returns nil if the field is not set, or
// if the new one is nested or already set.
func (n *nodeView) renameSetting(from, to string) change.Steps {
	var config map[string]any
	data, _, err := n.KubeletConfig()
	if topLevel := to != "" && !strings.Contains(to, "."); err != nil || !topLevel {
		return nil
	}
	if json.Unmarshal(data, &config) != nil || config[from] == nil || config[to] != nil {
		return nil
	}
	return change.KubeletConfig(n.Name, map[string]any{from: nil, to: config[from]})
}
