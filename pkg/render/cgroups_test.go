package render

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// However long a name is, it stays whole and escaped on one line, and the table keeps all its columns.
func TestCgroupsFitTheTerminal(t *testing.T) {
	for length := range 45 {
		name := "\x1b/" + strings.Repeat("x", length)
		top := report.Top{SortBy: "weight", Tree: &report.CgroupTree{Node: name, Read: true}, Cgroups: []report.TopCgroup{{Name: name, Level: "pod", Depth: 3}}}
		var out strings.Builder
		if err := Top(&out, top, TopOptions{Headers: true}, Style{Width: 80}); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(out.String(), "\n")
		fits := len(lines[1]) <= 80 && strings.Contains(lines[1], Escape(name)) && len(lines[0]) <= 80 && len(strings.Fields(lines[0])) == 9
		if !fits || strings.Contains(out.String(), "\x1b") {
			t.Errorf("%q", out.String())
		}
	}
}

func TestRootLacksCPU(t *testing.T) {
	row := func(level string, depth int, used *float64) report.TopCgroup {
		return report.TopCgroup{Level: level, Depth: depth, CPU: report.TopCPU{Used: used}}
	}
	for name, tc := range map[string]struct {
		child, rest *float64
		want        bool
	}{
		"the rows add up":     {new(1.0), new(1.0), false},
		"a row is not known":  {nil, nil, false},
		"a row exceeds the /": {new(3.0), nil, true},
	} {
		if got := rootLacksCPU([]report.TopCgroup{row("root", 0, new(2.0)), row("other", 1, tc.child), row("rest", 1, tc.rest)}); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
