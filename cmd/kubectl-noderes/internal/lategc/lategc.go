// Package lategc postpones the first garbage collection until the heap has 40 MB, so that a short command ends without one. By default,
// the first would run while the Kubernetes packages initialize. Go initializes this package before them because its import path sorts
// first.
package lategc

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// firstPercent scales the runtime's first target, which is 4 MB for GOGC=100.
const firstPercent = 1000

func init() {
	if os.Getenv("GOGC") == "" {
		postponeFirstCollection()
	}
}

func postponeFirstCollection() {
	usualPercent := debug.SetGCPercent(firstPercent)
	// The cleanup runs once a collection has found this object. The runtime would batch a tiny object with live ones.
	runtime.AddCleanup(new([64]byte), restorePercent, usualPercent)
}

// restorePercent sets the target percentage, unless a command has chosen its own in the meantime.
func restorePercent(percent int) {
	if currentPercent() == firstPercent {
		debug.SetGCPercent(percent)
	}
}

func currentPercent() uint64 {
	samples := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}
