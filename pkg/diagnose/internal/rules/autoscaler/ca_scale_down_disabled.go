package autoscaler

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caScaleDownDisabled, report.CAScaleDownDisabled) }

// caScaleDownDisabled: an annotation excepts the node, with the exact value
// "true" (Cluster Autoscaler 1.36, core/scaledown/eligibility), or a flag keeps
// the autoscaler from removing any node.
func caScaleDownDisabled(a *Node) []check.Finding {
	var out []check.Finding
	if autoscaler.ScaleDownDisabledOn(a.State.Node) {
		f := check.NewFinding(report.CAScaleDownDisabled, a.Belongs, a.Subject(),
			fmt.Sprintf("%s is annotated %s: \"true\", which blocks scale-down.", a.kept(), autoscaler.ScaleDownDisabled),
			a.Field("metadata.annotations["+autoscaler.ScaleDownDisabled+"]", "true", "excludes the node from scale-down, even when empty"), a.Tie)
		f.Headline = "the node is annotated scale-down-disabled"
		f.Reason = "ScaleDownDisabledAnnotation"
		f.Remedies = a.remediesFor(placement.ScaleDownDisabled)
		out = append(out, f)
	}
	if f, ok := a.scaleDownOff(); ok {
		f.Cap(a.Belongs)
		f.Because = append(f.Because, a.Tie)
		out = append(out, f)
	}
	return out
}

// scaleDownOff: a flag keeps the autoscaler from removing any node.
func (c Cluster) scaleDownOff() (check.Finding, bool) {
	s := c.Autoscaler()
	if s.Settings.ScaleDownEnabled {
		return check.Finding{}, false
	}
	flag := s.Setting(autoscaler.FlagScaleDownEnabled, "true", "whether scale-down is enabled")
	f := check.NewFinding(report.CAScaleDownDisabled, report.Proven, report.Subject{Kind: "ClusterAutoscaler", Name: "cluster-autoscaler"},
		"Scale-down is disabled for the whole cluster: Cluster Autoscaler runs with --"+autoscaler.FlagScaleDownEnabled+"="+flag.Value+".", flag)
	f.Headline = "scale-down is disabled by --" + autoscaler.FlagScaleDownEnabled + "=" + flag.Value
	f.Reason, f.ShortFix = "ScaleDownDisabledFlag", "enable scale-down"
	how, settable := c.howToSet(autoscaler.FlagScaleDownEnabled, true)
	if !settable {
		how = "check --autoscaler-args: the provider has no such setting"
	}
	f.Remedies = []check.Remedy{{Summary: check.Capitalize(how) + "."}}
	return f, true
}
