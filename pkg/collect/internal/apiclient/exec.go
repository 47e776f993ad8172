package apiclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// ExecFunc runs a command in a container until it ends or ctx is done.
type ExecFunc func(ctx context.Context, target ExecTarget, stdin io.Reader, stdout, stderr io.Writer) error

type ExecTarget struct {
	Namespace, Pod, Container string
	Command                   []string
}

// AllowExec lets the client run commands in containers, over WebSockets or, where
// something on the way does not let them pass, SPDY.
func (c *Client) AllowExec(config *rest.Config) {
	c.Exec = func(ctx context.Context, target ExecTarget, stdin io.Reader, stdout, stderr io.Writer) error {
		u := c.base
		u.Path = strings.TrimSuffix(u.Path, "/") + "/api/v1/namespaces/" + url.PathEscape(target.Namespace) + "/pods/" + url.PathEscape(target.Pod) + "/exec"
		u.RawQuery = url.Values{"container": {target.Container}, "command": target.Command, "stdin": {"true"}, "stdout": {"true"}, "stderr": {"true"}}.Encode()
		socket, err := remotecommand.NewWebSocketExecutor(config, http.MethodGet, u.String())
		if err != nil {
			return err
		}
		spdy, err := remotecommand.NewSPDYExecutor(config, http.MethodPost, &u)
		if err != nil {
			return err
		}
		either, err := remotecommand.NewFallbackExecutor(socket, spdy, func(err error) bool {
			return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
		})
		if err != nil {
			return err
		}
		ctx = klog.NewContext(ctx, klog.Logger{}) // it would print that a stream which we end has ended
		return either.StreamWithContext(ctx, remotecommand.StreamOptions{Stdin: stdin, Stdout: stdout, Stderr: stderr})
	}
}

var (
	ErrNoExec  = errors.New("commands cannot be run in containers")
	ErrNoShell = errors.New("the container has no shell with cat and date")
)

// handshake is how long a command is waited for that was given up: it ends at once,
// but for one whose connection is not there yet. What makes that has no regard for
// a context while it waits for an answer.
const handshake = 500 * time.Millisecond

// ReadIn runs the reader in a container. What arrived before an error is there.
func (c *Client) ReadIn(ctx context.Context, namespace, pod, container string, o reader.Options) (reading reader.Reading, err error) {
	if end, ok := ctx.Deadline(); ok {
		o.Within = time.Until(end)
	}
	target := ExecTarget{namespace, pod, container, o.Command()}
	err = c.run(ctx, target, strings.NewReader(o.Script()), func(_ context.Context, out io.Reader) error {
		var err error
		if reading, err = reader.Read(out, o, time.Now); err == nil {
			_, _ = io.Copy(io.Discard, io.LimitReader(out, 1<<10)) // lets it end by itself
		}
		return err
	})
	return reading, err
}

// SampleIn runs the reader of tables in a container for as long as use takes. The
// context of use ends with the reader.
func (c *Client) SampleIn(
	ctx context.Context, namespace, pod, container string, o reader.Options, use func(context.Context, *reader.Samples) error,
) error {
	more, ask := io.Pipe()
	target, input := ExecTarget{namespace, pod, container, o.Command()}, io.MultiReader(strings.NewReader(o.Script()), more)
	return c.run(ctx, target, input, func(ctx context.Context, out io.Reader) error {
		context.AfterFunc(ctx, func() { ask.Close() })
		samples, err := reader.NewSamples(out, ask, o, time.Now)
		if err != nil {
			return err
		}
		return use(ctx, samples)
	})
}

// run runs a command, whose output take reads, until either ends. The context of
// take ends with the command.
func (c *Client) run(ctx context.Context, target ExecTarget, stdin io.Reader, take func(context.Context, io.Reader) error) error {
	if c.Exec == nil {
		return ErrNoExec
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running, stopped := context.WithCancel(ctx)
	defer stopped()
	out, in := io.Pipe()
	context.AfterFunc(ctx, func() { in.Close() }) // see handshake
	said := &capped{most: 1 << 10}
	ended := make(chan error, 1)
	go func() {
		ended <- c.Exec(ctx, target, stdin, in, said)
		in.Close()
		stopped()
	}()
	err := take(running, out)
	out.CloseWithError(io.ErrClosedPipe)
	cancel()
	var execErr error
	select {
	case execErr = <-ended:
	case <-time.After(handshake):
		execErr = ctx.Err()
	}
	if errors.As(execErr, new(*net.OpError)) {
		execErr = c.unreached(execErr, true)
	}
	switch {
	case err == nil:
		return nil
	case noShell(execErr, said.String()):
		return ErrNoShell
	case errors.Is(execErr, context.DeadlineExceeded):
		return fmt.Errorf("timed out before all files arrived; see --timeout: %w", execErr)
	case execErr != nil && !errors.Is(execErr, context.Canceled) && !errors.Is(execErr, io.ErrClosedPipe):
		return fmt.Errorf("%w: %w", err, execErr)
	case errors.Is(err, reader.ErrEnd): // the libraries take a broken connection for an end
		return fmt.Errorf("%w: the connection was lost, or the container exited", err)
	}
	return err
}

// noShell says whether a runtime found no program to run.
func noShell(err error, said string) bool {
	if err == nil {
		return false
	}
	text := err.Error() + said
	return strings.Contains(text, "executable file not found") || strings.Contains(text, "no such file or directory") ||
		strings.Contains(text, "exit code 126") || strings.Contains(text, "exit code 127")
}

// capped keeps the beginning of what is written.
type capped struct {
	mu   sync.Mutex
	text []byte
	most int
}

func (c *capped) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.text = append(c.text, p[:min(c.most-len(c.text), len(p))]...)
	return len(p), nil
}

func (c *capped) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.text)
}
