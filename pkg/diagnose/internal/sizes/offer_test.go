package sizes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

func TestSizesThatLoseDataAreWithdrawn(t *testing.T) {
	s, err := snapshot.Open(cases.Path(t, "sizes/admission-bounds-the-edits-together/bundle"))
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		harmfulForecasts int
		lowers, raises   bool
	}{
		"no data is lost":       {0, true, true},
		"the lower sizes do it": {1, false, true},
		"the raises do it too":  {2, false, false},
	} {
		forecasts := 0
		forecast := func([]change.Edit) (*report.ReviewSaving, check.Remedy, sizes.Loss) {
			forecasts++
			if forecasts <= test.harmfulForecasts {
				return nil, check.Remedy{}, sizes.Loss{Stores: []string{"StatefulSet shop/db"}}
			}
			return nil, check.Remedy{}, sizes.Loss{}
		}
		offer := sizes.For(s, 14*24*time.Hour, time.Time{}).Offer(sizes.Question{Forecast: forecast})
		lowers := offer.Has((*sizes.Size).Lowers)
		raises := offer.Has((*sizes.Size).Raises)
		hasFix := slices.ContainsFunc(offer.Workloads, (*sizes.Workload).IsChanged)
		if lowers != test.lowers || raises != test.raises || hasFix != test.raises {
			t.Errorf("%s: lowers %t, raises %t, has a fix %t", name, lowers, raises, hasFix)
		}
	}
}
