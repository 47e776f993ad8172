package kernlog

import (
	"strings"
	"testing"
)

// What grep leaves of a log gives what it holds, and passes for no whole one.
func TestSifted(t *testing.T) {
	lines := sampleBlocks(t)[0].Log
	for _, c := range []struct {
		name     string
		keep     func(line string) bool
		limit    string // whose limit the log still tells
		victims  int
		sifted   bool
		hasLimit bool
	}{
		{"all", func(string) bool { return true }, "cri-containerd-aaaa.scope", 2, false, true},
		{"grep 'Killed process'", func(s string) bool { return strings.Contains(s, "Killed process") }, "", 1, true, false},
		{"grep -i oom", func(s string) bool { return strings.Contains(strings.ToLower(s), "oom") }, "cri-containerd-aaaa.scope", 2, true, false},
		{"grep -i kill", func(s string) bool { return strings.Contains(strings.ToLower(s), "kill") }, "cri-containerd-aaaa.scope", 2, true, false},
		{"grep -v memory", func(s string) bool { return !strings.Contains(s, "memory") }, "cri-containerd-aaaa.scope", 0, false, false},
		{"a paste without the call trace", func(s string) bool { return !strings.Contains(s, "+0x") && !strings.Contains(s, "CPU: ") }, "cri-containerd-aaaa.scope", 2, false, true},
	} {
		log := "[    1.000000] eth0: link up\n"
		for _, line := range lines {
			if c.keep(line) {
				log += line + "\n"
			}
		}
		got := parse([]byte(log), Clock{})
		if len(got.Kills) == 0 {
			t.Errorf("%s: no kill", c.name)
			continue
		}
		k := got.Kills[0]
		if !strings.HasSuffix(k.OOMMemcg, c.limit) || (k.OOMMemcg == "") != (c.limit == "") || k.Constraint != ConstraintMemcg ||
			len(k.Victims) != c.victims || k.PID != 288 || got.Sifted != c.sifted || k.HasLimit != c.hasLimit {
			t.Errorf("%s: sifted %v, %+v", c.name, got.Sifted, k)
		}
	}
}

// A kill that was not understood does not vanish.
func TestCountsWhatIsNotUnderstood(t *testing.T) {
	const killed = "Out of memory: Killed process 13 (c) total-vm:4kB, anon-rss:3kB, file-rss:2kB\n"
	for name, c := range map[string]struct {
		log            string
		missed, unread int
	}{
		"a form of the future":         {"@68.9@ " + killed + "@69.0@ eth0: link up\n", 1, 2},
		"a message of the future":      {"[   68.900000] memcg: Killed process 13 for good\n", 1, 0},
		"a date, and nobody who wrote": {"2026-11-30T02:46:02+0000 " + killed, 0, 0},
		"an old kernel in a new form":  {"@68.9@ Out of memory: Kill process 13 (c) score 9 or sacrifice child\n", 1, 1},
		"a paste from within a stamp":  {"68.900000] " + killed, 0, 0},
		"quoted by another":            {"Nov 30 02:46:02 n app[7]: the kernel said " + killed, 1, 0},
		"quoted, and the kernel's own": {"Nov 30 02:46:02 n kernel: " + killed + "Nov 30 02:46:02 n app[7]: the kernel said " + killed, 0, 0},
		"no log":                       {"dmesg: read kernel buffer failed: Operation not permitted\n", 0, 1},
		"nothing of it":                {"[   68.900000] eth0: link up\n", 0, 0},
	} {
		if got := parse([]byte(c.log), Clock{}); got.Missed != c.missed || got.Unread != c.unread {
			t.Errorf("%s: %d missed and %d unread, want %d and %d: %+v", name, got.Missed, got.Unread, c.missed, c.unread, got.Kills)
		}
	}
}

// Any run of lines of a report says what ran out as the whole does, or nothing; and it says so once it has a line that tells.
func TestAnyPartOfAReport(t *testing.T) {
	for _, block := range sampleBlocks(t) {
		whole := parse([]byte(strings.Join(block.Log, "\n")), Clock{}).Kills
		if len(whole) != 1 {
			continue
		}
		for from := range block.Log {
			for to := from + 1; to <= len(block.Log); to += 5 {
				text := strings.Join(block.Log[from:to], "\n") + "\n"
				told := false
				for _, k := range parse([]byte(text), Clock{}).Kills {
					told = told || k.Global || k.Constraint != ConstraintUnknown
					if (k.Global && !whole[0].Global) || (k.Constraint == ConstraintMemcg && whole[0].Global) {
						t.Fatalf("%+v of\n%s", k, text)
					}
				}
				traced := strings.Contains(text, "  oom_kill_process") && (strings.Contains(text, "  __alloc_pages") || strings.Contains(text, "  mem_cgroup_out"))
				if !told && (traced || strings.Contains(text, "Memory cgroup stats for")) {
					t.Fatalf("nothing of\n%s", text)
				}
			}
		}
	}
}

// The first pod of a list of all is not the one whose limit was met.
func TestPasteAmidTheGroupsOfAnOldKernel(t *testing.T) {
	k := one(t, "Memory cgroup stats for /kubepods/pod1/a: cache:0KB rss:4KB\nMemory cgroup stats for /kubepods/pod2: cache:0KB rss:8KB\n")
	if k.OOMMemcg != "/kubepods" {
		t.Errorf("%+v", k)
	}
}

func TestCutReportsStayApart(t *testing.T) {
	const begin = "[100.0] a invoked oom-killer: gfp_mask=0x0, order=0, oom_score_adj=0\n[100.0] memory: usage 8kB, limit 8kB, failcnt 1\n[100.0] Memory cgroup stats for /one:\n"
	for name, rest := range map[string]string{
		"by their times":   "[900.0] Memory cgroup out of memory: Killed process 7 (b) total-vm:9kB, anon-rss:8kB, file-rss:0kB\n",
		"by their cgroups": "[101.0] oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=x,mems_allowed=0,oom_memcg=/two,task_memcg=/two,task=b,pid=7,uid=0\n",
	} {
		if kills := parse([]byte(begin+rest), Clock{}).Kills; len(kills) != 2 || kills[0].Task != "" || kills[1].HasLimit {
			t.Errorf("%s: %+v", name, kills)
		}
	}
}

func TestGroupKillByGrep(t *testing.T) {
	line := func(process string) string {
		return "[100.0] Memory cgroup out of memory: Killed process " + process + " total-vm:9kB, anon-rss:8kB, file-rss:0kB, shmem-rss:0kB, UID:1 pgtables:4kB oom_score_adj:934\n"
	}
	if k := one(t, line("7 (app)")+line("5 (tini)")+line("7 (app)")); len(k.Victims) != 2 || k.Task != "app" {
		t.Errorf("%+v", k)
	}
}
