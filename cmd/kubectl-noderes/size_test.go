package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
)

// maxBytes bounds the stripped linux/amd64 binary. It is only meant to catch an accidental dependency.
const maxBytes = 100 << 20

// program makes the whole program a part of the test's binary: else its change
// would leave that as it was, and `go test` would show the cached result.
var program = main

// TestSize builds with the flags of `make build`.
func TestSize(t *testing.T) {
	if testing.Short() {
		t.Skip("links the binary")
	}
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the bound is for linux/amd64, for which the whole program would be compiled again")
	}
	runtime.KeepAlive(program)
	// The test's own binary contains the program. If that is small enough, the program need not be linked again.
	if own, err := os.Stat(os.Args[0]); err == nil && own.Size() < maxBytes {
		t.Logf("at most %d bytes", own.Size())
		return
	}
	// Unlike go build, go run keeps the binary in the build cache. wc runs in its place.
	cmd := exec.CommandContext(t.Context(), "go", "run", "-trimpath", "-ldflags", "-s -w", "-exec", "wc -c", ".")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=amd64", "GOAMD64=v1")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	var size int64
	if err == nil {
		_, err = fmt.Sscan(string(out), &size)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%d bytes (%.1f MiB)", size, float64(size)/(1<<20))
	if size >= maxBytes {
		t.Errorf("the binary has %d bytes, it must stay below %d", size, maxBytes)
	}
}
