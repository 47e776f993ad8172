package main

import (
	"encoding/json"
	"errors"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	period = 14 * 24 * time.Hour
	server = "constructed"
)

// story is what happened to a workload. The peaks are shares of its present requests.
type story struct {
	cpuPeak, memoryPeak float64
	// before is its total request at the start, as a share of the present one.
	before float64
}

// Most workloads are sized well. These are not, or have grown.
var (
	usual   = story{cpuPeak: 0.86, memoryPeak: 0.82, before: 1}
	stories = map[string]story{
		"shop/search":   {cpuPeak: 0.135, memoryPeak: 0.19, before: 0.5},
		"shop/checkout": {cpuPeak: 0.86, memoryPeak: 1.3, before: 1},
		"jobs/etl":      {cpuPeak: 0.86, memoryPeak: 0.82, before: 0.5},
		"edge/gateway":  {cpuPeak: 0.86, memoryPeak: 0.82, before: 1.5},
	}
	// deleted are the requests of a Deployment that is gone.
	deleted = replicas{namespace: "shop", stem: "recommend-6d5f7c9b84-" + workload.StemSuffix, cpus: 6, bytes: 12 << 30}
)

// replicas is the total request of the pods with one stem.
type replicas struct {
	namespace, stem string
	cpus, bytes     float64
}

func storyOf(subject workload.Subject) story {
	if own, found := stories[subject.Namespace+"/"+subject.Name]; found {
		return own
	}
	return usual
}

func addHistory(files fstest.MapFS, fleet *snapshot.Snapshot) error {
	pods, err := fleet.Pods()
	if err != nil {
		return err
	}
	now := fleet.Manifest().CapturedAt
	write := func(name string, content any) {
		data, errMarshal := json.Marshal(content)
		err = errors.Join(err, errMarshal)
		files[name] = &fstest.MapFile{Data: data}
	}
	write(usage.File, usageOf(pods, usage.NewWindow(now, period)))

	index := prometheus.Index{Server: server, Window: prometheus.RequestsWindow(now, period)}
	index.Queries = prometheus.RequestsQueries(index.Window, prometheus.UsualLabels, "", nil)[:2]
	for i, result := range [][]series{requestsOf(pods, index.Window), {newSeries(nil, index.Window, 1, 1)}} {
		write(path.Join(path.Dir(prometheus.RequestsIndexFile), index.Queries[i].File),
			map[string]any{"status": "success", "data": map[string]any{"resultType": "matrix", "result": result}})
	}
	write(prometheus.RequestsIndexFile, index)
	return errors.Join(err, addWeekend(files, pods, now))
}

func usageOf(pods []corev1.Pod, w prometheus.Window) usage.History {
	history := usage.History{Server: server, From: w.From, Until: w.Until, StepSeconds: int(w.Step.Seconds())}
	seen := map[workload.Subject]bool{}
	for i := range pods {
		subject := usage.SubjectOf(&pods[i].ObjectMeta)
		if seen[subject] {
			continue
		}
		seen[subject] = true
		record := usage.Workload{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}
		for _, container := range pods[i].Spec.Containers {
			requests := container.Resources.Requests
			cpu := daily(w, storyOf(subject).cpuPeak*float64(requests.Cpu().MilliValue()), 0.6)
			record.Containers = append(record.Containers, usage.Container{Name: container.Name, MilliCPU: cpu, MilliCPUP99: new(slices.Max(cpu)),
				MemoryMiB: daily(w, storyOf(subject).memoryPeak*float64(requests.Memory().Value()>>20), 0.3)})
			addIncident(&record.Containers[len(record.Containers)-1], &pods[i], w)
		}
		history.Workloads = append(history.Workloads, record)
	}
	return history
}

// daily returns a load that peaks at 18:00, and is lower by the share swing at 06:00.
func daily(w prometheus.Window, peak, swing float64) (steps usage.Steps) {
	for at := w.From.Add(w.Step); !at.After(w.Until); at = at.Add(w.Step) {
		low := (1 - math.Cos(2*math.Pi*float64(at.Hour()-18)/24)) / 2
		steps = append(steps, int32(math.Round(peak*(1-swing*low))))
	}
	return steps
}

// series is one result of a range query.
type series struct {
	Metric map[string]string `json:"metric"`
	Values [][2]any          `json:"values"`
}

// newSeries has a point for each day. The value changes from before to after four days before the end.
func newSeries(labels map[string]string, w prometheus.Window, before, after float64) series {
	s := series{Metric: labels}
	for at := w.From; !at.After(w.Until); at = at.Add(w.Step) {
		value := before
		if w.Until.Sub(at) < 4*24*time.Hour {
			value = after
		}
		s.Values = append(s.Values, [2]any{at.Unix(), strconv.FormatFloat(value, 'f', -1, 64)})
	}
	return s
}

// requestsOf returns the requests that changed. The others make no difference to a report.
func requestsOf(pods []corev1.Pod, w prometheus.Window) (result []series) {
	add := func(r replicas, before, after float64) {
		for i, amount := range []float64{r.cpus, r.bytes} {
			labels := map[string]string{"namespace": r.namespace, "pod_stem": r.stem, "resource": []string{"cpu", "memory"}[i]}
			result = append(result, newSeries(labels, w, before*amount, after*amount))
		}
	}
	totals := map[workload.Subject]replicas{}
	for i := range pods {
		subject := usage.SubjectOf(&pods[i].ObjectMeta)
		total := totals[subject]
		total.namespace = subject.Namespace
		total.stem = workload.PodStem(pods[i].Name)
		for _, container := range pods[i].Spec.Containers {
			total.cpus += container.Resources.Requests.Cpu().AsApproximateFloat64()
			total.bytes += container.Resources.Requests.Memory().AsApproximateFloat64()
		}
		totals[subject] = total
	}
	for _, subject := range slices.SortedFunc(maps.Keys(totals), func(left, right workload.Subject) int {
		return slices.Compare([]string{left.Namespace, left.Name}, []string{right.Namespace, right.Name})
	}) {
		if before := storyOf(subject).before; before != 1 {
			add(totals[subject], before, 1)
		}
	}
	add(deleted, 1, 0)
	return result
}
