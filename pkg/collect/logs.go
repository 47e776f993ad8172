package collect

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

const (
	logRight    = "get pods/log"
	maxLogBytes = 512 << 10
)

// logTails are the tailLines values, tried in turn until the log fits, because limitBytes cuts off the newest lines.
var logTails = []int{1000, 100, 10}

var errLogGone = errors.New("the kubelet no longer has this log")

// readLogs reads, in the background, the log tails of the selected containers on a node. It does nothing if kubeletErr is set.
// Call it after the pods were last read, because their status decides which run is current and which is previous.
func (c *collector) readLogs(ctx context.Context, node string, kubeletErr error) {
	if !c.nodes.programs.inspect || kubeletErr != nil {
		return
	}
	for _, pod := range c.selectedPodsOn(node) {
		for _, s := range c.nodes.programs.selectedStatuses(pod) {
			c.readLogsOf(ctx, &c.work, pod, s)
		}
	}
}

// readLogsOf adds the reads of a container's current and previous log to a group.
func (c *collector) readLogsOf(ctx context.Context, reads *sync.WaitGroup, pod *corev1.Pod, s corev1.ContainerStatus) {
	if apiclient.ValidatePathSegments(pod.Namespace, pod.Name, s.Name) != nil {
		return
	}
	justCrashed := s.State.Terminated != nil && hasCrashed(s)
	if s.State.Running != nil || justCrashed {
		reads.Go(func() { c.readLog(ctx, pod, s, false) })
	}
	if s.State.Terminated == nil && s.LastTerminationState.Terminated != nil {
		reads.Go(func() { c.readLog(ctx, pod, s, true) })
	}
}

// readLog reads a container's current or previous log, and stores only which known messages it contains.
// No text of the response reaches the snapshot, even on an error.
func (c *collector) readLog(ctx context.Context, pod *corev1.Pod, s corev1.ContainerStatus, previous bool) {
	c.nodes.programs.logSlot <- struct{}{} // cannot block forever: slot holders end with ctx
	defer func() { <-c.nodes.programs.logSlot }()
	file := program.LogFile(pod.Namespace, pod.Name, s.Name, previous)
	log, err := c.client.scanLog(ctx, pod, s.Name, previous)
	if errors.Is(err, errLogGone) && s.State.Waiting != nil {
		// The kubelet removes the log of a run when the next run ends. The pod's status can lag behind that, and then the log of the last
		// crash is the current log instead of the previous one.
		log, err = c.client.scanLog(ctx, pod, s.Name, false)
	}
	if err == nil {
		err = c.builder.Add(file, log.JSON())
	}
	if _, heapIsFull := log.Find(program.JVMHeapFull, program.NodeJSHeapFull, program.DotNetHeapFull); heapIsFull {
		c.readEarlierSizes(ctx, &pod.ObjectMeta)
	}
	noSuchRun := apiclient.HasStatus(err, http.StatusBadRequest) // as for the container of an evicted pod
	if errors.Is(err, errLogGone) || noSuchRun {
		apiclient.Account(err)
		c.builder.Gap(snapshot.Gap{Path: file, Reason: snapshot.ReasonNotFound, Detail: errLogGone.Error()})
	} else if err != nil {
		c.recordGap(file, err, logRight)
	}
}

// scanLog fetches the tail of a container's log and matches it against known messages. It retries with fewer lines if the tail exceeds the
// size limit.
func (c *Client) scanLog(ctx context.Context, pod *corev1.Pod, container string, previous bool) (program.Log, error) {
	ctx, cancel := withKubeletTimeout(ctx)
	defer cancel()
	var log program.Log
	for _, lines := range logTails {
		text, err := c.api.GetText(ctx, apiclient.PodPath(pod.Namespace, pod.Name)+"/log", url.Values{
			"container": {container}, "previous": {strconv.FormatBool(previous)}, "timestamps": {"true"},
			"tailLines": {strconv.Itoa(lines)}, "limitBytes": {strconv.Itoa(maxLogBytes)},
		}, maxLogBytes)
		if err != nil {
			return log, err
		}
		// The kubelet returns these errors with status 200 in place of the log. A real log line would begin with a timestamp.
		if bytes.HasPrefix(text, []byte("unable to retrieve container logs")) || bytes.HasPrefix(text, []byte("failed to try resolving symlinks")) {
			return log, errLogGone
		}
		log = program.ScanLog(text)
		log.Truncated = len(text) >= maxLogBytes
		if !log.Truncated {
			break
		}
	}
	return log, nil
}

// redactLog re-encodes a stored log scan for sharing. It returns nil if the scan is invalid or inScope rejects its namespace.
func redactLog(name string, data []byte, inScope func(namespace string) bool) []byte {
	namespace, _, _ := strings.Cut(strings.TrimPrefix(name, program.LogsFolder+"/"), "/")
	log, err := program.ParseLog(data)
	if err != nil || !inScope(namespace) {
		return nil
	}
	return log.JSON()
}
