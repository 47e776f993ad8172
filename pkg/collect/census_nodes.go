package collect

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

// This file chooses the nodes that a scan reads, and takes over those of the scan that it resumes.

// previouslyScannedNodes returns the nodes that were read by the scan that is being resumed, if any.
func (c *collector) previouslyScannedNodes() []string {
	if c.counting.want.Earlier == nil {
		return nil
	}
	return c.counting.want.Earlier.ReadNodes()
}

// trySampleNode tries to add a pod's node to the sample of nodes to read, and reports whether the node is in the sample.
// It returns false for a terminated pod, and for a node that a previous scan read.
func (c *censusState) trySampleNode(pod *corev1.Pod) bool {
	node := pod.Spec.NodeName
	if node == "" || c.scannedBefore[node] || isTerminalPhase(pod.Status.Phase) {
		return false
	}
	c.unread[node] = true
	return c.sample.tryAdd(node, c.want.MostNodes)
}

// chooseScanNodes chooses the nodes that a scan reads, adds them to nodesToRead, and stores their sampled pods. With --access=exec, it
// also chooses the pods in which a command is run.
func (c *collector) chooseScanNodes(nodesToRead map[string]bool) {
	state := c.counting
	state.chosen = state.chooseNodes()
	for _, name := range state.chosen {
		nodesToRead[name] = true
		c.store.putAll("pods", state.sample.pods[name])
	}
	if c.nodes.access == AccessExec {
		c.selectExecPods(state.chosen, state.selectsPod)
	}
}

// copyPreviouslyScannedNodes copies into the snapshot what the resumed scan read of the nodes that still run selected pods. Unless
// listsNodes says that the nodes are listed anyway, it fetches their Node objects in the background.
func (c *collector) copyPreviouslyScannedNodes(ctx context.Context, listsNodes bool) error {
	state := c.counting
	for _, name := range c.previouslyScannedNodes() {
		if !state.nodesWithPods[name] { // it no longer runs selected pods
			continue
		}
		if err := state.want.Earlier.CopyNode(name, c.builder); err != nil {
			return fmt.Errorf("earlier data of node %s: %w", name, err)
		}
		if !listsNodes && apiclient.ValidatePathSegments(name) == nil {
			c.work.Go(func() { // without the Node object, fixes for its pods are marked unchecked
				if data, err := c.client.api.Get(c.readingFor(ctx, unread.ForCheck), apiclient.NodePath(name), nil); err == nil {
					_ = c.store.putRequested("nodes", types.NamespacedName{Name: name}, data)
				}
			})
		}
	}
	return nil
}

// chooseNodes returns up to MostNodes nodes for the scan to read: first the nodes of the unhealthy example pods, then the sampled nodes.
// It skips nodes that a previous scan read.
func (c *censusState) chooseNodes() []string {
	var names []string
	add := func(name string) {
		isNew := !c.scannedBefore[name] && !slices.Contains(names, name)
		if isNew && len(names) < c.want.MostNodes && apiclient.ValidatePathSegments(name) == nil {
			names = append(names, name)
		}
	}
	for _, pod := range c.census.Kept() {
		if !isTerminalPhase(pod.Status.Phase) {
			add(pod.Spec.NodeName)
		}
	}
	c.unhealthyNodes = len(names)
	for _, name := range slices.SortedFunc(maps.Keys(c.sample.pods), compareHashes) {
		add(name)
	}
	return names
}

// sampledNodes holds the pods of a stable subset of the nodes.
type sampledNodes struct {
	pods map[string]map[string]item // by node and name
	last string                     // the node with the largest hash, once the sample is full
}

// tryAdd offers a node to the sample, and reports whether the node is in it afterwards. The sample holds at most limit nodes: those whose
// names have the smallest hashes. An evicted node can never return, so the sample has all pods of each of its nodes.
func (s *sampledNodes) tryAdd(node string, limit int) bool {
	switch {
	case node == "" || limit <= 0:
		return false
	case s.pods[node] != nil:
		return true
	case len(s.pods) >= limit && compareHashes(node, s.last) > 0:
		return false
	case len(s.pods) >= limit: // make room by evicting the node with the largest hash
		delete(s.pods, s.last)
	case s.pods == nil:
		s.pods = map[string]map[string]item{}
	}
	s.pods[node] = map[string]item{}
	if len(s.pods) == limit {
		s.last = slices.MaxFunc(slices.Collect(maps.Keys(s.pods)), compareHashes)
	}
	return true
}

// compareHashes orders strings by their hashes, which gives a stable pseudo-random order.
func compareHashes(a, b string) int { return cmp.Or(cmp.Compare(hash(a), hash(b)), cmp.Compare(a, b)) }

func hash(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	return h.Sum64()
}

// needsOnlyUsage reports whether a node has no unhealthy pod, so that only its CPU and memory usage is needed.
func (c *censusState) needsOnlyUsage(node string) bool {
	return c != nil && !slices.Contains(c.chosen[:min(c.unhealthyNodes, len(c.chosen))], node)
}

// withholdsDebugPod reports whether a scan reads only the kubelet of a node, because others have all of its debug pods.
func (c *censusState) withholdsDebugPod(node string) bool {
	return c != nil && c.want.MostDebugPods > 0 && !slices.Contains(c.chosen[:min(c.want.MostDebugPods, len(c.chosen))], node)
}
