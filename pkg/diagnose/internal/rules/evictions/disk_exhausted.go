package evictions

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(podDiskExhausted, report.DiskExhausted)
	nodeRule(diskExhausted, report.DiskExhausted, report.PIDsLimitReached)
}

// diskExhausted speaks of a disk without room or inodes for which the kubelet neither evicts nor reports DiskPressure: it has no
// threshold for them, as of inodes on K3s and wherever evictionHard names other signals alone.
func diskExhausted(n *facts.Node) []report.Finding {
	s, ok := exhausted(n)
	if !ok {
		return pidsExhausted(n)
	}
	f := report.NewFinding(report.DiskExhausted, report.Proven, n.Subject(), "", s.Evidence...)
	f.Key = s.Name
	f.Headline = "the node's disk is full"
	if s.Inodes() {
		f.Headline = "the node's disk has no free inodes, so no files can be created"
	}
	if roomy, ok := roomBeside(n, s); ok {
		f.Figures = []report.Figure{{Name: "space", Text: roomy.Amount(roomy.Available) + " free, but new files also need inodes"}}
		f.Because = append(f.Because, roomy.Evidence...)
	}
	f.Summary = fmt.Sprintf("%s is %s of %s. Anything that creates a file on this node fails, including probes and container starts.", s.Name, s.Amount(s.Available), s.Amount(s.Capacity))
	if !nodepressure.ActsOn(n, s.Name) {
		f.Figures = append(f.Figures, report.Figure{Name: "note", Text: fmt.Sprintf("the kubelet has no eviction threshold for %s, so it evicts no pods", s.Name)})
		f.Because = append(f.Because, n.ConfigEvidence("evictionHard", check.Join(nodepressure.ThresholdNames(n)), "no threshold for "+s.Name))
	}
	f.Remedies = []report.Remedy{diskRemedy(n, s.Inodes()), {
		Summary: fmt.Sprintf("Set an evictionHard threshold for %s, so that the kubelet deletes unused images and evicts pods in time.", s.Name),
		Effect:  "Setting evictionHard replaces all defaults, so list every signal that you need.",
	}}
	return []report.Finding{f}
}

// pidsExhausted speaks of a node without process numbers, for which a kubelet has no threshold by default.
func pidsExhausted(n *facts.Node) []report.Finding {
	const few = 100 // a part of so many
	for _, s := range nodepressure.Signals(n) {
		if s.Name != nodepressure.SignalPIDs || s.Capacity == 0 || s.Available >= s.Capacity/few {
			continue
		}
		if _, pressed := nodepressure.Condition(n, nodepressure.SignalPIDs); pressed || measures(n, corev1.NodePIDPressure) {
			return nil
		}
		f := report.NewFinding(report.PIDsLimitReached, report.Proven, n.Subject(), fmt.Sprintf(
			"The node has %d of %d PIDs available. Starting a process or thread on it fails.", max(s.Available, 0), s.Capacity), s.Evidence...)
		f.Headline = fmt.Sprintf("only %d of %d PIDs are available", max(s.Available, 0), s.Capacity)
		f.Remedies = []report.Remedy{findForker}
		if whose, count, ok := mostProcesses(n); ok {
			f.Figures = []report.Figure{{Name: "largest", Text: fmt.Sprintf("%d processes in pod %s", count, whose)}}
		}
		return []report.Finding{f}
	}
	return nil
}

// mostProcesses names the pod that has most processes.
func mostProcesses(n *facts.Node) (whose string, most uint64, ok bool) {
	stats, err := n.Stats()
	if err != nil {
		return "", 0, false
	}
	for _, p := range stats.Pods {
		if p.Processes != nil && p.Processes.Count != nil && *p.Processes.Count > most {
			whose, most = p.PodRef.Namespace+"/"+p.PodRef.Name, *p.Processes.Count
		}
	}
	return whose, most, most > 0
}

// podDiskExhausted says it on the report of a pod that met it.
func podDiskExhausted(c *facts.Pod) []report.Finding {
	events := c.PodEvents("Unhealthy", "Failed", "FailedCreatePodSandBox", "FailedMount", "FailedPostStartHook", "FailedPreStopHook", "BackOff")
	i := slices.IndexFunc(events, func(e corev1.Event) bool { return diskEvents.Is(e.Message, "NoSpaceLeft") })
	if i < 0 || c.Node.Name == "" {
		return nil
	}
	out := diskExhausted(c.Node)
	for j := range out {
		out[j].Because = append(out[j].Because, facts.EventEvidence(events[i], "the error in the pod"))
	}
	return out
}

// exhausted is the first signal of a disk that has next to nothing left while the kubelet acts on none.
func exhausted(n *facts.Node) (nodepressure.Signal, bool) {
	const nothing = 1000 // a part of so many
	if _, pressed := nodepressure.Condition(n, "nodefs.available"); pressed {
		return nodepressure.Signal{}, false
	}
	for _, p := range nodepressure.Thresholds(n) {
		if p.Met() && nodepressure.ConditionOf(p.Name) == corev1.NodeDiskPressure {
			return nodepressure.Signal{}, false
		}
	}
	for _, s := range nodepressure.Signals(n) {
		if nodepressure.ConditionOf(s.Name) == corev1.NodeDiskPressure && s.Capacity >= nothing && s.Available < s.Capacity/nothing {
			return s, true
		}
	}
	return nodepressure.Signal{}, false
}

// roomBeside is the room of a disk that has no inodes left.
func roomBeside(n *facts.Node, s nodepressure.Signal) (nodepressure.Signal, bool) {
	name, ok := strings.CutSuffix(s.Name, ".inodesFree")
	if !ok {
		return nodepressure.Signal{}, false
	}
	for _, other := range nodepressure.Signals(n) {
		if other.Name == name+".available" {
			return other, other.Available > other.Capacity/20
		}
	}
	return nodepressure.Signal{}, false
}
