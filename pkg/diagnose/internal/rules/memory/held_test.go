package memory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestHeldMost(t *testing.T) {
	k := kernlog.Kill{Task: "php", Tasks: []kernlog.Task{{Name: "java", RSS: 512}, {Name: "php", RSS: 256}, {Name: "sh", RSS: 1}, {Name: "php", RSS: 256}, {Name: "php", RSS: 256}}}
	got := largestPrograms(k)
	want := "up to 3Mi by 3 × php, 2Mi by java"
	if got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestTellUnfreed(t *testing.T) {
	const rest = " inactive_anon:0 active_file:0 inactive_file:0 unevictable:0 slab_reclaimable:0 pagetables:0 free:0"
	for counts, want := range map[string]string{
		"active_anon:1000 slab_unreclaimable:24" + rest:           "",
		"active_anon:256 slab_unreclaimable:768" + rest:           "3Mi of 4Mi was unreclaimable kernel slab at the kill",
		"active_anon:1000 shmem:768 slab_unreclaimable:24" + rest: "3Mi of 4Mi was tmpfs and shared memory at the kill",
		"active_anon:200 slab_unreclaimable:56" + rest:            "3Mi of 4Mi was not accounted for by the kernel at the kill",
		"active_anon:200": "", // the rest was cut off
		"active_anon:200 slab_unreclaimable:56" + rest + "\nNode 0 hugepages_total=3 hugepages_free=3 hugepages_surp=0 hugepages_size=1024kB": "3Mi of 4Mi was reserved for huge pages at the kill",
	} {
		log, err := kernlog.Parse(strings.NewReader(fmt.Sprintf("eat invoked oom-killer: gfp_mask=0x0, order=0, oom_score_adj=0\n%s\n1030 pages RAM\n6 pages reserved\n", counts)), kernlog.Clock{})
		if err != nil || len(log.Kills) != 1 {
			t.Fatalf("%d kills, %v", len(log.Kills), err)
		}
		var f check.Finding
		describeNonProcessMemory(&facts.Node{Name: "n1"}, log.Kills[0], &f)
		got := ""
		if len(f.Figures) > 0 {
			got = f.Figures[0].Text
		}
		if got != want {
			t.Errorf("%s: %q, want %q", counts, got, want)
		}
	}
}
