package evictions

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// conditionEvents are the events with which the kubelet sets and clears each pressure condition.
var conditionEvents = []struct {
	condition              corev1.NodeConditionType
	resource, set, cleared string
}{
	{corev1.NodeMemoryPressure, "memory", "NodeHasInsufficientMemory", "NodeHasSufficientMemory"},
	{corev1.NodeDiskPressure, "ephemeral-storage", "NodeHasDiskPressure", "NodeHasNoDiskPressure"},
	{corev1.NodePIDPressure, "pids", "NodeHasInsufficientPID", "NodeHasSufficientPID"},
}

// pressureFromConditionEvents reports a pressure condition of the last hour that only its own event shows.
func pressureFromConditionEvents(n *facts.Node) (found []check.Finding) {
	for _, known := range conditionEvents {
		events := n.EventsOf(n.IsNodeEvent, known.set, known.cleared)
		onsets := slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool { return e.Reason != known.set })
		if len(onsets) == 0 {
			continue
		}
		last := onsets[len(onsets)-1]
		at := facts.LastSeen(last)
		if isOld := !at.IsZero() && n.At.Sub(at) > time.Hour; isOld || hasOtherTraceOfPressure(n) {
			continue
		}
		headline := "the node reported " + string(known.condition)
		if last.Count > 1 {
			headline += fmt.Sprintf(" %d times", last.Count)
		}
		hasStatus := n.Object != nil && len(n.Object.Status.Conditions) > 0
		if hasStatus || events[len(events)-1].Reason == known.cleared {
			headline += "; the pressure has cleared"
		}
		f := check.NewFinding(report.EvictedNodePressure, report.Likely, n.Subject(), check.Capitalize(headline)+". The kubelet evicts pods while that condition is set.",
			facts.EventEvidence(last, "the kubelet set the condition"))
		f.State = "was short"
		f.Headline = headline
		if !at.IsZero() {
			f.Figures = []report.Figure{{Name: "last", Label: screen.When, Prefix: "last: ", Text: n.Clocks([]time.Time{at})}}
		}
		f.Remedies = evictionFixes(n, nodepressure.Eviction{Kind: eviction.NodeLow, Resource: known.resource})
		found = append(found, f)
	}
	return found
}

// hasOtherTraceOfPressure reports whether another rule has more to say about the node's pressure.
func hasOtherTraceOfPressure(n *facts.Node) bool {
	return len(nodepressure.ActiveConditions(n))+len(nodeEvictions(n))+len(recentPressureFromEvents(n))+len(pressureFromLog(n)) > 0
}
