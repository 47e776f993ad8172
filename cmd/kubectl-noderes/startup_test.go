package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"
)

// initTrace matches a line of GODEBUG=inittrace=1 for a package of this module.
var initTrace = regexp.MustCompile(`(?m)^init github\.com/noderes/kubectl-noderes/(\S+) .* (\d+) bytes, `)

// Every command pays for the initialization of every package. Allocated bytes measure that work whatever the machine's load.
func TestPackageInitializationIsSmall(t *testing.T) {
	const maxInitBytes = 400_000
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	total := 0
	bytesByPackage := map[string]int{}
	for _, match := range initTrace.FindAllStringSubmatch(string(out), -1) {
		size, _ := strconv.Atoi(match[2]) // it has only digits
		bytesByPackage[match[1]] = size
		total += size
	}
	if len(bytesByPackage) < 5 {
		t.Fatalf("got the trace of %d packages, want at least 5:\n%s", len(bytesByPackage), out)
	}
	t.Logf("%d packages allocate %d bytes", len(bytesByPackage), total)
	if total <= maxInitBytes {
		return
	}
	t.Errorf("packages allocate %d bytes at start-up, want at most %d: build large tables with sync.OnceValue", total, maxInitBytes)
	largestFirst := slices.SortedFunc(maps.Keys(bytesByPackage), func(a, b string) int { return bytesByPackage[b] - bytesByPackage[a] })
	for _, name := range largestFirst[:5] {
		t.Logf("%8d %s", bytesByPackage[name], name)
	}
}

func TestStartInsideTmuxRunsNoProgram(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no tmux")
	}
	dir := t.TempDir()
	marker := filepath.Join(dir, "ran")
	if err := os.WriteFile(filepath.Join(dir, "tmux"), []byte("#!/bin/sh\n: >'"+marker+"'\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	cmd.Env = []string{"PATH=" + dir, "TMPDIR=" + dir, "TMUX=session", "TERM=screen", "TTY_FORCE=1"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if _, err := os.Stat(marker); err == nil {
		t.Error("tmux was run")
	}
}
