package cli

import (
	"bytes"
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"k8s.io/klog/v2"
)

func TestRequestsAreLogged(t *testing.T) {
	var mu sync.Mutex // the plugin sends requests concurrently
	agents := map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		agents[r.UserAgent()] = true
		http.NotFound(w, r)
	}))
	defer server.Close()
	var log bytes.Buffer
	var flags flag.FlagSet
	klog.InitFlags(&flags)
	for name, value := range map[string]string{"logtostderr": "false", "stderrthreshold": "FATAL"} {
		if err := flags.Set(name, value); err != nil {
			t.Fatal(err)
		}
	}
	klog.SetOutput(&log)
	defer func() {
		klog.SetOutput(os.Stderr)
		_ = flags.Set("v", "0")
		_ = flags.Set("logtostderr", "true")
	}()
	run(t, ExitError, "explain", "pod", "web-0", "-n", "shop", "--server", server.URL, "--access=api", "-v=6")
	server.Close() // waits for the handlers of canceled requests
	klog.SetOutput(os.Stderr)
	if !strings.Contains(log.String(), "/api/v1/namespaces/shop/pods/web-0") {
		t.Errorf("logged: %s", log.String())
	}
	for agent := range agents {
		if !strings.HasPrefix(agent, "kubectl-noderes/"+versionInfo().Version+" (") {
			t.Errorf("user agent %q", agent)
		}
	}
	if len(agents) == 0 {
		t.Error("no request")
	}
}
