package kernlog

import (
	"fmt"
	"strings"
	"testing"
)

func TestThreadIsNoSecondKill(t *testing.T) {
	const (
		head = `[ 1.0] java invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=896
`
		table = `[ 1.0] [  pid  ]   uid  tgid total_vm      rss pgtables_bytes swapents oom_score_adj name
[ 1.0] [    687]     0   687     1000      500    40960        0           896 java
[ 1.0] [    700]     0   700      100       50    40960        0           896 node
`
		group = "[ 1.0] Tasks in /kubepods/a are going to be killed due to memory.oom.group set\n"
	)
	killed := func(pid int, name string, kB int) string {
		return fmt.Sprintf("[ 1.0] Memory cgroup out of memory: Killed process %d (%s) total-vm:%dkB, anon-rss:%dkB, file-rss:0kB, shmem-rss:0kB, UID:0 pgtables:40kB oom_score_adj:896\n", pid, name, kB, kB/2)
	}
	for _, tasks := range []string{table, ""} {
		text := head + tasks + killed(687, "java", 4000) + group + killed(690, "VM Periodic Tas", 4000) + killed(702, "V8Worker", 400)
		log, err := Parse(strings.NewReader(strings.ReplaceAll(text, " 1.0]", "    1.000000]")), Clock{})
		if err != nil || len(log.Kills) != 1 || len(log.Kills[0].Victims) != 2 {
			t.Errorf("want one kill of two processes, got %+v, %v", log.Kills, err)
		}
	}
}
