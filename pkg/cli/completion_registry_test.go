package cli

import (
	"bytes"
	"runtime"
	"testing"
	"weak"

	"k8s.io/cli-runtime/pkg/genericiooptions"
)

// The options of every command refer to the output, so it is freed only if they all are.
func TestMainKeepsNothing(t *testing.T) {
	out := &bytes.Buffer{}
	if status := Main(t.Context(), []string{"explain", "pod", "oom", "--from", "demo"}, genericiooptions.IOStreams{Out: out, ErrOut: out}); status != ExitReport {
		t.Fatalf("status %d: %s", status, out)
	}
	kept := weak.Make(out)
	for range 3 { // a sync.Pool keeps its items for two cycles
		runtime.GC()
		if kept.Value() == nil {
			return
		}
	}
	t.Error("the command's output is still referred to")
}
