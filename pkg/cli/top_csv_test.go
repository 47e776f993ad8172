package cli

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"
)

func recordsOfCSV(t *testing.T, text string) [][]string {
	t.Helper()
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil || len(records) == 0 {
		t.Fatalf("%v\n%s", err, text)
	}
	return records
}

func TestTopCSV(t *testing.T) {
	for command, want := range map[string]map[string]string{
		"nodes batch-02 --from demo/fleet":          {"pool": "batch", "instance_type": "c6i.2xlarge", "cpu_used_millicores": "2490", "oom_kills": ""},
		"nodepools data --from demo/fleet":          {"nodes": "8", "pods": "28", "unpriced_nodes": "0"},
		"workloads redis -n data --from demo/fleet": {"kind": "StatefulSet", "cpu_requested_millicores": "3000", "protected_on_nodes": "6"},
		"namespaces data --from demo/fleet":         {"pods": "12", "cpu_used_millicores": "9000"},
		"pods frac --from demo":                     {"throttled_percent_of_periods": "100", "memory_limit_bytes": "134217728"},
		"cgroups --from demo":                       {"level": "root", "cpu_used_millicores": "2419"},
	} {
		out, _ := run(t, ExitReport, strings.Fields("top "+command+" -o csv")...)
		records := recordsOfCSV(t, out)
		for name, value := range want {
			if i := slices.Index(records[0], name); i < 0 || records[1][i] != value {
				t.Errorf("%s: want %s=%q\n%s", command, name, value, out)
			}
		}
	}
}

func TestTopCSVHasOneHeader(t *testing.T) {
	for _, table := range []string{"pods", "nodes", "nodepools", "workloads", "namespaces"} {
		full, _ := run(t, ExitReport, "top", table, "--from", "demo", "-o", "csv")
		empty, _ := run(t, ExitReport, "top", table, "--from", "demo", "-o", "csv", "-l", "no=match")
		rows, _ := run(t, ExitReport, "top", table, "--from", "demo", "-o", "csv", "--no-headers")
		if empty+rows != full {
			t.Errorf("%s without rows:\n%s\nwith them:\n%s", table, empty, full)
		}
	}
	out, _, err := watched(t, &topOptions{output: formatCSV}, t.Context(), reading(t, 1), reading(t, 2))
	if err != nil || len(recordsOfCSV(t, out)) < 3 || strings.Count(out, "namespace,") != 1 {
		t.Errorf("--watch: %v\n%s", err, out)
	}
}
