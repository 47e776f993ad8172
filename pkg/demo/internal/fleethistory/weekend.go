package main

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/incidents"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/past"
)

// This file constructs the four days before the snapshot, which is of a Tuesday at 10:00 UTC. They have one incident of each kind.

const (
	weekendLength = 4 * 24 * time.Hour
	// weekendSteps are few, to keep the binary small.
	weekendSteps = 192
	mebibyte     = 1 << 20
)

// The workloads with an incident. Those with a limit have it in the snapshot too.
const (
	killed    = "tools/wiki"
	throttled = "tools/sso"
	leaking   = "tools/billing"
	evicted   = "jobs/etl"
	// repacked is a NodePool.
	repacked = "data"
)

// weekend is the period that ends at its time.
type weekend struct{ time.Time }

// on returns an hour of the last such day.
func (w weekend) on(day time.Weekday, hour float64) time.Time {
	midnight := w.Truncate(24*time.Hour).AddDate(0, 0, -int(w.Weekday()-day+7)%7)
	return midnight.Add(time.Duration(hour * float64(time.Hour)))
}

// leak returns the memory of the leaking pod, which has reached its present usage after some days.
func leak(age time.Duration) float64 { return (110 + 5.05*age.Hours()) * mebibyte }

// podsOf returns the past of a present pod, and of its predecessor if that has an incident. isFirst is set for one replica of a workload.
func (w weekend) podsOf(pod *corev1.Pod, isFirst bool) []past.Pod {
	spec := pod.Spec.Containers[0]
	calm := past.Life{Start: pod.CreationTimestamp.Time, Anon: past.Held(0.6 * spec.Resources.Requests.Memory().AsApproximateFloat64()),
		Use: past.Always(0.6 * spec.Resources.Requests.Cpu().AsApproximateFloat64())}
	withLives := func(p past.Pod, lives ...past.Life) past.Pod {
		p.Containers = []past.Container{{Name: spec.Name, MemoryLimit: spec.Resources.Limits.Memory().AsApproximateFloat64(), CPULimit: spec.Resources.Limits.Cpu().AsApproximateFloat64(), Lives: lives}}
		return p
	}
	present := withLives(past.Pod{Namespace: pod.Namespace, Name: pod.Name, UID: string(pod.UID), Node: pod.Spec.NodeName, Began: calm.Start}, calm)
	earlier := past.Pod{Namespace: pod.Namespace, Name: pod.GenerateName + "k7w2d", UID: string(pod.UID) + "0", Node: pod.Spec.NodeName, Began: w.on(time.Friday, 6), Gone: calm.Start}
	first := calm
	first.Start = earlier.Began
	switch name := nameOf(workload.SubjectOf(&pod.ObjectMeta)); {
	case name == killed:
		return []past.Pod{present, withLives(earlier, killedLives(first, spec.Resources.Limits.Memory().AsApproximateFloat64(), w.on(time.Saturday, 19))...)}
	case name == throttled:
		isBusy := func(at time.Time) bool { return at.After(w.on(time.Monday, 4)) && !at.After(w.on(time.Monday, 9)) }
		first.Throttled = func(at time.Time) float64 { return map[bool]float64{true: 0.7}[isBusy(at)] }
		first.Use = func(at time.Time) float64 { return map[bool]float64{true: 0.49, false: 0.15}[isBusy(at)] }
		return []past.Pod{present, withLives(earlier, first)}
	case name == leaking:
		calm.Anon = leak
		return []past.Pod{withLives(present, calm)}
	case name == evicted && isFirst:
		earlier.Evicted = w.on(time.Sunday, 2.25)
		earlier.Gone = earlier.Evicted.Add(time.Hour)
		return []past.Pod{present, withLives(earlier, first)}
	case name == evicted:
		return []past.Pod{present}
	}
	return nil
}

func nameOf(subject workload.Subject) string { return subject.Namespace + "/" + subject.Name }

// killedLives returns the runs of a container whose memory reaches its limit six times, once an hour.
func killedLives(life past.Life, limit float64, firstKill time.Time) (lives []past.Life) {
	calm := life
	for i := range 6 {
		life.End = firstKill.Add(time.Duration(i) * time.Hour)
		life.Reason = prometheus.OOMKilled
		life.ExitCode = prometheus.ExitSIGKILL
		spikesAt := life.End.Sub(life.Start) - 15*time.Minute
		life.Anon = func(age time.Duration) float64 {
			return map[bool]float64{true: 0.99 * limit, false: calm.Anon(0)}[age >= spikesAt]
		}
		lives = append(lives, life)
		calm.Start = life.End.Add(time.Minute)
		life = calm
	}
	return append(lives, calm)
}

// turnover returns Karpenter's counters: six nodes came and went on Saturday morning.
func (w weekend) turnover(window prometheus.Window) (all []past.Series) {
	for _, name := range []string{"karpenter_nodeclaims_created_total", prometheus.ClaimsDisrupted} {
		s := past.Series{Labels: map[string]string{"__name__": name, "nodepool": repacked, "reason": "underutilized"}}
		for at := window.From.Add(-window.Step); !at.After(window.Until); at = at.Add(window.Step) {
			s.Samples = append(s.Samples, past.Sample{At: at, Value: math.Floor(min(max(at.Sub(w.on(time.Saturday, 8)).Hours(), 0), 6))})
		}
		all = append(all, s)
	}
	return all
}

// addWeekend stores what scan --since would have read.
func addWeekend(files fstest.MapFS, pods []corev1.Pod, now time.Time) error {
	w := weekend{now}
	window := prometheus.WindowOf(now, weekendLength, weekendSteps)
	world := past.World{Every: 5 * time.Minute, Dropped: []string{"image", "name"}}
	seen := map[workload.Subject]bool{}
	for i := range pods {
		subject := workload.SubjectOf(&pods[i].ObjectMeta)
		world.Pods = append(world.Pods, w.podsOf(&pods[i], !seen[subject])...)
		seen[subject] = true
	}
	series := world.Scrape(window.From.Add(-time.Hour), now)
	var queries []prometheus.Query
	for _, metric := range prometheus.Metrics() {
		if slices.ContainsFunc(series, func(s past.Series) bool { return s.Labels["__name__"] == metric.Name }) && metric.Name != prometheus.CPUWaiting {
			queries = append(queries, metric.Queries(prometheus.Subject{Namespace: "jobs", OtherNamespaces: []string{"tools"}, Pods: ".+"}, prometheus.UsualLabels, window, "")...)
		}
	}
	record, err := json.Marshal(incidents.Record{From: window.From, Until: window.Until, NeedsSince: true})
	files[incidents.File] = &fstest.MapFile{Data: record}
	return errors.Join(err, addResponses(files, prometheus.IndexFile, window, queries, series),
		addResponses(files, prometheus.KarpenterIndexFile, window, prometheus.KarpenterQueries(window, nil), w.turnover(window)))
}

func addResponses(files fstest.MapFS, indexFile string, window prometheus.Window, queries []prometheus.Query, from past.Server) error {
	for _, q := range queries {
		start, end := q.Range()
		data, err := from.Get(context.Background(), "/api/v1/query_range", url.Values{
			"query": {q.Query}, "start": {strconv.FormatInt(start.Unix(), 10)}, "end": {strconv.FormatInt(end.Unix(), 10)}, "step": {strconv.Itoa(q.StepSeconds)},
		})
		if err != nil {
			return err
		}
		files[path.Join(path.Dir(indexFile), q.File)] = &fstest.MapFile{Data: data}
	}
	data, err := json.Marshal(prometheus.Index{Server: server, Window: window, NeedsSince: true, Queries: queries})
	files[indexFile] = &fstest.MapFile{Data: data}
	return err
}

// addIncident makes the usage of a pod's container agree with the weekend.
func addIncident(c *usage.Container, pod *corev1.Pod, w prometheus.Window) {
	switch nameOf(workload.SubjectOf(&pod.ObjectMeta)) {
	case killed:
		c.OOMKilled = true
	case throttled:
		c.Throttled = new(0.7)
	case leaking:
		for i := range c.MemoryMiB {
			age := w.From.Add(time.Duration(i+1) * w.Step).Sub(pod.CreationTimestamp.Time)
			c.MemoryMiB[i] = int32(leak(max(age, 0)) / mebibyte)
		}
	}
}
