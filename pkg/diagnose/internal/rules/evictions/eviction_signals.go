package evictions

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// thresholdsFigure names the thresholds that the kubelet has for a resource.
func thresholdsFigure(n *facts.Node, resource string) (report.Figure, bool) {
	thresholds, _ := n.Config.EvictionThresholds()
	var parts []string
	for _, t := range thresholds {
		if t.Signal != nodepressure.SignalAllocatable && slices.Contains(eviction.Signals(resource), t.Signal) {
			parts = append(parts, t.Signal+" "+t.Text)
		}
	}
	return report.Figure{Name: "threshold", Label: screen.Detail, Prefix: "threshold: ", Text: "below " + strings.Join(parts, " or ")}, n.ConfigErr == nil && len(parts) > 0
}

// describeThresholds adds the eviction thresholds to a finding about pressure that was not measured. A threshold far above the default
// causes pressure on a node that is not full.
func describeThresholds(n *facts.Node, f *check.Finding, signal string) {
	resource := resourceOfSignal(signal)
	if len(f.Figures) > 0 || reclaimsInodes(n) {
		return
	}
	if below, ok := thresholdsFigure(n, resource); ok {
		f.Figures = append(f.Figures, below)
	}
	if leadWithLowerThreshold(n, f, eviction.Signals(resource)...) {
		f.Headline = "the kubelet evicts pods for " + nodepressure.ResourceDisplayName(resource) + " at an unusually high threshold"
	}
}
