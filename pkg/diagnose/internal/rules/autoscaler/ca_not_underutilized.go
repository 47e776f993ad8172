package autoscaler

import (
	"fmt"
	"math"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

func init() { nodeRule(caNotUnderutilized, report.CANotUnderutilized) }

// caNotUnderutilized reports a node whose requests are at or above the utilization threshold (Cluster Autoscaler 1.36,
// core/scaledown/eligibility). A node group may have its own threshold, which no API object shows.
func caNotUnderutilized(node *Node) []check.Finding {
	if err := node.OwnPodsErr(); err != nil {
		node.Gaps.AddError("cluster/pods.json", err, "the requests of the node's pods are incomplete, so its utilization is unknown", "list pods of all namespaces")
		return nil
	}
	u := node.verdict.Utilization
	if !node.verdict.Barred(placement.NotUnderutilized) {
		return nil
	}
	if u.Resource == "" {
		node.Gaps.AddText("allocatable of node "+node.State.Name(), autoscaler.ErrNoAllocatable.Error(), "the utilization that Cluster Autoscaler computes is unknown", "")
		return nil
	}
	versionNote := ""
	limit := "less than " + formatPercent(u.Threshold)
	if u.GoesAtThreshold {
		limit = "at most " + formatPercent(u.Threshold)
	} else if u.Ratio == u.Threshold {
		versionNote = "; releases from 1.32.6, 1.33.4, 1.34.3 and 1.35 scale down a node at exactly the threshold"
	}
	f := check.NewFinding(report.CANotUnderutilized, check.MinConfidence(report.Likely, node.Belongs), node.Subject(),
		fmt.Sprintf("%s is not underutilized: its pods request %s of its %s, and scale-down requires %s%s.", node.qualifiedTitle(), formatPercent(u.Ratio), u.Resource, limit, versionNote))
	f.Headline = fmt.Sprintf("pods request %s of the node's %s; scale-down requires %s", formatPercent(u.Ratio), u.Resource, limit)
	if u.Threshold == 0 && u.Ratio == 0 {
		f.Headline = "with a utilization threshold of 0, this release keeps even empty nodes"
	}
	node.addUtilizationParts(&f)
	f.Because = append(f.Because, node.Setting(u.ThresholdFlag, formatNumber(u.Threshold), "nodes above this utilization are not scaled down; a node group can override this"), node.Tie)
	f.Arithmetic += fmt.Sprintf("; the highest applies, %s ≥ %s", formatPercent(u.Ratio), formatPercent(u.Threshold))
	if u.GPULabel != "" {
		f.Because = append(f.Because, node.Field("metadata.labels["+u.GPULabel+"]", check.Truncate(node.State.Node.Labels[u.GPULabel], 100), "on a GPU node only GPU utilization counts"))
	}
	f.Cap(node.FlagConfidence(u.ThresholdFlag))
	if override, found := scaledown.OverrideOn(node.Cluster.Cluster, node.State, u.ThresholdFlag); found {
		f.Figures = append(f.Figures, report.FigureNote.Row("The threshold is assumed. "+override.Object+" can override it, and was not read."))
	} else if node.Unpublished(u.ThresholdFlag) {
		f.Figures = append(f.Figures, report.FigureNote.Row("The threshold is assumed. "+scaledown.ProviderOf(node.Cluster.Cluster, support.ClusterAutoscaler).Name+" also removes busier nodes."))
	}
	f.Remedies = node.utilizationFixes()
	f.Key = string(u.Resource)
	return asNeededFinding(f)
}

// addUtilizationParts adds to f the evidence and the calculation for each resource, and figures for the resource that decides the node's
// utilization.
func (n *Node) addUtilizationParts(f *check.Finding) {
	u := n.verdict.Utilization
	for _, p := range u.Parts {
		if p.Resource == u.Resource {
			f.Figures = []report.Figure{utilizationFigure(p)}
			for _, largest := range scaledown.LargestRequests(n.Snap, n.verdict.Pods, p.Resource) {
				largest.Wide = false // show it on the default screen, where no other row names a workload
				f.Figures = append(f.Figures, largest)
			}
		}
		f.Because = append(f.Because, n.Field("status.allocatable."+string(p.Resource), check.QuantityOrNone(n.State.Node.Status.Allocatable, p.Resource),
			fmt.Sprintf("%s requested by %s: %s", scaledown.FormatMilli(p.Resource, p.Requested), check.Plural(p.Pods, "pod"), formatPercent(p.Ratio))))
		if f.Arithmetic != "" {
			f.Arithmetic += "; "
		}
		f.Arithmetic += utilizationArithmetic(p)
	}
}

// utilizationFigure shows the requests behind the utilization of a resource.
func utilizationFigure(p autoscaler.Part) report.Figure {
	ratio := p.Ratio
	text := fmt.Sprintf("%s of %s requested", scaledown.FormatMilli(p.Resource, p.Requested), scaledown.FormatMilli(p.Resource, p.Allocatable-p.Excluded))
	if p.OfNode > 0 {
		text += fmt.Sprintf(", %s of it by DaemonSets and static pods", scaledown.FormatMilli(p.Resource, p.OfNode))
	}
	figure := report.ResourceFigure(string(p.Resource), text)
	figure.Share = &ratio
	return figure
}

const lowerRequestsAdvice = "The node can only be scaled down if its pods request less."

// utilizationFixes proposes the settings with which the node would count as underutilized, as far as the provider supports them.
func (n *Node) utilizationFixes() []check.Remedy {
	affectsAllNodes := report.Warn(report.CautionSideEffect, "This applies to every node whose node group does not override the threshold.")
	noChange := check.NoChange(lowerRequestsAdvice)
	thresholdFix := noChange
	if fixes := n.fixesFor(placement.NotUnderutilized); len(fixes) > 0 {
		thresholdFix = fixes[0]
	}
	if len(n.verdict.Group.Devices[n.State.Name()]) > 0 {
		return []check.Remedy{thresholdFix}
	}
	// Enable the flags one after the other in a copy of the settings, until the node counts as underutilized.
	settings := n.Settings
	var advice []string
	for _, option := range []struct {
		flag    string
		ignored *bool
	}{{autoscaler.FlagIgnoreDaemonSets, &settings.IgnoreDaemonSets}, {autoscaler.FlagIgnoreMirrorPods, &settings.IgnoreMirrorPods}} {
		how, ok := n.howToSet(option.flag, true)
		if !ok || *option.ignored {
			continue
		}
		*option.ignored = true
		advice = append(advice, how)
		if lowered, err := autoscaler.UtilizationOf(n.State.Node, n.verdict.Pods, settings, n.At); err == nil && !lowered.Stays() {
			thresholdFix.Alternative = !thresholdFix.NoChange
			return []check.Remedy{{Summary: fmt.Sprintf("To ignore DaemonSet and static pods, %s. Utilization then drops to %s.", check.Join(advice), formatPercent(lowered.Ratio)), Cautions: affectsAllNodes}, thresholdFix}
		}
	}
	if len(thresholdFix.Steps) > 0 { // keep a fallback in case the simulation of this fix fails
		return []check.Remedy{thresholdFix, noChange}
	}
	return []check.Remedy{thresholdFix}
}

// utilizationArithmetic returns the calculation of a resource's utilization, such as "CPU: 2 / 4 = 50%".
func utilizationArithmetic(p autoscaler.Part) string {
	denominator := scaledown.FormatMilli(p.Resource, p.Allocatable)
	if p.Excluded > 0 {
		denominator = fmt.Sprintf("(%s - %s of DaemonSets and static pods)", denominator, scaledown.FormatMilli(p.Resource, p.Excluded))
	}
	name := string(p.Resource)
	if p.Resource == corev1.ResourceCPU {
		name = "CPU"
	}
	return fmt.Sprintf("%s: %s / %s = %s", name, scaledown.FormatMilli(p.Resource, p.Requested), denominator, formatPercent(p.Ratio))
}

// formatPercent formats a ratio as a percentage with up to two decimals. It returns "over 100%" for NaN and extreme values.
func formatPercent(ratio float64) string {
	percent := ratio * 100
	if math.IsNaN(percent) || percent > 1e6 || percent < -1e6 {
		return "over 100%"
	}
	return strconv.FormatFloat(math.Round(percent*100)/100, 'f', -1, 64) + "%"
}

func formatNumber(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }
