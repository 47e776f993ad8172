package scripts

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// The stand-in for make fails for the target $FAIL, edits the code for $EDIT, finds no tests for $EMPTY, is killed for $KILL, and waits for a
// child for those in $HANG. That for timeout shortens the limit of $LATE.
const (
	stubMake = `echo "$1" >>"$HOME/ran"
printf '=== RUN   TestA\n    a_test.go:1: no java\n--- SKIP: TestA (0.00s)\n'
[ "$1" != "$EDIT" ] || echo more >>main.go
[ "$1" != "$EMPTY" ] || printf 'ok  \texample.com/a\t0.01s [no tests to run]\n'
[ "$1" != "$KILL" ] || kill -KILL $$
env >"$HOME/environment"
case " $HANG " in *" $1 "*) sleep 60 & echo $! >>"$HOME/children"; wait ;; esac
[ "$1" != "$FAIL" ]`
	stubTimeout = `real=$(PATH=/usr/bin:/bin; command -v timeout)
limit=$2; shift 2; case " $* " in *" make $LATE "*) limit=0.1 ;; esac; exec "$real" "$limit" "$@"`
)

// ciMachine has a repository with the runner. Every program is a stand-in, so nothing is built or installed.
type ciMachine struct {
	*testing.T
	home, repository string
}

func newCIMachine(t *testing.T) ciMachine {
	t.Helper()
	prerequisite.Program(t, "bash")
	prerequisite.Program(t, "timeout", "--kill-after=1s", "60", "true")
	m := ciMachine{t, t.TempDir(), t.TempDir()}
	for _, file := range []string{".ci/run", ".ci/checks", ".ci/tools.sh", "Makefile"} {
		write(t, filepath.Join(m.repository, file), read(t, filepath.Join(root, file)))
	}
	for program, body := range map[string]string{"go": "", "apt-get": "", "dpkg": "", "micromamba": "", "make": stubMake, "timeout": stubTimeout} {
		writeScript(t, filepath.Join(m.home, program), body)
	}
	if out, err := m.command("git init && git add . && git -c user.name=test -c user.email=test@example.com commit -m Start").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return m
}

func (m ciMachine) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(m.Context(), "bash", "-c", line)
	cmd.Dir = m.repository
	cmd.Env = []string{"HOME=" + m.home, "PATH=" + m.home + ":/usr/bin:/bin"}
	return cmd
}

func (m ciMachine) lines(file string) []string {
	data, _ := os.ReadFile(filepath.Join(m.home, file))
	return strings.Fields(string(data))
}

// expect checks the exit status of a command line, and the make targets that it runs in any order. It returns the output.
func (m ciMachine) expect(line string, wantStatus int, wantTargets ...string) string {
	m.Helper()
	os.Remove(filepath.Join(m.home, "ran"))
	cmd := m.command(line)
	out, _ := cmd.CombinedOutput()
	ran := slices.Sorted(slices.Values(m.lines("ran")))
	if status := cmd.ProcessState.ExitCode(); status != wantStatus || !slices.Equal(ran, slices.Sorted(slices.Values(wantTargets))) {
		m.Errorf("%s ran %q and exited with %d; want %q and %d:\n%s", line, ran, status, wantTargets, wantStatus, out)
	}
	return string(out)
}

func (m ciMachine) expectRow(out, cells string) {
	m.Helper()
	if !regexp.MustCompile("(?m)^" + strings.ReplaceAll(cells, " ", " +")).MatchString(out) {
		m.Errorf("no row is %q:\n%s", cells, out)
	}
}

var changeTargets = strings.Fields("test-isolation check-workflows growth integration-build sweeps lint race-build integration readme-test krew-install-test race")

func TestCISelectsChecks(t *testing.T) {
	m := newCIMachine(t)
	m.expect(".ci/run", 0, changeTargets...)
	m.expect(".ci/run integration", 0, "integration")
	m.expect(".ci/run analysis integration-flux", 0, "race-build", "lint", "integration-flux")
	m.expect(".ci/run lint no-such-check", 2)
	m.expect(".ci/run --status change release", 1)
	m.expectRow(m.expect(".ci/run --jobs change release", 0), "change\nanswers\n")
	var others []string
	for _, c := range readChecks(t) {
		if c.tier != "change" {
			others = append(others, c.target())
		}
	}
	m.expect(".ci/run release measure", 0, others...)
	m.expect(".ci/run --status change release", 0)
}

func TestCIFailsWithAnyCheck(t *testing.T) {
	m := newCIMachine(t)
	for _, name := range []string{"integration-build", "lint", "integration", "race"} {
		m.expectRow(m.expect("FAIL="+name+" .ci/run", 1, changeTargets...), name+" change failed")
		out, err := m.command("HANG=" + name + " LATE=" + name + " .ci/run " + name).CombinedOutput()
		m.expectRow(string(out), name+" change timeout")
		if err == nil {
			t.Errorf("the run passed although %s ran out of time", name)
		}
	}
	// bash counts its running time from this value.
	m.expectRow(m.expect("env SECONDS=86400 .ci/run", 1), "test change timeout")
}

func TestCITellsWhyACheckDidNotPass(t *testing.T) {
	m := newCIMachine(t)
	m.expectRow(m.expect("EMPTY=sweeps .ci/run sweeps", 1, "sweeps"), "sweeps change empty")
	m.expectRow(m.expect("KILL=sweeps .ci/run sweeps", 1, "sweeps"), "sweeps change killed")
}

func TestCIInheritsNoSelector(t *testing.T) {
	m := newCIMachine(t)
	const selectors = "PACKAGES=chosen RUN=chosen SCENES=chosen ONLY=chosen E2E_FLAGS=chosen MAKEFLAGS=SKIP=chosen NODERES_PLUGIN=chosen"
	m.expect(selectors+" VERSION=v1.2.3 GOFLAGS='-run=chosen -mod=mod -short' .ci/run race", 0, "race")
	environment := read(t, filepath.Join(m.home, "environment"))
	if strings.Contains(environment, "chosen") || strings.Contains(environment, "-short") {
		t.Errorf("a selector reached the check:\n%s", environment)
	}
	if !strings.Contains(environment, "VERSION=v1.2.3") || !strings.Contains(environment, "-mod=mod") {
		t.Errorf("a setting was lost:\n%s", environment)
	}
}

func TestCIResumesOnTheSameCode(t *testing.T) {
	m := newCIMachine(t)
	const resume = " .ci/run --resume fuzz soak"
	m.expect("FAIL=soak"+resume, 1, "fuzz", "soak")
	out := m.expect(resume, 0, "soak")
	m.expectRow(out, `soak measure passed failed \w+ \d 1$`)
	m.expectRow(out, " a_test.go:1: no java")
	m.expect("mkdir docs; echo figure >docs/measurements.md;"+resume, 0)
	m.expect("echo code >main.go; EDIT=soak"+resume, 1, "fuzz", "soak")
	m.expect("echo code >main.go;"+resume, 0, "soak")
	m.expect("FAIL=fuzz .ci/run fuzz", 1, "fuzz")
	m.expect(resume, 0, "fuzz")
}

func (m ciMachine) await(what string, done func() bool) {
	m.Helper()
	for start := time.Now(); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > 30*time.Second {
			m.Fatal("timed out waiting for ", what)
		}
	}
}

func TestCtrlCStopsCIAndItsChildren(t *testing.T) {
	for _, hanging := range []string{"test-isolation", "sweeps lint integration"} {
		t.Run(hanging, func(t *testing.T) {
			m := newCIMachine(t)
			// A handler here undoes an inherited "ignore", which the runner could not trap.
			_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
			defer stop()
			cmd := m.command("HANG='" + hanging + "' exec .ci/run")
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			m.await("the checks to start", func() bool { return len(m.lines("children")) == len(strings.Fields(hanging)) })
			started := m.lines("ran")
			syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
			for _, pid := range m.lines("children") {
				m.await("a child to end", func() bool {
					commandLine, _ := os.ReadFile("/proc/" + pid + "/cmdline")
					return len(commandLine) == 0
				})
			}
			cmd.Wait()
			if status := cmd.ProcessState.ExitCode(); status != 130 || !slices.Equal(m.lines("ran"), started) {
				t.Errorf("exited with %d after %q, of which %q had started before", status, m.lines("ran"), started)
			}
		})
	}
}
