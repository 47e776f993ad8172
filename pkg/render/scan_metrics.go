package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ScanMetrics writes a scan as Prometheus reads it, for the textfile collector of a node-exporter.
func ScanMetrics(w io.Writer, r report.Report) error {
	var b strings.Builder
	family := func(name, help string, write func(sample func(labels string, value int64))) {
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name)
		write(func(labels string, value int64) { fmt.Fprintf(&b, "%s%s %d\n", name, labels, value) })
	}
	// Rows with the same labels are summed, because duplicate series would make the whole file invalid.
	var order []string
	pods := map[string]int{}
	down := map[string]int{}
	nodes := map[string]int{}
	for _, row := range r.Scan.Rows {
		s := row.Subject
		labels := labelSet("code", string(row.Code), "severity", string(row.Severity), "kind", s.Kind, "namespace", s.Namespace, "name", s.Name, "owner", row.Owner)
		if _, known := pods[labels]; !known {
			order = append(order, labels)
		}
		pods[labels] += row.Pods
		down[labels] += row.Down
		nodes[labels] += row.Nodes
	}
	for _, f := range []struct {
		name, help string
		of         map[string]int
	}{
		{"noderes_cause_pods", "Pods affected by a cause.", pods}, {"noderes_cause_pods_down", "Pods that are unavailable because of a cause.", down},
		{"noderes_cause_nodes", "Nodes affected by a cause.", nodes},
	} {
		family(f.name, f.help, func(sample func(string, int64)) {
			for _, labels := range order {
				sample(labels, int64(f.of[labels]))
			}
		})
	}
	family("noderes_workload_down", "1 for each workload that wants pods and has none Ready.", func(sample func(string, int64)) {
		for _, w := range r.Scan.Down {
			sample(labelSet("kind", w.Subject.Kind, "namespace", w.Subject.Namespace, "name", w.Subject.Name, "owner", w.Owner, "code", string(w.Code)), 1)
		}
	})
	family("noderes_scan_pods", "Pods scanned.", func(sample func(string, int64)) { sample("", int64(r.Scan.Pods.Total)) })
	family("noderes_scan_nodes", "Nodes scanned.", func(sample func(string, int64)) { sample("", int64(r.Scan.Nodes.Total)) })
	family("noderes_scan_incomplete", "1 if a read failed that could have added a cause, else 0.", func(sample func(string, int64)) { sample("", int64(min(len(r.Incomplete), 1))) })
	family("noderes_scan_failed_reads", "Failed reads, counted once for each node that they were for.", func(sample func(string, int64)) {
		for _, read := range r.Incomplete {
			sample(labelSet("request", read.Request, "reason", string(read.Reason)), int64(max(len(read.Nodes), 1)))
		}
	})
	family("noderes_scan_timestamp_seconds", "Time of the scan, in seconds since the Unix epoch.", func(sample func(string, int64)) {
		if at := r.ObservedAt.Time; !at.IsZero() {
			sample("", at.Unix())
		}
	})
	_, err := io.WriteString(w, b.String())
	return err
}

// labelSet formats alternating names and values as a label set of the Prometheus text format.
func labelSet(pairs ...string) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	var parts []string
	for i := 0; i < len(pairs); i += 2 {
		parts = append(parts, pairs[i]+`="`+quote.Replace(Escape(pairs[i+1]))+`"`)
	}
	return "{" + strings.Join(parts, ",") + "}"
}
