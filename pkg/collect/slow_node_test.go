package collect

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// delayKubelet makes the kubelet answer each request after a delay.
func delayKubelet(server *podServer, delay time.Duration) {
	server.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/proxy/") {
			select {
			case <-time.After(delay):
			case <-r.Context().Done():
				return true
			}
		}
		return server.podAnswer(w, r)
	}
}

func TestOnlyAReadyNodeGetsTheWholeTimeLimit(t *testing.T) {
	const delay = 20 * time.Second
	for ready, isAwaited := range map[string]bool{"True": true, "False": false, "Unknown": false} {
		server := newPodServer(t)
		server.objects["nodes"][0]["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Ready", "status": ready}}}
		delayKubelet(server, delay)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			request := web
			request.Access = AccessAPI
			begin := time.Now()
			snap, _, err := Collect(ctx, server.directClient(), request)
			if err != nil {
				t.Fatal(err)
			}
			_, err = snap.File("nodes/n1/configz.json")
			if took := time.Since(begin); (err == nil) != isAwaited || (took >= delay) != isAwaited {
				t.Errorf("Ready=%s: took %s, configz: %v", ready, took, err)
			}
		})
	}
}

func TestOneHangingRequestToAKubeletLosesNothing(t *testing.T) {
	for name, begin := range map[string]func(http.ResponseWriter){
		"before the response": func(http.ResponseWriter) {},
		"within the response": func(w http.ResponseWriter) { _ = http.NewResponseController(w).Flush() },
	} {
		server := newPodServer(t)
		var requests atomic.Int32
		server.answer = func(w http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/proxy/stats/summary") && requests.Add(1) == 1 {
				begin(w)
				<-r.Context().Done()
				panic(http.ErrAbortHandler) // a return would end the response as if it were complete
			}
			return server.podAnswer(w, r)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
		request := web
		request.Access = AccessAPI
		snap, _, err := Collect(ctx, server.client, request)
		cancel()
		if err == nil {
			_, err = snap.File("nodes/n1/stats-summary.json")
		}
		if err != nil || requests.Load() != 2 {
			t.Errorf("%s: %d requests, %v", name, requests.Load(), err)
		}
	}
}

func TestExecIsTriedWhileTheKubeletIsSlow(t *testing.T) {
	server := newPodServer(t)
	server.withContainers("app")
	delayKubelet(server, time.Minute)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	request := web
	request.Access = AccessExec
	if _, _, err := Collect(ctx, server.client, request); err != nil || server.target.Load() == nil {
		t.Errorf("no command ran: %v", err)
	}
}
