package review_test

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/review"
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
		forecast := func([]change.Edit) (*report.ReviewSaving, check.Remedy, []string) {
			forecasts++
			if forecasts <= test.harmfulForecasts {
				return nil, check.Remedy{}, []string{"StatefulSet shop/db"}
			}
			return nil, check.Remedy{}, nil
		}
		made := review.New(s, review.Options{Since: 14 * 24 * time.Hour}, func([]check.Finding) {}, forecast)
		var lowers, raises bool
		for _, row := range made.Rows {
			for _, size := range []report.ReviewSize{row.CPU, row.Memory} {
				isLower := size.To != nil && size.Request != nil && *size.To < *size.Request
				lowers = lowers || isLower
				raises = raises || (size.To != nil && !isLower)
			}
		}
		if lowers != test.lowers || raises != test.raises || (len(made.Delivered) > 0) != test.raises {
			t.Errorf("%s: lowers %t, raises %t, with %d fixes", name, lowers, raises, len(made.Delivered))
		}
	}
}
