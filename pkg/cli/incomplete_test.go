package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"
)

func runWithStatus(t *testing.T, args ...string) (status int, out, errOut string) {
	var stdout, stderr bytes.Buffer
	status = Main(t.Context(), args, genericiooptions.IOStreams{In: strings.NewReader(""), Out: &stdout, ErrOut: &stderr})
	return status, stdout.String(), stderr.String()
}

func TestEveryFormatNamesAFailedRead(t *testing.T) {
	t.Parallel()
	const budgets = "/apis/policy/v1/poddisruptionbudgets"
	answers := map[string]string{"/api/v1/nodes": `{"items":[{"metadata":{"name":"n1"},"status":{"conditions":[{"type":"Ready","status":"True"}]}}]}`}
	if status, out, errs := runWithStatus(t, "scan", "--nodes", "--fail-on=warning", "--kubeconfig", liveCluster(t, answers)); status != ExitReport || strings.Contains(out+errs, "Incomplete") {
		t.Fatalf("without a failure: status %d\n%s%s", status, out, errs)
	}
	answers[budgets] = "403"
	config := liveCluster(t, answers)
	for _, format := range []string{"text", "wide", "markdown", "html", "csv", "jsonl", "prometheus", "junit", "name", "json", "yaml"} {
		args := []string{"scan", "--nodes", "-o", format, "--kubeconfig", config}
		status, out, errs := runWithStatus(t, args...)
		if text := strings.ToLower(out + errs); status != ExitReport || !strings.Contains(text, "incomplete") || !strings.Contains(text, "list poddisruptionbudgets") || strings.Contains(text, "no problems found") {
			t.Errorf("%s: status %d\n%s%s", format, status, out, errs)
		}
		status, _, errs = runWithStatus(t, append(args, "--fail-on=warning")...)
		if status != ExitError {
			t.Errorf("%s with --fail-on: status %d\n%s", format, status, errs)
		}
		status, out, errs = runWithStatus(t, append(args, "--fail-on=warning", "--ignore-forbidden")...)
		if status != ExitReport || !strings.Contains(out+errs, "list poddisruptionbudgets") || strings.Contains(out, "<error ") {
			t.Errorf("%s with --ignore-forbidden: status %d\n%s%s", format, status, out, errs)
		}
	}
	if _, out, errs := runWithStatus(t, "scan", "--nodes", "--fail-on=warning", "--kubeconfig", config); strings.Count(out+errs, "Incomplete") != 1 || !strings.Contains(errs, "--ignore-forbidden") {
		t.Errorf("want the failed read once, and the flag that accepts it:\n%s%s", out, errs)
	}
	bundle := filepath.Join(t.TempDir(), "scan.tar.gz")
	_, live, _ := runWithStatus(t, "scan", "--nodes", "--kubeconfig", config, "--save-bundle", bundle)
	if _, stored, errs := runWithStatus(t, "scan", "--nodes", "--from", bundle); stored != live {
		t.Errorf("live\n%s\nfrom the bundle\n%s%s", live, stored, errs)
	}
	failing := liveCluster(t, map[string]string{"/api/v1/nodes": answers["/api/v1/nodes"], budgets: "not a list"})
	if status, _, errs := runWithStatus(t, "scan", "--nodes", "--fail-on=warning", "--ignore-forbidden", "--kubeconfig", failing); status != ExitError {
		t.Errorf("--ignore-forbidden accepts another failure: status %d\n%s", status, errs)
	}
}

func TestNoPodsIsNoAllClearWithoutEvents(t *testing.T) {
	t.Parallel()
	config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/pods": `{"items":[]}`, "/api/v1/namespaces/shop/events": "403"})
	for flag, want := range map[string]int{"--output=text": ExitReport, "--output=json": ExitReport, "--fail-on=warning": ExitError} {
		status, _, errs := runWithStatus(t, "explain", "pods", "-n", "shop", "--access=api", "--kubeconfig", config, flag)
		if status != want || !strings.Contains(errs, "Incomplete") || !strings.Contains(errs, "list events") {
			t.Errorf("%s: status %d\n%s", flag, status, errs)
		}
	}
}

func TestCredentialPluginRunsOnceAndOutsideTheTimeout(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the plugin is a shell script")
	}
	t.Parallel()
	const credential = `{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"sesame"}}`
	for script, want := range map[string]int{"exit 1": ExitError, "sleep 4; echo '" + credential + "'": ExitReport} {
		dir := t.TempDir()
		config := liveCluster(t, nil)
		plugin := filepath.Join(dir, "login.sh")
		runs := filepath.Join(dir, "runs")
		write(t, plugin, "echo >> '"+runs+"'\n"+script+"\n")
		text, _ := os.ReadFile(config)
		write(t, config, strings.Replace(string(text), `"command":"no-such-command"`, `"command":"sh","args":["`+plugin+`"]`, 1))
		status, _, errs := runWithStatus(t, "explain", "pod", "web-0", "--access=api", "--timeout=3s", "--kubeconfig", config, "--user=without")
		if count, _ := os.ReadFile(runs); status != want || len(count) != 1 {
			t.Errorf("%s: status %d after %d runs\n%s", script, status, len(count), errs)
		}
	}
}
