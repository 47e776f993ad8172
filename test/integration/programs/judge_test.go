package main

import (
	"strings"
	"testing"
	"time"
)

func TestJudges(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 1, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		judge judge
		log   string // one line a second, the last of them age ago
		age   time.Duration
		want  verdict
	}{
		"silent":                 {steady, "starting", time.Minute, undecided},
		"steady only just now":   {steady, "steady", time.Second, undecided},
		"steady":                 {steady, "steady,other", time.Minute, working},
		"failed after steady":    {steady, "steady,failed", time.Minute, failing},
		"steady twice":           {repeats, "steady,steady", 0, undecided},
		"steady again and again": {repeats, "steady,steady,steady", 0, working},
		"too few samples":        {serves, "served 99,served 99,served 99", 0, undecided},
		"slow only to warm up":   {serves, "served 10,served 95,served 60,served 99", 0, working},
		"good only much later":   {serves, "served 99,served 10,served 10,served 10,served 99,served 99,served 99,served 99", 0, failing},
		"latency above the goal": {answersWithin(250), strings.Repeat("latency 251,", 8), 0, failing},
	} {
		var log string
		lines := strings.Split(c.log, ",")
		for i, text := range lines {
			log += now.Add(-c.age-time.Duration(len(lines)-1-i)*time.Second).Format(time.RFC3339Nano) + " " + text + "\n"
		}
		if got := c.judge(parseLog(log, time.Time{}), now); got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestEntrypointWith(t *testing.T) {
	for _, c := range []struct {
		flags   []string
		setting setting
		want    string
	}{
		{[]string{"-Xms512m", "-Xmx512m"}, setting{Name: "-Xmx", Value: "120m", Argument: "-Xmx120m"}, "run -Xms512m -Xmx120m main"},
		{[]string{"--workers $((1 + 4))"}, setting{Name: "--workers", Value: "2", Argument: "--workers=2"}, "run --workers=2 main"},
		{[]string{"-c shared_buffers=256MB"}, setting{Name: "shared_buffers", Value: "32MB", Argument: "-c shared_buffers=32MB"}, "run -c shared_buffers=32MB main"},
		{[]string{"--maxmemory-policy noeviction"}, setting{Name: "--maxmemory", Value: "48mb", Argument: "--maxmemory 48mb"}, "run --maxmemory-policy noeviction --maxmemory 48mb main"},
		{[]string{"-d memory_limit=128M"}, setting{Name: "memory_limit", Value: "256M", Argument: "-d memory_limit=256M"}, "run -d memory_limit=256M main"},
		{nil, setting{Name: "GOMEMLIMIT", Value: "90MiB", Argument: "GOMEMLIMIT=90MiB"}, "export GOMEMLIMIT='90MiB'; run main"},
	} {
		if got := (entrypoint{program: "run", flags: c.flags, args: "main"}).with(c.setting).String(); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestSettingReplacesItsLineInAFile(t *testing.T) {
	got := configured("NAME = VALUE", "run", "[a]", "pool_size = 256M", "[b]").with(setting{Name: "--pool-size", Value: "128M", Argument: "--pool-size=128M"}).String()
	if want := `printf '%s\n' '[a]' 'pool-size = 128M' '[b]' > /tmp/conf; run`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
