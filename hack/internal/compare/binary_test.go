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

func TestOnlyANewFlagIsNoDifference(t *testing.T) {
	script := func(command string) binary {
		b := binary{path: filepath.Join(t.TempDir(), "plugin"), outputs: t.TempDir()}
		if err := os.WriteFile(b.path, []byte("#!/bin/sh\n"+command), 0o755); err != nil {
			t.Fatal(err)
		}
		return b
	}
	const accepts = "echo ok"
	const rejects = "echo 'error: unknown flag: --since' >&2; exit 1"
	for _, c := range []struct {
		name, before, after string
		want                int
	}{
		{name: "a new flag", before: rejects, after: accepts, want: 0},
		{name: "a removed flag", before: accepts, after: rejects, want: 1},
		{name: "another error", before: "echo 'error: no pods' >&2; exit 1", after: accepts, want: 1},
	} {
		r := run{name: c.name, dir: t.TempDir(), args: []string{"scan"}}
		pairs, err := options{formats: []string{"json"}}.differingOutputs(r, script(c.before), script(c.after))
		if err != nil || len(pairs) != c.want {
			t.Errorf("%s: got the differences %v (%v), want %d", c.name, pairs, err, c.want)
		}
	}
}
