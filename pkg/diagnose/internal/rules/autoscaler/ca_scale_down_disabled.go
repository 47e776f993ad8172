package autoscaler

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caScaleDownDisabled, report.CAScaleDownDisabled) }

// caScaleDownDisabled reports a node that an annotation with the exact value "true" excludes from scale-down (Cluster Autoscaler 1.36,
// core/scaledown/eligibility), and a flag that disables scale-down for all nodes.
func caScaleDownDisabled(node *Node) []check.Finding {
	var out []check.Finding
	if autoscaler.ScaleDownDisabledOn(node.State.Node) {
		f := check.NewFinding(report.CAScaleDownDisabled, node.Belongs, node.Subject(),
			fmt.Sprintf("%s is annotated %s: \"true\", which blocks scale-down.", node.qualifiedTitle(), autoscaler.ScaleDownDisabled),
			node.Field("metadata.annotations["+autoscaler.ScaleDownDisabled+"]", "true", "excludes the node from scale-down, even when empty"), node.Tie)
		f.Headline = "the node is annotated scale-down-disabled"
		f.Reason = "ScaleDownDisabledAnnotation"
		f.Remedies = node.fixesFor(placement.ScaleDownDisabled)
		out = append(out, f)
	}
	if f, ok := node.scaleDownDisabledFinding(); ok {
		f.Cap(node.Belongs)
		f.Because = append(f.Because, node.Tie)
		out = append(out, f)
	}
	return out
}

// scaleDownDisabledFinding reports a flag that disables scale-down for the whole cluster.
func (c Cluster) scaleDownDisabledFinding() (check.Finding, bool) {
	scaler := c.Autoscaler()
	if scaler.Settings.ScaleDownEnabled {
		return check.Finding{}, false
	}
	flag := scaler.Setting(autoscaler.FlagScaleDownEnabled, "true", "whether scale-down is enabled")
	f := check.NewFinding(report.CAScaleDownDisabled, report.Proven, report.Subject{Kind: "ClusterAutoscaler", Name: "cluster-autoscaler"},
		"Scale-down is disabled for the whole cluster: Cluster Autoscaler runs with --"+autoscaler.FlagScaleDownEnabled+"="+flag.Value+".", flag)
	f.Headline = "scale-down is disabled by --" + autoscaler.FlagScaleDownEnabled + "=" + flag.Value
	f.Reason = "ScaleDownDisabledFlag"
	f.ShortFix = "enable scale-down"
	how, settable := c.howToSet(autoscaler.FlagScaleDownEnabled, true)
	if !settable {
		how = "check --autoscaler-args: the provider has no such setting"
	}
	f.Remedies = []check.Remedy{{Summary: check.Capitalize(how) + "."}}
	return f, true
}
