package factstest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The middles of two readings are 10 s apart.
func TestRateNeedsShortReadings(t *testing.T) {
	for name, test := range map[string]struct {
		lengths [2]string
		hasRate bool
	}{
		"stored without a length": {hasRate: true},
		"short":                   {lengths: [2]string{"0.4", "2"}, hasRate: true},
		"an invalid length":       {lengths: [2]string{`"long"`, "-7"}, hasRate: true},
		"the first stalled":       {lengths: [2]string{"9", "0.4"}},
		"the last stalled":        {lengths: [2]string{"0.4", "1e30"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{}, "0-7", nil)(t)
			for i, length := range test.lengths {
				if length != "" {
					length = `, "lengthSeconds": ` + length
				}
				folder := fmt.Sprintf("nodes/%s/samples/%d/", b.Node, i)
				b.Files[folder+"at.json"] = fmt.Sprintf(`{"time": "2026-11-30T10:00:%d0Z", "uptimeSeconds": 1%d0%s}`, i, i, length)
				b.Files[folder+"root/proc/loadavg"] = "0.00 0.00 0.00 1/100 1\n"
			}
			node := facts.NewNode(b.Open(), b.Node, time.Time{})
			_, hasRate := node.ReadingsOf("/")
			hasGap := slices.ContainsFunc(node.Gaps.List(), func(gap report.Gap) bool { return strings.HasSuffix(gap.Wanted, "at.json") })
			if hasRate != test.hasRate || hasGap == test.hasRate {
				t.Errorf("a rate: %t, a gap: %t", hasRate, hasGap)
			}
		})
	}
}
