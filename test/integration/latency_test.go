//go:build bench

package main

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"
)

const (
	roundTrip   = 100 * time.Millisecond
	latencyRuns = 7
)

// A timedCommand may take at most bound times as long as the kubectl command that it is compared with.
type timedCommand struct {
	command string
	bound   float64
}

// TestLatency compares explain with kubectl describe pod for a healthy workload, at 100 ms a request.
func TestLatency(t *testing.T) {
	admin, _ := live.watchable(t, "latency")
	proxy := live.proxyTo(t)
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(roundTrip)
		proxy.ServeHTTP(w, r)
	}))
	defer slow.Close()
	pod := admin.output(t, "kubectl get pods -o jsonpath={.items[0].metadata.name}")
	shell := newTerminal(t, live.plugin, kubeconfigFor(t, slow.URL), "")
	compareTimes(t, shell, "kubectl describe pod "+pod+" -n latency",
		timedCommand{"kubectl-noderes explain pod " + pod + " --access=api -n latency", 1.5},
		timedCommand{"kubectl-noderes explain deploy/web --access=api -n latency", 1.5})
}

// TestLatencyInIncident compares scan and explain with kubectl describe pod for a pod in CrashLoopBackOff whose node has no kubelet. The
// link has a round trip of 100 ms, which TCP's and TLS's handshakes pay too.
func TestLatencyInIncident(t *testing.T) {
	cluster := startAPIServer(t)
	pods := addCrashingDeployment(t, cluster, 1)
	shell := newTerminal(t, live.plugin, kubeconfigWithDelay(t, cluster, roundTrip), "")
	scan := timedCommand{"kubectl-noderes scan -A", 1.5}
	explain := timedCommand{"kubectl-noderes explain deploy/web --access=api -n " + incidentNamespace, 1.2}
	expectOOMKilled(t, shell, scan.command)
	expectOOMKilled(t, shell, explain.command)
	compareTimes(t, shell, "kubectl describe pod "+pods[0]+" -n "+incidentNamespace, scan, explain)
}

// compareTimes runs the commands in turn, and compares their median times with that of the reference.
func compareTimes(t *testing.T, shell terminal, reference string, compared ...timedCommand) {
	t.Helper()
	commands := append([]timedCommand{{reference, 1}}, compared...)
	times := make([][]time.Duration, len(commands))
	for range latencyRuns { // the median leaves out the run that fills kubectl's discovery cache
		for i, timed := range commands {
			begin := time.Now()
			shell.must(t, timed.command)
			times[i] = append(times[i], time.Since(begin))
		}
	}
	median := func(i int) time.Duration { return slices.Sorted(slices.Values(times[i]))[latencyRuns/2] }
	for i, timed := range commands {
		ratio := float64(median(i)) / float64(median(0))
		t.Logf("RATIO %.2f, %s: %s", ratio, median(i).Round(time.Millisecond), timed.command)
		if ratio > timed.bound {
			t.Errorf("%s takes %.2f times as long as kubectl, want at most %.1f", timed.command, ratio, timed.bound)
		}
	}
}
