//go:build bench

package main

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"
)

// TestLatency is a benchmark: at 100 ms a request, explain takes at most 1.5 times as long as kubectl describe pod.
func TestLatency(t *testing.T) {
	const (
		roundTrip = 100 * time.Millisecond
		runs      = 7
		bound     = 1.5
	)
	admin, _ := live.watchable(t, "latency")
	proxy := live.proxyTo(t)
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(roundTrip)
		proxy.ServeHTTP(w, r)
	}))
	defer slow.Close()
	pod := admin.output(t, "kubectl get pods -o jsonpath={.items[0].metadata.name}")
	shell := newTerminal(t, live.plugin, kubeconfigFor(t, slow.URL), "")
	commands := []string{"kubectl describe pod " + pod, "kubectl-noderes explain pod " + pod + " --access=api", "kubectl-noderes explain deploy/web --access=api"}
	times := make([][]time.Duration, len(commands))
	for range runs { // the median leaves out the run that fills kubectl's discovery cache
		for i, command := range commands {
			begin := time.Now()
			shell.must(t, command+" -n latency")
			times[i] = append(times[i], time.Since(begin))
		}
	}
	median := func(i int) time.Duration { return slices.Sorted(slices.Values(times[i]))[runs/2] }
	for i, command := range commands {
		ratio := float64(median(i)) / float64(median(0))
		t.Logf("RATIO %.2f, %s: %s", ratio, median(i).Round(time.Millisecond), command)
		if ratio > bound {
			t.Errorf("%s takes more than %.1f times as long as kubectl", command, bound)
		}
	}
}
