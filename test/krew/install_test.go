package krew

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

const module = "github.com/noderes/kubectl-noderes"

// answers checks that an installed plugin answers each kind of question. It reads kinds and codes, because text for people may change.
func answers(t *testing.T, plugin func(args ...string) string) {
	t.Helper()
	for _, c := range []struct{ command, kind, code string }{
		{"explain pod shop/oom --from demo", "PodReport", "container-memory-limit-oom"},
		{"explain nodepool np-ceil --from demo/karpenter", "NodePoolReport", "budget-zero-always"},
		{"budgets np-ceil --from demo/karpenter", "BudgetReport", "budget-zero-always"},
		{"plan --from demo/karpenter", "PlanReport", ""},
	} {
		out := plugin(strings.Fields(c.command + " -o json")...)
		var report struct {
			Kind     string
			Findings []struct{ Code string }
		}
		err := json.Unmarshal([]byte(out), &report)
		hasCode := slices.Contains(report.Findings, struct{ Code string }{c.code})
		if err != nil || report.Kind != c.kind || (c.code != "" && !hasCode) {
			t.Errorf("%s: want a %s with the code %q, got %v and:\n%s", c.command, c.kind, c.code, err, out)
		}
	}
}

// runIn returns the output of a command that must succeed.
func runIn(t *testing.T, dir string, env []string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", args, err, out)
	}
	return string(out)
}

func TestInstallFromArchive(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("SKIPPED: archives of Windows are zip files")
	}
	dir := t.TempDir()
	runIn(t, dir, nil, "tar", "-xzf", abs(t, dist, readRelease(t, dist).archive()))
	answers(t, func(args ...string) string {
		return runIn(t, dir, nil, append([]string{filepath.Join(dir, "kubectl-noderes")}, args...)...)
	})
}

// TestGoInstall installs a tagged copy of the source, which git serves in place of the published repository.
func TestGoInstall(t *testing.T) {
	repository := copySource(t)
	bin := t.TempDir()
	// The module cache never forgets a version, so each run takes a new one and removes it.
	version := fmt.Sprintf("v0.0.%d", time.Now().Unix())
	env := []string{
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@localhost", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@localhost",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + repository + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + module,
		"GIT_ALLOW_PROTOCOL=file", "GOPRIVATE=" + module, "GONOPROXY=" + module, "GOBIN=" + bin,
	}
	runIn(t, repository, env, "sh", "-c", `git init -q -b main && git add -Af && git commit -qm Release && git tag "$0"`, version)
	cache := strings.TrimSpace(runIn(t, bin, nil, "go", "env", "GOMODCACHE"))
	t.Cleanup(func() {
		extracted := filepath.Join(cache, module+"@"+version)
		downloaded, _ := filepath.Glob(filepath.Join(cache, "cache", "download", module, "@v", version+".*"))
		for _, path := range append(downloaded, extracted) {
			if err := os.RemoveAll(path); err != nil {
				t.Error(err)
			}
		}
	})
	runIn(t, bin, env, "go", "install", "-modcacherw", module+"/cmd/kubectl-noderes@"+version)

	plugin := func(args ...string) string {
		return runIn(t, bin, nil, append([]string{filepath.Join(bin, "kubectl-noderes")}, args...)...)
	}
	if out := plugin("version"); !strings.Contains(out, version) {
		t.Errorf("version is not %s:\n%s", version, out)
	}
	answers(t, plugin)
}
