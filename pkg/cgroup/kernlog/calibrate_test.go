package kernlog

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCalibrate(t *testing.T) {
	const (
		minute  = time.Minute
		hour    = time.Hour
		undated = time.Duration(-1)
	)
	// All times count from the boot that the log's clock and the uptime suggest.
	type kill struct {
		logged            time.Duration
		group             bool
		started, finished time.Duration // of its container; both zero if the API does not know it
		want              time.Duration
	}
	for name, c := range map[string]struct {
		kills  []kill
		jumped bool
		// saved: the log comes without a reading of the uptime.
		saved bool
	}{
		"a saved log":                     {saved: true, kills: []kill{{logged: hour, want: 3 * hour}, {5 * hour, true, 6 * hour, 7 * hour, 7 * hour}}},
		"a saved log with a child's kill": {saved: true, kills: []kill{{5 * hour, false, hour, 7 * hour, undated}}},
		"a right clock":                   {kills: []kill{{logged: hour, want: hour}, {5 * hour, true, 4 * hour, 5*hour + 2*time.Second, 5 * hour}}},
		"a suspended laptop": {jumped: true, kills: []kill{
			{logged: hour, want: undated}, // before or after the suspend
			{logged: 5*hour - 5*minute, want: 77*hour - 5*minute},
			{5 * hour, true, 77*hour - minute, 77 * hour, 77 * hour},
		}},
		"a kill on each side of a pause": {jumped: true, kills: []kill{
			{10 * hour, true, hour, 2 * hour, 2 * hour},
			{logged: 10*hour + minute, want: undated},
			{10*hour + 2*minute, true, 10 * hour, 10*hour + 2*minute, 10*hour + 2*minute},
			{logged: 20 * hour, want: 20 * hour},
		}},
		"two kills confirm the time between them": {jumped: true, kills: []kill{
			{10 * hour, false, hour, 2 * hour, 2 * hour},
			{logged: 12 * hour, want: 4 * hour},
			{14 * hour, false, 5 * hour, 6 * hour, 6 * hour},
		}},
		"drift": {kills: []kill{{logged: hour, want: hour}, {90*hour + 2*minute, true, hour, 90 * hour, 90 * hour}}},
		"a child was killed long before its container": {kills: []kill{{2 * hour, false, hour, 9 * hour, 2 * hour}}},
		"a child of a running container":               {kills: []kill{{logged: 2 * hour, started: hour, want: 2 * hour}}},
		"a child before its container started":         {jumped: true, kills: []kill{{logged: hour, want: undated}, {logged: 2 * hour, started: 70 * hour, want: undated}}},
		"no known container":                           {kills: []kill{{logged: hour, want: hour}}},
	} {
		var text strings.Builder
		var want, got []time.Duration
		runs := map[string]Run{}
		for i, k := range c.kills {
			id := fmt.Sprintf("%064d", i)
			line := func(format string, args ...any) {
				fmt.Fprintf(&text, "[%d.000000] %s\n", k.logged/time.Second, fmt.Sprintf(format, args...))
			}
			line("app invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=0")
			line("oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=c,mems_allowed=0,oom_memcg=%[1]s,task_memcg=%[1]s,task=app,pid=%d,uid=0", "/kubepods/pod1/"+id, i+1)
			line("Memory cgroup out of memory: Killed process %d (app) total-vm:4kB, anon-rss:3kB, file-rss:2kB", i+1)
			if k.group {
				line("Tasks in /kubepods/pod1/%s are going to be killed due to memory.oom.group set", id)
			}
			switch {
			case k.finished > 0:
				runs[id] = Run{Started: wall.Add(k.started), Finished: wall.Add(k.finished), OOMKilled: true}
			case k.started > 0:
				runs[id] = Run{Started: wall.Add(k.started)}
			}
			want = append(want, k.want)
		}
		clock := Clock{Run: func(id string) (Run, bool) {
			run, ok := runs[id]
			return run, ok
		}}
		if !c.saved {
			clock.Wall = wall.Add(100 * hour)
			clock.Uptime = 100 * hour
		}
		log := parse([]byte(text.String()), clock)
		for _, k := range log.Kills {
			got = append(got, undated)
			if k.Time.HasWall {
				got[len(got)-1] = k.Time.Wall.Sub(wall)
			}
		}
		if !slices.Equal(got, want) || log.ClockJumped != c.jumped {
			t.Errorf("%s: kills at %v, jumped %t; want %v, %t", name, got, log.ClockJumped, want, c.jumped)
		}
	}
}
