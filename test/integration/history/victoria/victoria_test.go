// Package victoria checks the history against a real VictoriaMetrics, which needs no control plane.
package victoria

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/past/kills"
)

// The number of kills depends neither on the step nor on the minute of asking, though VictoriaMetrics rounds the times of long queries.
func TestKills(t *testing.T) {
	address := start(t)
	end := time.Now().UTC().Truncate(time.Minute).Add(-15 * time.Minute)
	load(t, address, kills.Series(end))
	server, err := history.AtURL(address, history.Credentials{})
	if err != nil {
		t.Fatal(err)
	}
	if err := kills.Check(t.Context(), server, end, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14); err != nil {
		t.Error(err)
	}
}

func start(t *testing.T) (address string) {
	t.Helper()
	program, err := exec.LookPath("victoria-metrics")
	if err != nil && os.Getenv("CI") != "true" {
		t.Skip("needs Debian's package victoria-metrics")
	} else if err != nil {
		t.Fatal(err)
	}
	port, err := plane.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-httpListenAddr=127.0.0.1:"+port, "-storageDataPath="+t.TempDir(), "-retentionPeriod=2", "-loggerLevel=ERROR")
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	address = "http://127.0.0.1:" + port
	waitFor(t, address+"/health", func([]byte) bool { return true })
	return address
}

// load imports series and waits until queries find all of them.
func load(t *testing.T, address string, all []past.Series) {
	t.Helper()
	var lines bytes.Buffer
	for _, s := range all {
		var values []float64
		var times []int64
		for _, sample := range s.Samples {
			values = append(values, sample.Value)
			times = append(times, sample.At.UnixMilli())
		}
		if err := json.NewEncoder(&lines).Encode(map[string]any{"metric": s.Labels, "values": values, "timestamps": times}); err != nil {
			t.Fatal(err)
		}
	}
	resp, err := http.Post(address+"/api/v1/import", "application/json", &lines)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	waitFor(t, address+"/internal/force_flush", func([]byte) bool { return true })
	waitFor(t, address+"/api/v1/export?match[]=%7Bnamespace=%22kills%22%7D", func(body []byte) bool { return bytes.Count(body, []byte("\n")) >= len(all) })
}

func waitFor(t *testing.T, url string, ready func(body []byte) bool) {
	t.Helper()
	for begin := time.Now(); time.Since(begin) < time.Minute; time.Sleep(200 * time.Millisecond) {
		resp, err := http.Get(url)
		if err != nil {
			continue
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err == nil && resp.StatusCode == http.StatusOK && ready(body) {
			return
		}
	}
	t.Fatalf("%s is not ready", url)
}
