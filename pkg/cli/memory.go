package cli

import "runtime/debug"

// tunesCollector enables garbage collector tuning. It is false in tests, whose commands share a process and would restore each
// other's settings.
var tunesCollector = true

// collectGarbageSooner trades CPU time for a smaller heap, until restore is called. It does nothing in tests.
func collectGarbageSooner() (restore func()) {
	const percent = 50
	if !tunesCollector {
		return func() {}
	}
	previous := debug.SetGCPercent(percent)
	return func() { debug.SetGCPercent(previous) }
}

// limitMemory lowers the Go runtime's soft memory limit, until restore is called.
func limitMemory(bytes int64) (restore func()) {
	if !tunesCollector {
		return func() {}
	}
	current := debug.SetMemoryLimit(-1) // a negative value only reads the limit
	previous := debug.SetMemoryLimit(min(current, bytes))
	return func() { debug.SetMemoryLimit(previous) }
}
