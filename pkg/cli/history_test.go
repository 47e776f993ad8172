package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Who asks for the past is told why there is none, and a program finds it among the gaps.
func TestLostPast(t *testing.T) {
	config := liveCluster(t, nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no org id", http.StatusUnauthorized) }))
	defer server.Close()
	args := []string{"explain", "pod", "web-0", "--since=12h", "--kubeconfig", config, "--access=api", "--prometheus", server.URL}
	out, said := run(t, ExitReport, args...)
	if !strings.Contains(said, "warning: History is unavailable: ") || !strings.Contains(said, "X-Scope-OrgID") || !strings.Contains(out, "OOM") {
		t.Errorf("said %q\n%s", said, out)
	}
	out, said = run(t, ExitReport, append(args, "-o=json")...)
	if said != "" || !strings.Contains(out, "X-Scope-OrgID") {
		t.Errorf("said %q\n%s", said, out)
	}
}

func TestPastRefused(t *testing.T) {
	for _, c := range []struct {
		args string
		want string
	}{
		{"top nodes --since=12h", "only to pods, workloads, NodePools and nodes that are gone"},
		{"explain pod web-0 --since=12h --until=2999-01-01T00:00:00Z", "in the future"},
	} {
		if _, said := run(t, ExitError, strings.Fields(c.args)...); !strings.Contains(said, c.want) {
			t.Errorf("%s: %q", c.args, said)
		}
	}
}
