package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const (
	neverStarts = "--node-pod-image=pending:1"
	firstAnswer = "From the API"
	announced   = "Starting a short-lived debug pod"
)

// A console runs the plugin on a pseudo-terminal.
type console struct {
	t       *testing.T
	cmd     *exec.Cmd
	master  *os.File
	width   int
	begin   time.Time
	written []byte
}

func onTerminal(t *testing.T, kubeconfig string, width int, args ...string) *console {
	t.Helper()
	return programOnTerminal(t, kubeconfig, width, live.plugin, args...)
}

func programOnTerminal(t *testing.T, kubeconfig string, width int, program string, args ...string) *console {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	must(err)
	t.Cleanup(func() { master.Close() })
	fd := int(master.Fd())
	must(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	must(unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: uint16(width)}))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	must(err)
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	must(err)
	defer tty.Close()
	// Ctrl-C discards output that is still unread. A real terminal has drawn it by then, but a console reads only while it waits.
	modes, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
	must(err)
	modes.Lflag |= unix.NOFLSH
	must(unix.IoctlSetTermios(int(tty.Fd()), unix.TCSETS, modes))
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubeconfig, "NO_COLOR=1"}
	cmd.Stdin = tty
	cmd.Stdout = tty
	cmd.Stderr = tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true} // so that Ctrl-C is a signal
	must(cmd.Start())
	return &console{t: t, cmd: cmd, master: master, width: width, begin: time.Now()}
}

// read is false once the plugin has exited.
func (c *console) read() bool {
	chunk := make([]byte, 4096)
	n, err := c.master.Read(chunk)
	c.written = append(c.written, chunk[:n]...)
	return err == nil
}

// await returns how long after the start a text appeared.
func (c *console) await(text string) time.Duration {
	c.t.Helper()
	for !bytes.Contains(c.written, []byte(text)) {
		if !c.read() {
			c.t.Fatalf("no %q in %q", text, c.written)
		}
	}
	return time.Since(c.begin)
}

func (c *console) interrupt() {
	c.t.Helper()
	if _, err := c.master.WriteString("\x03"); err != nil {
		c.t.Fatal(err)
	}
}

// end waits for the exit status, and returns the words that are left on the screen.
func (c *console) end(status int) string {
	c.t.Helper()
	for c.read() {
	}
	_ = c.cmd.Wait()
	screen := c.screen()
	c.t.Logf("%v:\n%s", c.cmd.Args[1:], screen)
	if got := c.cmd.ProcessState.ExitCode(); got != status {
		c.t.Errorf("status %d, want %d", got, status)
	}
	words := strings.Join(strings.Fields(screen), " ")
	for _, leftover := range []string{"\x1b", "nodes done", "starting a pod"} {
		if strings.Contains(words, leftover) {
			c.t.Errorf("%q is left on the screen", leftover)
		}
	}
	return words
}

// screen applies the controls that the plugin uses, and wraps at the right edge as a terminal does.
func (c *console) screen() string {
	rows := [][]byte{nil}
	row := 0
	column := 0
	down := func() {
		row++
		if row == len(rows) {
			rows = append(rows, nil)
		}
	}
	for rest := c.written; len(rest) > 0; rest = rest[1:] {
		switch {
		case bytes.HasPrefix(rest, []byte("\x1b[K")):
			rows[row] = rows[row][:min(column, len(rows[row]))]
			rest = rest[2:]
		case bytes.HasPrefix(rest, []byte("\x1b[A")):
			row = max(row-1, 0)
			rest = rest[2:]
		case rest[0] == '\r':
			column = 0
		case rest[0] == '\n':
			down()
		default:
			if column == c.width {
				down()
				column = 0
			}
			rows[row] = slices.Replace(rows[row], min(column, len(rows[row])), min(column+1, len(rows[row])), rest[0])
			column++
		}
	}
	return string(bytes.Join(rows, []byte("\n")))
}

// karpenterNode adds a node that Karpenter would manage. It has no address, and takes no pods of other tests.
func (c *cluster) karpenterNode(t *testing.T, name string, conditions ...corev1.NodeCondition) {
	t.Helper()
	nodes := c.admin.CoreV1().Nodes()
	node := &corev1.Node{
		Name: name, Labels: map[string]string{"karpenter.sh/nodepool": "default"},
		Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: "reserved", Effect: corev1.TaintEffectNoSchedule}}},
		Status: corev1.NodeStatus{Capacity: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("110")},
			Conditions: append(conditions, corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue})},
	}
	if _, err := nodes.Create(t.Context(), node, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.deleteNodeAndPods(t, name) })
}

func wantCounts(t *testing.T, text string, counts map[string]int) {
	t.Helper()
	for part, want := range counts {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%d times %q, want %d, in:\n%s", got, part, want, text)
		}
	}
}

// TestFirstAnswer: while a debug pod does not start, a terminal shows what the API says. The report replaces that, also after Ctrl-C.
func TestFirstAnswer(t *testing.T) {
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	ask := []string{"explain", "pod", "oom", "-n", "shop", neverStarts}
	const headline = "OOMKilled shop/oom"
	t.Run("replaced by the report", func(t *testing.T) {
		defer live.noLeftover(t)
		readOnly := onTerminal(t, user, 80, append(ask, "--access=api")...)
		least := readOnly.await("OOMKilled")
		wantCounts(t, readOnly.end(0), map[string]int{headline: 1, announced: 0})
		console := onTerminal(t, user, 80, append(ask, "--timeout=5s")...)
		first := console.await(firstAnswer)
		t.Logf("first answer after %s; the report of --access=api took %s", first, least)
		if first > least+time.Second {
			t.Error("the first answer is late")
		}
		wantCounts(t, console.end(0), map[string]int{headline: 1, firstAnswer: 0, announced: 1, "did not start": 1})
	})
	t.Run("narrow terminal", func(t *testing.T) {
		defer live.noLeftover(t)
		console := onTerminal(t, user, 24, append(ask, "--timeout=3s")...)
		console.await(firstAnswer)
		wantCounts(t, console.end(0), map[string]int{"OOMKilled": 1, firstAnswer: 0, announced: 1, "to avoid this. OOMKilled": 1})
	})
	t.Run("hanging kubelet and Ctrl-C", func(t *testing.T) {
		defer live.noLeftover(t)
		const hangs = 3 * time.Second
		live.kubelet.Delay(hangs)
		defer live.kubelet.Delay(0)
		console := onTerminal(t, user, 24, ask...)
		first := console.await(firstAnswer)
		t.Logf("first answer after %s", first)
		if first >= hangs {
			t.Error("the first answer waited for the kubelet")
		}
		awaitDebugPod(t)
		console.interrupt()
		wantCounts(t, console.end(1), map[string]int{headline: 1, firstAnswer: 0, "Incomplete:": 1, "error: interrupted": 1})
	})
	t.Run("piped", func(t *testing.T) {
		defer live.noLeftover(t)
		out, errs := piped(t, user, append(ask, "--timeout=3s")...)
		wantCounts(t, out, map[string]int{"OOMKilled  shop/oom": 1})
		wantCounts(t, errs, map[string]int{announced: 1, "\n": 1, "\r": 0})
	})
}

func awaitDebugPod(t *testing.T) {
	t.Helper()
	eventually(t, func(ctx context.Context) error {
		if list, err := live.admin.CoreV1().Pods("").List(ctx, metav1.ListOptions{LabelSelector: nodePods}); err != nil || len(list.Items) == 0 {
			return fmt.Errorf("no debug pod yet: %v", err)
		}
		return nil
	})
}

func TestAWaitExplainsItself(t *testing.T) {
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	for _, subject := range [][]string{{"pod", "oom", "-n", "shop"}, {"pod", "excl-a", "-n", "shop"}, {"node", recording}} {
		t.Run(subject[1], func(t *testing.T) {
			defer live.noLeftover(t)
			console := onTerminal(t, user, 400, slices.Concat([]string{"explain"}, subject, []string{neverStarts})...)
			if after := console.await("Ctrl-C prints this answer"); after < 3*time.Second {
				t.Errorf("the wait is explained after %s, want at least 3s", after)
			}
			t.Logf("after %s:\n%s", time.Since(console.begin), console.screen())
			console.interrupt()
			wantCounts(t, console.end(1), map[string]int{"has not started yet": 0, "so far:": 0, " Evidence ": 1})
		})
	}
}

// TestLookingAtANode: without --access and without a symptom, a Karpenter node gets no debug pod, whatever the output is.
func TestLookingAtANode(t *testing.T) {
	defer live.noLeftover(t)
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	live.karpenterNode(t, "quiet")
	live.karpenterNode(t, "full", corev1.NodeCondition{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()})
	const (
		spared = "No debug pod is started"
		warned = "a debug pod restarts consolidateAfter"
	)

	pods := live.admin.CoreV1().Pods("")
	before, err := pods.List(t.Context(), metav1.ListOptions{LabelSelector: nodePods})
	if err != nil {
		t.Fatal(err)
	}
	wantCounts(t, onTerminal(t, user, 80, "explain", "node", "quiet").end(0), map[string]int{spared: 1, warned: 0, announced: 0})
	_, errs := piped(t, user, "explain", "node", "quiet")
	wantCounts(t, errs, map[string]int{spared: 1, warned: 0, announced: 0})
	document, errs := piped(t, user, "explain", "node", "quiet", "-o", "json")
	wantCounts(t, errs, map[string]int{warned: 0, announced: 0})
	if !strings.Contains(document, "no debug pod was started") {
		t.Errorf("the JSON lacks the gap:\n%s", document)
	}
	out, errs := piped(t, user, "explain", "node", "quiet", "--access=node", neverStarts, "--timeout=3s")
	wantCounts(t, errs, map[string]int{spared: 0, warned: 1, announced: 1})
	wantCounts(t, out, map[string]int{"  node quiet": 1})
	// The first pod that the API server has seen since is that of the run which asked for it.
	made, err := pods.Watch(t.Context(), metav1.ListOptions{LabelSelector: nodePods, ResourceVersion: before.ResourceVersion, TimeoutSeconds: new(int64(5))})
	if err != nil {
		t.Fatal(err)
	}
	defer made.Stop()
	if pod, ok := (<-made.ResultChan()).Object.(*corev1.Pod); !ok || pod.Spec.Containers[0].Image != "pending:1" {
		t.Errorf("the first debug pod is %v", pod)
	}

	asked := onTerminal(t, user, 80, "explain", "node", "quiet", "--access=node", neverStarts)
	asked.await(announced)
	asked.interrupt()
	wantCounts(t, asked.end(1), map[string]int{spared: 0, warned: 1, firstAnswer: 0})

	symptom := onTerminal(t, user, 80, "explain", "node", "full", neverStarts)
	symptom.await(firstAnswer)
	symptom.await(announced)
	symptom.interrupt()
	wantCounts(t, symptom.end(1), map[string]int{spared: 0, warned: 1, announced: 1, firstAnswer: 0, " Evidence ": 1, "error: interrupted": 1})
}

// piped runs the plugin with its default --access.
func piped(t *testing.T, kubeconfig string, args ...string) (out, errs string) {
	t.Helper()
	stdout, stderr, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, args...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, stderr)
	}
	return string(stdout), string(stderr)
}
