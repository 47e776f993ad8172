package scan

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestMergedRowNeedsAllItsObjects(t *testing.T) {
	const code = string(report.PodUnschedulable)
	for name, test := range map[string]struct {
		values []string
		want   bool
	}{
		"one of two":        {[]string{code + "@shop/web"}, false},
		"both":              {[]string{code + "@shop/web", code + "@shop/api"}, true},
		"another namespace": {[]string{code + "@shop/web", code + "@test/api"}, false},
		"the code":          {[]string{code}, true},
	} {
		s := &report.Scan{Rows: []report.ScanRow{{Code: report.PodUnschedulable, AcceptedBy: []string{code + "@shop/api", code + "@shop/web"}}}}
		AcceptObjects(s, test.values)
		if got := s.Rows[0].Accepted; got != test.want {
			t.Errorf("%s: accepted is %t", name, got)
		}
	}
}
