package top

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// podTable collects the rows of a table of pods.
type podTable struct {
	options Options
	wanted  wantedNames
	metrics metricsAPI
	demands capacity.Demands

	rows []report.TopPod
	gaps gap.Log
	// known are the pods that the error for a missing name can suggest.
	known []string
}

// addPods adds the rows of the selected pods in a snapshot, or in a part of one.
func (t *podTable) addPods(s *snapshot.Snapshot) error {
	pods, err := s.Pods()
	if err != nil {
		return err
	}
	podsByNode := map[string][]*corev1.Pod{}
	var nodeNames []string
	for i := range pods {
		pod := &pods[i]
		if !t.includes(pod) {
			continue
		}
		if podsByNode[pod.Spec.NodeName] == nil {
			nodeNames = append(nodeNames, pod.Spec.NodeName)
		}
		podsByNode[pod.Spec.NodeName] = append(podsByNode[pod.Spec.NodeName], pod)
	}
	for _, name := range nodeNames { // one node at a time, because a node's facts take much memory
		node := newTopNode(s, name, t.options.Usage)
		for _, pod := range podsByNode[name] {
			t.addPod(node, node.pod(pod))
		}
		t.gaps.Join(node.Gaps)
	}
	return nil
}

// includes reports whether a pod belongs in the table, and records that its name exists. An unscheduled pod is included only if the user
// named it.
func (t *podTable) includes(pod *corev1.Pod) bool {
	if !t.options.selects(pod) {
		return false
	}
	if len(t.options.Names) > 0 {
		t.known = append(t.known, pod.Namespace+"/"+pod.Name)
	}
	return t.wanted.take(pod.Name) && (pod.Spec.NodeName != "" || t.wanted.named(pod.Name))
}

// addPod adds the row of a pod, or those of its containers. It skips a pod that has ended and has no cgroup, unless the user named it.
func (t *podTable) addPod(node *topNode, pod *tablePod) {
	if pod.Ended() && pod.GroupsErr != nil && !t.wanted.named(pod.Object.Name) {
		return
	}
	rows := node.rowsOf(pod, t.options.Containers)
	for i := range rows {
		row := &rows[i]
		row.Requests = t.requestsOf(pod.Object, row.Container)
		pod.fillKillsFromStatus(row)
		if !t.options.NoMetricsAPI {
			t.metrics.fill(row, pod.Object)
		}
		if !t.options.Containers {
			row.Memory.Closest = node.closestToMemoryLimit(pod, row.Memory, t.metrics, t.options)
		}
		row.Memory.FilledByCache = node.fillingCache(pod, row)
	}
	t.rows = append(t.rows, rows...)
}

// rowsOf returns the row of a pod, or those of its containers, with the usage that the node shows.
func (n *topNode) rowsOf(pod *tablePod, ofContainers bool) (rows []report.TopPod) {
	if ofContainers {
		rows = n.containerRows(pod)
	} else {
		rows = append(rows, n.topPod(pod))
	}
	if n.onlyContainerCgroups {
		for i := range rows {
			n.completeFromKubelet(&rows[i], pod)
		}
	}
	return rows
}

// requestsOf returns the requests of a container, or of the whole pod if container is empty. It returns nil if they are unknown.
func (t *podTable) requestsOf(pod *corev1.Pod, container string) *report.TopRequests {
	if capacity.HasUnseenRequests(pod) {
		return nil
	}
	demand := t.demands.Of(pod)
	if container != "" {
		demand = capacity.OfContainer(pod, container)
	}
	return &report.TopRequests{CPU: demand.Request(corev1.ResourceCPU), Memory: demand.Request(corev1.ResourceMemory)}
}

// reorder moves rows[order[i]] to index i, without a second copy of the rows. It overwrites order.
func reorder[R any](rows []R, order []int) {
	for start := range order {
		// Follow the cycle that begins at start, and mark each of its places as done.
		place := start
		for order[place] != start {
			source := order[place]
			rows[place], rows[source] = rows[source], rows[place]
			order[place] = place
			place = source
		}
		order[place] = place
	}
}
