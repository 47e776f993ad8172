package collect

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
)

var errNoRecorder = errors.New("it needs --access=node")

// Record samples the containers of these pods in the background into [TopRequest.Runs], until it is called with other pods.
// Call it every few seconds, because it also renews the debug pods. The node of a terminated pod keeps its debug pod, because the next
// pod may start there. Record returns the nodes that cannot be recorded, each with the reason.
func (t *Top) Record(pods []corev1.Pod) map[string]error {
	failed := map[string]error{}
	nodes, uidsByNode := groupPodsToRecord(pods)
	if t.streams != nil {
		t.streams.SetRecorded(nodes)
	}
	for _, node := range nodes {
		err := errNoRecorder
		if t.streams != nil {
			err = t.streams.Record(node, uidsByNode[node])
		}
		if err != nil {
			_, why := debugpods.FailureOf(err)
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
		if node == "" || apiclient.ValidatePathSegments(node) != nil {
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
	return t.streams != nil && t.streams.RecorderIsStarting()
}
