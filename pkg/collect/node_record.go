package collect

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/internal/runs"
)

const (
	// recordInterval gives a run of two seconds ten samples.
	recordInterval = 200 * time.Millisecond
	// overlap is how long before its renewal a recording debug pod's replacement starts, so that no container run is missed.
	overlap = 30 * time.Second
	// recorderStart is how long a recording debug pod may take to start.
	recorderStart = time.Minute
)

// Record samples the containers of these pods in the background into [TopRequest.Runs], until it is called with other pods.
// Call it every few seconds, because it also renews the debug pods. The node of a terminated pod keeps its debug pod, because the next
// pod may start there. Record returns the nodes that cannot be recorded, each with the reason.
func (t *Top) Record(pods []corev1.Pod) map[string]error {
	failed := map[string]error{}
	nodes, uidsByNode := groupPodsToRecord(pods)
	if t.streams != nil {
		t.streams.recorded = nodes
		t.streams.follow(t.streams.shown) // applies the new list of recorded nodes
	}
	for _, node := range nodes {
		err := errNoRecorder
		if t.streams != nil {
			err = t.streams.of[node].ensureRecording(uidsByNode[node])
		}
		if err != nil {
			_, why := failureOf(err)
			failed[node] = errors.New(why)
		}
	}
	return failed
}

// groupPodsToRecord returns the nodes to which the pods are scheduled, and by node the UIDs of the pods that have not terminated.
func groupPodsToRecord(pods []corev1.Pod) (nodes []string, uidsByNode map[string][]string) {
	uidsByNode = map[string][]string{}
	for i := range pods {
		node := pods[i].Spec.NodeName
		if node == "" || validatePathSegments(node) != nil {
			continue
		}
		if !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
		if !isTerminalPhase(pods[i].Status.Phase) {
			uidsByNode[node] = append(uidsByNode[node], cgroup.PodUID(&pods[i]))
		}
	}
	return nodes, uidsByNode
}

// RecorderIsStarting reports whether a debug pod of [Top.Record] is still starting, so that a short container run would be missed.
func (t *Top) RecorderIsStarting() bool {
	return t.streams != nil && slices.ContainsFunc(t.streams.recorded, func(node string) bool {
		n := t.streams.of[node]
		return n != nil && n.pod != nil && !isClosed(n.pod.ready) && !isClosed(n.pod.ended)
	})
}

var errNoRecorder = errors.New("it needs --access=node")

// ensureRecording sets the pods to record on the node, and starts or renews its debug pod as needed, without waiting for it.
// It returns an error if a debug pod failed recently, or if n is nil, which means that the limit on debug pods is reached.
func (n *nodeStream) ensureRecording(podUIDs []string) error {
	if n == nil {
		return errMostPods
	}
	slices.Sort(podUIDs)
	n.recording.Store(&podUIDs)
	n.dropEndedRecorder()
	switch {
	case n.pod == nil && time.Now().Before(n.again): // it is too early to try again after a failure
		return n.failed
	case n.pod == nil:
		n.pod = n.open(recorderStart, nil)
	case n.next != nil && isClosed(n.next.ready) && !isClosed(n.next.ended): // the replacement is running, so switch to it
		n.pod.cancel()
		n.pod = n.next
		n.next = nil
	case n.pod.age() > renewal: // the node has no capacity for a second debug pod
		n.renew(recorderStart)
	case n.pod.age() > renewal-overlap && n.next == nil && n.pods.Via == (nodepod.Via{}):
		// Start the replacement early, so that no container run is missed. With --via, there is no debug pod to replace.
		n.next = n.open(overlap, nil)
	}
	return nil
}

// dropEndedRecorder drops the node's debug pod if it has ended. If the pod never ran or ended soon after its start, it also records the
// failure and delays the next debug pod.
func (n *nodeStream) dropEndedRecorder() {
	if p := n.pod; p != nil && isClosed(p.ended) {
		n.drop()
		if !p.ran || p.age() <= youth {
			n.failed = p.err
			n.again = time.Now().Add(abstinence)
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// nodeRecorder takes the samples of one debug pod for a recorder.
type nodeRecorder struct {
	recorder *runs.Recorder
	node     string
	// pods are the UIDs requested in the last sample, and seen is what that sample showed.
	pods []string
	seen runs.Seen
	// tasks is the task count at lastSearch, the time of the last process search. lastStatusRead is when the processes' status was last
	// read.
	tasks                      uint64
	lastSearch, lastStatusRead time.Time
	processes                  int
}

// nextSampleDetail decides which optional steps the next sample performs: locating cgroups, searching for processes and reading their
// status. The search is the most expensive, so it is frequent only just after a container starts, when processes change most.
func (r *nodeRecorder) nextSampleDetail(pods []string, now time.Time) reader.Detail {
	const processesPerInterval = 32
	changed := !slices.Equal(pods, r.pods)

	// The status is read less often as the youngest container ages, up to once a second, and still less often if there are many processes.
	statusPause := max(min(r.seen.Youngest/50, time.Second), time.Duration(r.processes/processesPerInterval)*recordInterval)
	return reader.Detail{
		Locate: changed || r.seen.Unlocated,
		Find:   changed || r.seen.NewProgram || r.isProcessSearchDue(now),
		Status: now.Sub(r.lastStatusRead) >= statusPause,
	}
}

// isProcessSearchDue reports whether enough time has passed for another search for processes, and they may have changed since the last.
func (r *nodeRecorder) isProcessSearchDue(now time.Time) bool {
	const longestPause = 5 * time.Second
	sinceSearch := now.Sub(r.lastSearch)
	// The pause is a quarter of the youngest container's age, but at least two samples and at most longestPause.
	searchDue := sinceSearch >= min(max(r.seen.Youngest/4, 2*recordInterval), longestPause)
	// A process can replace another without changing the task count, so also search while a container is young, and after a long gap.
	mayHaveChanged := r.seen.Tasks != r.tasks || r.seen.Youngest < 2*longestPause || sinceSearch >= 6*longestPause
	return searchDue && mayHaveChanged
}

// sample takes one sample and adds it to the recorder, unless there are no pods to record.
func (r *nodeRecorder) sample(ctx context.Context, samples *reader.Samples, pods []string) error {
	if len(pods) == 0 {
		return nil
	}
	now := time.Now()
	detail := r.nextSampleDetail(pods, now)
	reading, err := samples.Record(pods, detail)
	if err != nil || ctx.Err() != nil {
		return err
	}
	sample := reading.Samples[0]
	if !sample.Begin.HasUptime {
		return errors.New("the node's /proc/uptime is not visible")
	}
	files := map[string][]byte{}
	processes := 0
	for _, f := range sample.Files {
		files[f.Path] = f.Data
		if isProcStatusFile(f.Path) {
			processes++
		}
	}
	r.seen = r.recorder.AddNode(runs.NodeSample{Node: r.node, Uptime: sample.Begin.Uptime, Pods: pods, Files: files})
	r.pods = pods
	if detail.Find {
		r.lastSearch = now
		r.tasks = r.seen.Tasks
	}
	if detail.Find || detail.Status {
		r.lastStatusRead = now
		r.processes = processes
	}
	return nil
}

func isProcStatusFile(file string) bool { return path.Base(file) == "status" }

// redactRuns removes from a bundle's recorded container runs those whose namespace inScope rejects. It returns nil if data is invalid.
func redactRuns(data []byte, inScope func(namespace string) bool) []byte {
	record, err := runs.Parse(data)
	if err != nil {
		return nil
	}
	record.Runs = slices.DeleteFunc(record.Runs, func(r runs.Run) bool { return !inScope(r.Namespace) })
	return record.JSON()
}
