package collect

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// direct answers without a network, so that time is the test's own.
type direct struct {
	http.Handler
	down, expired atomic.Bool // the server, the credentials
	asked         atomic.Int32
}

func (d *direct) RoundTrip(r *http.Request) (*http.Response, error) {
	d.asked.Add(1)
	if d.down.Load() {
		return nil, errors.New("connection refused")
	}
	if r.Body == nil {
		r.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	if d.expired.Load() {
		refuse(w, http.StatusUnauthorized)
	} else {
		d.ServeHTTP(w, r)
	}
	if err := r.Context().Err(); err != nil && w.Body.Len() == 0 { // the handler waited for the client to give up
		return nil, err
	}
	return w.Result(), nil
}

// table is a server whose node pods read for a table of one node.
type table struct {
	*podServer
	net     *direct
	top     *Top
	streams atomic.Int32
	samples atomic.Int32
	lose    chan struct{} // the connection to a node pod
	warned  []string
}

// there is how many node pods there are, and how many were made.
func (b *table) there() (now, made int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.pods), len(b.made)
}

// inTime runs a test of a table in time of its own. In the end no pod may be left,
// nor anything that runs.
func inTime(t *testing.T, test func(*testing.T, *table)) {
	s := newPodServer(t)
	s.kubelet["metrics/cadvisor"] = series("web-0", "uid-web-0", 10, 1)
	synctest.Test(t, func(t *testing.T) {
		b := &table{podServer: s, net: s.unwired(), lose: make(chan struct{})}
		s.client.api.Exec = b.stream
		var ids atomic.Int32
		b.top = NewTop(s.client, TopRequest{Node: "n1", MostNodes: 9, Access: AccessNode, NodePods: NodePods{
			Options: nodepod.Options{Namespace: "default"}, Sample: 5 * time.Second,
			RunID: func() string { return fmt.Sprint("run", ids.Add(1)) },
			Warn:  func(text string) { b.warned = append(b.warned, text) },
		}})
		test(t, b)
		b.top.Close()
		s.gone(t, len(s.made))
	})
}

// stream is the reader of tables, as far as the protocol goes.
func (b *table) stream(ctx context.Context, _ apiclient.ExecTarget, in io.Reader, out, _ io.Writer) error {
	b.streams.Add(1)
	lines := bufio.NewScanner(in)
	for lines.Scan() && !strings.HasSuffix(lines.Text(), "; exit 0") { // the script's last line
	}
	ended := make(chan error, 1)
	go func() {
		_, err := io.WriteString(out, wire())
		for n := 0; err == nil && lines.Scan(); n++ {
			b.samples.Add(1)
			clock := fmt.Sprintf("clock %d 1", time.Now().Unix())
			sample := wire(fmt.Sprint("sample ", n), clock, "/sys/fs/cgroup/cgroup.controllers\ncpu\n", clock, "done")
			_, err = io.WriteString(out, strings.TrimPrefix(sample, wire()))
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-b.lose:
		return errors.New("connection lost")
	case <-ctx.Done():
		return ctx.Err()
	}
}

// read reads once, in the time that a command gives it.
func (b *table) read(t *testing.T) TopReading {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	r, err := b.top.Read(ctx, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	_, err = r.Snapshot.File("nodes/n1/stats-summary.json")
	if asked := err == nil; asked != (len(r.NoPods) > 0) {
		t.Errorf("the kubelet was asked: %v, without a pod: %v", asked, r.NoPods)
	}
	return r
}

// Every reading is of the same stream, until its pod is old: then of the next one's.
// There is never more than one on the node.
func TestTopNodeStream(t *testing.T) {
	inTime(t, func(t *testing.T, b *table) {
		var made []time.Time
		b.refuse = func(http.ResponseWriter) bool {
			if len(b.pods) > 0 {
				t.Error("a second pod on the node")
			}
			made = append(made, time.Now())
			return false
		}
		begin := time.Now()
		for n := range 60 {
			r := b.read(t)
			if samples := r.Snapshot.Node("n1").Samples(); len(r.NoPods) > 0 || len(samples) != 2 || time.Since(samples[1].Time) > time.Second {
				t.Fatalf("reading %d: %v, %+v", n, r.NoPods, samples)
			}
			time.Sleep(10 * time.Second)
		}
		if took := time.Since(begin); b.streams.Load() != 3 || b.samples.Load() != 61 || took > 11*time.Minute {
			t.Errorf("%d streams with %d samples in %s", b.streams.Load(), b.samples.Load(), took)
		}
		b.top.Close()
		for n := range made[1:] {
			if age := made[n+1].Sub(made[n]); age < debugpods.Renewal || age > nodepod.MaxLife {
				t.Errorf("pod %d was replaced after %s", n, age)
			}
		}
	})
}

// Where there can be no node pod the kubelet is asked, in the same reading, and it is
// long until another is tried.
func TestTopNodeWithoutPod(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*table)
		made   int // each time
		want   string
	}{
		"rights": {func(b *table) { b.denied = []string{"create pods/exec"} }, 0, "needs create pods/exec in namespace default"},
		"refused": {func(b *table) {
			b.refuse = func(w http.ResponseWriter) bool { refuse(w, http.StatusForbidden); return true }
		}, 0, "needs create pods in namespace default"},
		"never starts":  {func(b *table) { b.status = corev1.PodStatus{Phase: corev1.PodPending} }, 1, "did not start the pod in time"},
		"no connection": {func(b *table) { b.client.api.Exec = nil }, 1, apiclient.ErrNoExec.Error()},
		"hangs": {func(b *table) {
			b.client.api.Exec = func(ctx context.Context, _ apiclient.ExecTarget, _ io.Reader, out, _ io.Writer) error {
				_, _ = io.WriteString(out, wire())
				<-ctx.Done()
				return ctx.Err()
			}
		}, 1, "does not respond"},
	} {
		t.Run(name, func(t *testing.T) {
			inTime(t, func(t *testing.T, b *table) {
				c.change(b)
				for n, made := range []int{c.made, c.made, 2 * c.made} {
					if n == 2 {
						time.Sleep(3 * time.Minute) // a slow pod is given up
						b.read(t)
						time.Sleep(debugpods.Abstinence)
					}
					r := b.read(t)
					pod, kubelet := r.PodGaps(), r.KubeletGaps()
					if _, all := b.there(); !strings.HasPrefix(pod, "node n1: ") || !strings.Contains(pod, c.want) || kubelet != "" || all != made {
						t.Errorf("reading %d: %q, %q, %d pods", n, pod, kubelet, all)
					}
				}
			})
		})
	}
}

// A stream that is lost is followed by another, and its pod is deleted as soon as the
// API server is there again.
func TestTopNodeLost(t *testing.T) {
	inTime(t, func(t *testing.T, b *table) {
		b.read(t)
		time.Sleep(time.Minute)
		b.net.down.Store(true)
		b.lose <- struct{}{}
		time.Sleep(time.Minute)
		_, err := b.top.Read(t.Context(), time.Now())
		if now, _ := b.there(); err == nil || now != 1 {
			t.Errorf("%v, %d pods", err, now)
		}
		b.net.down.Store(false)
		time.Sleep(2 * debugpods.RemovalTimeout)
		if now, _ := b.there(); now != 0 {
			t.Error("the pod is still there")
		}
		if r := b.read(t); len(r.NoPods) > 0 || b.streams.Load() != 2 {
			t.Errorf("%v, %d streams", r.NoPods, b.streams.Load())
		}
		b.lose <- struct{}{} // too young to be replaced
		synctest.Wait()
		if r := b.read(t); len(r.NoPods) != 1 || b.streams.Load() != 2 {
			t.Errorf("%v, %d streams", r.NoPods, b.streams.Load())
		}
		b.top.Close()
		if len(b.warned) > 0 {
			t.Errorf("warned %q", b.warned)
		}
	})
}

// A pod that cannot be deleted for long costs the API server little, and is deleted
// once it can be.
func TestTopNodeStays(t *testing.T) {
	for name, during := range map[string]func(b *table, on bool){
		"down": func(b *table, on bool) { b.net.down.Store(on) },
		"held": func(b *table, on bool) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.sticky = 0
			if on {
				b.sticky = 1 << 30
			}
		},
		"credentials expired": func(b *table, on bool) { b.net.expired.Store(on) },
	} {
		t.Run(name, func(t *testing.T) {
			inTime(t, func(t *testing.T, b *table) {
				b.read(t)
				during(b, true)
				b.lose <- struct{}{}
				before := b.net.asked.Load()
				time.Sleep(10 * time.Minute)
				if n := b.net.asked.Load() - before; n > 500 {
					t.Errorf("%d requests in 10 minutes", n)
				}
				during(b, false)
				time.Sleep(debugpods.Abstinence + debugpods.RemovalTimeout)
				if now, _ := b.there(); now != 0 || len(b.warned) > 0 {
					t.Errorf("%d pods, warned %q", now, b.warned)
				}
			})
		})
	}
}

// A node of which nothing is shown any more loses its pod.
func TestTopNodeLeft(t *testing.T) {
	inTime(t, func(t *testing.T, b *table) {
		b.read(t)
		b.objects["pods"] = nil
		if _, err := b.top.Read(t.Context(), time.Now()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(debugpods.RemovalTimeout)
		if now, _ := b.there(); now != 0 {
			t.Error("the pod is still there")
		}
	})
}

// Whenever a table ends, its pod does; if that fails it is said once.
func TestTopNodeEnds(t *testing.T) {
	for _, after := range []time.Duration{0, 50 * time.Millisecond, time.Second, 6 * time.Second} {
		inTime(t, func(t *testing.T, b *table) {
			if after == 50*time.Millisecond {
				b.status = corev1.PodStatus{Phase: corev1.PodPending}
			}
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(after, cancel)
			_, err := b.top.Read(ctx, time.Now())
			if ended := errors.Is(err, apiclient.ErrInterrupted); ended != (after < 5*time.Second) {
				t.Errorf("after %s: %v", after, err)
			}
			begin := time.Now()
			b.top.Close()
			if took := time.Since(begin); took > time.Second || len(b.warned) > 0 {
				t.Errorf("after %s: %s, warned %q", after, took, b.warned)
			}
		})
	}
	inTime(t, func(t *testing.T, b *table) {
		b.read(t)
		b.net.down.Store(true)
		begin := time.Now()
		b.top.Close()
		if took := time.Since(begin); took > debugpods.RemovalTimeout || len(b.warned) != 1 || !strings.Contains(b.warned[0], "within 300 s") {
			t.Errorf("%s, warned %q", took, b.warned)
		}
		clear(b.pods)
	})
}

// Node pods are made on a bounded number of nodes.
func TestTopNodesOverTheBound(t *testing.T) {
	inTime(t, func(t *testing.T, b *table) {
		for n := range debugpods.MaxPods + 1 {
			b.pod(fmt.Sprint("more-", n), fmt.Sprint("m", n))
		}
		b.top.want.Node, b.top.want.MostNodes = "", 50
		r, err := b.top.Read(t.Context(), time.Now())
		_, made := b.there()
		const want = "and 2 more: debug pods run on at most 8 nodes at once"
		if err != nil || made != debugpods.MaxPods || len(r.NoPods) != 3 || !strings.Contains(r.PodGaps(), want) {
			t.Errorf("%v, %d pods, %s", err, made, r.PodGaps())
		}
		if _, err := r.Snapshot.Node("m8").Files().Open("sys/fs/cgroup/cpu.stat"); snapshot.Reason(err) == snapshot.ReasonNotFound {
			t.Errorf("what was not read: %v", err)
		}
	})
}
