package placement

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/history"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { nodeRule(provenReplayMismatches, report.PlacementDiffers) }

// replaySummary replays the admission of all pods with exclusive CPUs or pinned memory, and reports whether the result matches the
// kubelet's checkpoints.
func replaySummary(n *nodeView) []check.Finding {
	if _, err := n.managers.ManagerConfig(); n.Planned && err == nil {
		return []check.Finding{check.NewFinding(report.PlacementReplayed, report.Likely, n.Subject(), "The node has no pods yet.", n.placementEvidence(nil)...)}
	}
	recordedReplay, err := n.recordedReplay()
	if err != nil {
		return []check.Finding{noReplayFinding(n, err)}
	}
	var holders, mismatches []history.Step
	for _, s := range recordedReplay.Steps {
		if holdsCPUsOrMemory := s.Verdict != history.Nothing; holdsCPUsOrMemory {
			holders = append(holders, s)
			follows := s.Verdict == history.Follows || s.Verdict == history.FollowsListed
			if !follows && s.Pod.DeletionTimestamp == nil {
				mismatches = append(mismatches, s)
			}
		}
	}
	if len(mismatches) > 0 {
		return n.mismatchFindings(recordedReplay.Explanation, holders, mismatches)
	}
	return []check.Finding{matchingReplayFinding(n, recordedReplay, holders)}
}

// noReplayFinding returns the finding that says why the node's placement could not be replayed. Unless the checkpoint is invalid, it shows
// what is known about the exclusive CPUs without a replay.
func noReplayFinding(n *nodeView, err error) check.Finding {
	if errors.Is(err, errRecordInvalid) {
		f := check.NewFinding(report.EvidenceMissing, report.Proven, n.Subject(), fmt.Sprintf(
			"Nothing was replayed, because the kubelet would reject the checkpoint (%s).", check.Clip(err.Error())))
		f.Reason = "CheckpointInvalid"
		f.Headline = "the kubelet would reject the checkpoint"
		return f
	}
	f := check.NewFinding(report.EvidenceMissing, report.Proven, n.Subject(), fmt.Sprintf(
		"The node's placement cannot be verified by replay: %s.", check.Clip(facts.ShortReadError(err))))
	f.Reason = "ReplayUnavailable"
	f.Headline = "not enough data to show the CPU assignments"
	f.Figures = n.managers.ExclusiveCPUOwnerFigures()
	if len(f.Figures) > 0 {
		f.State = "placed"
		f.Headline = "these pods have exclusive CPUs; all other pods share the rest"
		f.Figures = append(f.Figures, report.Figure{Name: "unknown", Label: screen.Detail, Prefix: "unknown: ", Text: "their cores and NUMA nodes, and why the kubelet chose them"})
		f.Because = []report.Evidence{n.FileEvidence(facts.CPUStatePath, "entries", f.Figures[0].Text, "the CPU assignments")}
	} else {
		n.inferExclusiveCPUs(&f)
	}
	return f
}

// matchingReplayFinding returns the finding for a replay that matches the checkpoints. holders are the steps of the pods that have
// exclusive CPUs or pinned memory.
func matchingReplayFinding(n *nodeView, replay recordedReplay, holders []history.Step) check.Finding {
	f := check.NewFinding(report.PlacementReplayed, report.Proven, n.Subject(), "", n.placementEvidence(holders)...)
	if !n.RulesExact {
		f.Cap(report.Likely)
	}
	how := fmt.Sprintf("from an empty node in the order of %s", replay.Order)
	switch {
	case len(holders) == 0 && n.Config.CPUManagerPolicy != "static" && n.Config.MemoryManagerPolicy != "Static":
		f.Summary = "The CPU Manager and Memory Manager policies are none, so the kubelet pins no container and there is nothing to replay."
		if other := kubelet.OtherAllocatorOn(n.Node); other.Allocator != kubelet.Kubelet {
			f.Because = append(f.Because, other.Because)
		}
	case len(holders) == 0:
		f.Summary = "No container has exclusive CPUs or pinned memory, in the checkpoint or in the replay."
	case !replay.All(history.Nothing, history.Follows):
		f.Summary = fmt.Sprintf("Replaying the %s with exclusive CPUs or pinned memory, %s, matches the checkpoint if terminated pods that are still listed or checkpointed are included.",
			check.Plural(len(holders), "pod"), how)
	default:
		f.Summary = fmt.Sprintf("Replaying the %s with exclusive CPUs or pinned memory, %s, matches the checkpoint.",
			check.Plural(len(holders), "pod"), how)
	}
	if replay.invalid != nil {
		f.Summary += fmt.Sprintf(" The kubelet would still reject the checkpoint at its next start (%s).", check.Clip(replay.invalid.Error()))
	}
	if unlisted := len(n.managers.UnlistedCPUHolders()); unlisted > 0 {
		f.Summary += fmt.Sprintf(" The checkpoint also has entries for %s missing from the collected data.", check.Plural(unlisted, "pod"))
		f.Cap(report.Likely)
	}
	return f
}

// mismatchFindings returns one node finding for each kind of placement that the replay does not reproduce.
func (n *nodeView) mismatchFindings(explanation history.Explanation, holders, mismatches []history.Step) []check.Finding {
	byCode := map[report.Code][]check.Finding{}
	for _, s := range mismatches {
		for i := range n.Pods {
			pod := n.pod(&n.Pods[i])
			if pod.UID != string(s.Pod.UID) {
				continue
			}
			f := pod.replayFinding(explanation, s)
			f.Because = append(pod.recordEvidence(s), pod.orderEvidence(explanation))
			byCode[f.Code] = append(byCode[f.Code], f)
		}
	}
	var out []check.Finding
	for _, code := range []report.Code{report.PlacementNeedsGonePods, report.PlacementDiffers} {
		podFindings := byCode[code]
		if len(podFindings) == 0 {
			continue
		}
		f := check.NewFinding(code, podFindings[0].Confidence, n.Subject(), fmt.Sprintf(
			"%d of the %s with exclusive CPUs or pinned memory %s from the earlier pods, in the order of %s.", len(holders)-len(mismatches), check.Plural(len(holders), "pod"), check.Verb(len(holders)-len(mismatches), "follows", "follow"), explanation.Order))
		f.Headline = fmt.Sprintf("%s not placed as the replay predicts", check.Plural(len(podFindings), "pod")+check.Verb(len(podFindings), " is", " are"))
		if code == report.PlacementNeedsGonePods {
			f.Headline = fmt.Sprintf("the known pods and settings do not explain the placement of %s", check.Plural(len(podFindings), "pod"))
		}
		mergePodMismatches(&f, podFindings)
		out = append(out, f)
	}
	return out
}

// mergePodMismatches adds the summaries and evidence of the first few pod findings to a node finding. The node finding gets the reason and
// the fixes of the first one, and the lowest confidence of all.
func mergePodMismatches(f *check.Finding, podFindings []check.Finding) {
	const maxPods = 8
	for i, podFinding := range podFindings {
		f.Cap(podFinding.Confidence)
		if i < maxPods {
			f.Summary += fmt.Sprintf(" Pod %s/%s: %s", podFinding.Subject.Namespace, podFinding.Subject.Name, strings.ToLower(podFinding.Summary[:1])+podFinding.Summary[1:])
			f.Because = append(f.Because, podFinding.Because...)
		}
		if i == 0 {
			f.Reason = podFinding.Reason
			f.Arithmetic = podFinding.Arithmetic
			f.Remedies = podFinding.Remedies
		}
	}
	if len(podFindings) > maxPods {
		f.Summary += fmt.Sprintf(" The same applies to %d more.", len(podFindings)-maxPods)
	}
}

// placementEvidence quotes the policies, the shared pool and the first pods with exclusive CPUs or pinned memory.
func (n *nodeView) placementEvidence(holders []history.Step) []report.Evidence {
	out := []report.Evidence{
		n.ConfigEvidence("cpuManagerPolicy", n.Config.CPUManagerPolicy, "the policy that assigns CPUs"),
		n.ConfigEvidence("memoryManagerPolicy", n.Config.MemoryManagerPolicy, "the policy that assigns memory"),
	}
	if state, ok := n.CPUCheckpoint(); ok {
		out = append(out, n.FileEvidence(facts.CPUStatePath, "policyName", state.PolicyName, kubelet.ChecksumStatusText(state.Checksums)))
		if state.PolicyName == "static" {
			out = append(out, n.FileEvidence(facts.CPUStatePath, "defaultCpuSet", state.Default.String(), "the shared pool, as replayed"))
		}
	}
	const maxPods = 8
	for i, s := range holders {
		if i == maxPods {
			break
		}
		for _, file := range []struct {
			path, holds string
			entries     int
		}{{facts.CPUStatePath, holdings(s.Recorded, nil), len(s.Recorded)}, {facts.MemoryStatePath, holdings(nil, s.RecordedMemory), len(s.RecordedMemory)}} {
			if file.entries > 0 {
				out = append(out, report.Evidence{Source: n.Source(file.path), Field: "entries[" + string(s.Pod.UID) + "]", Value: check.Clip(file.holds),
					Means: check.Clip(fmt.Sprintf("pod %s/%s, as replayed", s.Pod.Namespace, s.Pod.Name))})
			}
		}
	}
	return out
}

// provenReplayMismatches is [replaySummary] reduced to proven mismatches, for the report on the node itself.
func provenReplayMismatches(n *nodeView) []check.Finding {
	if n.Config.CPUManagerPolicy != "static" && n.Config.MemoryManagerPolicy != "Static" {
		return nil
	}
	return slices.DeleteFunc(replaySummary(n), func(f check.Finding) bool {
		return f.Code != report.PlacementDiffers || f.Confidence != report.Proven
	})
}
