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
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caNotUnderutilized, report.CANotUnderutilized) }

// caNotUnderutilized: the pods request as much of the node as the threshold or
// more (Cluster Autoscaler 1.36, core/scaledown/eligibility). A node group may
// have a threshold of its own, which no API object shows.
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
	exactly := ""
	limit := "less than " + share(u.Threshold)
	if u.GoesAtThreshold {
		limit = "at most " + share(u.Threshold)
	} else if u.Ratio == u.Threshold {
		exactly = "; releases from 1.33.4, 1.34.3 and 1.35 scale down a node at exactly the threshold"
	}
	f := check.NewFinding(report.CANotUnderutilized, check.MinConfidence(report.Likely, node.Belongs), node.Subject(),
		fmt.Sprintf("%s is not underutilized: its pods request %s of its %s, and scale-down requires %s%s.", node.kept(), share(u.Ratio), u.Resource, limit, exactly))
	f.Headline = fmt.Sprintf("pods request %s of the node's %s; scale-down requires %s", share(u.Ratio), u.Resource, limit)
	if u.Threshold == 0 && u.Ratio == 0 {
		f.Headline = "with a utilization threshold of 0, this release keeps even empty nodes"
	}
	for _, p := range u.Parts {
		if p.Resource == u.Resource {
			f.Figures = []report.Figure{useFigure(p)}
			for _, largest := range scaledown.LargestRequests(node.verdict.Pods, p.Resource) {
				largest.Wide = false // no other row names a workload
				f.Figures = append(f.Figures, largest)
			}
		}
		f.Because = append(f.Because, node.Field("status.allocatable."+string(p.Resource), check.QuantityOrNone(node.State.Node.Status.Allocatable, p.Resource),
			fmt.Sprintf("%s requested by %s: %s", scaledown.FormatMilli(p.Resource, p.Requested), check.Plural(p.Pods, "pod"), share(p.Ratio))))
		if f.Arithmetic != "" {
			f.Arithmetic += "; "
		}
		f.Arithmetic += partArithmetic(p)
	}
	f.Because = append(f.Because, node.Setting(u.ThresholdFlag, number(u.Threshold), "nodes above this utilization are not scaled down; a node group can override this"), node.Tie)
	f.Arithmetic += fmt.Sprintf("; the highest applies, %s ≥ %s", share(u.Ratio), share(u.Threshold))
	if u.GPULabel != "" {
		f.Because = append(f.Because, node.Field("metadata.labels["+u.GPULabel+"]", check.Truncate(node.State.Node.Labels[u.GPULabel], 100), "on a GPU node only GPU utilization counts"))
	}
	f.Cap(node.FlagConfidence(u.ThresholdFlag))
	if node.Unpublished(u.ThresholdFlag) {
		f.Figures = append(f.Figures, report.FigureNote.Row("The threshold is assumed. "+scaledown.ProviderOf(node.Cluster.Cluster, support.ClusterAutoscaler).Name+" also removes busier nodes."))
	}
	f.Remedies = node.lessUse()
	f.Key = string(u.Resource)
	return needed(f)
}

// useFigure says what the use of a resource is made of.
func useFigure(p autoscaler.Part) report.Figure {
	ratio := p.Ratio
	text := fmt.Sprintf("%s of %s requested", scaledown.FormatMilli(p.Resource, p.Requested), scaledown.FormatMilli(p.Resource, p.Allocatable-p.Excluded))
	if p.OfNode > 0 {
		text += fmt.Sprintf(", %s of it by DaemonSets and static pods", scaledown.FormatMilli(p.Resource, p.OfNode))
	}
	return report.Figure{Name: string(p.Resource), Share: &ratio, Text: text}
}

const requestLess = "The node can only be scaled down if its pods request less."

// lessUse names the settings with which the node would be underutilized, as far as the provider has them.
func (n *Node) lessUse() []check.Remedy {
	everywhere := report.Warn(report.CautionSideEffect, "This applies to every node whose node group does not override the threshold.")
	needed := check.NoChange(requestLess)
	threshold := append(n.remediesFor(placement.NotUnderutilized), needed)[0]
	if len(n.verdict.Group.Devices[n.State.Name()]) > 0 {
		return []check.Remedy{threshold}
	}
	without := n.Settings
	var advice []string
	for _, perNode := range []struct {
		flag    string
		ignored *bool
	}{{autoscaler.FlagIgnoreDaemonSets, &without.IgnoreDaemonSets}, {autoscaler.FlagIgnoreMirrorPods, &without.IgnoreMirrorPods}} {
		how, ok := n.howToSet(perNode.flag, true)
		if !ok || *perNode.ignored {
			continue
		}
		*perNode.ignored = true
		advice = append(advice, how)
		if less, err := autoscaler.UtilizationOf(n.State.Node, n.verdict.Pods, without, n.At); err == nil && !less.Stays() {
			threshold.Alternative = !threshold.NoChange
			return []check.Remedy{{Summary: fmt.Sprintf("To ignore DaemonSet and static pods, %s. Utilization then drops to %s.", check.Join(advice), share(less.Ratio)), Cautions: everywhere}, threshold}
		}
	}
	if len(threshold.Steps) > 0 { // its simulation may fail
		return []check.Remedy{threshold, needed}
	}
	return []check.Remedy{threshold}
}

func partArithmetic(p autoscaler.Part) string {
	of := scaledown.FormatMilli(p.Resource, p.Allocatable)
	if p.Excluded > 0 {
		of = fmt.Sprintf("(%s - %s of DaemonSets and static pods)", of, scaledown.FormatMilli(p.Resource, p.Excluded))
	}
	name := string(p.Resource)
	if p.Resource == corev1.ResourceCPU {
		name = "CPU"
	}
	return fmt.Sprintf("%s: %s / %s = %s", name, scaledown.FormatMilli(p.Resource, p.Requested), of, share(p.Ratio))
}

// share is a ratio in per cent.
func share(ratio float64) string {
	percent := ratio * 100
	if math.IsNaN(percent) || percent > 1e6 || percent < -1e6 {
		return "over 100%"
	}
	return strconv.FormatFloat(math.Round(percent*100)/100, 'f', -1, 64) + "%"
}

func number(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }
