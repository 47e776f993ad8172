package nodes

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(nodeKernelMemory, report.NodeImpaired) }

// kernelMemoryMessages describes the kernel's memory messages other than OOM kills.
var kernelMemoryMessages = map[kernlog.NoteKind]struct {
	reason        report.Reason
	headline, fix string
}{
	kernlog.PanicOnOOM: {"PanicOnOOM", "its kernel restarts the whole node when memory runs out",
		"Set vm.panic_on_oom to 0, as the kubelet expects, so that the kernel kills one process instead. Then find what uses the node's memory."},
	kernlog.MemoryFailure: {"MemoryFailure", "a part of its memory is broken", "Drain the node, and have its memory modules checked or the machine replaced."},
	kernlog.SlabRefused: {"SlabAllocationFailed", "its kernel finds no memory for its own objects of a container",
		"Upgrade the kernel, or boot with cgroup.memory=nokmem. Old kernels leak memory cgroups until no container can be created. A reboot helps temporarily."},
	kernlog.NoLargeBlock: {"PageAllocationFailed", "its kernel found no large block of free memory, so a call failed",
		"Compact memory (sysctl vm.compact_memory=1) and raise vm.min_free_kbytes."},
	kernlog.ZoneUsedUp: {"MemoryExhausted", "its memory was used up, with hardly any cache left to drop",
		"Check the full kernel log for an OOM kill and the largest process. Limit it, or add memory to the node."},
}

// kernelMemoryFixes returns the fixes for a kind of message, with the steps that interrupt the node's pods.
func kernelMemoryFixes(n *Node, kind kernlog.NoteKind) []check.Remedy {
	r := check.Remedy{Summary: kernelMemoryMessages[kind].fix}
	switch kind {
	case kernlog.MemoryFailure:
		return []check.Remedy{r.With(nodefix.Drain(n.Name))}
	case kernlog.SlabRefused:
		return []check.Remedy{r.With(nodefix.Reboot(n.Name))}
	case kernlog.NoLargeBlock:
		return []check.Remedy{r, check.Instead("If it recurs, reboot the node.").With(nodefix.Reboot(n.Name))}
	default:
		return []check.Remedy{r}
	}
}

// nodeKernelMemory reports memory problems other than OOM kills from the node's kernel log, using the last message of each kind.
func nodeKernelMemory(n *Node) []check.Finding {
	log, err := n.KernelLog()
	if err != nil {
		return nil
	}
	last := map[kernlog.NoteKind]kernlog.Note{}
	for _, note := range log.Notes {
		last[note.Kind] = note
	}
	var out []check.Finding
	for _, kind := range []kernlog.NoteKind{kernlog.PanicOnOOM, kernlog.MemoryFailure, kernlog.SlabRefused, kernlog.ZoneUsedUp, kernlog.NoLargeBlock} {
		note, ok := last[kind]
		if !ok || !isKernelNoteRelevant(n, log, note) {
			continue
		}
		trouble := kernelMemoryMessages[kind]
		line := report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("line %d", note.Line), Value: check.Clip(note.Text), Means: "the kernel's own words"}
		if note.Time.HasWall {
			line.At = metav1.NewTime(note.Time.Wall)
		}
		f := check.NewFinding(report.NodeImpaired, report.Likely, n.Subject(), fmt.Sprintf("By the node's kernel log, %s.", trouble.headline), line)
		f.Reason = trouble.reason
		f.Headline = trouble.headline
		f.Figures = []report.Figure{report.FigureMessage.Row(check.Truncate(note.Text, 140))}
		f.Remedies = kernelMemoryFixes(n, kind)
		out = append(out, f)
	}
	if len(log.NoKillable) > 0 {
		out = append(out, noKillableProcessFinding(n, log))
	}
	return out
}

// isKernelNoteRelevant reports whether a memory message is worth a finding. A transient shortage expires after a day, and exhausted memory
// is not reported separately if the log has an OOM kill.
func isKernelNoteRelevant(n *Node, log kernlog.Log, note kernlog.Note) bool {
	transient := note.Kind == kernlog.ZoneUsedUp || note.Kind == kernlog.NoLargeBlock
	oldByClock := note.Time.HasWall && n.At.Sub(note.Time.Wall) > 24*time.Hour
	oldByUptime := note.Time.HasUptime && log.Last.Uptime-note.Time.Uptime > 24*time.Hour
	expired := transient && (oldByClock || oldByUptime)
	explainedByKill := note.Kind == kernlog.ZoneUsedUp && len(log.Kills) > 0
	return !expired && !explainedByKill
}

// noKillableProcessFinding returns the finding for a log in which memory ran out and the kernel found no process that it may kill.
func noKillableProcessFinding(n *Node, log kernlog.Log) check.Finding {
	last := log.NoKillable[len(log.NoKillable)-1]
	headline := fmt.Sprintf("memory ran out %s where the kernel may kill no process", check.Times(uint64(len(log.NoKillable))))
	f := check.NewFinding(report.NodeImpaired, report.Likely, n.Subject(), "By the node's kernel log, "+headline+".",
		report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("line %d", last.Line), Value: "Out of memory and no killable processes", Means: last.OOMMemcg})
	// This is a problem of one container, not of the node.
	f.Severity = report.Info
	f.Headline = headline
	f.Reason = "NoKillableProcess"
	diagnosis.MarkAge(n.Node, &f, last.Time.Wall)
	f.Remedies = []check.Remedy{{Summary: "Raise the limit of the cgroup that the kernel's report names: its processes have oom_score_adj -1000, and hang at it.", Steps: nodefix.ReadOOMKills(n.Node)}}
	return f
}
