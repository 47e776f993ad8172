// Package history holds what the plugin says of the past against pods whose fate is known, as a real Prometheus stored them: by its address, and
// as a service of a real control plane.
package history

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/past/kills"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

const (
	mebi = 1 << 20
	uid  = "0f6d2c3e-0000-4000-8000-000000000001"
	// limit is for all tests together, below that of `make integration-history`.
	limit = 8 * time.Minute
)

// stored is a Prometheus with the past of a week.
type stored struct {
	*plane.Plane
	plugin, prometheus, promtool, address string
	now                                   time.Time
	truth                                 past.Server
}

var live *stored

func TestMain(m *testing.M) {
	flag.Parse()
	programs, err := plane.Find(filepath.Join("..", "binaries"), plane.Prometheus)
	if errors.Is(err, plane.ErrNotBuilt) {
		prerequisite.Exit("%v", err)
	}
	status := 1
	if err == nil {
		status, err = with(programs, m.Run)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}

func with(programs plane.Programs, run func() int) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	p, err := plane.StartStill(ctx, programs)
	if err != nil {
		return 1, err
	}
	defer p.Stop()
	defer p.StopWhenCut()()
	defer time.AfterFunc(limit, func() {
		fmt.Fprintln(os.Stderr, "the tests take longer than", limit)
		p.Stop()
		os.Exit(1)
	}).Stop()
	live = &stored{Plane: p, prometheus: programs["prometheus"], promtool: programs["promtool"], now: time.Now().UTC().Truncate(time.Minute)}
	if err := live.store(ctx, programs); err != nil {
		return 1, fmt.Errorf("%w\n%s", err, p.Logs())
	}
	live.plugin, err = p.Plugin(ctx, filepath.Join("..", "..", ".."))
	if err != nil {
		return 1, err
	}
	status := run()
	if status != 0 {
		fmt.Print(p.Logs())
	}
	return status, nil
}

func (s *stored) ago(hours float64) time.Time {
	return s.now.Add(-time.Duration(hours * float64(time.Hour)))
}

// week is a pod that was killed at its limit three times in the last night, and throttled for two hours.
func (s *stored) week() past.World {
	full := past.Held(512 * mebi)
	kill := func(from, until float64) past.Life {
		return past.Life{Start: s.ago(from), End: s.ago(until), Reason: "OOMKilled", ExitCode: 137, Anon: full, Use: past.Always(0.1)}
	}
	last := past.Life{
		Start: s.ago(5), Anon: past.Held(200 * mebi), Use: past.Always(0.5),
		Throttled: func(at time.Time) float64 {
			return map[bool]float64{true: 0.8}[at.After(s.ago(4)) && at.Before(s.ago(2))]
		},
	}
	return past.World{Every: 30 * time.Second, Pods: []past.Pod{{
		Namespace: "shop", Name: "web-0", UID: uid, Node: "n1", Began: s.ago(1000),
		Containers: []past.Container{{Name: "app", MemoryLimit: 512 * mebi, CPULimit: 0.5, Lives: []past.Life{kill(1000, 10), kill(10, 7.5), kill(7.5, 5), last}}},
	}}}
}

// store writes the week into blocks and starts a Prometheus on them.
func (s *stored) store(ctx context.Context, programs plane.Programs) (err error) {
	s.truth = slices.Concat(s.week().Scrape(s.ago(7*24+1), s.now), kills.Series(s.ago(1)), s.karpenter(), s.autoscaler(), s.peaks(), s.reviewed(), s.requests(), past.Removed(s.now))
	slices.SortStableFunc(s.truth, func(left, right past.Series) int {
		return strings.Compare(left.Labels["__name__"], right.Labels["__name__"])
	})
	s.address, err = s.StartPrometheus(ctx, programs, func(w io.Writer) error { return past.OpenMetrics(w, s.truth) })
	return err
}

// proxy passes requests on to the Prometheus, as its pod.
func (s *stored) proxy() http.Handler {
	to, err := url.Parse(s.address)
	if err != nil {
		panic(err)
	}
	return httputil.NewSingleHostReverseProxy(to)
}
