package evictions

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { nodeRule(nodeEvictions, report.EvictedNodePressure) }

// nodeEvictions returns one finding that summarizes the node's pods that the kubelet evicted under node pressure.
func nodeEvictions(n *facts.Node) []check.Finding {
	const maxNamed = 5
	evicted := pressureEvictionsOn(n, maxNamed)
	names := evicted.names
	newest := evicted.newest
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	when := ""
	if !newest.At.IsZero() {
		when = ", most recently at " + check.UTC(newest.At)
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Proven, n.Subject(), fmt.Sprintf(
		"The kubelet evicted %s%s: %s; %s.", check.Plural(len(names), "pod"), when, newest.CauseText(), screen.JoinFirst(names, maxNamed)), evicted.evidence...)
	shortage, _ := describeShortage(n, newest)
	f.Headline = fmt.Sprintf("%s evicted because %s", check.Plural(len(names), "pod"), shortage)
	addSignal(n, &f, newest)
	markOngoing(n, &f, newest, len(names))
	if !newest.At.IsZero() {
		f.Figures = append(f.Figures, report.Figure{Name: "last", Label: screen.When, Prefix: "last: ", Text: n.Clocks([]time.Time{newest.At})})
	}
	if free, ok := signalFigure(n, newest); ok {
		f.Figures = append(f.Figures, free)
	}
	for _, e := range n.EventsOf(n.IsNodeEvent, "EvictionThresholdMet") {
		f.Because = append(f.Because, facts.EventEvidence(e, "the kubelet started evicting"))
	}
	if e, ok := imageGCEvent(n); ok && newest.IsForDisk() {
		f.Because = append(f.Because, e)
		f.Figures = append(f.Figures, imageGCFigure)
	}
	f.Remedies = evictionFixes(n, newest)
	leadWithLowerThreshold(n, &f, nodepressure.SuspectSignals(n, newest)...)
	if topPod, ok := topMemoryPodFigure(n); ok && f.State == "low on memory" {
		f.Figures = append(f.Figures, topPod)
	}
	if culprit, found := nodepressure.CulpritOf(n, newest); found && len(names) > 1 {
		showCulprit(n, culprit, &f)
	}
	// markOngoing sets a state only if the pressure persists.
	if f.State == "" {
		markPast(n, &f, newest, evicted.undated)
	}
	return []check.Finding{f}
}

// pressureEvictions describes the pods that the kubelet evicted from a node under node pressure.
type pressureEvictions struct {
	names    []string
	evidence []report.Evidence
	newest   nodepressure.Eviction
	// undated is set if an eviction has no time, and so may be more recent than newest.
	undated bool
}

// pressureEvictionsOn collects the node's completed evictions for node pressure, with evidence for the first maxEvidence of them.
func pressureEvictionsOn(n *facts.Node, maxEvidence int) pressureEvictions {
	var found pressureEvictions
	for i := range n.Pods {
		pod := podWithoutCgroups(n, &n.Pods[i])
		evicted, ok := nodepressure.LastEviction(pod)
		if !ok || !evicted.Completed || evicted.Kind != eviction.NodeLow {
			continue
		}
		found.names = append(found.names, pod.Object.Namespace+"/"+pod.Object.Name)
		if len(found.evidence) < maxEvidence {
			evidence := pod.PodField("status.message", check.Clip(pod.Object.Status.Message), "evicted")
			if pod.Object.Status.Message == "" {
				evidence = evictionEvidence(pod, evicted)[1]
			}
			found.evidence = append(found.evidence, evidence)
		}
		if evicted.At.IsZero() {
			evicted.At = nodepressure.LastTerminationTime(pod)
			found.undated = found.undated || evicted.At.IsZero()
		}
		if evicted.At.After(found.newest.At) || found.newest.Resource == "" {
			found.newest = evicted
		}
	}
	// Without an evicted pod that is left, the findings about removals and pressure events have these.
	for _, victim := range nodepressure.VictimsOn(n) {
		if !victim.Gone || len(found.names) == 0 {
			continue
		}
		found.names = append(found.names, victim.Pod.String())
		if len(found.evidence) < maxEvidence {
			found.evidence = append(found.evidence, victim.Evidence)
		}
		if victim.At.After(found.newest.At) {
			found.newest = victim.Eviction
		}
	}
	return found
}

// markPast marks the finding as past if the last sign of the pressure is old, because evicted pods remain until they are deleted. undated
// means that some evictions have no time. The finding is then kept as it is, unless the node's condition shows when the pressure cleared.
func markPast(n *facts.Node, f *check.Finding, newest nodepressure.Eviction, undated bool) {
	times := []time.Time{newest.At}
	if signals := eviction.Signals(newest.Resource); len(signals) > 0 {
		times = append(times, clearedAt(n, nodepressure.ConditionOf(signals[0])))
	}
	if undated && times[len(times)-1].IsZero() {
		return
	}
	for _, e := range n.EventsOf(n.IsNodeEvent, "EvictionThresholdMet") {
		if strings.HasSuffix(e.Message, newest.Resource) {
			times = append(times, facts.LastSeen(e))
		}
	}
	last := slices.MaxFunc(times, time.Time.Compare)
	diagnosis.MarkAge(n, f, last)
	if f.Past && len(nodepressure.ActiveConditions(n)) > 0 {
		f.Severity = report.Info
	}
}

// clearedAt returns when a pressure condition cleared, or zero if it is still set, never was, or the time is unknown.
func clearedAt(n *facts.Node, condition corev1.NodeConditionType) time.Time {
	if n.Object == nil {
		return time.Time{}
	}
	for _, c := range n.Object.Status.Conditions {
		// All conditions change at once when an unreachable kubelet returns, which does not date the pressure.
		changedWithReady := slices.ContainsFunc(n.Object.Status.Conditions, func(nodeCondition corev1.NodeCondition) bool {
			return nodeCondition.Type == corev1.NodeReady && nodeCondition.LastTransitionTime.Sub(c.LastTransitionTime.Time).Abs() < time.Minute
		})
		cleared := c.Type == condition && c.Status == corev1.ConditionFalse
		// A condition that has been false since the node's first minutes was never set.
		changedAfterStartup := c.LastTransitionTime.Sub(n.Object.CreationTimestamp.Time) > 5*time.Minute
		if cleared && !changedWithReady && changedAfterStartup {
			return c.LastTransitionTime.Time
		}
	}
	return time.Time{}
}

// markOngoing rewords the finding if the pressure that caused the evictions persists, with its effect on new pods.
func markOngoing(n *facts.Node, f *check.Finding, newest nodepressure.Eviction, evicted int) {
	signals := eviction.Signals(newest.Resource)
	if len(signals) == 0 {
		return
	}
	condition, active := nodepressure.ConditionEvidence(n, signals[0])
	if !active {
		return
	}
	f.State = "low on disk"
	f.Headline = "the kubelet evicts pods and rejects new ones until disk space is freed"
	if nodepressure.ConditionOf(signals[0]) == corev1.NodeMemoryPressure {
		f.State = "low on memory"
		f.Headline = "the kubelet rejects new BestEffort pods under MemoryPressure"
	} else if nodepressure.ConditionOf(signals[0]) == corev1.NodePIDPressure {
		f.State = "evicts pods"
		f.Headline = "the kubelet evicts pods and rejects new ones until PIDs are freed"
		f.Explains = append(f.Explains, report.EvictionNext)
	} else if newest.Resource == "inodes" {
		f.Headline = "the node is almost out of inodes and rejects new pods"
	}
	f.Figures = append(f.Figures, report.Figure{Name: "evicted", Label: screen.Pods, Prefix: "evicted ", Text: check.Plural(evicted, "pod")})
	f.Because = append(f.Because, condition)
}
