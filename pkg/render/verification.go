package render

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func watchedContainers(v *report.Verification) []table {
	if v == nil || v.Nodes != nil {
		return nil
	}
	seconds := func(n int64) string { return (time.Duration(n) * time.Second).String() }
	t := table{title: "WATCH", remark: "watched " + seconds(v.WatchedSeconds), keys: 1, columns: []column{
		{head: "CONTAINER"}, {head: "SOURCE"}, {head: "SAMPLES", figure: true}, {head: "RESTARTS", figure: true}, {head: "PEAK", figure: true},
		{head: "GROWTH"}, {head: "PEAK CPU", figure: true}, {head: "THROTTLED", figure: true},
	}}
	if v.HistorySeconds > 0 {
		t.remark += ", history " + seconds(v.HistorySeconds)
	}
	if v.NeededSeconds > 0 {
		t.remark += ", needed " + seconds(v.NeededSeconds)
	}
	for _, container := range v.Containers {
		t.rows = append(t.rows, []string{Escape(container.Name), cmp.Or(Escape(container.Source), absent), strconv.Itoa(container.Samples), strconv.Itoa(int(container.Restarts)), size(container.PeakBytes), cmp.Or(Escape(container.Growth), absent),
			optional(container.PeakCPU, func(cpus float64) string { return fmt.Sprintf("%.0fm", cpus*1000) }), optional(container.Throttled, func(share float64) string { return fmt.Sprintf("%.1f%%", share*100) })})
	}
	return []table{t}
}

// Watch is the table of what verify measured.
func (v View) Watch() []Table { return exportTables(watchedContainers(v.r.Verification)) }

// verifiedTest returns the JUnit test case for verify, which fails unless the problem is fixed.
func verifiedTest(r report.Report) testCase {
	t := testCase{name: "the fix works"}
	a := r.Answer
	if a.State != report.StateFixed {
		t.kind = a.State
		t.failure = a.Heading() + ": " + a.Headline
		t.text = a.Subject + fixText(r, r.LeadIndex())
	}
	return t
}
