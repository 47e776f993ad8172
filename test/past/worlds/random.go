package worlds

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/test/past"
)

const mebi = 1 << 20

// Case is a random world, of whose last pod the time before Until is asked for.
type Case struct {
	past.World
	Since time.Duration
	Until time.Time
	// Story is what happens in it, for who reads a failure.
	Story []string
	// Leaks says that the first container's memory grows without end.
	Leaks bool
	// Began is when a container began that ended again and again at first; zero where none did.
	Began time.Time
	// Blind says that there is no kube-state-metrics.
	Blind bool
}

// Random is the world of a seed: a pod with one container that may have trouble, and others that have none.
func Random(seed uint64, now time.Time) *Case {
	r := rand.New(rand.NewPCG(seed, 20))
	c := &Case{Until: now, Every: 30 * time.Second}
	c.Since = pick(r, 3*time.Hour, 12*time.Hour, 24*time.Hour, 7*24*time.Hour)
	if c.Since > 12*time.Hour {
		c.Every = pick(r, time.Minute, 2*time.Minute)
	}
	if c.Since > 24*time.Hour {
		c.Every = 5 * time.Minute
	}
	c.Lingers = pick(r, 0, 4*time.Minute)
	c.stored(r)
	pod := past.Pod{Namespace: "shop", Name: "web-0", UID: "0f6d2c3e-0000-4000-8000-000000000001", Node: "n1", Began: now.Add(-c.Since * time.Duration(2+r.IntN(18)) / 10)}
	app := c.app(r, pod.Began)
	pod.Began = app.Lives[0].Start
	pod.Containers = []past.Container{app}
	for _, name := range []string{"proxy", "log"}[:r.IntN(3)] {
		pod.Containers = append(pod.Containers, past.Container{Name: name, MemoryLimit: 64 * mebi, Lives: []past.Life{{
			Start: pod.Began, Anon: past.Held(20 * mebi), Use: past.Always(0.01), Waiting: past.Always(0.02),
		}}})
	}
	if r.IntN(4) == 0 { // the pod of a StatefulSet that was there before
		c.tell("made anew at %s", pod.Began.Format(time.TimeOnly))
		former := pod
		former.UID = "0f6d2c3e-0000-4000-8000-000000000002"
		former.Began = now.Add(-3 * c.Since)
		former.Gone = pod.Began.Add(-20 * time.Second)
		former.Containers = []past.Container{{Name: "app", MemoryLimit: app.MemoryLimit, CPULimit: app.CPULimit, Lives: []past.Life{{
			Start: former.Began, Anon: past.Held(50 * mebi), Use: past.Always(0.1), Throttled: past.Always(0.01),
		}}}}
		c.Pods = append(c.Pods, former)
	}
	c.Pods = append(c.Pods, pod)
	return c
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func (c *Case) tell(format string, args ...any) {
	c.Story = append(c.Story, fmt.Sprintf(format, args...))
}

// stored picks what is kept of the world, and what of it is missing.
func (c *Case) stored(r *rand.Rand) {
	switch r.IntN(8) {
	case 4:
		c.Blind = true
		for _, m := range prometheus.Metrics() {
			if strings.HasPrefix(m.Name, "kube_") {
				c.Without = append(c.Without, m.Name)
			}
		}
		c.tell("no kube-state-metrics")
	case 0:
		c.Exported = true
		c.tell("labels renamed")
	case 1:
		c.Dropped = []string{"id", "name"}
		c.tell("no paths of cgroups")
	case 2:
		c.Without = []string{"container_memory_max_usage_bytes", "container_spec_memory_limit_bytes"}
		c.tell("no peaks")
	case 3:
		c.Late = c.Every / 2
		c.tell("scrapes come late")
	}
	if r.IntN(3) == 0 {
		from := c.Until.Add(-c.Since * time.Duration(1+r.IntN(8)) / 10)
		length := c.Since * time.Duration(1+r.IntN(9)) / 100
		c.Gaps = append(c.Gaps, [2]time.Time{from, from.Add(length)})
		c.tell("no scrape from %s for %s", from.Format(time.DateTime), length)
	}
}

// app is the container that may have trouble.
func (c *Case) app(r *rand.Rand, began time.Time) past.Container {
	out := past.Container{Name: "app", MemoryLimit: pick[float64](r, 0, 256, 512, 2048) * mebi, CPULimit: pick(r, 0, 0.5, 2)}
	size := out.MemoryLimit
	if size == 0 {
		size = 1024 * mebi
	}
	anon := past.Held(size * 0.3)
	cache := past.Held(size * 0.1)
	switch r.IntN(4) {
	case 0:
		cache = past.Held(size * 0.695) // to the limit, nearly
		c.tell("page cache up to the limit")
	case 1:
		c.Leaks = true
		whole := time.Duration(4+r.IntN(20)) * time.Hour
		anon = func(age time.Duration) float64 { return size * (0.1 + min(0.9, 0.9*age.Hours()/whole.Hours())) }
		c.tell("leaks, full after %s", whole)
	}
	throttled := c.throttled(r, out.CPULimit > 0)
	start := began
	if r.IntN(6) == 0 {
		start = c.crashLoop(r, &out, size, throttled)
	}
	for {
		l := past.Life{Start: start, Anon: anon, Cache: cache, Use: past.Always(0.1)}
		l.Throttled = func(at time.Time) float64 { return throttled(at, at.Sub(l.Start)) }
		length := c.Since * time.Duration(5+r.IntN(150)) / 100
		end := start.Add(length).Truncate(time.Second)
		if end.After(c.Until.Add(-time.Minute)) {
			out.Lives = append(out.Lives, l)
			return out
		}
		l.End = end
		l.Reason = "Error"
		l.ExitCode = 1
		switch r.IntN(5) {
		case 0:
			l.Reason = "Completed"
			l.ExitCode = 0
		case 1:
			if anon(length) < size*0.9 {
				l.ExitCode = 137 // by a probe, which memory at its limit would hide
			}
		case 2, 3:
			if out.MemoryLimit > 0 {
				l.Reason = "OOMKilled"
				l.ExitCode = 137
				l.Anon = func(age time.Duration) float64 { // by a spike that no scrape saw
					if age >= length-time.Second {
						return size
					}
					return anon(age)
				}
			}
		}
		c.tell("ended %s: %s, %d", end.Format(time.DateTime), l.Reason, l.ExitCode)
		out.Lives = append(out.Lives, l)
		start = end.Add(pick(r, time.Second, 20*time.Second, 5*time.Minute))
	}
}

// crashLoop has the container end again and again in its first hours, now for memory and now by itself, and says when it began to run well.
func (c *Case) crashLoop(r *rand.Rand, out *past.Container, size float64, throttled func(time.Time, time.Duration) float64) time.Time {
	start := c.Until.Add(-c.Since * time.Duration(3+r.IntN(6)) / 10).Truncate(time.Second)
	c.Began = start
	for range 2 + r.IntN(12) {
		l := past.Life{Start: start, Anon: past.Held(size * 0.2), Use: past.Always(0.1), Reason: "Error", ExitCode: 1}
		l.Throttled = func(at time.Time) float64 { return throttled(at, at.Sub(l.Start)) }
		l.End = start.Add(time.Duration(10+r.IntN(200)) * time.Second)
		if out.MemoryLimit > 0 && r.IntN(2) == 0 {
			l.Reason = "OOMKilled"
			l.ExitCode = 137
		}
		out.Lives = append(out.Lives, l)
		start = l.End.Add(pick(r, time.Second, 40*time.Second, 5*time.Minute))
	}
	c.tell("%d ends from %s to %s", len(out.Lives), c.Began.Format(time.DateTime), start.Format(time.DateTime))
	return start
}

// throttled is the part of the periods that a quota cuts short at a moment and an age.
func (c *Case) throttled(r *rand.Rand, bounded bool) func(time.Time, time.Duration) float64 {
	const starting = 90 * time.Second
	kind := r.IntN(4)
	if !bounded {
		kind = 3
	}
	switch kind {
	case 0:
		c.tell("throttled while starting")
		return func(_ time.Time, age time.Duration) float64 { return map[bool]float64{true: 0.95}[age < starting] }
	case 1:
		c.tell("a batch at 2 and at 3 at night")
		return func(at time.Time, _ time.Duration) float64 {
			return map[bool]float64{true: 0.8}[at.Hour() == 2 || at.Hour() == 3]
		}
	case 2:
		return func(time.Time, time.Duration) float64 { return 0.01 }
	}
	return func(time.Time, time.Duration) float64 { return 0 }
}

// String tells the world.
func (c *Case) String() string {
	app := c.Pods[len(c.Pods)-1].Containers[0]
	return fmt.Sprintf("%s until %s, scraped every %s, limits %.0f Mi and %v CPU, from %s: %s", c.Since, c.Until.Format(time.DateTime), c.Every,
		app.MemoryLimit/mebi, app.CPULimit, app.Lives[0].Start.Format(time.DateTime), strings.Join(c.Story, "; "))
}

// Ends are the moments in a time at which the container that may have trouble ended so.
func (c *Case) Ends(from, until time.Time, is func(past.Life) bool) []time.Time {
	var out []time.Time
	for _, l := range c.Pods[len(c.Pods)-1].Containers[0].Lives {
		if !l.End.IsZero() && l.End.After(from) && l.End.Before(until) && is(l) {
			out = append(out, l.End)
		}
	}
	return out
}

// InGap says whether nothing was read at a moment, or close to it.
func (c *Case) InGap(at time.Time, near time.Duration) bool {
	return slices.ContainsFunc(c.Gaps, func(g [2]time.Time) bool { return at.After(g[0].Add(-near)) && at.Before(g[1].Add(near)) })
}
