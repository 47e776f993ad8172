package main

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// A verdict is how a program is doing, by its own account. Every program that exits with an error is failing.
type verdict int

const (
	undecided verdict = iota
	failing
	working
)

// A line is one line of a program's log.
type line struct {
	at   time.Time
	text string
}

// A judge reads the log of a program that has not crashed.
type judge func(log []line, now time.Time) verdict

// steady is the judge of most programs.
var steady = steadyFor(6 * time.Second)

// allWorkersSteady allows for the time between the first worker of a server and its last.
var allWorkersSteady = steadyFor(20 * time.Second)

// steadyFor accepts a program that printed "steady", which it does after its peak, and is still alive that much later.
func steadyFor(d time.Duration) judge {
	return func(log []line, now time.Time) verdict {
		for _, l := range slices.Backward(log) {
			switch {
			case l.text == "failed":
				return failing
			case l.text == "steady" && now.Sub(l.at) >= d:
				return working
			case l.text == "steady":
				return undecided
			}
		}
		return undecided
	}
}

// repeats accepts a program that has printed "steady" three times. One that prints it every few seconds never has an old last line.
func repeats(log []line, _ time.Time) verdict {
	if others := slices.DeleteFunc(slices.Clone(log), func(l line) bool { return l.text == "steady" }); len(log)-len(others) >= 3 {
		return working
	}
	return undecided
}

// serves accepts a program that does at least 90% of the work that arrives.
var serves = byMedian("served", 3, func(percent int) bool { return percent >= 90 })

// cached accepts a program that waits for the disk in at most 10% of its reads. Unlike latency, that does not depend on the host's load.
var cached = byMedian("misses", 5, func(percent int) bool { return percent <= 10 })

// answersWithin accepts a program whose median latency is at most that many milliseconds.
func answersWithin(millis int) judge {
	return byMedian("latency", 7, func(latency int) bool { return latency <= millis })
}

// byMedian judges by the first n lines "NAME NUMBER" after one for warming up. Later lines do not count, so waiting longer changes nothing.
func byMedian(name string, n int, good func(int) bool) judge {
	return func(log []line, _ time.Time) verdict {
		var values []int
		for _, l := range log {
			if text, ok := strings.CutPrefix(l.text, name+" "); ok {
				if value, err := strconv.Atoi(text); err == nil {
					values = append(values, value)
				}
			}
		}
		switch {
		case len(values) <= n:
			return undecided
		case good(slices.Sorted(slices.Values(values[1 : n+1]))[n/2]):
			return working
		default:
			return failing
		}
	}
}

// parseLog reads a log with timestamps, from a moment on.
func parseLog(log string, since time.Time) []line {
	var lines []line
	for raw := range strings.Lines(log) {
		stamp, text, _ := strings.Cut(strings.TrimSpace(raw), " ")
		if at, err := time.Parse(time.RFC3339Nano, stamp); err == nil && at.After(since) {
			lines = append(lines, line{at, text})
		}
	}
	return lines
}
