// Command programs makes real programs fail under a real kubelet, applies the fix that the plugin prints, and lets each program's own
// progress decide whether that cured it, and whether verify is right about it. Run it with `make e2e-programs`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	names       = flag.String("incidents", "", "comma-separated names of incidents or sets (known, healthy, holdout, cases, fresh, kinds, placed); the default is known,healthy")
	bundles     = flag.String("bundles", "", "directory for the bundle and the screen of every question")
	record      = flag.Bool("record", false, "apply no fix; ask while the program runs, when it has failed, and in back-off")
	check       = flag.Bool("check", false, "do not run the plugin; only check that each workload fails or works as its truth says")
	diagnose    = flag.Bool("diagnose", false, "score only the first answer, and apply no fix")
	verifyFlags = flag.String("verify", "", "further flags of verify, such as --interval=20s")
	parallel    = flag.Int("parallel", 3, "incidents at a time; those that measure CPU always run alone")
	via         = flag.Bool("via", false, "let the plugin read the node through a privileged pod, which is faster than a debug pod for each question")
	hold        = flag.Bool("hold", false, "only boot the node with the images, print the path of its kubeconfig, and wait for an interrupt")
	demo        = flag.String("demo", "", "instead of running incidents, record demo/shop and demo/shop-fixed into this directory")
	attach      = flag.String("kubeconfig", "", "use the node of a run with -hold")
)

var begin = time.Now()

func logf(format string, args ...any) {
	fmt.Printf("%4d s  %s\n", int(time.Since(begin).Seconds()), fmt.Sprintf(format, args...))
}

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	chosen, err := choose(*names)
	if err != nil {
		return err
	}
	if *demo != "" {
		chosen = shop
	}
	l, err := openLab(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	if err := l.pushMissing(ctx, imagesOf(chosen)); err != nil {
		return err
	}
	if *hold {
		logf("kubeconfig %s", l.kubeconfig)
		<-ctx.Done()
		return nil
	}
	if *demo != "" {
		return l.recordDemo(ctx, *demo)
	}
	return score(runAll(ctx, l, chosen))
}

// choose returns the incidents of a list of names, in its order.
func choose(list string) ([]incident, error) {
	if list == "" {
		list = "known,healthy"
	}
	sets := map[string][]incident{"known": known, "healthy": healthy, "holdout": holdout, "cases": cases, "fresh": fresh, "kinds": kinds, "placed": placed}
	for _, in := range slices.Concat(known, healthy, holdout, cases, fresh, kinds, placed) {
		sets[in.name] = []incident{in}
	}
	var chosen []incident
	for name := range strings.SplitSeq(list, ",") {
		if sets[name] == nil {
			return nil, fmt.Errorf("there is no incident %q", name)
		}
		chosen = append(chosen, sets[name]...)
	}
	return chosen, nil
}

func runAll(ctx context.Context, l *lab, chosen []incident) []result {
	results := make([]result, len(chosen))
	slots := make(chan struct{}, max(1, *parallel))
	var running sync.WaitGroup
	for i, in := range chosen {
		need := 1
		if in.alone {
			need = cap(slots)
		}
		for range need {
			slots <- struct{}{}
		}
		if ctx.Err() != nil {
			running.Wait()
			return results[:i]
		}
		running.Go(func() {
			results[i] = (&trial{lab: l, incident: in}).run(ctx)
			logf("RESULT %s", results[i])
			for range need {
				<-slots
			}
		})
	}
	running.Wait()
	return results
}

// score prints the results, and returns an error if they miss a target.
func score(results []result) error {
	fmt.Println()
	for _, r := range results {
		fmt.Println(r)
	}
	total := sum(results)
	return errors.Join(total.print(os.Stdout), total.missed())
}
