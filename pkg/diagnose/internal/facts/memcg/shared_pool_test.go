package memcg

import (
	"testing"
)

func TestOnlyFillsSharedPool(t *testing.T) {
	const mebibyte = 1 << 20
	for name, c := range map[string]struct {
		shared, other, otherGrowth uint64
		want                       bool
	}{
		"the pool fills":                 {100, 10, 0, true},
		"other memory grows too":         {100, 10, 2, false},
		"more shared memory than a pool": {200, 10, 0, false},
		"the full pool does not fit":     {100, 190, 0, false},
	} {
		trend := Trend{SharedBefore: c.shared * mebibyte, SharedNow: (c.shared + 3) * mebibyte}
		trend.Before = trend.SharedBefore + c.other*mebibyte
		trend.Now = trend.SharedNow + (c.other+c.otherGrowth)*mebibyte
		if got := trend.OnlyFillsSharedPool(128*mebibyte, 320*mebibyte); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
