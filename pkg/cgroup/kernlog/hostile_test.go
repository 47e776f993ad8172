//go:build unix

package kernlog

import (
	"bytes"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

// cpuTime is what this process has used. Unlike wall time, it does not grow on a busy machine.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// Each of these was made to be slow or large.
func TestHostile(t *testing.T) {
	const size = 1 << 19
	fill := func(line string) []byte { return bytes.Repeat([]byte(line), size/len(line)+1)[:size] }
	many := func(format string) []byte {
		var b bytes.Buffer
		for i := 0; b.Len() < size; i++ {
			fmt.Fprintf(&b, format, i)
		}
		return b.Bytes()
	}
	for name, log := range map[string][]byte{
		"one line":       bytes.Repeat([]byte("x"), size),
		"NULs":           make([]byte, size),
		"newlines":       fill("\n"),
		"spaces":         fill(" "),
		"headers":        fill("a invoked oom-killer: \n"),
		"bare kills":     many("Out of memory: Killed process %d (a)\n"),
		"chosen":         many(chosenLine("0.1", 1, "a") + "%d\n"),
		"one group":      append([]byte("Killed process 1 (a)\nTasks in /x are going to be killed due to memory.oom.group set\n"), many("Killed process %d (a)\n")...),
		"groups":         many("Killed process %d (a)\nTasks in /x are going to be killed due to memory.oom.group set\n"),
		"rows":           append([]byte("[pid] uid tgid name\n"), many("[%d] 1 1 a\n")...),
		"rows and kills": append(append(append([]byte("[pid] uid tgid name\n"), many("[%d] 1 1 a\n")...), "Killed process 1 (a)\nTasks in /x are going to be killed due to memory.oom.group set\n"...), many("Killed process 9%d (a) total-vm:0kB, anon-rss:0kB, file-rss:0kB, oom_score_adj:0\n")...),
		"stats":          append([]byte("memory: usage 1kB, limit 1kB\n"), many("a%d 1\n")...),
		"old stats":      many("Memory cgroup stats for /x: cache:" + strings.Repeat("%[1]d:1KB ", 200) + "\n"),
		"memcgs":         fill("oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=,cpuset=,mems_allowed=0,oom_memcg=" + strings.Repeat(",task_memcg=", 300) + "\n"),
		"mems":           fill("oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=,cpuset=" + strings.Repeat(",mems_allowed=0", 300) + "\n"),
		"escapes":        fill("6,1,1,-;" + strings.Repeat(`\x0a`, 1000) + "\n"),
		"one escape":     append([]byte("6,1,1,-;a 1"), fill(`\x0aa 1`)...),
		"notes":          fill("Memory failure: \n"),
		"reaped":         append([]byte(bare1), fill("oom_reaper: reaped process 11 (a)\n")...),
	} {
		t.Run(name, func(t *testing.T) {
			start := cpuTime(t)
			check(t, log)
			if took := cpuTime(t) - start; took > 5*time.Second {
				t.Errorf("took %v of CPU time", took)
			}
		})
	}
}
