package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func TestCommandsRepeatTheConnection(t *testing.T) {
	connection := []string{"--context", "prod", "--as", "jane", "--token", "hunter2", "--server", "https://jane:hunter2@example.com"}
	for _, question := range []string{"explain pod shop/oom --from demo", "explain deploy/checkout --from demo/shop", "scan -A --from demo/shop", "plan --from demo/fleet"} {
		for _, format := range []string{"wide", "markdown", "json"} {
			out, _ := run(t, ExitReport, append(strings.Fields(question+" -o "+format), connection...)...)
			out = strings.ReplaceAll(strings.ReplaceAll(out, "\\\n", ""), `\n`, "\n")
			if question[:4] == "scan" && format == "markdown" {
				continue // a table without commands
			}
			commands := strings.Count(out, "kubectl -") + strings.Count(out, "kubectl noderes verify")
			if named := strings.Count(out, "--context prod"); commands == 0 || named < commands || strings.Contains(out, "kubectl -n") {
				t.Errorf("%s -o %s: %d of %d commands name the context:\n%s", question, format, named, commands, out)
			}
			if strings.Contains(out, "hunter2") || !strings.Contains(out, "--token") {
				t.Errorf("%s -o %s: the token is printed, or not asked for:\n%s", question, format, out)
			}
		}
	}
}

func TestCommandsRepeatTheProxy(t *testing.T) {
	for proxy, isRepeated := range map[string]bool{"socks5://bastion:1080": true, "http://jane:hunter2@bastion:3128": false} {
		out, _ := run(t, ExitReport, "explain", "deploy/checkout", "--from", "demo/shop", "-o", "json", "--proxy-url", proxy)
		if strings.Contains(out, "kubectl --proxy-url "+proxy) != isRepeated || !strings.Contains(out, "--proxy-url") || strings.Contains(out, "hunter2") {
			t.Errorf("%s: the proxy is dropped, or its password is printed:\n%s", proxy, out)
		}
	}
}

func TestCommandsRepeatThePrometheus(t *testing.T) {
	for flags, want := range map[string]string{
		"--prometheus=https://metrics.example --prometheus-match=cluster=prod":         " --prometheus=https://metrics.example --prometheus-match=cluster=prod",
		"--prometheus=https://metrics.example --prometheus-token-file=token":           " --prometheus=https://metrics.example --prometheus-token-file=token",
		"--prometheus=https://jane:hunter2@metrics.example":                            "",
		"--prometheus=https://metrics.example?key=hunter2":                             "",
		"--prometheus=https://metrics.example --prometheus-header=X-Api-Token=hunter2": "",
		"--prometheus=none": "",
	} {
		out, _ := run(t, ExitReport, strings.Fields("explain deploy/checkout --from demo/shop -o json "+flags)...)
		if !strings.Contains(out, "--for 3m"+want+`"`) || strings.Contains(out, "hunter2") {
			t.Errorf("%s: the verify command does not end in %q, or a secret is printed:\n%s", flags, want, out)
		}
	}
}

func TestBundleNamesItsContext(t *testing.T) {
	config := liveCluster(t, nil)
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	run(t, ExitReport, "collect", "pod/web-0", "-o", bundle, "--kubeconfig", config, "--access=api")
	s, err := snapshot.Open(bundle)
	if err != nil {
		t.Fatal(err)
	}
	context := s.Manifest().Context
	if text, _ := os.ReadFile(config); context == "" || !strings.Contains(string(text), context) {
		t.Fatalf("the bundle has the context %q", context)
	}
	for flags, want := range map[string]string{"": "--context " + context, "--context=other": "--context other", "--context=": "web-0 -n shop", "--cluster=other": "web-0 --cluster other"} {
		out, _ := run(t, ExitReport, append([]string{"explain", "pod", "web-0", "-o", "json", "--from", bundle}, strings.Fields(flags)...)...)
		if !strings.Contains(out, want) || strings.Contains(out, config) {
			t.Errorf("%q: no %q, or a local path, in\n%s", flags, want, out)
		}
	}
}

func TestSelectorImpliesPods(t *testing.T) {
	short, _ := run(t, ExitReport, "explain", "-l", "app=search", "--from", "demo/shop")
	if long, _ := run(t, ExitReport, "explain", "pods", "-l", "app=search", "--from", "demo/shop"); short != long {
		t.Errorf("explain -l differs from explain pods -l:\n%s", short)
	}
}
