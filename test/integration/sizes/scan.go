//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

const (
	weekend = 3 * 24 * time.Hour
	// throttledWorkloads are the incidents that a scan must find.
	throttledWorkloads = 5
)

func runScans(s setup, traces string, containers int, scrape time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeLimit)
	defer cancel()
	var errs []error
	if traces != "" && traces != "none" {
		errs = append(errs, judgeLeaks(traces))
	}
	if containers > 0 {
		s.length = weekend
		s.metrics = append(s.metrics, prometheus.Anon, prometheus.Periods, prometheus.ThrottledPeriods, prometheus.OOMEvents, prometheus.Restarts, prometheus.PodReason)
		errs = append(errs, compareScans(ctx, s, containers, scrape))
	}
	return errors.Join(errs...)
}

// compareScans times scan --since for a tenth of the containers and for all, beside the review and a plain scan.
func compareScans(ctx context.Context, s setup, containers int, scrape time.Duration) error {
	tenth, err := timeScans(ctx, s, max(containers/10, throttledWorkloads), scrape)
	if err != nil {
		return err
	}
	all, err := timeScans(ctx, s, containers, scrape)
	if err != nil {
		return err
	}
	since := all[0]
	fmt.Printf("%d containers, scraped every %s: scan --since takes %.1f s and %.0f queries, the review %.1f s, and a plain scan %.1f s\n",
		containers, scrape, since.wall.Seconds(), since.queries, all[1].wall.Seconds(), all[2].wall.Seconds())
	fmt.Printf("Prometheus spends %.1f s of CPU on the scan, and %.1f s on the review\n", since.serverCPU, all[1].serverCPU)
	return errors.Join(
		atMost("time, against the review and a plain scan", since.wall.Seconds()/(all[1].wall+all[2].wall).Seconds(), 1),
		atMost("queries, against a tenth of the containers", since.queries/tenth[0].queries, 1),
		atMost("CPU, against a tenth of the containers", since.cpu.Seconds()/tenth[0].cpu.Seconds(), 12),
		atMost("memory, against a tenth of the containers", float64(since.memory)/float64(tenth[0].memory), 12))
}

// timeScans returns the costs of scan --since, of the review and of a plain scan, in a new cluster.
func timeScans(ctx context.Context, s setup, containers int, scrape time.Duration) (costs []cost, err error) {
	err = s.with(ctx, func(c *cluster) error {
		requests := corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("4Gi")}
		if err := errors.Join(c.startPrometheus(ctx, containers, scrape, noisyUsage), c.growTo(ctx, containers, requests)); err != nil {
			return err
		}
		review := func(ctx context.Context) (*os.ProcessState, error) {
			_, process, err := c.review(ctx)
			return process, err
		}
		plain := func(ctx context.Context) (*os.ProcessState, error) {
			_, process, err := c.ask(ctx, "scan", "--max-nodes=0")
			return process, err
		}
		costs, err = c.medianCosts(ctx, c.scanThrottled, review, plain)
		return err
	})
	return costs, err
}

// scanThrottled runs scan --since, and fails unless it has a row for each throttled workload and no other.
func (c *cluster) scanThrottled(ctx context.Context) (*os.ProcessState, error) {
	r, process, err := c.ask(ctx, c.withHistory("scan", "--max-nodes=0")...)
	if err == nil && (len(r.Incomplete) > 0 || len(r.Scan.Rows) != throttledWorkloads) {
		err = fmt.Errorf("the scan has %d rows instead of %d: %+v", len(r.Scan.Rows), throttledWorkloads, r.Incomplete)
	}
	return process, err
}
