package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The stand-in for apidiff prints $REPORT when it compares. That for go installs it, and that for git gives an empty archive.
const (
	stubAPIDiff = `[ "$2" = -w ] || printf '%s' "$REPORT"`
	stubGo      = `case $1 in list) echo example.com ;; install) cp "$HOME/apidiff" "$GOBIN" ;; esac`
	stubGit     = `tar -c -T /dev/null`
)

func TestCheckAPIAcceptsOnlyListedAdditions(t *testing.T) {
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, "hack"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, body := range map[string]string{"apidiff": stubAPIDiff, "go": stubGo, "git": stubGit} {
		writeScript(t, filepath.Join(home, name), body)
	}
	for name, text := range map[string]string{
		"check-api": read(t, filepath.Join(root, "hack/check-api")), "api-exceptions.txt": read(t, filepath.Join(root, "hack/api-exceptions.txt")), "api-additions.txt": "",
	} {
		if err := os.WriteFile(filepath.Join(home, "hack", name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	const (
		one     = "Compatible changes:\n- ./pkg/a.(*T).M: added\n"
		two     = one + "- package example.com/pkg/b: added\n"
		removed = "Incompatible changes:\n- ./pkg/a.Old: removed\n"
	)
	// Each step sees the list that the steps before it have left.
	for i, step := range []struct {
		flag, report string
		status       int
		names        string
	}{
		{"", "", 0, ""},
		{"", one, 1, "not listed: ./pkg/a.(*T).M\n"},
		{"--update", one, 0, ""},
		{"", one, 0, ""},
		{"", "Incompatible changes:\n- ./pkg/a.C: value changed from 1 to 2\n" + one + "- ./pkg/a.F: changed from func to var\n", 0, ""},
		{"", one + "- package example.com/test/c: added\n", 0, ""},
		{"", two, 1, "not listed: package example.com/pkg/b\n"},
		{"", "", 1, "not added: ./pkg/a.(*T).M\n"},
		{"", removed + one, 1, "./pkg/a.Old"},
		{"--update", removed + two, 1, "./pkg/a.Old"},
		{"", one, 0, ""},
	} {
		cmd := exec.CommandContext(t.Context(), "bash", strings.Fields("hack/check-api "+step.flag+" v1.0.0 apidiff@v1")...)
		cmd.Dir = home
		cmd.Env = []string{"HOME=" + home, "TMPDIR=" + home, "PATH=" + home + ":/usr/bin:/bin", "REPORT=" + step.report}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != step.status || !strings.Contains(string(out), step.names) {
			t.Errorf("step %d: %v, want status %d and %q:\n%s", i, err, step.status, step.names, out)
		}
	}
}
