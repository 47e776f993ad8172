//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
)

// score is how the sizes of one rule fared.
type score struct {
	// total counts each replica.
	total float64
	// workloadsAbove had a later sample above their size. samplesAbove of all later samples were.
	workloadsAbove, samplesAbove, samples int
}

func (s *score) add(size float64, replicas int, later []float64) {
	above := len(slices.DeleteFunc(slices.Clone(later), func(used float64) bool { return used <= size }))
	s.total += size * float64(max(replicas, 1))
	s.workloadsAbove += min(above, 1)
	s.samplesAbove += above
	s.samples += len(later)
}

func (s *score) percentAbove() float64 {
	return 100 * float64(s.samplesAbove) / float64(max(s.samples, 1))
}

// present returns the samples that are not missing, sorted.
func present(samples []*float64) (values []float64) {
	for _, sample := range samples {
		if sample != nil {
			values = append(values, *sample)
		}
	}
	slices.Sort(values)
	return values
}

// quantile returns 0 without values.
func quantile(sorted []float64, share float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[int(math.RoundToEven(share*float64(len(sorted)-1)))]
}

// judgeSizes compares the plugin's rules with KRR's default for the traces in a file. KRR requests the 95th percentile of CPU, and at least
// 10m. Its memory request and limit are the peak plus 15%, and at least 100Mi.
func judgeSizes(ctx context.Context, file string) error {
	traces := generatedTraces()
	if file != "" {
		var err error
		traces, err = readTraces(file)
		if err != nil {
			return err
		}
	}
	sized, err := sizesOf(ctx, traces)
	if err != nil {
		return err
	}
	var cpu, memory, limit, krrCPU, krrMemory score
	for i, t := range traces {
		laterCPU := present(t.MilliCPU[half:])
		laterMemory := present(t.MemoryMiB[half:])
		cpu.add(sized[i].milliCPU, t.Replicas, laterCPU)
		memory.add(sized[i].requestMiB, t.Replicas, laterMemory)
		limit.add(sized[i].limitMiB, t.Replicas, laterMemory)
		krrCPU.add(max(10, math.Ceil(quantile(present(t.MilliCPU[:half]), 0.95))), t.Replicas, laterCPU)
		krrMemory.add(max(100, math.Ceil(1.15*quantile(present(t.MemoryMiB[:half]), 1))), t.Replicas, laterMemory)
	}
	aboveKRR := float64(max(krrMemory.workloadsAbove, 1))
	fmt.Printf("%d traces\n", len(traces))
	fmt.Printf("memory: %.0fGi, and %d workloads later above their request; KRR %.0fGi and %d\n", memory.total/1024, memory.workloadsAbove, krrMemory.total/1024, krrMemory.workloadsAbove)
	errMemory := errors.Join(
		atMost("total memory", memory.total/krrMemory.total, 1.05),
		atMost("workloads above their request", float64(memory.workloadsAbove)/aboveKRR, 0.8))
	fmt.Printf("--lower-limits: %.0fGi, and %d workloads later above their limit\n", limit.total/1024, limit.workloadsAbove)
	errLimit := atMost("workloads above their limit", float64(limit.workloadsAbove)/aboveKRR, 0.2)
	fmt.Printf("CPU: %.1f, and %.1f%% of the later time above the size; KRR %.1f and %.1f%%\n", cpu.total/1000, cpu.percentAbove(), krrCPU.total/1000, krrCPU.percentAbove())
	return errors.Join(errMemory, errLimit,
		atMost("total CPU", cpu.total/krrCPU.total, 1.7),
		atMost("time above the CPU", float64(cpu.samplesAbove)/float64(max(krrCPU.samplesAbove, 1)), 0.5))
}
