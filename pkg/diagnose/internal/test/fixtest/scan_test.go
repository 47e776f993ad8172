package fixtest_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func scanOf(t *testing.T, s *snapshot.Snapshot) report.Report {
	t.Helper()
	r, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}, Nodes: true}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestScanOfAnUntidyCluster(t *testing.T) {
	pods := []exitedPod{
		{name: "flaps", reason: "Error", code: 137, restarts: 3, since: 2 * time.Minute},
		{name: "loops-with-a-rather-long-name", reason: "Error", code: 1, restarts: 1800, since: 4 * time.Minute},
		{name: "yesterday", reason: "OOMKilled", code: 137, restarts: 1, since: 23 * time.Hour},
		{name: "resolved-a", reason: "OOMKilled", code: 137, since: 30 * time.Hour},
		{name: "resolved-b", reason: "OOMKilled", code: 137, since: 40 * time.Hour},
	}
	objects := []string{nodeWith(newKubelet)}
	var want, got []string
	for _, pod := range pods {
		objects = append(objects, pod.String())
		want = append(want, fmt.Sprint(pod.name, cmp.Or(pod.restarts, 5)))
	}
	r := scanOf(t, snapshotOf(t, objects...))
	for _, row := range r.Scan.Rows {
		got = append(got, fmt.Sprint(row.Subject.Name, row.Restarts))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got rows %v, want %v", got, want)
	}
	// Besides the heading, a folded table has three rows and one line for the rest.
	for unfolded, wantLines := range map[bool]int{false: 5, true: 6} {
		for _, width := range []int{0, 64, 80, 120} {
			var out strings.Builder
			if err := render.ScanTable(&out, r, render.ScanOptions{Unfolded: unfolded}, render.Style{Width: width}); err != nil {
				t.Fatal(err)
			}
			table, _, _ := strings.Cut(out.String(), "\n\n")
			lines := strings.Split(table, "\n")
			// The columns of a long name can continue on an indented line.
			rows := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return width > 0 && strings.HasPrefix(line, " ") })
			if len(rows) != wantLines || slices.ContainsFunc(lines, func(line string) bool { return width > 0 && len(line) > width }) {
				t.Errorf("width %d, unfolded %t:\n%s", width, unfolded, table)
			}
			wantText(t, table, []string{"FIX", pods[1].name}, []string{"x1800"})
			if width == 0 {
				wantText(t, table, []string{"RESTARTS", "1800", "4m"}, nil)
			}
		}
	}
}
