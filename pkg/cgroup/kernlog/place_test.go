package kernlog

import (
	"strings"
	"testing"
	"time"
)

// A node in Korea, whose log has no zone: what tells the time all the same.
func TestPlacedWithoutZone(t *testing.T) {
	const (
		id   = "3535ab855ad694242823c362cf34c007205c6fd9ab5486a048e1ad51eb4a0a9c"
		head = "[Mon Nov 30 11:46:02 2026] "
		kill = head + "app invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=0\n" +
			head + "CPU: 0 PID: 7 Comm: app Not tainted\n" +
			head + "oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=c,mems_allowed=0,oom_memcg=/kubepods/pod1/" + id +
			",task_memcg=/kubepods/pod1/" + id + ",task=app,pid=7,uid=0\n" +
			head + "Memory cgroup out of memory: Killed process 7 (app) total-vm:4kB, anon-rss:3kB, file-rss:2kB\n"
	)
	sampled := Clock{Wall: wall.Add(time.Hour), Uptime: 2 * time.Hour}
	ended := func(at time.Time) Clock {
		return Clock{Ended: func(container string) (time.Time, bool) { return at, container == id }}
	}
	for name, c := range map[string]struct {
		log   string
		clock Clock
		want  time.Time // zero: not known
	}{
		"nothing":                   {kill, Clock{}, time.Time{}},
		"audit":                     {"[Mon Nov 30 11:40:00 2026] audit: type=1400 audit(1796006400.417:45): apparmor=\"STATUS\"\n" + kill, Clock{}, wall},
		"the clock set at boot":     {"[Mon Nov 30 10:00:01 2026] rtc_cmos 00:04: setting system clock to 2026-11-30T01:00:01 UTC (1796000401)\n" + kill, Clock{}, wall},
		"the start of the node":     {"[Mon Nov 30 10:46:02 2026] Linux version 6.12.0\n" + kill, sampled, wall},
		"a sample, but no start":    {kill, sampled, time.Time{}},
		"syslog with both clocks":   {strings.ReplaceAll(kill, head, "Nov 30 11:46:02 node-1 kernel: [ 3600.417000] "), sampled, wall},
		"syslog of an earlier boot": {strings.ReplaceAll(kill, head, "Nov 30 11:46:02 node-1 kernel: [99999.417000] "), sampled, time.Time{}},
		"the container's end":       {kill, ended(wall.Add(time.Second)), wall},
		"another end":               {kill, ended(wall.Add(7 * time.Minute)), time.Time{}},
		"read at once":              {kill, Clock{Captured: wall.Add(4 * time.Minute)}, wall},
		"read later":                {kill, Clock{Captured: wall.Add(24 * time.Minute)}, time.Time{}},
		"read at once, but a part":  {head + "Memory cgroup out of memory: Killed process 6 (x)\n" + kill, Clock{Captured: wall.Add(4 * time.Minute)}, time.Time{}},
		"two containers killed":     {head + "Memory cgroup out of memory: Killed process 7 (app)\n", Clock{OOMKilled: []time.Time{wall.Add(-2 * time.Hour), wall.Add(time.Second)}}, time.Time{}},
		"a container killed":        {head + "Memory cgroup out of memory: Killed process 7 (app)\n", Clock{OOMKilled: []time.Time{wall.Add(-127 * time.Minute), wall.Add(time.Second)}}, wall},
		"the zone":                  {kill, Clock{Zone: time.FixedZone("", 9*60*60)}, wall},
	} {
		got := parse([]byte(c.log), c.clock)
		at := got.Kills[len(got.Kills)-1].Time
		if at.HasWall != !c.want.IsZero() || (at.HasWall && !at.Wall.Equal(c.want)) {
			t.Errorf("%s: %+v, want %v", name, at, c.want)
		}
		if !at.HasWall && !at.HasLocal {
			t.Errorf("%s: %+v, and the local time is lost", name, at)
		}
	}
}

// The kernel's line of audit has the time, and the stamps alone have none.
func TestUptimePlacedByAudit(t *testing.T) {
	got := parse([]byte("[   60.000000] audit: type=1400 audit("+"1796006754.000:45): x\n[   68.000000] Out of memory: Killed process 13 (c)\n"), Clock{})
	if at := got.Kills[0].Time; !at.HasWall || !at.Wall.Equal(wall) {
		t.Errorf("%+v, want %v", at, wall)
	}
}

// A year has two offsets where summer time is kept.
func TestSummerTime(t *testing.T) {
	got := parse([]byte(`Oct 25 02:30:00 n kernel: audit: type=1 audit(1792888200.000:1): x
Oct 25 02:31:00 n kernel: Out of memory: Killed process 13 (c)
Oct 25 04:30:00 n kernel: audit: type=1 audit(1792899000.000:1): x
Oct 25 04:31:00 n kernel: Out of memory: Killed process 14 (c)
`), Clock{})
	for i, want := range []string{"2026-10-25T00:31:00Z", "2026-10-25T03:31:00Z"} {
		if at := got.Kills[i].Time; !at.HasWall || at.Wall.Format(time.RFC3339) != want {
			t.Errorf("%d: %+v, want %s", i, at, want)
		}
	}
}
