//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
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

// cost is what one review took, or KRR's queries in its place.
type cost struct {
	wall, cpu time.Duration
	// memory is the plugin's peak, in the unit of the system.
	memory int64
	// serverCPU is in seconds.
	serverCPU float64
	queries   float64
}

// costOf measures one run, which returns the process of the plugin, if it had one.
func (c *cluster) costOf(ctx context.Context, run func(context.Context) (*os.ProcessState, error)) (cost, error) {
	before, errBefore := c.serverCost()
	start := time.Now()
	process, errRun := run(ctx)
	taken := cost{wall: time.Since(start)}
	after, errAfter := c.serverCost()
	taken.serverCPU = after.serverCPU - before.serverCPU
	taken.queries = after.queries - before.queries
	if process != nil {
		taken.cpu = process.UserTime() + process.SystemTime()
		taken.memory = process.SysUsage().(*syscall.Rusage).Maxrss
	}
	return taken, errors.Join(errBefore, errRun, errAfter)
}

// medianCosts measures the runs in turns, so that a change in the machine's speed affects all of them. It returns the medians of each.
func (c *cluster) medianCosts(ctx context.Context, runs ...func(context.Context) (*os.ProcessState, error)) (medians []cost, err error) {
	costs := make([][]cost, len(runs))
	for range rounds {
		for i, run := range runs {
			taken, err := c.costOf(ctx, run)
			if err != nil {
				return nil, err
			}
			costs[i] = append(costs[i], taken)
		}
	}
	for _, all := range costs {
		medians = append(medians, cost{
			wall:      median(all, func(c cost) time.Duration { return c.wall }),
			cpu:       median(all, func(c cost) time.Duration { return c.cpu }),
			memory:    median(all, func(c cost) int64 { return c.memory }),
			serverCPU: median(all, func(c cost) float64 { return c.serverCPU }),
			queries:   median(all, func(c cost) float64 { return c.queries }),
		})
	}
	return medians, nil
}

func median[T cmp.Ordered](all []cost, figure func(cost) T) T {
	sorted := slices.SortedFunc(slices.Values(all), func(left, right cost) int { return cmp.Compare(figure(left), figure(right)) })
	return figure(sorted[len(sorted)/2])
}

// reviewOversized runs the review, and fails unless it has a fix for every workload.
func (c *cluster) reviewOversized(ctx context.Context) (*os.ProcessState, error) {
	review, process, err := c.review(ctx)
	if err == nil && len(review.Fixes) != c.workloads {
		err = fmt.Errorf("%d of %d oversized workloads have a fix", len(review.Fixes), c.workloads)
	}
	return process, err
}

// compareSpeed times the review of a tenth of the containers, the review of all, and KRR's queries for all.
func compareSpeed(ctx context.Context, c *cluster, containers int, scrape time.Duration) error {
	requests := corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("4Gi")}
	if err := errors.Join(c.startPrometheus(ctx, containers, scrape, noisyUsage), c.growTo(ctx, max(containers/10, 1), requests)); err != nil {
		return err
	}
	few, err := c.medianCosts(ctx, c.reviewOversized)
	if err == nil {
		err = c.growTo(ctx, containers, requests)
	}
	if err != nil {
		return err
	}
	many, err := c.medianCosts(ctx, c.reviewOversized, func(ctx context.Context) (*os.ProcessState, error) { return nil, c.queryAsKRR(ctx) })
	if err != nil {
		return err
	}
	tenth := few[0]
	all := many[0]
	krr := many[1]
	fmt.Printf("%d containers, scraped every %s: the review takes %.1f s, with %.1f s of the plugin's CPU; KRR's queries take %.1f s\n",
		containers, scrape, all.wall.Seconds(), all.cpu.Seconds(), krr.wall.Seconds())
	fmt.Printf("Prometheus spends %.1f s of CPU on the review, and %.1f s on KRR's queries\n", all.serverCPU, krr.serverCPU)
	return errors.Join(
		atMost("time, against KRR's queries, with a goal of 0.50", all.wall.Seconds()/krr.wall.Seconds(), 0.65),
		atMost("CPU, against a tenth of the containers", all.cpu.Seconds()/tenth.cpu.Seconds(), 12),
		atMost("memory, against a tenth of the containers", float64(all.memory)/float64(tenth.memory), 12))
}

// serverCost returns the queries that Prometheus has answered, and its seconds of CPU. Unlike the elapsed time, they hardly depend on other
// load.
func (c *cluster) serverCost() (total cost, err error) {
	resp, err := http.Get(c.prometheus + "/metrics")
	if err != nil {
		return total, err
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	scan := func(series string, into *float64) error {
		_, value, _ := strings.Cut(string(metrics), "\n"+series+" ")
		_, err := fmt.Sscan(value, into)
		return err
	}
	err = errors.Join(err, scan("process_cpu_seconds_total", &total.serverCPU), scan(`prometheus_engine_query_duration_seconds_count{slice="inner_eval"}`, &total.queries))
	return total, err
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

// queryAsKRR sends KRR's queries for all containers.
func (c *cluster) queryAsKRR(ctx context.Context) error {
	server, err := history.AtURL(c.prometheus, history.Credentials{})
	if err != nil {
		return err
	}
	var workers sync.WaitGroup
	errs := make([]error, krrWorkers)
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
	return errors.Join(errs...)
}
