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
	file, err := os.Create(p.path("samples.txt"))
	if err != nil {
		return "", err
	}
	if err := errors.Join(write(file), file.Close(), os.WriteFile(p.path("prometheus.yml"), []byte("{}\n"), 0o600)); err != nil {
		return "", err
	}
	backfill := exec.CommandContext(ctx, programs["promtool"], "tsdb", "create-blocks-from", "openmetrics", "--max-block-duration=24h", "--quiet", file.Name(), p.path("stored"))
	if out, err := backfill.CombinedOutput(); err != nil {
		return "", fmt.Errorf("promtool: %w\n%s", err, out)
	}
	port, err := FreePort()
	if err != nil {
		return "", err
	}
	process, err := p.Run(programs["prometheus"], "--config.file="+p.path("prometheus.yml"), "--storage.tsdb.path="+p.path("stored"),
		"--storage.tsdb.retention.time=60d", "--web.listen-address=127.0.0.1:"+port)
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
