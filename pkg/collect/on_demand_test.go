package collect

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// failLists makes the server answer the lists of these resources with an error.
func (s *server) failLists(code int, resources ...string) {
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		fails := slices.ContainsFunc(resources, func(resource string) bool { return strings.HasSuffix(r.URL.Path, "/"+resource) })
		if fails {
			refuse(w, code)
		}
		return fails
	}
}

func TestAllNodesAreAddedToASnapshot(t *testing.T) {
	s := newServer(t)
	s.add("nodes", "", "n2", nil)
	before := s.collect(t, web)
	after, err := WithAllNodes(t.Context(), s.client(t), before)
	mustSucceed(t, err)
	mustSucceed(t, after.Partial("cluster/nodes.json"))
	mustSucceed(t, after.Partial("cluster/pods.json"))
	pods := itemsOfFile(after, "cluster/pods.json")
	if len(pods) != 3 || len(after.NodeNames()) != 2 {
		t.Errorf("got %d pods and the nodes %v, want 3 pods on 2 nodes", len(pods), after.NodeNames())
	}
	for name, earlier := range itemsOfFile(before, "cluster/pods.json") {
		if !slices.Equal(earlier.object, pods[name].object) {
			t.Errorf("pod %s was replaced by %s", name, pods[name].object)
		}
	}
	for code, failures := range map[int]int{http.StatusForbidden: 0, http.StatusInternalServerError: 1} {
		s.failLists(code, "pods")
		after, err := WithAllNodes(t.Context(), s.client(t), before)
		mustSucceed(t, err)
		if after.Partial("cluster/nodes.json") == nil || len(after.FailedReads()) != 1 || len(requiredFailedReads(after)) != failures {
			t.Errorf("status %d: got %v, want %d failed reads and only the pod's node", code, after.FailedReads(), failures)
		}
	}
}

func TestKarpenterIsReadOnlyForAPodThatAwaitsIt(t *testing.T) {
	for _, test := range []struct {
		node, source string
		read         bool
	}{{"", "karpenter", true}, {"", "default-scheduler", false}, {"n1", "karpenter", false}} {
		s := newServer(t)
		s.pod("new", test.node)
		s.add("events", "shop", "new.1", map[string]any{"reason": "Nominated", "source": map[string]any{"component": test.source},
			"involvedObject": map[string]any{"kind": "Pod", "name": "new", "namespace": "shop"}})
		s.failLists(http.StatusForbidden, "nodepools", "nodeclaims")
		snap := s.collect(t, podRequest("new"))
		if s.used["list nodeclaims"] != test.read || s.used["list nodepools"] != test.read || len(requiredFailedReads(snap)) > 0 {
			t.Errorf("%+v: used %v, with the failed reads %v", test, s.used, snap.FailedReads())
		}
	}
}

func TestScanReadsTheLogsOfSomeCrashedContainers(t *testing.T) {
	for inspect, want := range map[bool]int32{true: maxInspectedPods, false: 0} {
		var logs atomic.Int32
		s := logServer(t, func(http.ResponseWriter, *http.Request) { logs.Add(1) })
		crashed := s.objects["pods"][0]
		for i := range 2 * maxInspectedPods {
			s.add("pods", "shop", fmt.Sprint("crashed-", i), map[string]any{"spec": crashed["spec"], "status": crashed["status"]})
		}
		s.collect(t, Request{Census: &Census{Pods: &workload.Selection{Namespace: "shop"}}, Inspect: inspect})
		if logs.Load() != want {
			t.Errorf("inspect %v: read %d logs, want %d", inspect, logs.Load(), want)
		}
	}
}

func TestDebugPodNeedsNoSecondReadOfItsNode(t *testing.T) {
	s := newPodServer(t)
	var reads atomic.Int32
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/api/v1/nodes/n1" || r.URL.Path == "/api/v1/pods" {
			reads.Add(1)
		}
		return s.podAnswer(w, r)
	}
	snap, _ := s.read(t, t.Context(), Request{Pods: web.Pods})
	if samples := snap.Node("n1").Samples(); reads.Load() != 2 || len(samples) == 0 {
		t.Errorf("got %d samples after %d reads of the node and its pods, want 2 reads", len(samples), reads.Load())
	}
}

func TestExecInAContainerIsAnnounced(t *testing.T) {
	for access, want := range map[Access][]string{AccessAPI: nil, AccessExec: {"shop/web-0 app"}, AccessNode: {"shop/web-0 app"}} {
		s := newPodServer(t)
		s.withContainers("app")
		s.refuse = func(w http.ResponseWriter) bool {
			refuse(w, http.StatusForbidden)
			return true
		}
		var announced []string
		request := Request{Pods: web.Pods, Access: access}
		request.NodePods.Namespace = "default"
		request.NodePods.RunID = func() string { return "run" }
		request.NodePods.Executing = func(pod types.NamespacedName, container string) {
			announced = append(announced, pod.String()+" "+container)
		}
		_, _, err := Collect(t.Context(), s.client, request)
		mustSucceed(t, err)
		if !slices.Equal(announced, want) {
			t.Errorf("--access=%s: announced %v, want %v", access, announced, want)
		}
	}
}

func TestNoExecFollowsAnInterruptedDebugPod(t *testing.T) {
	s := newPodServer(t)
	s.withContainers("app")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	request := Request{Pods: web.Pods, Access: AccessNode}
	request.NodePods.Namespace = "default"
	request.NodePods.RunID = func() string { return "run" }
	request.NodePods.Making = func(*corev1.Pod) { interrupt() }
	request.NodePods.Executing = func(pod types.NamespacedName, _ string) { t.Errorf("an exec in %s is announced", pod) }
	if _, _, err := Collect(ctx, s.client, request); err == nil {
		t.Error("the run was not interrupted")
	}
}

func TestALongerTimeoutWaitsLongerForAKubelet(t *testing.T) {
	scan := context.WithValue(t.Context(), scanKey{}, true)
	for defaultTimeout, command := range map[time.Duration]context.Context{30 * time.Second: t.Context(), 2 * time.Minute: scan} {
		for _, factor := range []time.Duration{1, 2} {
			run, cancelRun := context.WithTimeout(command, factor*defaultTimeout)
			request, cancelRequest := withKubeletTimeout(run)
			end, _ := request.Deadline()
			if got := time.Until(end).Round(5 * time.Second); got != factor*minKubeletTimeout {
				t.Errorf("--timeout=%s waits %s for a kubelet", factor*defaultTimeout, got)
			}
			cancelRequest()
			cancelRun()
		}
	}
}
