package plane

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Plugin builds the plugin, or takes the one that $NODERES_PLUGIN names. Root is the folder of its module.
func (p *Plane) Plugin(ctx context.Context, root string) (string, error) {
	return BuildPlugin(ctx, root, p.dir)
}

// BuildPlugin is Plugin for a caller without a plane: it builds into dir.
func BuildPlugin(ctx context.Context, root, dir string) (string, error) {
	if named := os.Getenv("NODERES_PLUGIN"); named != "" {
		return named, nil
	}
	plugin := filepath.Join(dir, "kubectl-noderes")
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", plugin, "./cmd/kubectl-noderes")
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return plugin, nil
}

// Noderes runs a plugin with a kubeconfig, "" for none, in a folder and an environment of its own.
func Noderes(ctx context.Context, plugin, home, kubeconfig string, args ...string) (stdout, stderr []byte, err error) {
	if slices.ContainsFunc(args, func(arg string) bool { return arg == "--from" || strings.HasPrefix(arg, "--from=") }) { // its commands are then those of a live run in the current context
		args = append(slices.Clone(args), "--context=")
	}
	cmd := exec.CommandContext(ctx, plugin, args...)
	cmd.Dir = home
	cmd.Env = []string{"HOME=" + home, "KUBECONFIG=" + kubeconfig}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err = cmd.Run()
	return out.Bytes(), errs.Bytes(), err
}

// StopWhenCut stops the plane and ends the process when the test is interrupted, which runs nothing that is deferred. End ends that.
func (p *Plane) StopWhenCut() (end func()) {
	cut, done := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(cut, os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case <-done:
		case s := <-cut:
			fmt.Fprintln(os.Stderr, s)
			p.Stop()
			os.Exit(1)
		}
	}()
	return func() {
		signal.Stop(cut)
		close(done)
	}
}
