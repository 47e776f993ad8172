package prometheus

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// RequestsIndexFile lists the queries for what pods requested in the past.
const RequestsIndexFile = Folder + "/requests/queries.json"

const (
	containerRequests = "kube_pod_container_resource_requests"
	// requestsScraped names the series that show when kube-state-metrics was scraped. Without them, a gap would look like no requests.
	requestsScraped = containerRequests + ":count"
	// stemLabel has the [workload.PodStem] by which the server adds up replicas.
	stemLabel    = "pod_stem"
	requestSteps = 16
	// maxRequest bounds a value of an untrusted series.
	maxRequest = 1 << 56
)

// ErrNoRequests is returned if a server does not have the requests of pods at two moments.
var ErrNoRequests = errors.New("it has no history of " + containerRequests + " from kube-state-metrics")

// RequestsWindow is like [NewWindow], but has few steps, and begins exactly length before its end.
func RequestsWindow(until time.Time, length time.Duration) Window {
	w := WindowOf(until, length, requestSteps)
	w.From = w.Until.Add(-length)
	return w
}

// RequestsQueries returns the queries for the requests of running pods at both ends of a window. The moments between them stand in if
// the data begin later. An empty namespace means all.
func RequestsQueries(w Window, l Labels, namespace string, match []string) (out []Query) {
	selector := func(matchers ...string) string { return "{" + strings.Join(slices.Concat(matchers, match), ",") + "}" }
	inScope := l.Namespace + `!=""`
	if namespace != "" {
		inScope = l.Namespace + "=" + strconv.Quote(namespace)
	}
	pod := l.Namespace + ", " + l.Pod
	sidecars := fmt.Sprintf(`kube_pod_init_container_resource_requests%s and on (%s, %s) kube_pod_init_container_info%s`,
		selector(inScope), pod, l.Container, selector(inScope, `restart_policy="Always"`))
	running := fmt.Sprintf(`max by (%s, %s, resource) (%s%s or (%s)) unless on (%[1]s) (kube_pod_status_phase%[6]s == 1)`,
		pod, l.Container, containerRequests, selector(inScope), sidecars, selector(inScope, `phase=~"Pending|Succeeded|Failed"`))
	withStem := fmt.Sprintf(`label_replace(label_replace(%s, %q, "$1", %q, "(.+)"), %[2]q, %[4]q, %[3]q, %[5]q)`,
		running, stemLabel, l.Pod, "${1}"+workload.StemSuffix, workload.GeneratedName)
	expressions := []Query{
		{Metric: containerRequests, Query: fmt.Sprintf("sum by (%s, %s, resource) (%s)", l.Namespace, stemLabel, withStem)},
		// This one keeps the label that names the cluster.
		{Metric: requestsScraped, Query: fmt.Sprintf("count without (%s, %s, node, uid) (%s%s)", pod, l.Container, containerRequests, selector(l.Pod+`!=""`, `resource="cpu"`))},
	}
	at := func(moment time.Time) Window { return Window{moment.Add(-minStep), moment, minStep} }
	aligned := Window{w.From.Truncate(w.Step), w.Until.Truncate(w.Step), w.Step}
	for _, part := range append(aligned.pages(), at(w.From), at(w.Until)) {
		for _, q := range expressions {
			q.File = fmt.Sprintf("requests-%d.json", len(out))
			q.Labels = l
			q.Window = part
			q.StepSeconds = int(part.Step / time.Second)
			out = append(out, q)
		}
	}
	return out
}

// Requests is what pods requested at the first and the last moment of a time range that has data.
type Requests struct {
	From, Until time.Time
	Changes     []RequestChange
}

// RequestChange is how the request for a resource changed, in cores or in the resource's base unit.
type RequestChange struct {
	// Stem is the [workload.PodStem] of the pods.
	Namespace, Stem string
	// Resource is spelled as by [ResourceLabel].
	Resource string
	By       float64
}

// ResourceLabel returns the name of a resource as kube-state-metrics spells it, such as nvidia_com_gpu.
func ResourceLabel(name string) string {
	return strings.NewReplacer(".", "_", "/", "_", "-", "_").Replace(name)
}

// ReadRequests parses the requests that are stored in a bundle. Its arguments are those of [Read].
func ReadRequests(file func(string) ([]byte, error), since time.Duration, until time.Time) (*Requests, error) {
	w, all, err := readController(file, RequestsIndexFile, "kube-state-metrics", since, until)
	if err != nil {
		return nil, err
	}
	var moments []int64
	for _, s := range all {
		for _, p := range s.Points {
			// A query frontend rounds the start down to a minute.
			if s.Labels["__name__"] == requestsScraped && p.At().After(w.From.Add(-minStep)) && !p.At().After(w.Until) {
				moments = append(moments, p.Millis)
			}
		}
	}
	slices.Sort(moments)
	moments = slices.Compact(moments)
	if len(moments) < 2 {
		return nil, ErrNoRequests
	}
	first := Point{Millis: moments[0]}
	last := Point{Millis: moments[len(moments)-1]}
	requests := &Requests{From: first.At(), Until: last.At()}
	if w.Until.Sub(requests.Until) > w.Step {
		return nil, fmt.Errorf("the data of kube-state-metrics end at %s", requests.Until.Format(time.RFC3339))
	}
	for _, s := range all {
		if by := s.requestAt(last.Millis) - s.requestAt(first.Millis); by != 0 && s.Labels["__name__"] == containerRequests {
			namespace := cmp.Or(s.Labels[ExportedLabels.Namespace], s.Labels[UsualLabels.Namespace])
			requests.Changes = append(requests.Changes, RequestChange{Namespace: namespace, Stem: s.Labels[stemLabel], Resource: s.Labels["resource"], By: by})
		}
	}
	return requests, nil
}

// requestAt returns the value at a moment at which kube-state-metrics was scraped. Without a point, the pods did not run.
func (s Series) requestAt(millis int64) float64 {
	if i := slices.IndexFunc(s.Points, func(p Point) bool { return p.Millis == millis }); i >= 0 {
		return min(max(s.Points[i].Value, 0), maxRequest)
	}
	return 0
}
