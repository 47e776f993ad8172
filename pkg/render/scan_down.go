package render

import (
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// ScanDown returns the table of the workloads that are down, with the cause of each.
func ScanDown(r report.Report) screen.Table {
	t := screen.Table{Noun: "workload", Columns: screen.Columns("DOWN", "NAMESPACE", "READY", "OWNER", "CAUSE")}
	reasons := downReasons(r)
	for _, down := range r.Scan.Down {
		t.Add(typedName(down.Subject), orNone(down.Subject.Namespace), "0/"+strconv.Itoa(down.Wanted), orNone(down.Owner), reasons[down.Subject])
	}
	if !slices.ContainsFunc(r.Scan.Down, func(down report.DownWorkload) bool { return down.Owner != down.Subject.Namespace }) {
		t.Drop("OWNER")
	}
	return t
}

// downReasons returns, for each workload that is down, the reason of the row that is its cause. It names the row's node or pool too.
func downReasons(r report.Report) map[report.Subject]string {
	reasons := map[report.Subject]string{}
	if len(r.Scan.Down) == 0 {
		return reasons
	}
	listed := map[report.DownWorkload]bool{}
	for _, down := range r.Scan.Down {
		listed[down] = true
	}
	for _, row := range slices.Backward(r.Scan.Rows) {
		reason := scanReason(row)
		if row.Subject.Kind == "Node" || row.Subject.Kind == "NodePool" {
			reason += ": " + scanName(row)
		}
		for _, down := range row.DownWorkloads {
			if listed[down] {
				reasons[down.Subject] = reason
			}
		}
	}
	return reasons
}

func (p *page) scanDown(t screen.Table) {
	if len(t.Rows) > 0 {
		writeTableAt(p, &t, 0)
		p.blank()
	}
}

// downName names a workload that is down, as in "Deployment edge/ingress".
func downName(down report.DownWorkload) string {
	return Escape(down.Subject.Kind) + " " + qualified(down.Subject.Namespace, down.Subject.Name)
}

func downNames(all []report.DownWorkload) string {
	var names []string
	for _, down := range all {
		names = append(names, downName(down))
	}
	return strings.Join(names, ", ")
}
