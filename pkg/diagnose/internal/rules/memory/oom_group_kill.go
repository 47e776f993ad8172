package memory

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(oomGroupKill, report.OOMGroupKill) }

// oomGroupKill reports that memory.oom.group killed all processes of a container together, and explains why oom_kill is higher than their
// number.
func oomGroupKill(pod *facts.Pod) []check.Finding {
	e := oomOf(pod)
	groups, ok := e.Slice.SubtreeCount("oom_group_kill")
	if !ok || groups == 0 {
		return nil
	}
	kills, _ := e.Slice.SubtreeCount("oom_kill")
	if kills < groups {
		return nil // implausible, because every group kill also increments oom_kill
	}
	ooms, _ := e.Slice.SubtreeCount("oom")
	name := ""
	if v := oomVictims(pod, e); len(v) == 1 {
		name = v[0].Name
	}
	f := check.NewFinding(report.OOMGroupKill, report.Proven, pod.Subject(name),
		fmt.Sprintf("memory.oom.group killed all processes of a container together: %s in %s, counted as %s.", check.Plural(groups, "group kill"), check.Plural(ooms, "OOM"), check.Plural(kills, "kill")),
		eventsEvidence(pod.Node, e.Slice, false, "the pod's cgroup", "oom_group_kill", "oom_kill", "oom")...)
	f.Arithmetic = killArithmetic(e)
	for _, k := range slices.Backward(e.kills) {
		if k.GroupKill != "" {
			f.Because = append(f.Because, killEvidence(k, fmt.Sprintf("the latest group kill in the kernel log: %s killed", check.Plural(len(k.Victims), "process"))))
			break
		}
	}
	f.Remedies = []check.Remedy{{
		Summary:  "To kill only one process per OOM, set singleProcessOOMKill: true (kubelet 1.32 and later).",
		Steps:    nodefix.SetKubelet(pod.Node.Name, "singleProcessOOMKill"),
		Cautions: report.Warn(report.CautionSideEffect, "This affects every container on the node, and a container keeps running after it loses a process."),
	}}
	return []check.Finding{f}
}
