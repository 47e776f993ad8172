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

	// These bound the search of a [Folder], and of each file that it excludes.
	maxSearchedEntries = 1_000_000
	maxSearchedBytes   = 4 << 20

	// A kustomization that is used twice counts twice.
	maxBuildKustomizations = 2_000
	maxBuildFiles          = 20_000
	maxBuildBytes          = 64 << 20
	maxCopiedBytes         = 1 << 20 // by the copy operations of one JSON patch

	maxTerraformBytes     = 2 << 20
	maxTerraformNesting   = 100
	maxTerraformOperators = 5_000
	maxTerraformTokens    = 500_000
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
	// collecting is set while a garbage collection runs that the watchdog has started.
	collecting atomic.Bool
}

type step struct {
	name  string
	start time.Time
}

// begin starts a new step with its own time limit. name identifies the step in errors. If the watchdog has already given up, begin ends the
// calling goroutine.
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
	memoryBefore := readMemory().inUse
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
			if err := w.check(start, memoryBefore); err != nil {
				w.abandoned.Store(true)
				return err
			}
		}
	}
}

var errTooSlow = errors.New("takes more than the limit")

func (w *watchdog) check(start time.Time, memoryBefore uint64) error {
	current := w.step.Load()
	switch {
	case time.Since(current.start) > w.stepTime:
		return fmt.Errorf("%s: reading it %w of %.0f seconds", current.name, errTooSlow, w.stepTime.Seconds())
	case time.Since(start) > w.totalTime:
		return fmt.Errorf("reading the files %w of %.0f seconds", errTooSlow, w.totalTime.Seconds())
	case w.needsTooMuchMemory(memoryBefore):
		return fmt.Errorf("%s: reading it needs more than the limit of %d MiB of memory", current.name, w.memoryBytes>>20)
	}
	return nil
}

// needsTooMuchMemory reports whether memory has grown by more than w.memoryBytes above the baseline before. Only live memory counts, so it
// starts a garbage collection in the background when the heap is over the limit. It does not wait for that collection if the heap,
// including garbage, has grown by 1.5 times w.memoryBytes.
func (w *watchdog) needsTooMuchMemory(before uint64) bool {
	limit := before + w.memoryBytes
	now := readMemory()
	if now.inUse > limit && w.collecting.CompareAndSwap(false, true) {
		go func() {
			runtime.GC()
			w.collecting.Store(false)
		}()
	}
	return now.live > limit || now.inUse > limit+w.memoryBytes/2
}

// memory is in bytes. live is as of the last garbage collection.
type memory struct{ inUse, live uint64 }

func readMemory() memory {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	stacks := samples[2].Value.Uint64()
	return memory{inUse: samples[0].Value.Uint64() + stacks, live: samples[1].Value.Uint64() + stacks}
}
