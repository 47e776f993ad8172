package cli

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/test/tlstest"
)

// countWrites puts a server in front of liveCluster that counts and denies every write, dry run and exec.
func countWrites(t *testing.T) (kubeconfig string, writes *atomic.Int32) {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", liveCluster(t, nil))
	if err != nil {
		t.Fatal(err)
	}
	target, err := url.Parse(config.Host)
	if err != nil {
		t.Fatal(err)
	}
	cluster := httputil.NewSingleHostReverseProxy(target)
	cluster.Transport, err = rest.TransportFor(config)
	if err != nil {
		t.Fatal(err)
	}
	writes = &atomic.Int32{}
	server := tlstest.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isReview := strings.HasPrefix(r.URL.Path, "/apis/authorization.k8s.io/")
		if (r.Method != http.MethodGet && !isReview) || strings.HasSuffix(r.URL.Path, "/exec") {
			writes.Add(1)
			w.WriteHeader(http.StatusForbidden)
			return
		}
		cluster.ServeHTTP(w, r)
	}))
	return configOf(t, server.URL, server.Certificate()), writes
}

func TestAccessVariableSetsTheDefault(t *testing.T) {
	config, writes := countWrites(t)
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	for _, command := range [][]string{
		{"explain", "web-0"}, {"explain", "pods"}, {"explain", "node", "n1"}, {"placement", "n1"}, {"collect", "pod/web-0", "-o", bundle},
		{"scan"}, {"top", "pods"}, {"top", "nodes", "n1"},
	} {
		for _, c := range []struct {
			variable, flag string
			wantWrites     bool
		}{{"api", "", false}, {"node", "", true}, {"api", "node", true}, {"node", "api", false}} {
			t.Setenv(accessVariable, c.variable)
			writes.Store(0)
			args := append(append([]string{"--kubeconfig", config, "--sample=0"}, command...), nonEmptyFlags("--access", c.flag)...)
			_, errOut, _ := runWithInput(t, "", args...)
			if got := writes.Load(); (got > 0) != c.wantWrites {
				t.Errorf("%v with %+v: %d writes: %s", command, c, got, errOut)
			}
		}
	}
}

// A typo or --via must not bring back the access that a team has turned off.
func TestAccessVariableIsNotLiftedSilently(t *testing.T) {
	config, writes := countWrites(t)
	for value, via := range map[string]string{"readonly": "", "API": "ds/monitoring/agent", "api": "ds/monitoring/agent", "exec": "ds/monitoring/agent"} {
		t.Setenv(accessVariable, value)
		_, errOut := run(t, ExitError, append([]string{"explain", "pod", "web-0", "--kubeconfig", config}, nonEmptyFlags("--via", via)...)...)
		if !strings.Contains(errOut, accessVariable) || writes.Load() > 0 {
			t.Errorf("%s, --via=%s: %d writes: %s", value, via, writes.Load(), errOut)
		}
	}
}

func TestAccessVariableReachesEveryCommand(t *testing.T) {
	t.Setenv(accessVariable, "exec") // no command's own default
	checked := 0
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		if flag := cmd.Flag("access"); flag != nil {
			checked++
			if flag.Value.String() != "exec" {
				t.Errorf("%s: --access=%s", cmd.CommandPath(), flag.Value)
			}
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(NewCmdNoderes(genericiooptions.NewTestIOStreamsDiscard()))
	if checked < 7 {
		t.Errorf("only %d commands have --access", checked)
	}
}
