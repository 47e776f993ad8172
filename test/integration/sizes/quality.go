//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// score is how the sizes of one resource fared.
type score struct {
	total float64
	// workloadsAbove had a later sample above their size. samplesAbove of all later samples were.
	workloadsAbove, samplesAbove, samples int
}

func (s *score) add(size float64, later []float64) {
	above := len(slices.DeleteFunc(slices.Clone(later), func(used float64) bool { return used <= size }))
	s.total += size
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

// judgeSizes compares the plugin's sizes for the traces in a file with those of KRR's default rule: the 95th percentile of CPU, of at least
// 10m, and the peak of memory plus 15%.
func judgeSizes(ctx context.Context, c *cluster, file string) error {
	traces := generatedTraces()
	if file != "" {
		var err error
		traces, err = readTraces(file)
		if err != nil {
			return err
		}
	}
	usage := func(i, scrape int) (*float64, *float64) {
		return traces[i].MilliCPU[scrape], traces[i].MemoryMiB[scrape]
	}
	if err := errors.Join(c.startPrometheus(ctx, len(traces), traceStep, usage), c.growTo(ctx, len(traces), nil)); err != nil {
		return err
	}
	review, _, err := c.review(ctx)
	if err != nil {
		return err
	}
	rows := map[string]report.ReviewRow{}
	for _, row := range review.Rows {
		rows[row.Name] = row
	}
	unsized := map[report.Reason]int{}
	sizeOf := func(size report.ReviewSize, unit, provisioned float64) float64 {
		if size.To == nil {
			unsized[size.Reason]++
			return provisioned
		}
		return float64(*size.To) / unit
	}
	var cpu, memory, krrCPU, krrMemory score
	for i, t := range traces {
		row := rows[workloadName(i)]
		cpu.add(sizeOf(row.CPU, 1, t.Provisioned.MilliCPU), present(t.MilliCPU[half:]))
		memory.add(sizeOf(row.Memory, 1<<20, t.Provisioned.MemoryMiB), present(t.MemoryMiB[half:]))
		krrCPU.add(max(10, quantile(present(t.MilliCPU[:half]), 0.95)), present(t.MilliCPU[half:]))
		krrMemory.add(1.15*quantile(present(t.MemoryMiB[:half]), 1), present(t.MemoryMiB[half:]))
	}
	fmt.Printf("%d traces; requests without a size, which count as provisioned: %v\n", len(traces), unsized)
	fmt.Printf("memory: %.0fGi, and %d workloads later above their size; KRR %.0fGi and %d\n", memory.total/1024, memory.workloadsAbove, krrMemory.total/1024, krrMemory.workloadsAbove)
	errMemory := errors.Join(
		atMost("total memory", memory.total/krrMemory.total, 1.05),
		atMost("workloads above their memory", float64(memory.workloadsAbove)/float64(max(krrMemory.workloadsAbove, 1)), 2.0/3))
	fmt.Printf("CPU: %.0f, and %.1f%% of the later time above the size; KRR %.0f and %.1f%%\n", cpu.total/1000, cpu.percentAbove(), krrCPU.total/1000, krrCPU.percentAbove())
	return errors.Join(errMemory,
		atMost("total CPU", cpu.total/krrCPU.total, 1.15),
		atMost("time above the CPU", float64(cpu.samplesAbove)/float64(max(krrCPU.samplesAbove, 1)), 0.5))
}
