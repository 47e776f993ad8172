package evictions

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// pressureWithoutRanking reports a node's pressure conditions if the signals behind them were not measured, so that the next pod to be
// evicted is unknown. Without such a condition, it reports the pressure and image GC failures that events and the kubelet's log show.
func pressureWithoutRanking(n *facts.Node) []check.Finding {
	var out []check.Finding
	for _, signal := range []string{nodepressure.SignalMemory, "nodefs.available", nodepressure.SignalPIDs} {
		condition, ok := nodepressure.ConditionEvidence(n, signal)
		if !ok || signalsMeasured(n, nodepressure.ConditionOf(signal)) {
			continue
		}
		f := check.NewFinding(report.EvictionNext, report.Likely, n.Subject(), fmt.Sprintf(
			"The node reports %s, and the kubelet evicts pods until it clears. Pod usage was not read, so the next pod to be evicted is unknown.", nodepressure.ConditionOf(signal)), condition)
		f.Reason = report.Reason(nodepressure.ConditionOf(signal))
		f.State = "evicts pods"
		f.Headline = fmt.Sprintf("the kubelet evicts pods while the node reports %s", nodepressure.ConditionOf(signal))
		for _, e := range n.EventsOf(n.IsNodeEvent, "EvictionThresholdMet") {
			f.Because = append(f.Because, facts.EventEvidence(e, "the kubelet started evicting"))
		}
		n.Gaps.AddError("nodes/"+n.Name+"/stats-summary.json", statsErr(n), "eviction signals and the eviction order of pods", facts.KubeletEndpointAdvice(statsErr(n), "/stats/summary"))
		switch nodepressure.ConditionOf(signal) {
		case corev1.NodeDiskPressure:
			describeUnrankedDiskPressure(n, &f)
		case corev1.NodePIDPressure:
			f.Headline = "PIDPressure: almost all PIDs are in use, so the kubelet evicts pods"
			f.Remedies = []check.Remedy{findProcessLeakFix(n, "")}
		default:
			describeUnrankedMemoryPressure(n, &f)
		}
		describeThresholds(n, &f, signal)
		addFreeAmountFallback(n, &f, signal)
		addPressureHistory(n, &f, signal, condition.At.Time)
		out = append(out, f)
	}
	if len(out) > 0 {
		return out
	}
	return slices.Concat(outOfDisk(n), recentPressureFromEvents(n), pressureFromLog(n), pressureFromConditionEvents(n), imageGCInsufficient(n), imageGCFailing(n))
}

// describeUnrankedDiskPressure sets the headline, figures and fixes of a finding about DiskPressure.
func describeUnrankedDiskPressure(n *facts.Node, f *check.Finding) {
	inodes := reclaimsInodes(n)
	f.Headline = "DiskPressure: free disk space crossed the kubelet's eviction threshold"
	if inodes {
		f.Headline = "DiskPressure: the disk is almost out of inodes, so the kubelet evicts pods"
	}
	f.Remedies = fullDiskFixes(n, inodes)
	if breakdown, ok := diskBreakdownFigure(n); ok {
		f.Figures = append(f.Figures, breakdown)
	}
	if fuller, other, ok := fullerDisk(n); ok {
		f.Headline = fmt.Sprintf("DiskPressure: only %s free on %s", fuller.FormatAmount(fuller.Available), diskNames[fuller.Name])
		f.Figures = append(f.Figures, report.FigureNote.Row(fmt.Sprintf("%s is free on %s, which is a separate filesystem", other.FormatAmount(other.Available), diskNames[other.Name])))
		f.Because = append(f.Because, fuller.Evidence...)
	}
	if e, ok := imageGCEvent(n); ok {
		f.Because = append(f.Because, e)
		f.Figures = append(f.Figures, imageGCFigure)
	}
}

// describeUnrankedMemoryPressure sets the headline, figures and fixes of a finding about MemoryPressure. The cause is a kubelet bug, the
// pods, or memory that belongs to no pod.
func describeUnrankedMemoryPressure(n *facts.Node, f *check.Finding) {
	if e, ok := impossibleMemorySignal(n); ok {
		f.Headline = "false MemoryPressure: the kubelet logs negative available memory"
		f.Summary = "The node reports MemoryPressure and evicts pods based on an impossible value for available memory. This is a kubelet bug, not a memory shortage."
		f.Because = append(f.Because, e)
		f.Remedies = []check.Remedy{{Summary: "Restart the kubelet.", Steps: nodefix.RestartKubelet(n)},
			check.Instead("If the problem returns, upgrade the kubelet.").With(nodefix.UpgradeKubelet(n.Name))}
		return
	}
	f.Headline = "MemoryPressure: available memory crossed the kubelet's eviction threshold"
	f.Remedies = []check.Remedy{{
		Summary: "Stop or move pods that have no memory limit or are far above their request. If all pods are small, check the node's system services.",
		Steps:   nodefix.TopMemory(n),
	}}
	if topPod, ok := topMemoryPodFigure(n); ok {
		f.Figures = append(f.Figures, topPod)
	}
	if outside, ok := memoryOutsidePods(n); ok {
		f.Figures = append(f.Figures, outside.figure)
		f.Because = append(f.Because, outside.evidence)
		f.Remedies = outside.fixes()
	}
}

// addFreeAmountFallback shows the signal's free amount in a finding that has no figure yet, unless the pressure is about inodes. If free
// disk space is above the default thresholds, it does not explain the pressure, and the finding is reworded to say so.
func addFreeAmountFallback(n *facts.Node, f *check.Finding, signal string) {
	i := slices.IndexFunc(nodepressure.Signals(n), func(s nodepressure.Signal) bool { return s.Name == signal })
	if i < 0 || len(f.Figures) > 0 || reclaimsInodes(n) {
		return
	}
	p := nodepressure.Pressure{Signal: nodepressure.Signals(n)[i]}
	f.Figures = []report.Figure{{Name: "free", Label: screen.Detail, Prefix: "free: ", Text: p.FormatAmount(p.Available) + " of " + p.FormatAmount(p.Capacity)}}
	f.Because = append(f.Because, p.Evidence...)
	aboveDiskDefaults := float64(p.Available) > nodepressure.DefaultDiskThresholds["imagefs.available"]*float64(p.Capacity)
	if nodepressure.ConditionOf(signal) == corev1.NodeDiskPressure && aboveDiskDefaults {
		f.State = "disk pressure"
		f.Headline = "the node rejects new pods, although free space is above the default thresholds"
		f.Figures = append(f.Figures, report.FigureCause.Row("possibly inodes, another disk, a custom threshold, or pressure that cleared in the last 5m"))
		f.Remedies = []check.Remedy{{Summary: "Check free space and inodes on both nodefs and imagefs, and clean up the one that is low.",
			Steps: showFreeSpaceSteps(n)}}
	}
}

// addPressureHistory adds what the kubelet has done about a pressure. If the finding has at most two figures, it also adds how long the
// pressure has lasted.
func addPressureHistory(n *facts.Node, f *check.Finding, signal string, since time.Time) {
	if r, ok := lastReclaimAttempt(n); ok && slices.ContainsFunc(eviction.Signals(r.Resource), func(s string) bool { return nodepressure.ConditionOf(s) == nodepressure.ConditionOf(signal) }) {
		addReclaimOutcome(n, f, r)
	}
	if since.IsZero() || len(f.Figures) > 2 {
		return
	}
	rejectedPods := "all non-critical pods"
	if signal == nodepressure.SignalMemory {
		rejectedPods = "new BestEffort pods"
	}
	f.Figures = append(f.Figures, report.Figure{Name: "duration", Label: screen.When, Prefix: "for ", Text: fmt.Sprintf("%s, since %s; the node rejects %s", check.Duration(max(n.At.Sub(since), 0)), n.Clocks([]time.Time{since}), rejectedPods)})
}

// reclaimsInodes reports whether inodes are short, or the kubelet's last reclaim attempt was for inodes.
func reclaimsInodes(n *facts.Node) bool {
	if slices.ContainsFunc(nodepressure.Signals(n), func(s nodepressure.Signal) bool {
		return s.CountsInodes() && float64(s.Available) < nodepressure.DefaultDiskThresholds[s.Name]*float64(s.Capacity)
	}) {
		return true
	}
	events := n.EventsOf(n.IsNodeEvent, "EvictionThresholdMet")
	if r, ok := lastReclaimAttempt(n); ok && len(events) == 0 {
		return r.Resource == "inodes"
	}
	return len(events) > 0 && strings.Contains(strings.ToLower(events[len(events)-1].Message), "inodes")
}

// imageGCFailing reports image garbage collection that fails repeatedly, for a reason other than all images being in use.
func imageGCFailing(n *facts.Node) []check.Finding {
	const (
		minFailures = 3
		maxAge      = 30 * time.Minute
	)
	events := n.EventsOf(n.IsNodeEvent, "ImageGCFailed")
	if len(events) == 0 {
		return nil
	}
	last := events[len(events)-1]
	if last.Count < minFailures || n.At.Sub(facts.LastSeen(last)) > maxAge || tooFewImages(last.Message) {
		return nil
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Likely, n.Subject(),
		"Image garbage collection fails repeatedly on this node. Unused images accumulate until the disk is full.", facts.EventEvidence(last, "the kubelet's error"))
	f.Reason = "ImageGCFailed"
	f.ShortFix = "restart the runtime"
	f.State = "images stay"
	f.Headline = "the kubelet cannot delete unused images (ImageGCFailed)"
	f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(last.Message))}
	f.Remedies = []check.Remedy{nodefix.RestartRuntimeAndKubeletFix(n)}
	f.Remedies[0].Summary = "Restart the container runtime, then the kubelet. The kubelet gets image and disk stats from the runtime."
	return []check.Finding{f}
}

var diskEvents = signatures.Load("disk-events")

// tooFewImages reports whether image garbage collection failed for lack of unused images, not for another error.
func tooFewImages(message string) bool {
	return diskEvents.Is(message, "NoUnusedImages") || diskEvents.Is(message, "TooFewUnusedImages")
}

// imageGCInsufficient reports a disk between the image GC threshold and the eviction threshold, on which garbage collection frees too little.
func imageGCInsufficient(n *facts.Node) []check.Finding {
	const maxAge = 15 * time.Minute
	event, ok := imageGCEvent(n)
	if !ok || !tooFewImages(event.Value) || n.At.Sub(event.At.Time) > maxAge {
		return nil
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Likely, n.Subject(),
		"Image filesystem usage is above imageGCHighThresholdPercent (85% by default), and deleting unused images did not free enough space. If usage grows further, the kubelet evicts pods.", event)
	f.State = "disk fills"
	f.Headline = "image garbage collection frees too little disk space"
	f.Reason = "FreeDiskSpaceFailed"
	f.ShortFix = "free the node's disk"
	if diskEvents.Is(event.Value, "NoUnusedImages") {
		f.Headline = "image garbage collection finds no unused images to delete"
	}
	f.Remedies = fullDiskFixes(n, false)
	return []check.Finding{f}
}

// outOfDisk reports the OutOfDisk condition, which kubelets up to 1.12 set.
func outOfDisk(n *facts.Node) []check.Finding {
	if n.Object == nil {
		return nil
	}
	for _, c := range n.Object.Status.Conditions {
		if c.Type != "OutOfDisk" || c.Status != corev1.ConditionTrue {
			continue
		}
		f := check.NewFinding(report.DiskExhausted, report.Proven, n.Subject(), "The node reports OutOfDisk. The kubelet rejects new pods until disk space is freed.", n.APIEvidence("status.conditions[OutOfDisk]", string(c.Status), c.Message))
		f.Headline = "the node reports OutOfDisk and rejects new pods"
		f.Remedies = fullDiskFixes(n, false)
		return []check.Finding{f}
	}
	return nil
}

// recentPressureFromEvents reports cleared pressure from the kubelet's events, which are kept for an hour. It returns nil if evicted pods
// already show that pressure.
func recentPressureFromEvents(n *facts.Node) []check.Finding {
	events := n.EventsOf(n.IsNodeEvent, "EvictionThresholdMet")
	if len(events) == 0 || len(nodeEvictions(n)) > 0 || n.At.Sub(facts.LastSeen(events[len(events)-1])) > time.Hour {
		return nil
	}
	last := events[len(events)-1]
	resource := strings.TrimPrefix(last.Message, "Attempting to reclaim ")
	// Reword the event as an eviction message, so that the parser and the fixes for evictions apply.
	evicted := nodepressure.Eviction{Message: eviction.ParseMessage("The node was low on resource: " + resource + ".")}
	if evicted.Kind != eviction.NodeLow {
		return nil
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Likely, n.Subject(), fmt.Sprintf("The node was low on %s, most recently at %s. The kubelet reclaimed unused resources or evicted pods, and the node conditions show that the pressure has cleared.", nodepressure.ResourceDisplayName(evicted.Resource), check.UTC(facts.LastSeen(last))),
		facts.EventEvidence(last, "the kubelet started reclaiming"))
	f.State = "was short"
	f.Headline = fmt.Sprintf("the node was low on %s; the pressure has cleared", nodepressure.ResourceDisplayName(evicted.Resource))
	f.Figures = []report.Figure{{Name: "last", Label: screen.When, Prefix: "last: ", Text: n.Clocks([]time.Time{facts.LastSeen(last)})}}
	if facts.LastSeen(last).IsZero() { // a pasted event shows neither when that was, nor whether it is over
		f.Headline = "the node was low on " + nodepressure.ResourceDisplayName(evicted.Resource)
		f.Summary = check.Capitalize(f.Headline) + ". The kubelet reclaimed unused resources or evicted pods."
		f.Figures = nil
	}
	if e, ok := imageGCEvent(n); ok && evicted.IsForDisk() {
		f.Because = append(f.Because, e)
		f.Figures = append(f.Figures, imageGCFigure)
	}
	f.Remedies = evictionFixes(n, evicted)
	return []check.Finding{f}
}

// negativeMemory matches a negative memory.available in the kubelet's log, in structured or older format.
var negativeMemory = lazyregexp.New(`signal="?memory\.available"?[^\n]*?(?:observed |available: |available=")(-[0-9]+[KMG]?i?)`)

// impossibleMemorySignal returns evidence if the kubelet's log shows a memory.available that is below zero by at least the node's whole
// capacity.
func impossibleMemorySignal(n *facts.Node) (report.Evidence, bool) {
	data, err := n.Files.File("kubelet.log")
	if err != nil || n.Object == nil {
		return report.Evidence{}, false
	}
	m := negativeMemory().FindSubmatchIndex(data)
	if m == nil {
		return report.Evidence{}, false
	}
	text := string(data[m[2]:m[3]])
	free, err := resource.ParseQuantity(text)
	capacity := n.Object.Status.Capacity.Memory().DeepCopy()
	capacity.Neg()
	if err != nil || capacity.IsZero() || free.Cmp(capacity) > 0 {
		return report.Evidence{}, false
	}
	return report.Evidence{Source: "kubelet:log", Field: fmt.Sprintf("line %d, memory.available", 1+bytes.Count(data[:m[0]], []byte("\n"))), Value: text, Means: "available memory cannot be negative"}, true
}

var imageGCFigure = report.Figure{Name: "images", Label: screen.Detail, Prefix: "images: ", Text: "deleting unused images did not free enough space"}

// imageGCEvent returns the kubelet's last event that image garbage collection freed too little.
func imageGCEvent(n *facts.Node) (report.Evidence, bool) {
	events := n.EventsOf(n.IsNodeEvent, "FreeDiskSpaceFailed", "ImageGCFailed")
	events = slices.DeleteFunc(events, func(e corev1.Event) bool { return !strings.Contains(strings.ToLower(e.Message), "free") }) // other failures
	if len(events) == 0 {
		return report.Evidence{}, false
	}
	return facts.EventEvidence(events[len(events)-1], "the kubelet deleted all the images it could"), true
}

// signalsMeasured reports whether the signals behind a condition were measured.
func signalsMeasured(n *facts.Node, condition corev1.NodeConditionType) bool {
	for _, p := range nodepressure.CompareWithThresholds(n) {
		if nodepressure.ConditionOf(p.Name) == condition {
			return true
		}
	}
	return false
}
