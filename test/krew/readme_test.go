package krew

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// readmeCommand matches an indented line, or the prompt of a console block. Commands that need a cluster are in text blocks.
var readmeCommand = regexp.MustCompile("(?ms)^```console\n\\$ ([^\n]*).*?^```$|^```.*?^```$|^    (\\S[^\n]*)$")

// goEnvironment keeps Go's settings and caches in another home directory, so that the test does not download and compile everything again.
func goEnvironment(t *testing.T) []string {
	t.Helper()
	var env []string
	for name := range strings.FieldsSeq("GOCACHE GOMODCACHE GOPROXY GOSUMDB GOFLAGS GOTOOLCHAIN") {
		env = append(env, name+"="+strings.TrimSpace(runIn(t, ".", nil, "go", "env", name)))
	}
	return env
}

// TestReadme runs the README's commands in order, in one shell, as a person would who has only a clone, Go and kubectl.
func TestReadme(t *testing.T) {
	tools := t.TempDir()
	home := t.TempDir()
	clone := copySource(t)
	for _, program := range []string{"go", "kubectl", "make"} {
		path, err := exec.LookPath(program)
		if err != nil {
			missing(t, "%v", err)
		}
		if err := os.Symlink(path, filepath.Join(tools, program)); err != nil {
			t.Fatal(err)
		}
	}

	var commands []string
	for _, m := range readmeCommand.FindAllStringSubmatch(readFile(t, "../../README.md"), -1) {
		// CI runs make test by itself.
		if command := m[1] + m[2]; command != "" && !strings.HasPrefix(command, "make test") {
			commands = append(commands, command)
		}
	}
	if len(commands) < 12 {
		t.Fatalf("the README has only these commands: %q", commands)
	}
	// The opening example shows what the installed plugin prints, so it runs after the installation.
	commands = append(commands[1:], commands[0],
		// This is what kubectl's completion scripts run for the Tab key.
		`kubectl __complete noderes explain pod --from demo -n shop thr >"$HOME/completions"`,
		`make help >"$HOME/help"`)

	cmd := exec.CommandContext(t.Context(), "bash", "-e", "-x", "-c", strings.Join(commands, "\n"))
	cmd.Env = append(goEnvironment(t), "HOME="+home, "PATH="+tools+":/usr/bin:/bin")
	cmd.Dir = clone
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if !strings.Contains(string(out), "not on your PATH") {
		t.Errorf("make install did not say that its directory is not on the PATH:\n%s", out)
	}
	if got := readFile(t, filepath.Join(home, "completions")); got != "throttled\n:4\n" {
		t.Errorf("completions of a pod's name: %q", got)
	}
	if help := readFile(t, filepath.Join(home, "help")); !regexp.MustCompile(`^Every day\n  demo +\w`).MatchString(help) {
		t.Errorf("make help prints:\n%s", help)
	}
}

func TestInstallKrew(t *testing.T) {
	w := newWorld(t, t.Context())
	clone := copySource(t)
	compiler, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	w.env = append(w.env, goEnvironment(t)...)
	// krew uninstalls only if it has an index, which a user's krew does.
	index := t.TempDir()
	w.run("git", "init", "-q", "-b", "main", index)
	w.run("git", "-C", index, "commit", "-q", "--allow-empty", "-m", "Start")
	w.run("kubectl", "krew", "index", "add", "local", index)

	// The second installation must replace the first.
	for _, version := range []string{"v0.0.0-dev", "v1.2.3-4-gabcdef0-dirty"} {
		w.run("make", "-C", clone, "install-krew", "GO="+compiler, "VERSION="+version)
		if !exists(filepath.Join(w.root, "bin", "kubectl_complete-noderes")) {
			t.Error("the completer is not installed")
		}
		w.works(version)
	}
	w.gone()
}
