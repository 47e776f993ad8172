package fixtest_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) string { return "'" + noon.Add(-d).Format(time.RFC3339) + "'" }

// nodeWith is node a. Its condition dates the input at noon.
func nodeWith(kubelet string) string {
	return "{apiVersion: v1, kind: Node, metadata: {name: a}, status: {nodeInfo: {kubeletVersion: '" + kubelet +
		"'}, conditions: [{type: Ready, status: 'True', lastHeartbeatTime: " + ago(0) + ", lastTransitionTime: " + ago(0) + "}]}}"
}

// exitedPod is a pod in shop whose container app has exited, and runs again unless it is stopped.
type exitedPod struct {
	// metadata, spec and container are further fields, each followed by a comma.
	name, metadata, spec, container string
	reason                          string
	code, restarts                  int
	// ran is the length of the last run, and since the time since its end.
	ran, since       time.Duration
	stopped, unready bool
}

func oomKilled(ran, since time.Duration, stopped bool) exitedPod {
	return exitedPod{reason: "OOMKilled", code: 137, ran: ran, since: since, stopped: stopped}
}

func (p exitedPod) String() string {
	state := fmt.Sprintf("state: {running: {startedAt: %s}}, ready: %t", ago(p.since), !p.unready)
	if p.stopped {
		state = crashing
	}
	ready := "True"
	if p.stopped || p.unready {
		ready = "False"
	}
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {%s name: %s, uid: %[2]s, namespace: shop, creationTimestamp: %s},
		spec: {%s nodeName: a, containers: [{%s name: app, image: 'example.com/app:1', resources: %s}]},
		status: {phase: Running, conditions: [{type: Ready, status: '%s'}], containerStatuses: [{name: app, restartCount: %d, %s, resources: %[6]s,
		lastState: {terminated: {reason: %[10]s, exitCode: %d, startedAt: %s, finishedAt: %s}}}]}}`,
		p.metadata, cmp.Or(p.name, "web"), ago(p.since+p.ran+time.Hour), p.spec, p.container, usual, ready, cmp.Or(p.restarts, 5), state, p.reason, p.code, ago(p.since+p.ran), ago(p.since))
}

func (p exitedPod) answer(t *testing.T, kubelet string, objects ...string) *report.Answer {
	t.Helper()
	return explainPod(t, snapshotOf(t, append(objects, p.String(), nodeWith(kubelet))...), "web").Answer
}

// eventOfApp is an event that occurred five times.
func eventOfApp(reason, message string, first, last time.Duration) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Event, metadata: {name: %s, namespace: shop}, reason: %s, message: '%s', count: 5, firstTimestamp: %s, lastTimestamp: %s,
		involvedObject: {kind: Pod, namespace: shop, name: web, uid: web, fieldPath: 'spec.containers{app}'}}`, strings.ToLower(reason), reason, message, ago(first), ago(last))
}
