package collect

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// maxExecPods bounds the pods in whose containers a table or a scan runs a command.
const maxExecPods = 100

// selectExecPods chooses the pods that --access=exec reads: the running pods that match the filter, node by node, up to maxExecPods.
// A node whose pods do not all fit is skipped, except the first node, which is read in part.
func (c *collector) selectExecPods(nodes []string, filter func(*corev1.Pod) bool) {
	podsByNode := map[string][]types.NamespacedName{}
	pods := maps.Collect(c.store.all("pods"))
	for _, key := range slices.Sorted(maps.Keys(pods)) {
		var pod corev1.Pod
		if json.Unmarshal(pods[key].object, &pod) == nil && pod.Status.Phase == corev1.PodRunning && filter(&pod) {
			podsByNode[pod.Spec.NodeName] = append(podsByNode[pod.Spec.NodeName], types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name})
		}
	}
	left := maxExecPods
	for i, node := range nodes {
		if len(podsByNode[node]) > left && i > 0 {
			c.builder.Gap(snapshot.Gap{Path: "nodes/" + node + "/root", Reason: snapshot.ReasonRefused,
				Detail: fmt.Sprintf("--access=exec reads at most %d pods: narrow the selection with -n or -l", maxExecPods)})
			continue
		}
		for _, pod := range podsByNode[node][:min(len(podsByNode[node]), left)] {
			c.nodes.subjects.add(node, pod)
			left--
		}
	}
}

// ExecGaps returns a one-line explanation of why --access=exec could not read some containers, or "" if there was no such failure.
func (r TopReading) ExecGaps() string {
	gaps, _ := r.Snapshot.Gaps()
	first := ""
	n := 0
	for _, g := range gaps {
		parts := strings.SplitN(g.Path, "/", 4)
		isNodeFile := len(parts) >= 3 && parts[0] == "nodes" && parts[2] == "root"
		if isNodeFile && g.Reason != snapshot.ReasonNotFound {
			n++
			if first == "" {
				first = g.Detail
			}
		}
	}
	if n > 1 {
		first += fmt.Sprintf(" (and %d more)", n-1)
	}
	return first
}
