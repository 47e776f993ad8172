package reader

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A quick sample does not shorten the pause, wherever in a second it starts.
func TestSamplesAreNeverTooClose(t *testing.T) {
	fakes := map[string]string{
		"sleep": `echo "$1" >slept`,
		// Each look at the clock takes 0.09 seconds.
		"date": `read -r now <ticks; echo $((now + 9)) >ticks; printf '%d.%02d 1\n' $((now / 100)) $((now % 100)) >proc/uptime; echo 1700000000`,
	}
	for start := 10000; start < 10100; start += 20 {
		root := tree(t, map[string]string{"ticks": fmt.Sprintln(start), "proc/uptime": "", "sys/fs/cgroup/cgroup.controllers": "cpu\n"})
		for name, script := range fakes {
			if err := os.WriteFile(filepath.Join(root, name), []byte("#!/bin/sh\ncd \"${0%/*}\"\n"+script+"\n"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		shell := shells(t)[0]
		shell.path = root + ":" + shell.path
		shell.run(t, Options{Root: root, Scope: Whole, Sample: 5 * time.Second})
		if slept, err := os.ReadFile(filepath.Join(root, "slept")); string(slept) != "5\n" {
			t.Errorf("from %d hundredths of a second: slept %q, %v; want 5", start, slept, err)
		}
	}
}
