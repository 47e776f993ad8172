package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(podOOMNext, report.NodeOOMNext)
	nodeRule(nodeOOMNext, report.NodeOOMNext)
}

// nodeOOMNext reports the process that the kernel would kill first if the whole node ran out of memory now: the one with the highest
// badness (Linux, oom_badness), computed from /proc. It does not predict an OOM, and differs from the kubelet's eviction order, which uses
// requests and priorities.
func nodeOOMNext(n *facts.Node) []check.Finding {
	q, ok := rankForOOM(n)
	if !ok {
		return nil
	}
	return []check.Finding{oomNextFinding(n, q)}
}

// podOOMNext is [nodeOOMNext] for the report of the pod that contains that process.
func podOOMNext(pod *facts.Pod) []check.Finding {
	q, ok := rankForOOM(pod.Node)
	if !ok || q.processes[0].PodUID != pod.UID {
		return nil
	}
	return []check.Finding{oomNextFinding(pod.Node, q)}
}

// oomNextFinding returns the finding that names the process that the kernel would kill first, with the next few candidates as evidence.
func oomNextFinding(n *facts.Node, queue oomQueue) check.Finding {
	first := queue.processes[0]
	subject := n.Subject()
	if first.Pod != nil {
		subject = report.Subject{Kind: "Pod", Namespace: first.Pod.Namespace, Name: first.Pod.Name, Container: first.Container}
	}
	f := check.NewFinding(report.NodeOOMNext, report.Likely, subject, fmt.Sprintf(
		"If the node ran out of memory now, the kernel would kill process %d (%s) of %s first: %s, the highest of %s. This does not depend on any memory limit.",
		first.PID, quoteName(first.Name), first.Whose(), perMille(first.task, queue.total), check.Plural(len(queue.processes), "process")))
	f.Because = append(f.Because, oomRow(n, queue, first, 1))
	f.Because = append(f.Because, n.FileEvidence(first.Dir()+"/oom_score_adj", "", fmt.Sprint(first.OOMScoreAdj), "current value, in thousandths of total memory"))
	if score, ok := oomScore(n, first.PID); ok {
		f.Because = append(f.Because, n.FileEvidence(first.Dir()+"/oom_score", "", score,
			fmt.Sprintf("reported by the kernel; (1000 + 1000 × points / pages) × 2 / 3 = %d", cgroup.OOMScore(first.badness, queue.total))))
	}
	f.Because = append(f.Because, n.FileEvidence("proc/meminfo", "MemTotal", fmt.Sprintf("%d kB", queue.mem["MemTotal"]/1024), ""))
	if swap := queue.mem["SwapTotal"]; swap > 0 {
		f.Because = append(f.Because, n.FileEvidence("proc/meminfo", "SwapTotal", fmt.Sprintf("%d kB", swap/1024), "counts toward total memory"))
	}
	f.Because = append(f.Because, nextOOMCandidateRows(n, queue)...)
	f.Arithmetic = fmt.Sprintf("pages = (%d + %d) kB / %d = %d; points = rss + swap + page tables / %d + oom_score_adj × (pages / 1000) = %s",
		queue.mem["MemTotal"]/1024, queue.mem["SwapTotal"]/1024, first.task.PageBytes/1024, queue.total, first.task.PageBytes, first.task.Arithmetic(queue.total))
	if first.Pod != nil && first.Container != "" {
		pod := facts.NewPod(n, first.Pod)
		if adj, arithmetic, err := pod.OOMScoreAdj(first.Container); err == nil && adj == first.OOMScoreAdj {
			f.Arithmetic += "; oom_score_adj from the kubelet: " + arithmetic
		}
		if g, ok := pod.ContainerGroup(first.Container); ok {
			if group, err := g.MemoryOOMGroup(); err == nil && group {
				f.Because = append(f.Because, n.FileEvidence(g.File("memory.oom.group"), "", "1", "all processes in the container are killed together"))
			}
		}
	}
	if !queue.host {
		n.Gaps.AddText(n.FilePath("proc"), "only pod processes were read", "a host process with a higher oom_score_adj would be killed first", "check /proc/[0-9]*/oom_score on the node: the highest is killed first")
	}
	f.Remedies = []check.Remedy{{
		Summary: "Set requests.memory close to actual usage. A Burstable container's oom_score_adj is 1000 − 1000 × request / capacity; a Guaranteed pod's is −997.",
		Effect:  "The kernel then picks other processes first.",
	}, raiseReservationFix(n)}
	return f
}

// nextOOMCandidateRows returns evidence for the next few processes that the kernel would kill after the first, one for each container.
func nextOOMCandidateRows(n *facts.Node, queue oomQueue) []report.Evidence {
	const maxRows = 4
	var rows []report.Evidence
	seen := map[string]bool{}
	for i, process := range queue.processes {
		if len(rows) == maxRows {
			break
		}
		if process.Scope != "" && seen[process.Scope] {
			continue // one process stands for its container
		}
		seen[process.Scope] = true
		if i > 0 {
			rows = append(rows, oomRow(n, queue, process, i+1))
		}
	}
	return rows
}

// oomScore is /proc/PID/oom_score as it was read.
func oomScore(n *facts.Node, pid int) (string, bool) {
	return n.OneLine(fmt.Sprintf("proc/%d/oom_score", pid))
}
