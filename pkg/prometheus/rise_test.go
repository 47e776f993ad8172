package prometheus

import (
	"math"
	"testing"
	"time"
)

func TestRiseOf(t *testing.T) {
	const mebibyte = 1 << 20
	samples := func(hours int, mebibytes func(hour float64) float64) (points []Point) {
		for minute := 0; minute < hours*60; minute += 5 {
			points = append(points, Point{int64(minute) * 60_000, mebibyte * mebibytes(float64(minute)/60)})
		}
		return points
	}
	daily := func(hour float64) float64 { return 500 + 200*math.Sin(2*math.Pi*hour/24) }
	for _, c := range []struct {
		name   string
		points []Point
		want   bool
	}{
		{"grows by the hour", samples(12, func(hour float64) float64 { return 100 + 10*hour }), true},
		{"grows, and a collector runs", samples(12, func(hour float64) float64 { return 100 + 10*hour + 30*math.Mod(hour, 1) }), true},
		{"grows below a daily load", samples(6*24, func(hour float64) float64 { return daily(hour) + 10*hour }), true},
		{"begins in the middle", samples(14*24, func(hour float64) float64 { return 900 + 10*max(hour-9*24, 0) }), true},
		{"began yesterday", samples(7*24, func(hour float64) float64 { return 900 + 10*max(hour-6*24, 0) }), true},
		{"grows again after a restart", samples(7*24, func(hour float64) float64 { return 100 + 10*math.Mod(hour, 100) }), true},
		{"stopped two days ago", samples(7*24, func(hour float64) float64 { return 100 + 10*min(hour, 5*24) }), false},
		{"steady", samples(12, func(float64) float64 { return 100 }), false},
		{"one jump", samples(7*24, func(hour float64) float64 { return 100 + 400*math.Floor(hour/100) }), false},
		{"a cache that fills", samples(12, func(hour float64) float64 { return 300 - 200/(1+hour) }), false},
		{"large at its start", samples(12, func(hour float64) float64 { return 100 + 400/(1+20*hour) }), false},
		{"the morning of a daily load", samples(3*24+6, daily), false},
		{"too short", samples(2, func(hour float64) float64 { return 100 + 100*hour }), false},
	} {
		rise, got := RiseOf(c.points)
		if got != c.want || (got && math.Abs(rise.PerHour/mebibyte-10) > 1) {
			t.Errorf("%s: %v, %.1fMi an hour", c.name, got, rise.PerHour/mebibyte)
		}
	}
}

func TestTimeToLimit(t *testing.T) {
	rise := Rise{PerHour: 10, Last: 900}
	for limit, want := range map[float64]time.Duration{1000: 10 * time.Hour, 800: 0} {
		if got := rise.TimeTo(limit); got != want {
			t.Errorf("a limit of %v is reached in %s, want %s", limit, got, want)
		}
	}
}
