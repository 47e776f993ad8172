//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

const (
	rounds = 3
	// krrWorkers is how many queries KRR sends at a time.
	krrWorkers = 10
)

// noisyUsage returns usage that changes with every scrape, as real samples do, which decides how fast a server decodes them.
func noisyUsage(workload, scrape int) (milliCPU, memoryMiB *float64) {
	noise := float64((uint64(scrape)*2654435761+uint64(workload)*40503)%1009) / 1009
	return new(200 + 100*noise), new(512 + float64(int(noise*4096))/256)
}

// cost is what one review took.
type cost struct {
	wall, cpu time.Duration
	// memory is the peak, in the unit of the system.
	memory int64
}

// medianReview runs the review several times, and returns the median of each figure.
func (c *cluster) medianReview(ctx context.Context) (cost, error) {
	var walls, cpus []time.Duration
	var memories []int64
	for range rounds {
		start := time.Now()
		review, process, err := c.review(ctx)
		if err != nil {
			return cost{}, err
		}
		walls = append(walls, time.Since(start))
		if len(review.Fixes) != c.workloads {
			return cost{}, fmt.Errorf("%d of %d oversized workloads have a fix", len(review.Fixes), c.workloads)
		}
		cpus = append(cpus, process.UserTime()+process.SystemTime())
		memories = append(memories, process.SysUsage().(*syscall.Rusage).Maxrss)
	}
	slices.Sort(walls)
	slices.Sort(cpus)
	slices.Sort(memories)
	return cost{walls[rounds/2], cpus[rounds/2], memories[rounds/2]}, nil
}

// compareSpeed times the review of a tenth of the containers, the review of all, and KRR's queries for all.
func compareSpeed(ctx context.Context, c *cluster, containers int, scrape time.Duration) error {
	requests := corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("4Gi")}
	if err := errors.Join(c.startPrometheus(ctx, containers, scrape, noisyUsage), c.growTo(ctx, max(containers/10, 1), requests)); err != nil {
		return err
	}
	tenth, err := c.medianReview(ctx)
	if err == nil {
		err = c.growTo(ctx, containers, requests)
	}
	if err != nil {
		return err
	}
	atStart, errStart := c.serverCPU()
	all, errReview := c.medianReview(ctx)
	afterReviews, errBetween := c.serverCPU()
	krr, errKRR := c.timeKRR(ctx)
	atEnd, errEnd := c.serverCPU()
	if err := errors.Join(errStart, errReview, errBetween, errKRR, errEnd); err != nil {
		return err
	}
	fmt.Printf("%d containers, scraped every %s: the review takes %.1f s, with %.1f s of the plugin's CPU; KRR's queries take %.1f s\n",
		containers, scrape, all.wall.Seconds(), all.cpu.Seconds(), krr.Seconds())
	fmt.Printf("Prometheus spends %.1f s of CPU on the review, and %.1f s on KRR's queries\n", (afterReviews-atStart)/rounds, atEnd-afterReviews)
	return errors.Join(
		atMost("time, against KRR's queries", all.wall.Seconds()/krr.Seconds(), 0.5),
		atMost("CPU, against a tenth of the containers", all.cpu.Seconds()/tenth.cpu.Seconds(), 12),
		atMost("memory, against a tenth of the containers", float64(all.memory)/float64(tenth.memory), 12))
}

// serverCPU returns the seconds of CPU that Prometheus has used. Unlike the elapsed time, they hardly depend on other load.
func (c *cluster) serverCPU() (seconds float64, err error) {
	resp, err := http.Get(c.prometheus + "/metrics")
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(metrics), "\nprocess_cpu_seconds_total ")
	_, err = fmt.Sscan(value, &seconds)
	return seconds, err
}

// krrQueries ask what KRR's default strategy does for one container: the 95th percentile of its CPU rate, the peak of its memory, and the
// count of each, at a step of 75 seconds.
func krrQueries(workload int) []string {
	selector := fmt.Sprintf(`{namespace=%q,pod=~%q,container="app"}`, namespace, podName(workload))
	over := func(function, values string) string {
		return function + "max by (container, pod, job) (" + values + ")[14d:75s])"
	}
	return []string{
		over("quantile_over_time(0.95, ", "rate("+prometheus.CPUSeconds+selector+"[75s])"),
		over("max_over_time(", prometheus.WorkingSet+selector),
		over("count_over_time(", prometheus.CPUSeconds+selector),
		over("count_over_time(", prometheus.WorkingSet+selector),
	}
}

// timeKRR returns how long the server takes for KRR's queries of all containers.
func (c *cluster) timeKRR(ctx context.Context) (time.Duration, error) {
	server, err := history.AtURL(c.prometheus, history.Credentials{})
	if err != nil {
		return 0, err
	}
	var workers sync.WaitGroup
	errs := make([]error, krrWorkers)
	start := time.Now()
	for worker := range krrWorkers {
		workers.Go(func() {
			for i := worker; i < c.workloads && errs[worker] == nil; i += krrWorkers {
				for _, query := range krrQueries(i) {
					_, err := server.Get(ctx, "/api/v1/query", url.Values{"query": {query}, "time": {strconv.FormatInt(c.now.Unix(), 10)}})
					errs[worker] = errors.Join(errs[worker], err)
				}
			}
		})
	}
	workers.Wait()
	return time.Since(start), errors.Join(errs...)
}
