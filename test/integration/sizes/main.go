//go:build unix

// Command sizes compares the review of requests with KRR's default strategy. It sizes workloads from the first half of a trace, and judges
// those sizes by the second. It then times the review beside KRR's queries, on a real Prometheus and a real API server. It fails if a figure
// misses its bound. With -scan, it judges the rule for growth, and times scan --since beside the review.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

const (
	period    = 14 * 24 * time.Hour
	timeLimit = 45 * time.Minute
)

func main() {
	traces := flag.String("traces", "", "JSON Lines with 28 days of usage, plain or as .gz or .xz; by default a small generated one, and none for no judgement")
	containers := flag.Int("containers", 1000, "containers of the comparison of speed; 0 leaves it out")
	scrape := flag.Duration("scrape", 30*time.Second, "scrape interval of that comparison")
	maxSamples := flag.Int("max-samples", 50_000_000, "Prometheus's limit for one query; a low one makes the plugin split its queries")
	scans := flag.Bool("scan", false, "judge and time scan --since instead of the review")
	flag.Parse()
	var programs plane.Programs
	var err error
	if *containers > 0 {
		programs, err = plane.Find("binaries", plane.Prometheus)
	}
	if errors.Is(err, plane.ErrNotBuilt) {
		prerequisite.Exit("%v", err)
	}
	if flag.NArg() > 0 || *containers < 0 || *scrape < time.Second {
		err = errors.New("-containers is at least 0, -scrape is at least 1s, and there are no arguments")
	}
	s := setup{programs: programs, maxSamples: *maxSamples, length: period, metrics: []string{prometheus.CPUSeconds, prometheus.WorkingSet}}
	switch {
	case err == nil && *scans:
		err = runScans(s, *traces, *containers, *scrape)
	case err == nil:
		err = run(s, *traces, *containers, *scrape)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(s setup, traces string, containers int, scrape time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeLimit)
	defer cancel()
	var errs []error
	if traces != "none" {
		errs = append(errs, judgeSizes(ctx, traces))
	}
	if containers > 0 {
		errs = append(errs, s.with(ctx, func(c *cluster) error { return compareSpeed(ctx, c, containers, scrape) }))
	}
	return errors.Join(errs...)
}

// atMost prints a ratio with its bound, and returns an error if it is above that.
func atMost(what string, ratio, bound float64) error {
	fmt.Printf("  %s: %.2f times (at most %.2f)\n", what, ratio, bound)
	if ratio > bound {
		return fmt.Errorf("%s is %.2f times, above %.2f", what, ratio, bound)
	}
	return nil
}
