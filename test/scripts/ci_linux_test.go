package scripts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ciTargets are the make targets that each script must run.
var ciTargets = map[string][]string{
	".ci/run":       strings.Fields("test check-workflows integration-build sweeps lint check-api race-build integration readme-test krew-install-test race"),
	".ci/scheduled": strings.Fields("krew recordings bench-startup bench-views conformance conformance-karpenter page-test bench-scale integration-scheduler integration-rollouts integration-terminals integration-history integration-victoria integration-flux"),
}

// The stand-in for make fails for the target $FAIL and hangs for $HANG. That for timeout shortens the limit of $HANG.
const (
	stubMake    = `echo "$1" >>"$HOME/ran"; [ "$1" != "$HANG" ] || exec sleep 60; [ "$1" != "$FAIL" ]`
	stubTimeout = `PATH=/usr/bin:/bin; real=$(command -v timeout); PATH=$HOME:$PATH
limit=$2; shift 2; case " $* " in *" make $HANG "*) limit=0.1 ;; esac; exec "$real" "$limit" "$@"`
)

// runCI runs a script on a machine where every program is a stand-in, so nothing is built or installed.
func runCI(t *testing.T, script string, env ...string) (out string, status int, ran []string) {
	t.Helper()
	read(t, filepath.Join(root, ".ci/sections.sh"))
	home := t.TempDir()
	for _, program := range strings.Fields("go apt-get dpkg micromamba") {
		writeScript(t, filepath.Join(home, program), "")
	}
	writeScript(t, filepath.Join(home, "make"), stubMake)
	writeScript(t, filepath.Join(home, "timeout"), stubTimeout)
	out, status = run(t, append(env, "HOME="+home, "TMPDIR="+home, "PATH="+home+":/usr/bin:/bin"), script)
	log, _ := os.ReadFile(filepath.Join(home, "ran"))
	return out, status, strings.Fields(string(log))
}

func TestCIRunsEverySection(t *testing.T) {
	makefile := read(t, filepath.Join(root, "Makefile"))
	for script, want := range ciTargets {
		out, status, ran := runCI(t, script)
		// The background sections run beside the others, so the order varies.
		ranAll := slices.Equal(slices.Sorted(slices.Values(ran)), slices.Sorted(slices.Values(want)))
		if status != 0 || !strings.HasSuffix(out, "\nok\n") || !ranAll {
			t.Errorf("%s ran %q and exited with %d; want %q and 0:\n%s", script, ran, status, want, out)
		}
		for _, target := range ran {
			if !strings.Contains(makefile, "\n"+target+":") {
				t.Errorf("%s runs the target %s, which does not exist", script, target)
			}
		}
	}
}

func TestCIFailsWithAnySection(t *testing.T) {
	for script, targets := range ciTargets {
		for _, target := range targets {
			for fault, message := range map[string]string{"FAIL": "FAILED with status 1", "HANG": "FAILED, out of time"} {
				out, status, ran := runCI(t, script, fault+"="+target)
				if status != 1 || strings.Count(out, message) != 1 || strings.Contains(out, "\nok\n") {
					t.Errorf("%s with %s=%s exited with %d:\n%s", script, fault, target, status, out)
				}
				if last := targets[len(targets)-1]; target != last && !slices.Contains(ran, last) {
					t.Errorf("%s stopped after %s", script, target)
				}
			}
		}
	}
}

func TestCIFailsWhenNoTimeIsLeft(t *testing.T) {
	for script, targets := range ciTargets {
		// bash counts its running time from this value.
		out, status, ran := runCI(t, script, "SECONDS=86400")
		if status != 1 || len(ran) > 0 || strings.Count(out, "FAILED, out of time") < len(targets) {
			t.Errorf("%s ran %q and exited with %d:\n%s", script, ran, status, out)
		}
	}
}

func TestSomethingRunsEveryCheck(t *testing.T) {
	out, status, weekly := runCI(t, ".ci/weekly")
	if status != 0 {
		t.Fatalf("the weekly script exited with %d:\n%s", status, out)
	}
	if _, status, _ := runCI(t, ".ci/weekly", "FAIL=soak"); status != 1 {
		t.Errorf("with a failed section, it exited with %d", status)
	}
	notChecks := []string{"update-api", "scheduled", "weekly"}
	partsOfOthers := []string{"integration-drains", "race-packages", "race-cli"}
	covered := slices.Concat(ciTargets[".ci/run"], ciTargets[".ci/scheduled"], weekly, notChecks, partsOfOthers)
	_, checks, _ := strings.Cut(read(t, filepath.Join(root, "Makefile")), "\n##@ Slower checks")
	checks, _, found := strings.Cut(checks, "\n##@ Recordings")
	if !found {
		t.Fatal("the Makefile has other groups of targets")
	}
	for _, description := range strings.Split(checks, "\n## ")[1:] {
		if target, _, _ := strings.Cut(description, ":"); !slices.Contains(covered, target) {
			t.Errorf("no script in .ci runs make %s", target)
		}
	}
}
