package nodes

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func kernelFamily() bundletest.Family {
	f := bundletest.Family{Name: "what the kernel says of its memory", Codes: []report.Code{report.NodeImpaired}}
	add := func(name, log string, text ...string) {
		c := bundletest.RuleCase{Name: name, On: bundletest.ThrottledPod, Node: true, Text: text, Edit: func(b *bundletest.Bundle) { b.Files["nodes/"+b.Node+"/kernel.log"] = log + "\n" }}
		if len(text) > 0 {
			c.Want = []string{"node-impaired@ likely"}
		}
		f.Cases = append(f.Cases, c)
	}
	const (
		zone   = "Node 0 Normal free:8108kB min:5540kB low:7476kB high:9412kB active_anon:50504kB inactive_anon:1874092kB active_file:800kB inactive_file:1232kB managed:1994552kB mlocked:0kB"
		failed = "runc:[1:CHILD]: page allocation failure: order:6, mode:0x10c0d0"
	)
	add("none for its own objects", "[  147.358790] SLUB: Unable to allocate memory on node -1 (gfp=0x2088020)", "cgroup.memory=nokmem")
	add("a zone without free pages or cache", "[  147.1] "+zone, "used up")
	add("a zone that is full of cache", "[  147.1] "+strings.Replace(zone, "file:800kB", "file:800000kB", 1))
	add("the zone of an OOM report", "[  147.1] "+zone+"\n[  147.2] Out of memory: Killed process 7 (eat) total-vm:9kB, anon-rss:8kB, file-rss:0kB")
	add("no large block", "[  147.1] "+failed, "compact_memory")
	add("no large block in the journal", "kernel: "+failed, "compact_memory")
	add("no large block years ago", "2020-01-02T03:04:05+00:00 n1 kernel: "+failed)
	add("a driver that tries again", "[  147.1] swapper/3: page allocation failure: order:0, mode:0xa20(GFP_ATOMIC), nodemask=(null)")
	add("another zone has room", "[  147.1] "+zone+"\n[  147.1] "+strings.Replace(zone, "free:8108kB", "free:810800kB", 1))
	add("no large block at the boot", "[    5.1] "+failed+"\n[7000000.0] eth0: up")
	add("a driver of an old kernel", "[  147.1] ksoftirqd/1: page allocation failure: order:4, mode:0x104020")
	add("nothing to kill", "[  147.1] Out of memory and no killable processes...", "may kill no process")
	return f
}

func TestKernelTroubleHasTheTimeOfItsLine(t *testing.T) {
	b := bundletest.ThrottledPod(t)
	logged := b.Open().Manifest().CapturedAt.Add(-time.Hour).Truncate(time.Second)
	b.KernelLog(logged.Format(time.RFC3339) + " n1 kernel: runc:[1:CHILD]: page allocation failure: order:6, mode:0x10c0d0\n")
	found := findings(b, true)
	i := slices.IndexFunc(found, func(f report.Finding) bool { return f.Code == report.NodeImpaired })
	if i < 0 {
		t.Fatalf("no finding has the code %s", report.NodeImpaired)
	}
	if got := found[i].Because[0].At.Time; !got.Equal(logged) {
		t.Errorf("%s: the kernel's line has the time %s, want %s", report.NodeImpaired, got, logged)
	}
}
