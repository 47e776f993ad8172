package machine

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// A Control reaches a machine without a pod, through sockets in its plane's folder. It serves one caller at a time.
type Control struct{ shell, monitor string }

// ControlOf returns the control of the plane's machine with this name.
func ControlOf(p *plane.Plane, name string) Control {
	return Control{shell: filepath.Join(p.Dir(), name+".shell"), monitor: filepath.Join(p.Dir(), name+".monitor")}
}

// args adds QEMU's monitor and a second serial port, on which systemd runs a root shell.
func (c Control) args() []string {
	const listen = ",server=on,wait=off"
	return []string{"-serial", "unix:" + c.shell + listen, "-qmp", "unix:" + c.monitor + listen}
}

// Shell runs a script as root, until its first failing command, and returns its output.
func (c Control) Shell(ctx context.Context, script string) (string, error) {
	// The terminal echoes its input, in which the quotes keep the markers from matching.
	line := fmt.Sprintf("out=$(echo %s | base64 -d | sh -e 2>&1); printf '\\n<''output>%%s<''status>%%d\\n' \"$out\" $?\n",
		base64.StdEncoding.EncodeToString([]byte(script)))
	text, err := converse(ctx, c.shell, line, "<status>", 1)
	if err != nil {
		return "", err
	}
	_, text, _ = strings.Cut(strings.ReplaceAll(text, "\r", ""), "<output>")
	out, status, _ := strings.Cut(text, "<status>")
	status = strings.TrimSpace(status)
	if status != "0" {
		return out, fmt.Errorf("exit status %s: %s", status, out)
	}
	return out, nil
}

// Pause stops the machine and all its clocks for a while, as a laptop's lid does.
func (c Control) Pause(ctx context.Context, d time.Duration) error {
	if err := c.execute(ctx, "stop"); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return c.execute(ctx, "cont")
	}
}

func (c Control) execute(ctx context.Context, command string) error {
	_, err := converse(ctx, c.monitor, fmt.Sprintf(`{"execute":"qmp_capabilities"} {"execute":%q}`, command), `"return"`, 2)
	return err
}

// converse sends a request to a socket, and reads until so many lines have had the marker.
func converse(ctx context.Context, socket, request, marker string, times int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if _, err := conn.Write([]byte(request)); err != nil {
		return "", err
	}
	var text strings.Builder
	for lines := bufio.NewReader(conn); times > 0; {
		line, err := lines.ReadString('\n')
		text.WriteString(line)
		if err != nil {
			return "", fmt.Errorf("%w, after: %s", err, text.String())
		}
		if strings.Contains(line, marker) {
			times--
		}
	}
	return text.String(), nil
}
