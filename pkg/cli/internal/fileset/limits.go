package fileset

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// docs/reference/files.md lists these limits. They follow from the files alone, so they end a run at once and on every machine.
const (
	maxFileBytes = 16 << 20
	maxObjects   = 200_000

	// A kustomization that is used twice counts twice.
	maxBuildKustomizations = 2_000
	maxBuildFiles          = 20_000
	maxBuildBytes          = 64 << 20
	maxCopiedBytes         = 1 << 20 // by the copy operations of one JSON patch

	maxTerraformBytes     = 2 << 20
	maxTerraformNesting   = 100
	maxTerraformOperators = 5_000
	maxHeredocLines       = 10_000
	maxTerraformSteps     = 2_000_000
)

// bounds end whatever the limits above did not foresee.
type bounds struct {
	// stepTime is for one file, build or Terraform configuration.
	stepTime, totalTime time.Duration
	memoryBytes         uint64
}

var defaultBounds = bounds{stepTime: time.Minute, totalTime: 5 * time.Minute, memoryBytes: 768 << 20}

// watchdog enforces bounds on libraries that cannot be interrupted. It abandons their goroutine, which ends at its next step, or
// with the process.
type watchdog struct {
	bounds
	step      atomic.Pointer[step]
	abandoned atomic.Bool
}

type step struct {
	name  string
	start time.Time
}

// begin names what is read from now on.
func (w *watchdog) begin(name string) {
	if w.abandoned.Load() {
		runtime.Goexit()
	}
	w.step.Store(&step{name: name, start: time.Now()})
}

// run returns the result of read, or an error as soon as it exceeds a bound.
func (w *watchdog) run(read func() error) error {
	w.begin("the files")
	start := time.Now()
	memoryLimit := memoryInUse() + w.memoryBytes
	done := make(chan error, 1)
	go func() {
		defer func() {
			if recover() != nil { // the value may quote the file
				done <- errors.New(w.step.Load().name + ": its parser failed unexpectedly")
			}
		}()
		done <- read()
	}()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			if err := w.check(start, memoryLimit); err != nil {
				w.abandoned.Store(true)
				return err
			}
		}
	}
}

func (w *watchdog) check(start time.Time, memoryLimit uint64) error {
	current := w.step.Load()
	switch {
	case time.Since(current.start) > w.stepTime:
		return fmt.Errorf("%s: reading it takes more than the limit of %.0f seconds", current.name, w.stepTime.Seconds())
	case time.Since(start) > w.totalTime:
		return fmt.Errorf("reading the files takes more than the limit of %.0f seconds", w.totalTime.Seconds())
	case needsMoreThan(memoryLimit):
		return fmt.Errorf("%s: reading it needs more than the limit of %d MiB of memory", current.name, w.memoryBytes>>20)
	}
	return nil
}

// needsMoreThan reports whether the process uses more memory than limit, without its garbage.
func needsMoreThan(limit uint64) bool {
	if memoryInUse() <= limit {
		return false
	}
	runtime.GC()
	return memoryInUse() > limit
}

func memoryInUse() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() + samples[1].Value.Uint64()
}
