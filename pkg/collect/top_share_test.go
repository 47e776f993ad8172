package collect

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
)

func TestTopAwaitsASlowStart(t *testing.T) {
	inTime(t, func(t *testing.T, table *table) {
		running := table.status
		table.status = corev1.PodStatus{Phase: corev1.PodPending}
		table.read(t)
		began := time.Now()
		if reading := table.read(t); len(reading.NoPods) != 1 || time.Since(began) > time.Second {
			t.Errorf("the second reading took %s: %v", time.Since(began), reading.NoPods)
		}
		time.Sleep(time.Minute)
		table.mu.Lock()
		table.status = running
		for _, pod := range table.pods {
			pod.Status = running
		}
		table.mu.Unlock()
		time.Sleep(2 * time.Second)
		reading := table.read(t)
		if _, made := table.there(); len(reading.NoPods) > 0 || made != 1 {
			t.Errorf("%d pods: %v", made, reading.NoPods)
		}
	})
}

// delayedWriter delays one write.
type delayedWriter struct {
	io.Writer
	delay *atomic.Int64
}

func (w delayedWriter) Write(data []byte) (int, error) {
	time.Sleep(time.Duration(w.delay.Swap(0)))
	return w.Writer.Write(data)
}

func TestTopKeepsAPodAfterALateSample(t *testing.T) {
	inTime(t, func(t *testing.T, table *table) {
		var delay atomic.Int64
		table.client.api.Exec = func(ctx context.Context, target apiclient.ExecTarget, in io.Reader, out, errOut io.Writer) error {
			return table.stream(ctx, target, in, delayedWriter{out, &delay}, errOut)
		}
		table.read(t)
		delay.Store(int64(20 * time.Second))
		late := table.read(t)
		samples := table.read(t).Snapshot.Node("n1").Samples()
		if _, made := table.there(); len(late.NoPods) != 1 || made != 1 || len(samples) != 2 || time.Since(samples[1].Time) > time.Second {
			t.Errorf("%d pods, %v, then %+v", made, late.NoPods, samples)
		}
	})
}

func TestTopSharesItsDebugPod(t *testing.T) {
	inTime(t, func(t *testing.T, table *table) {
		table.read(t)
		first := table.top.DebugPodSerials()["n1"]
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		_, _, err := Collect(ctx, table.client, table.top.ShareDebugPods(Request{Nodes: []string{"n1"}, Access: AccessNode, NodePods: table.top.want.NodePods}))
		if running, made := table.there(); err != nil || running != 1 || made != 1 || table.streams.Load() != 2 {
			t.Errorf("%v: %d of %d pods run, with %d commands", err, running, made, table.streams.Load())
		}
		time.Sleep(debugpods.Renewal + time.Second)
		for _, replaced := range []bool{false, true} {
			table.read(t)
			if serial := table.top.DebugPodSerials()["n1"]; (serial != first) != replaced {
				t.Errorf("serial %d after %d, replaced: %t", serial, first, replaced)
			}
		}
	})
}
