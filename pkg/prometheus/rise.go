package prometheus

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// The thresholds of [RiseOf]. They were chosen on real traces, with and without an added leak.
const (
	riseParts = 6
	// minRiseShare of the usage at its start, and minRiseBytes, make a rise worth knowing.
	minRiseShare = 0.1
	minRiseBytes = 8 << 20
	// minEvenness is the share of the average rise between two parts that each must have. One jump is no steady rise.
	minEvenness = 0.3
	// minLateShare compares the rise of the last parts with that of the first. Growth that slows down is a cache that fills.
	minLateShare = 1.0 / 3

	minRiseOfRun     = 3 * time.Hour
	minRiseToNewPeak = 12 * time.Hour
	// longerThanDaily is the length of a rise that the load of a day cannot explain.
	longerThanDaily = 48 * time.Hour
	// mostOfADay is how long the load of a day can rise.
	mostOfADay = 20 * time.Hour
	// coarseStrictness scales the thresholds for points that are further apart than those by which the rise is judged.
	coarseStrictness = 0.5
)

// GrowthHorizon is how soon growth must reach the limit to be a problem.
const GrowthHorizon = 7 * 24 * time.Hour

// Rise is a steady growth of memory, in bytes.
type Rise struct {
	// From and Until bound the samples that show it. It may have begun somewhat earlier.
	From, Until time.Time
	PerHour     float64
	// Last is the highest usage near its end.
	Last float64
}

// TimeTo returns how long after its end the rise reaches a limit.
func (r Rise) TimeTo(limit float64) time.Duration {
	const maxHours = 100 * 365 * 24
	return time.Duration(min(max(limit-r.Last, 0)/r.PerHour, maxHours) * float64(time.Hour))
}

// MayBeDailyLoad reports whether the rise is shorter than that of a day's load can be, and would not reach a limit soon. A limit of 0 is none.
func (r Rise) MayBeDailyLoad(limit float64) bool {
	length := r.Until.Sub(r.From)
	return length < mostOfADay && (limit <= 0 || r.TimeTo(limit) > 2*length)
}

// RiseOf is the one rule for growth. It returns the longest steady rise that lasts until the last of the points, which are in the order
// of time. A rise that begins late must outlast a day's cycle, or lead above all earlier usage.
func RiseOf(points []Point) (Rise, bool) { return longestRise(points, 1) }

// PossibleRiseOf is [RiseOf] for fewer points, and returns a rise that more of them could confirm.
func PossibleRiseOf(points []Point) (Rise, bool) { return longestRise(points, coarseStrictness) }

// longestRise applies the thresholds of a rise's shape, scaled by strictness.
func longestRise(points []Point, strictness float64) (Rise, bool) {
	for count := len(points); count >= riseParts; count = count * 3 / 4 {
		earlier := points[:len(points)-count]
		rise, lastLow, isSteady := steadyRise(points[len(earlier):], strictness)
		if !isSteady {
			continue
		}
		length := rise.Until.Sub(rise.From)
		followsStartUp := 10*len(earlier) <= 3*len(points)
		switch {
		case followsStartUp && length >= minRiseOfRun, length >= longerThanDaily:
			return rise, true
		case length >= minRiseToNewPeak && lastLow > slices.MaxFunc(earlier, byValue).Value:
			return rise, true
		}
	}
	return Rise{}, false
}

// steadyRise splits the points into equal parts, and reports whether their lows rise evenly. Peaks follow the load, and lows what is never
// freed.
func steadyRise(points []Point, strictness float64) (rise Rise, lastLow float64, isSteady bool) {
	var lows [riseParts]float64
	var starts [riseParts]time.Time
	var part []Point
	for i := range riseParts {
		part = points[i*len(points)/riseParts : (i+1)*len(points)/riseParts]
		lows[i] = slices.MinFunc(part, byValue).Value
		starts[i] = part[0].At()
	}
	const last = riseParts - 1
	grown := lows[last] - lows[0]
	leastOfPart := strictness * minEvenness * grown / last
	for i := range last {
		if lows[i+1]-lows[i] <= leastOfPart {
			return Rise{}, 0, false
		}
	}
	highest := slices.MaxFunc(part, byValue).Value
	// The low of the last part does not show a plateau within it.
	endsFlat := len(part) > 1 && highest-lows[last] < leastOfPart
	levelsOff := endsFlat || lows[last]-lows[last-2] < strictness*minLateShare*(lows[2]-lows[0])
	// The rise can begin within the first part, which would flatten the slope.
	perHour := (lows[last] - lows[1]) / starts[last].Sub(starts[1]).Hours()
	isSteady = grown >= strictness*max(minRiseShare*lows[0], minRiseBytes) && !levelsOff && !math.IsInf(perHour, 0)
	return Rise{From: starts[0], Until: points[len(points)-1].At(), PerHour: perHour, Last: highest}, lows[last], isSteady
}

func byValue(left, right Point) int { return cmp.Compare(left.Value, right.Value) }
