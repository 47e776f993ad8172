//go:build unix

package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyOutputsOfTheSameMomentDiffer(t *testing.T) {
	r := run{name: "clock", dir: t.TempDir(), args: []string{"budgets"}}
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	script := func(command string) binary {
		b := binary{path: filepath.Join(t.TempDir(), "plugin"), outputs: t.TempDir()}
		write(b.path, "#!/bin/sh\nread -r now <clock\n"+command)
		return b
	}
	o := options{formats: []string{"json"}}
	released := script(`echo "$now"`)
	for _, step := range []struct {
		clock, command string
		want           int
	}{
		{clock: "day", command: `echo "$now"`, want: 0},
		{clock: "night", command: `echo "$now"`, want: 0},
		{clock: "night", command: "echo other", want: 1},
	} {
		write(filepath.Join(r.dir, "clock"), step.clock+"\n")
		if pairs, err := o.differingOutputs(r, released, script(step.command)); err != nil || len(pairs) != step.want {
			t.Errorf("%s, %s: got the differences %v (%v), want %d", step.clock, step.command, pairs, err, step.want)
		}
	}
}
