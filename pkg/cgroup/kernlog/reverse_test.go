package kernlog

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func reversed(log []byte) []byte {
	lines := slices.Collect(bytes.Lines(log))
	slices.Reverse(lines)
	return bytes.Join(lines, nil)
}

func TestNewestFirst(t *testing.T) {
	for i, block := range sampleBlocks(t)[:8] {
		for _, f := range []form{forms[0], {name: "journalctl -r", line: dated(time.Stamp, " node-1 kernel: ")}} {
			log := f.log(recorded(block.Log), time.UTC)
			want := parse(log, boot)
			got := parse(reversed(log), boot)
			if diff := cmp.Diff(want.Kills, got.Kills, sameKill); diff != "" {
				t.Fatalf("block %d, %s (-want +got)\n%s", i, f.name, diff)
			}
			for j, k := range got.Kills {
				if k.Line != want.Lines+1-want.Kills[j].Line {
					t.Errorf("block %d, %s: line %d, which is %d of %d from the other end", i, f.name, k.Line, want.Kills[j].Line, want.Lines)
				}
			}
		}
	}
}

func TestRebootIsNoReversal(t *testing.T) {
	if newestFirst([]byte("[900.0] Killed process 1 (a)\n[12.0] Killed process 2 (b)\n")) {
		t.Error("taken as newest first")
	}
}

func TestLongLogNewestFirst(t *testing.T) {
	const lines = maxReversed / 100
	got := parse([]byte("[9.0] a\n[8.0] b\n"+strings.Repeat("[7.0] "+strings.Repeat("c", 100)+"\n", lines)), boot)
	if !got.Sifted || got.Lines != lines+2 {
		t.Errorf("%d lines, sifted %v", got.Lines, got.Sifted)
	}
}
