// Command smoke runs a binary of the plugin on the README's examples, a bundle and a checkout. Run it from the repository's root:
//
//	go run ./hack/smoke [EMULATOR] BINARY
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: smoke [EMULATOR] BINARY")
	}
	dir, err := os.MkdirTemp("", "smoke")
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(checkAll(dir, os.Args[1:]), os.RemoveAll(dir)); err != nil {
		log.Fatal(err)
	}
	log.Print("The examples, the bundle and the diff are right.")
}

// plugin runs in a directory with a copy of the examples. Paths are relative to it, because Wine has other absolute paths.
type plugin struct {
	dir     string
	command []string
}

func checkAll(dir string, programs []string) error {
	p := plugin{dir: dir}
	for _, program := range programs {
		path, err := exec.LookPath(program)
		if err == nil {
			path, err = filepath.Abs(path)
		}
		if err != nil {
			return err
		}
		p.command = append(p.command, path)
	}
	if err := os.CopyFS(filepath.Join(dir, "docs", "examples"), os.DirFS("docs/examples")); err != nil {
		return err
	}
	return errors.Join(p.checkReadme(), p.checkBundle(), p.checkDiff())
}

var word = regexp.MustCompile(`'[^']*'|\S+`)

// output fails unless the plugin exits with 0 and prints something.
func (p plugin) output(arguments string) (string, error) {
	log.Print("kubectl noderes ", arguments)
	args := slices.Clone(p.command[1:])
	for _, arg := range word.FindAllString(arguments, -1) {
		args = append(args, strings.Trim(arg, "'"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, p.command[0], args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "KUBECONFIG=none", "LC_ALL=C.UTF-8", "TZ=UTC")
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil && len(out) == 0 {
		err = errors.New("no output")
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", arguments, err, &stderr)
	}
	return string(out), nil
}

// continuation breaks a long command for a POSIX shell. On Windows, the plugin prints the command on one line.
var continuation = regexp.MustCompile(`\\\n *`)

func joinCommands(screen string) string { return continuation.ReplaceAllString(screen, "") }

// expect compares the output, unless want is empty.
func (p plugin) expect(arguments, want string) error {
	got, err := p.output(arguments)
	if err == nil && want != "" && joinCommands(got) != joinCommands(want) {
		return fmt.Errorf("%s prints:\n%s\ninstead of:\n%s", arguments, got, want)
	}
	return err
}

// example matches a console block with its output, or an indented command.
var example = regexp.MustCompile("(?ms)^```console\n\\$ kubectl noderes ([^\n]*)\n(.*?)^```$|^    kubectl noderes ([^\n]*)$")

// command matches the start of each command, so that an example in another layout is not silently left out.
var command = regexp.MustCompile(`(?m)^[$ ]* kubectl noderes `)

func (p plugin) checkReadme() error {
	readme, err := os.ReadFile("README.md")
	if err != nil {
		return err
	}
	examples := example.FindAllStringSubmatch(string(readme), -1)
	if commands := len(command.FindAll(readme, -1)); commands == 0 || len(examples) != commands {
		return fmt.Errorf("%d of the README's %d commands were found as examples", len(examples), commands)
	}
	for _, match := range examples {
		err = errors.Join(err, p.expect(match[1]+match[3], match[2]))
	}
	return err
}

// checkBundle opens a stored archive, writes the page that holds it, and opens that.
func (p plugin) checkBundle() error {
	archive, err := os.ReadFile("pkg/diagnose/testdata/programs/account.1.tar.gz")
	if err := errors.Join(err, os.WriteFile(filepath.Join(p.dir, "bundle.tar.gz"), archive, 0o600)); err != nil {
		return err
	}
	page, err := p.output("scan -A --from bundle.tar.gz -o html")
	if err := errors.Join(err, os.WriteFile(filepath.Join(p.dir, "page.html"), []byte(page), 0o600)); err != nil {
		return err
	}
	for _, file := range []string{"bundle.tar.gz", "page.html"} {
		err = errors.Join(err, p.expect("scan -A -o jsonpath={.answer.code} --from "+file, "exit-137-not-oom"))
	}
	return err
}

func (p plugin) checkDiff() error {
	const checkout = "docs/examples/gitops"
	diff, err := p.output("explain deploy/checkout --from demo/shop -o diff --repo " + checkout)
	if err != nil {
		return err
	}
	apply := exec.Command("git", "apply")
	apply.Dir = filepath.Join(p.dir, checkout)
	apply.Stdin = strings.NewReader(diff)
	if out, err := apply.CombinedOutput(); err != nil {
		return fmt.Errorf("git apply: %w\n%s%s", err, out, diff)
	}
	patched, err := os.ReadFile(filepath.Join(apply.Dir, "prod", "size.yaml"))
	if err == nil && strings.Count(string(patched), "memory: 864Mi") != 2 {
		return fmt.Errorf("the diff does not raise the request and the limit:\n%s", patched)
	}
	return err
}
