package memory

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// choice is the kernel's choice recomputed from the task table of its own
// report.
type choice struct {
	total      uint64 // pages that oom_score_adj is a share of
	arithmetic string // of total
	rows       []victimRow
	chosen     int // the victim's place, -1 if it is not in the table
}

type victimRow struct {
	kernlog.Task
	task    cgroup.OOMTask
	badness int64
}

// choiceOf recomputes it; ok is false where the log has no table, or where
// what the shares are of is not known.
func choiceOf(n *facts.Node, k kernlog.Kill) (choice, bool) {
	t := choice{chosen: -1}
	if len(k.Tasks) == 0 || !totalPages(n, k, &t) || t.total == 0 {
		return t, false
	}
	page := k.PageKB() * 1024
	for _, row := range k.Tasks {
		task := cgroup.OOMTask{RSS: row.RSS, Swap: row.SwapEnts, PgtablesBytes: row.PgtablesBytes, Adj: row.OOMScoreAdj, PageBytes: page}
		if task.Killable() {
			t.rows = append(t.rows, victimRow{Task: row, task: task, badness: task.Badness(t.total)})
		}
	}
	// Of equals the kernel takes the later one.
	slices.Reverse(t.rows)
	slices.SortStableFunc(t.rows, func(a, b victimRow) int { return cmp.Compare(b.badness, a.badness) })
	t.chosen = slices.IndexFunc(t.rows, func(r victimRow) bool { return r.PID == k.PID })
	return t, true
}

// totalPages sets what an OOM's shares are of: the limit that was met, or all
// memory and swap.
func totalPages(n *facts.Node, k kernlog.Kill, t *choice) bool {
	page := k.PageKB()
	switch {
	case k.Constraint == kernlog.ConstraintCpuset || k.Constraint == kernlog.ConstraintMemoryPolicy:
		return false // present pages of some nodes: the log does not have them
	case k.OOMMemcg != "" && k.HasLimit:
		t.total = k.LimitKB / page
		t.arithmetic = fmt.Sprintf("pages = limit %d kB / %d = %d", k.LimitKB, page, t.total)
	case k.OOMMemcg != "":
		return false
	case k.HasRAM && k.RAMPages >= k.ReservedPages:
		t.total = k.RAMPages - k.ReservedPages + k.TotalSwapKB/page
		t.arithmetic = fmt.Sprintf("pages = RAM %d − reserved %d + swap %d kB / %d = %d", k.RAMPages, k.ReservedPages, k.TotalSwapKB, page, t.total)
	default:
		mem, err := cgroup.ReadMeminfo(n.FS)
		if err != nil {
			return false
		}
		t.total = (mem["MemTotal"] + mem["SwapTotal"]) / 1024 / page
		t.arithmetic = fmt.Sprintf("pages = (MemTotal %d + SwapTotal %d) kB / %d = %d, of /proc/meminfo", mem["MemTotal"]/1024, mem["SwapTotal"]/1024, page, t.total)
	}
	return true
}

// Why says in a clause why the kernel chose its victim; "" where the table does
// not bear it out.
func (t choice) Why() string {
	if t.chosen != 0 {
		return ""
	}
	v := t.rows[0]
	if len(t.rows) == 1 {
		return fmt.Sprintf("the kernel chose process %d (%s), the only eligible process", v.PID, quoteName(v.Name))
	}
	text := fmt.Sprintf("the kernel chose process %d (%s), which had the highest OOM score of %d processes: %s", v.PID, quoteName(v.Name), len(t.rows), perMille(v.task, t.total))
	largest := slices.MaxFunc(t.rows, func(a, b victimRow) int { return cmp.Compare(a.task.Usage(), b.task.Usage()) })
	if largest.PID != v.PID && largest.task.Usage() > v.task.Usage() {
		text += fmt.Sprintf("; process %d (%s) used more memory but has oom_score_adj %d", largest.PID, quoteName(largest.Name), largest.OOMScoreAdj)
	}
	return text
}

// Evidence are the table's first rows, and the victim's own.
func (t choice) Evidence(k kernlog.Kill) []report.Evidence {
	const most = 4
	var out []report.Evidence
	for i, r := range t.rows {
		if i >= most && i != t.chosen {
			continue
		}
		means := fmt.Sprintf("rank %d: %d points = %s", i+1, r.badness, perMille(r.task, t.total))
		if i == t.chosen {
			means += "; the victim"
		}
		out = append(out, report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("task table of line %d, pid %d (%s)", k.Line, r.PID, quoteName(r.Name)),
			Value: fmt.Sprintf("rss %d pages, swap %d pages, page tables %d bytes, oom_score_adj %d", r.RSS, r.SwapEnts, r.PgtablesBytes, r.OOMScoreAdj), Means: means})
	}
	return out
}

// Points is the victim's badness written down.
func (t choice) Points() string {
	if t.chosen < 0 {
		return t.arithmetic
	}
	return fmt.Sprintf("%s; points = rss + swap + page tables / %d + oom_score_adj × (pages / 1000) = %s", t.arithmetic, t.rows[t.chosen].task.PageBytes, t.rows[t.chosen].task.Arithmetic(t.total))
}

// Adj is the oom_score_adj of the victim, of a choice that has a Why.
func (t choice) Adj() int { return t.rows[0].OOMScoreAdj }
