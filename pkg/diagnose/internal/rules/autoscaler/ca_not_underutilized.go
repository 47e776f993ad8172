package autoscaler

import (
	"fmt"
	"math"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caNotUnderutilized, report.CANotUnderutilized) }

// caNotUnderutilized: the pods request as much of the node as the threshold or
// more (Cluster Autoscaler 1.36, core/scaledown/eligibility). A node group may
// have a threshold of its own, which no API object shows.
func caNotUnderutilized(a *Node) []report.Finding {
	if err := a.OwnPodsErr(); err != nil {
		a.Gaps.AddError("cluster/pods.json", err, "the requests of the node's pods are incomplete, so its utilization is unknown", "list pods of all namespaces")
		return nil
	}
	u, err := autoscaler.UtilizationOf(a.State.Node, a.State.Pods, a.Settings, a.At)
	if err != nil {
		a.Gaps.AddText("allocatable of node "+a.State.Name(), err.Error(), "the utilization that Cluster Autoscaler computes is unknown", "")
		return nil
	}
	if !u.Stays() {
		return nil
	}
	confidence := report.Likely
	exactly := ""
	if u.Ratio == u.Threshold {
		confidence, exactly = report.Possible, "; releases differ at exactly the threshold, and newer ones scale the node down"
	}
	f := report.NewFinding(report.CANotUnderutilized, check.Weaker(confidence, a.Belongs), a.Subject(),
		fmt.Sprintf("%s is not underutilized: its pods request %s of its %s, and scale-down requires less than %s%s.", a.kept(), share(u.Ratio), u.Resource, share(u.Threshold), exactly))
	f.Headline = fmt.Sprintf("pods request %s of the node's %s; scale-down requires less than %s", share(u.Ratio), u.Resource, share(u.Threshold))
	if u.Threshold == 0 && u.Ratio == 0 {
		f.Headline = "with a utilization threshold of 0, many releases keep even empty nodes"
	}
	for _, p := range u.Parts {
		if p.Resource == u.Resource {
			f.Figures = []report.Figure{useFigure(p)}
		}
		f.Because = append(f.Because, a.Field("status.allocatable."+string(p.Resource), check.QuantityOrNone(a.State.Node.Status.Allocatable, p.Resource),
			fmt.Sprintf("%s requested by %s: %s", scaledown.Thousandths(p.Resource, p.Requested), check.Plural(p.Pods, "pod"), share(p.Ratio))))
		if f.Arithmetic != "" {
			f.Arithmetic += "; "
		}
		f.Arithmetic += partArithmetic(p)
	}
	f.Because = append(f.Because, a.Setting(u.ThresholdFlag, number(u.Threshold), "nodes at or above this utilization are not scaled down; a node group can override this"), a.Tie)
	f.Arithmetic += fmt.Sprintf("; the highest applies, %s ≥ %s", share(u.Ratio), share(u.Threshold))
	if u.GPULabel != "" {
		f.Because = append(f.Because, a.Field("metadata.labels["+u.GPULabel+"]", check.Cut(a.State.Node.Labels[u.GPULabel], 100), "on a GPU node only GPU utilization counts"))
	}
	f.Remedies = a.lessUse(u)
	f.Key = string(u.Resource)
	return []report.Finding{f}
}

// useFigure says what the use of a resource is made of.
func useFigure(p autoscaler.Part) report.Figure {
	ratio := p.Ratio
	text := fmt.Sprintf("%s of %s requested", scaledown.Thousandths(p.Resource, p.Requested), scaledown.Thousandths(p.Resource, p.Allocatable-p.Excluded))
	if p.OfNode > 0 {
		text += fmt.Sprintf(", %s of it by DaemonSets and static pods", scaledown.Thousandths(p.Resource, p.OfNode))
	}
	return report.Figure{Name: string(p.Resource), Share: &ratio, Text: text}
}

// lessUse is what would let a node that is used too much go: where its own pods are
// what counts, those are taken off by a flag.
func (a *Node) lessUse(u autoscaler.Utilization) []report.Remedy {
	threshold := report.Remedy{Summary: fmt.Sprintf("Keep the node, or raise --%s above %s to scale down busier nodes.", u.ThresholdFlag, number(math.Ceil(u.Ratio*100)/100)),
		Cautions: report.Warn(report.CautionSideEffect, "This applies to every node whose node group does not override the threshold.")}
	if u.Threshold == 0 && u.Ratio == 0 {
		threshold.Summary = fmt.Sprintf("Raise --%s above 0, for example to 0.01. Only nodes below the threshold are scaled down.", u.ThresholdFlag)
	}
	without := a.Settings
	without.IgnoreDaemonSets, without.IgnoreMirrorPods = true, true
	less, err := autoscaler.UtilizationOf(a.State.Node, a.State.Pods, without, a.At)
	if err != nil || less.Stays() {
		return []report.Remedy{threshold}
	}
	var flags []string
	if !a.Settings.IgnoreDaemonSets {
		flags = append(flags, "--"+autoscaler.FlagIgnoreDaemonSets)
	}
	if !a.Settings.IgnoreMirrorPods {
		without = a.Settings
		without.IgnoreDaemonSets = true
		if u, err := autoscaler.UtilizationOf(a.State.Node, a.State.Pods, without, a.At); err != nil || u.Stays() {
			flags = append(flags, "--"+autoscaler.FlagIgnoreMirrorPods)
		}
	}
	return []report.Remedy{{Summary: fmt.Sprintf("Set %s=true in Cluster Autoscaler to ignore per-node pods. Utilization then drops to %s.", check.Join(flags), share(less.Ratio)),
		Cautions: threshold.Cautions}, threshold}
}

func partArithmetic(p autoscaler.Part) string {
	of := scaledown.Thousandths(p.Resource, p.Allocatable)
	if p.Excluded > 0 {
		of = fmt.Sprintf("(%s - %s of DaemonSets and static pods)", of, scaledown.Thousandths(p.Resource, p.Excluded))
	}
	name := string(p.Resource)
	if p.Resource == corev1.ResourceCPU {
		name = "CPU"
	}
	return fmt.Sprintf("%s: %s / %s = %s", name, scaledown.Thousandths(p.Resource, p.Requested), of, share(p.Ratio))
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

// Busy: the node is used enough to stay, whatever its pods are.
func (a *Node) Busy() bool { return len(caNotUnderutilized(a)) > 0 }
