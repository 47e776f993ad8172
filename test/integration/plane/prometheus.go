package plane

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"time"
)

// StartPrometheus starts a Prometheus on the samples that write emits as OpenMetrics, and returns its URL when it is ready.
func (p *Plane) StartPrometheus(ctx context.Context, programs Programs, write func(io.Writer) error) (address string, err error) {
	if err := p.Backfill(ctx, programs, write); err != nil {
		return "", err
	}
	return p.RunPrometheus(ctx, programs)
}

// BlockDuration is the time that each block of [Plane.Backfill] holds. promtool reads its whole input again for each block.
const BlockDuration = 18 * time.Hour

// Backfill stores the samples that write emits as OpenMetrics, for [Plane.RunPrometheus].
func (p *Plane) Backfill(ctx context.Context, programs Programs, write func(io.Writer) error) error {
	file, err := os.Create(p.path("samples.txt"))
	if err != nil {
		return err
	}
	if err := errors.Join(write(file), file.Close()); err != nil {
		return err
	}
	backfill := exec.CommandContext(ctx, programs["promtool"], "tsdb", "create-blocks-from", "openmetrics", "--max-block-duration="+BlockDuration.String(), "--quiet", file.Name(), p.path("stored"))
	if out, err := backfill.CombinedOutput(); err != nil {
		return fmt.Errorf("promtool: %w\n%s", err, out)
	}
	return nil
}

// RunPrometheus starts a Prometheus on the stored samples, and returns its URL when it is ready. It does not compact them meanwhile.
func (p *Plane) RunPrometheus(ctx context.Context, programs Programs, flags ...string) (address string, err error) {
	if err := os.WriteFile(p.path("prometheus.yml"), []byte("{}\n"), 0o600); err != nil {
		return "", err
	}
	port, err := FreePort()
	if err != nil {
		return "", err
	}
	process, err := p.Run(programs["prometheus"], append(flags, "--config.file="+p.path("prometheus.yml"), "--storage.tsdb.path="+p.path("stored"),
		"--storage.tsdb.retention.time=60d", "--storage.tsdb.max-block-duration=18h", "--web.listen-address=127.0.0.1:"+port)...)
	if err != nil {
		return "", err
	}
	address = "http://127.0.0.1:" + port
	for {
		if err := process.Running(); err != nil {
			return "", err
		}
		if resp, err := http.Get(address + "/-/ready"); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return address, nil
			}
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return "", fmt.Errorf("prometheus is not ready: %w", ctx.Err())
		}
	}
}
