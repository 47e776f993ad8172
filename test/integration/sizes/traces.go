//go:build unix

package main

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/mikelolasagasti/xz"
)

const (
	traceStep = 5 * time.Minute
	// half is the number of samples from which a size is made. As many follow them.
	half = int(period / traceStep)
)

// trace is one line of a file of traces. A nil sample is a missing one.
type trace struct {
	Name string
	// Replicas is 1 if it is absent.
	Replicas  int
	MilliCPU  []*float64
	MemoryMiB []*float64
}

func readTraces(path string) (traces []trace, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var r io.Reader = file
	switch filepath.Ext(path) {
	case ".xz":
		r, err = xz.NewReader(file, 0)
	case ".gz":
		r, err = gzip.NewReader(file)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	decoder := json.NewDecoder(r)
	for {
		var t trace
		switch err := decoder.Decode(&t); {
		case err == io.EOF && len(traces) > 0:
			return traces, nil
		case err != nil:
			return nil, fmt.Errorf("%s: trace %d: %w", path, len(traces)+1, err)
		case len(t.MilliCPU) != 2*half || len(t.MemoryMiB) != 2*half:
			return nil, fmt.Errorf("%s: %s does not have %d samples of each resource", path, t.Name, 2*half)
		}
		traces = append(traces, t)
	}
}

// generatedTraces returns invented usage with a daily cycle and rare bursts, which are relatively larger in small workloads. It shows that
// the benchmark works, and is no evidence for the rule.
func generatedTraces() []trace {
	const (
		count       = 60
		stepsPerDay = int(24 * time.Hour / traceStep)
	)
	random := rand.New(rand.NewPCG(1, 2))
	traces := make([]trace, count)
	for i := range traces {
		cpu := 100 * math.Pow(40, random.Float64())
		memory := 256 * math.Pow(160, random.Float64())
		t := &traces[i]
		for step := range 2 * half {
			load := 1 + 0.3*math.Sin(2*math.Pi*float64(step)/float64(stepsPerDay))
			burst := 0.0
			if random.IntN(3*stepsPerDay) == 0 {
				burst = 6 * math.Sqrt(memory) * random.ExpFloat64()
			}
			t.MilliCPU = append(t.MilliCPU, new(cpu*load*(1+0.05*random.Float64())))
			t.MemoryMiB = append(t.MemoryMiB, new(memory+burst))
		}
	}
	return traces
}
