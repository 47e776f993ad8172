package render

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RunSummary describes a recorded container run: its duration, peak memory and exit status.
func RunSummary(r report.Run) string {
	text := fmt.Sprintf("%.1f s, peak %s", r.Seconds, byteSize(r.PeakBytes))
	if r.LimitBytes > 0 {
		text += " of a limit of " + byteSize(r.LimitBytes)
	}
	if r.ExitCode == nil {
		return text + ", not ended"
	}
	if r.Reason != "" {
		text += ", " + r.Reason
	}
	return fmt.Sprintf("%s, exit code %d", text, *r.ExitCode)
}

// RunTable lists the points of a recorded run.
func RunTable(r report.Run) Table { return exportTables([]table{runTable(r, len(r.Points))})[0] }

// runTable returns a table of a run's samples with about the given number of rows. They are evenly spaced, and include the last sample.
func runTable(r report.Run, rows int) table {
	t := table{title: "LAST RUN", remark: Escape("container " + r.Container + ": " + RunSummary(r)), keys: 1, columns: []column{
		{head: "AGE", figure: true}, {head: "MEMORY", figure: true}, {head: "CPU", figure: true}, {head: "THROTTLED", figure: true},
	}}
	step := max((len(r.Points)+rows-1)/max(rows, 1), 1)
	for i, p := range r.Points {
		if (len(r.Points)-1-i)%step == 0 {
			t.rows = append(t.rows, []string{fmt.Sprintf("%.1fs", p.Seconds), byteSize(p.Bytes),
				optional(p.CPUs, func(cpus float64) string { return fmt.Sprintf("%.0fm", cpus*1000) }),
				optional(p.Throttled, func(share float64) string { return fmt.Sprintf("%.0f%%", share*100) })})
		}
	}
	return t
}

func (p *page) lastRun(r *report.Run) {
	const rows = 12
	if r != nil {
		p.tables([]table{runTable(*r, rows)})
	}
}
