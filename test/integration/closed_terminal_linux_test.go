package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

var closedTerminals = flag.Int("terminals", 4, "how many terminals TestClosedTerminal closes")

// TestClosedTerminal closes the terminal of an interactive bash while the plugin has a debug pod.
func TestClosedTerminal(t *testing.T) {
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	commands := []string{
		"explain pod oom -n shop " + neverStarts,
		"explain pod throttled -n shop --sample=10s",
		"explain pod oom -n shop " + neverStarts + " 2>&1 | cat",
		"top pods --access=node --watch --node " + recording,
	}
	for i := range *closedTerminals {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			defer live.noLeftover(t)
			pidFile := filepath.Join(t.TempDir(), "pid")
			shell := programOnTerminal(t, user, 80, "bash", "--norc", "-i")
			fmt.Fprintf(shell.master, `sh -c 'echo $$ > "$0"; exec "$@"' %q %q %s`+"\n", pidFile, live.plugin, commands[i%len(commands)])
			shell.await(announced)
			awaitDebugPod(t)
			time.Sleep(time.Duration(i) * 50 * time.Millisecond)
			noError(t, shell.master.Close())
			_ = shell.cmd.Wait() // it ends by SIGHUP
			awaitExit(t, pidFile)
		})
	}
}

// awaitExit waits for a process that is no child of the test. In a container without an init process, it stays a zombie.
func awaitExit(t *testing.T, pidFile string) {
	t.Helper()
	pid, err := os.ReadFile(pidFile)
	noError(t, err)
	eventually(t, func(context.Context) error {
		stat, err := os.ReadFile(filepath.Join("/proc", strings.TrimSpace(string(pid)), "stat"))
		if err == nil && !bytes.Contains(stat, []byte(") Z ")) {
			return errors.New("the plugin still runs")
		}
		return nil
	})
}
