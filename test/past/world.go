// Package past makes what a Prometheus would have stored of pods whose fate is known: the series of kubelets and of kube-state-metrics, as
// samples of regular scrapes. Tests hold what the plugin says of them against the truth; a real Prometheus takes the same samples.
package past

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Pod is one with its whole fate.
type Pod struct {
	Namespace, Name, UID, Node string
	// Began and Gone bound its life, and from Evicted on it only stands as that; zero is never.
	Began, Evicted, Gone time.Time
	Containers           []Container
}

// Container is one of a pod: its limits and its lives.
type Container struct {
	Name string
	// MemoryLimit is in bytes, CPULimit in CPUs; 0 is none.
	MemoryLimit, CPULimit float64
	Lives                 []Life
}

// Life is the time of one of its cgroups.
type Life struct {
	Start time.Time
	// End is zero for one that lasts.
	End      time.Time
	Reason   string
	ExitCode int
	// Anon and Cache are bytes after some time of life; nil is none.
	Anon, Cache func(age time.Duration) float64
	// Use is CPUs, Throttled the part of periods cut short, Waiting the part of the time in which some thread waited.
	Use, Throttled, Waiting func(at time.Time) float64
}

// World is what is scraped.
type World struct {
	Pods []Pod
	// Every is the interval of scrapes.
	Every time.Duration
	// Gaps are times without a scrape.
	Gaps [][2]time.Time
	// Labels are put on each series, such as cluster.
	Labels map[string]string
	// Exported gives series of kube-state-metrics the names that they have where its own pod's stand in their way.
	Exported bool
	// Without are metrics that are not kept, and Dropped labels that no series has.
	Without, Dropped []string
	// Late is by how much a scrape can come after its time, each by its own part of that.
	Late time.Duration
	// Lingers is how long a kubelet goes on to tell of a container that ended.
	Lingers time.Duration
}

// Sample is a value at a moment.
type Sample struct {
	At    time.Time
	Value float64
}

// Series has its name as the label __name__.
type Series struct {
	Labels  map[string]string
	Samples []Sample
}

// Always is a figure that does not change.
func Always(v float64) func(time.Time) float64 { return func(time.Time) float64 { return v } }

// Held is memory that does not change.
func Held(v float64) func(time.Duration) float64 { return func(time.Duration) float64 { return v } }

type recorder struct {
	world World
	all   map[string]*Series
	known map[string]*Series
}

func (r *recorder) add(at time.Time, value float64, labels map[string]string) {
	name := labels["__name__"]
	if slices.Contains(r.world.Without, name) {
		return
	}
	// What tells its series from others of this world, without the work of writing their names.
	short := name + "|" + labels["uid"] + "|" + labels["pod"] + "|" + labels["container"] + "|" + labels["id"] + "|" + labels["resource"] + labels["reason"]
	if series := r.known[short]; series != nil {
		series.Samples = append(series.Samples, Sample{at, value})
		return
	}
	labels = maps.Clone(labels)
	maps.Copy(labels, r.world.Labels)
	for _, dropped := range r.world.Dropped {
		delete(labels, dropped)
	}
	if r.world.Exported && strings.HasPrefix(name, "kube_") {
		for _, label := range []string{"namespace", "pod", "container"} {
			if labels[label] != "" {
				labels["exported_"+label] = labels[label]
			}
		}
		labels["namespace"] = "monitoring"
		labels["pod"] = "kube-state-metrics-0"
		labels["container"] = "kube-state-metrics"
	}
	key := Key(labels)
	if r.all[key] == nil {
		r.all[key] = &Series{Labels: labels}
	}
	r.known[short] = r.all[key]
	r.all[key].Samples = append(r.all[key].Samples, Sample{at, value})
}

// Key is a series as the text format writes it.
func Key(labels map[string]string) string {
	names := make([]string, 0, len(labels))
	for name, value := range labels {
		if name != "__name__" && value != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	key := append(make([]byte, 0, 256), labels["__name__"]...)
	for i, name := range names {
		key = append(append(append(key, "{,"[min(i, 1)]), name...), '=')
		key = strconv.AppendQuote(key, labels[name])
	}
	if len(names) == 0 {
		key = append(key, '{')
	}
	return string(append(key, '}'))
}

// Scrape is what is stored of the time from one moment to another, in the order of names.
func (w World) Scrape(from, until time.Time) []Series {
	r := &recorder{world: w, all: map[string]*Series{}, known: map[string]*Series{}}
	for _, p := range w.Pods {
		counters := map[string]float64{} // of the pod's cgroup, by container and life
		before := from.Add(-w.Every)
		for i, due := 0, from; !due.After(until); i, due = i+1, due.Add(w.Every) {
			at := due.Add(w.Late * time.Duration(i*7%10) / 10)
			if at.Before(p.Began) || (!p.Gone.IsZero() && !at.Before(p.Gone)) {
				continue
			}
			silent := slices.ContainsFunc(w.Gaps, func(g [2]time.Time) bool { return !at.Before(g[0]) && at.Before(g[1]) })
			r.pod(p, at, at.Sub(before), counters, silent)
			before = at
		}
	}
	out := make([]Series, 0, len(r.all))
	for _, key := range slices.Sorted(maps.Keys(r.all)) {
		out = append(out, *r.all[key])
	}
	return out
}

func (r *recorder) pod(p Pod, at time.Time, every time.Duration, counters map[string]float64, silent bool) {
	add := func(value float64, labels map[string]string) {
		if !silent {
			r.add(at, value, labels)
		}
	}
	state := func(name, container string, more ...string) map[string]string {
		labels := map[string]string{"__name__": name, "namespace": p.Namespace, "pod": p.Name, "uid": p.UID, "container": container}
		for i := 0; i+1 < len(more); i += 2 {
			labels[more[i]] = more[i+1]
		}
		return labels
	}
	slice := "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + strings.ReplaceAll(p.UID, "-", "_") + ".slice"
	add(1, state("kube_pod_info", "", "node", p.Node))
	if !p.Began.IsZero() {
		add(float64(p.Began.Unix()), state("kube_pod_created", ""))
	}
	if !p.Evicted.IsZero() {
		add(map[bool]float64{true: 1}[!at.Before(p.Evicted)], state("kube_pod_status_reason", "", "reason", "Evicted"))
		if !at.Before(p.Evicted) {
			return
		}
	}
	for _, c := range p.Containers {
		c.status(at, state, add)
		for i, l := range c.Lives {
			if l.Start.After(at) || (!l.End.IsZero() && !l.End.After(at)) {
				if l.End.After(at.Add(-every)) && !l.End.After(at) { // its peak was reached after the last scrape
					counters["peak"] = max(counters["peak"], l.held(l.End.Sub(l.Start)))
				}
				if !l.Start.After(at) && at.Before(l.End.Add(r.world.Lingers)) {
					r.life(p, c, i, l.End, 0, counters, slice, add)
				}
				continue
			}
			r.life(p, c, i, at, every, counters, slice, add)
		}
	}
	add(counters["peak"], map[string]string{"__name__": "container_memory_max_usage_bytes", "namespace": p.Namespace, "pod": p.Name, "id": slice})
}

// status is what kube-state-metrics tells of a container.
func (c Container) status(at time.Time, state func(name, container string, more ...string) map[string]string, add func(float64, map[string]string)) {
	if c.MemoryLimit > 0 {
		add(c.MemoryLimit, state("kube_pod_container_resource_limits", c.Name, "resource", "memory", "unit", "byte"))
	}
	if c.CPULimit > 0 {
		add(c.CPULimit, state("kube_pod_container_resource_limits", c.Name, "resource", "cpu", "unit", "core"))
	}
	starts := 0
	var last *Life
	for i := range c.Lives {
		l := &c.Lives[i]
		if !l.Start.After(at) {
			starts++
		}
		if l.End.IsZero() || l.End.After(at) {
			continue
		}
		// For a moment its state is that it ended; then it waits for its next start, and that was its last state.
		if i == len(c.Lives)-1 || (c.Lives[i+1].Start.After(at) && at.Sub(l.End) < stopped) {
			add(1, state("kube_pod_container_status_terminated_reason", c.Name, "reason", l.Reason))
		} else {
			last = l
		}
	}
	add(float64(max(starts-1, 0)), state("kube_pod_container_status_restarts_total", c.Name))
	if last != nil {
		add(1, state("kube_pod_container_status_last_terminated_reason", c.Name, "reason", last.Reason))
		add(float64(last.ExitCode), state("kube_pod_container_status_last_terminated_exitcode", c.Name))
		add(float64(last.End.Unix()), state("kube_pod_container_status_last_terminated_timestamp", c.Name))
	}
}

// stopped is how long a container stands as ended before it waits for its next start.
const stopped = 10 * time.Second

func (l Life) held(age time.Duration) float64 {
	sum := 0.0
	for _, part := range []func(time.Duration) float64{l.Anon, l.Cache} {
		if part != nil {
			sum += part(age)
		}
	}
	return sum
}

func (r *recorder) life(p Pod, c Container, i int, at time.Time, every time.Duration, counters map[string]float64, slice string, add func(float64, map[string]string)) {
	l := c.Lives[i]
	age := at.Sub(l.Start)
	name := fmt.Sprintf("%s-%d", c.Name, i)
	of := func(metric string) map[string]string {
		return map[string]string{
			"__name__": metric, "namespace": p.Namespace, "pod": p.Name, "container": c.Name, "name": p.UID + name, "image": "registry.example/" + c.Name,
			"id": slice + "/cri-containerd-" + p.UID + name + ".scope",
		}
	}
	span := min(every, age).Seconds() // since the last scrape
	figure := func(of func(time.Time) float64) float64 {
		if of == nil {
			return 0
		}
		return of(at)
	}
	count := func(metric string, by float64) {
		counters[metric+name] += by
		add(counters[metric+name], of(metric))
	}
	if c.CPULimit > 0 {
		count("container_cpu_cfs_periods_total", 10*span)
		count("container_cpu_cfs_throttled_periods_total", 10*span*figure(l.Throttled))
	}
	count("container_cpu_usage_seconds_total", span*figure(l.Use))
	count("container_pressure_cpu_waiting_seconds_total", span*figure(l.Waiting))
	if l.Anon != nil {
		add(l.Anon(age), of("container_memory_rss"))
	}
	if l.Cache != nil {
		add(l.Cache(age), of("container_memory_cache"))
	}
	held := l.held(age)
	add(held, of("container_memory_working_set_bytes"))
	counters["peak"+name] = max(counters["peak"+name], held)
	counters["peak"] = max(counters["peak"], held)
	add(counters["peak"+name], of("container_memory_max_usage_bytes"))
}
