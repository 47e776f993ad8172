package admission

import (
	"errors"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// restartRun is a simulated restart of a kubelet.
type restartRun struct {
	// before and after have the checkpoints and the pods on each side of it.
	before, after managers.ReplayInput
	// removed are the checkpoints that must be deleted for the settings of --set.
	removed []string
	// losesPodEntries is set if an older kubelet ignores the pod-level entries of the checkpoint.
	losesPodEntries bool
	// rejected are the running pods that are not admitted again.
	rejected []readmit
	// crash ends the kubelet while it admits crashedAt.
	crash     error
	crashedAt *corev1.Pod
}

// restartOf simulates the restart of a node once, for all rules and commands.
var restartOf = facts.MemoizePerNode(func(n *facts.Node) func() (*restartRun, error) { return sync.OnceValues(nodeOf(n).restart) })

// restart starts the kubelet and admits every pod again in the order of creation: by the managers, and then by the fit check, which counts
// only the older pods. The error names missing data, or is a *node.StartError.
func (n *nodeView) restart() (*restartRun, error) {
	input, err := n.managers.ReplayInput()
	if len(n.Supposed) > 0 {
		input, err = n.managers.SimulationInput()
	}
	if err != nil {
		return nil, err
	}
	if host, err := n.managers.ManagerState(false); err == nil && host.PodsUnknown && !host.Unmanaged {
		input = host.ReplayInput
	}
	run := &restartRun{before: input, after: n.restartManagers(input)}
	run.losesPodEntries = input.Recorded.CPU != nil && len(input.Recorded.CPU.PodEntries) > len(run.after.Recorded.CPU.PodEntries)
	kubelet, err := run.start(n)
	if err != nil {
		return nil, err
	}
	run.after.Pods = nil
	var older []*corev1.Pod
	requests := n.managers.Requests()
	for _, pod := range input.Pods {
		if len(run.removed) > 0 && managers.RequestsExtendedResources(pod.Pod) { // after the drain, only older pods have devices
			pod = n.managers.WithDeviceHints(pod, func(namespace, name string) bool {
				return slices.ContainsFunc(older, func(other *corev1.Pod) bool { return other.Namespace == namespace && other.Name == name })
			})
		} else if len(n.Supposed) > 0 { // the present policy has already accepted the pod's devices
			pod = n.managers.WithOwnDeviceHints(pod)
		}
		result, err := kubelet.Admit(pod, nil)
		if err != nil {
			run.crash = err
			run.crashedAt = pod.Pod
			return run, nil
		}
		answer := readmit{pod: pod.Pod, reason: result.Reason, message: result.Message}
		if result.Admit {
			answer.reason, answer.message, answer.evidence = n.refit(pod.Pod, older, requests)
		}
		if answer.reason == "" {
			older = append(older, pod.Pod)
			run.after.Pods = append(run.after.Pods, pod)
			continue
		}
		kubelet.Remove(string(pod.UID))
		if pod.Status.Phase == corev1.PodRunning {
			run.rejected = append(run.rejected, answer)
		}
	}
	err = kubelet.Collect()
	run.after.Recorded = kubelet.State()
	return run, err
}

// start starts the managers. Under --set, it first deletes each checkpoint that they reject, as an administrator would have to.
func (r *restartRun) start(n *nodeView) (*node.Node, error) {
	supposed := len(n.Supposed) > 0
	if supposed {
		for _, fault := range n.managers.CheckpointFaults() {
			r.remove(fault.Path)
		}
	}
	checkpoints := map[node.Stage]string{node.CPUManagerStart: facts.CPUStatePath, node.MemoryManagerStart: facts.MemoryStatePath}
	for {
		kubelet, err := node.Start(r.after.Config, r.after.Recorded, r.after.Pods...)
		if node.MayStart(err) && len(r.removed) > 0 { // the drain empties the other checkpoint too
			return node.Start(r.after.Config, node.State{}, r.after.Pods...)
		}
		if node.MayStart(err) {
			return kubelet, nil
		}
		var failure *node.StartError
		if !supposed || !errors.As(err, &failure) || !r.remove(checkpoints[failure.Stage]) {
			return nil, err
		}
	}
}

// remove deletes a checkpoint, and reports whether it existed.
func (r *restartRun) remove(path string) bool {
	switch state := &r.after.Recorded; {
	case path == facts.CPUStatePath && state.CPU != nil:
		state.CPU = nil
	case path == facts.MemoryStatePath && state.Memory != nil:
		state.Memory = nil
	default:
		return false
	}
	r.removed = append(r.removed, "/"+path)
	return true
}

// beforeAndAfter returns what the restart does to each pod. later are the pods that change only when they are recreated.
func (r *restartRun) beforeAndAfter(later []recreationChange) *report.Readmitted {
	out := &report.Readmitted{CheckpointsRemoved: r.removed, Admitted: len(r.after.Pods)}
	for _, rejected := range r.rejected {
		pod := rejected.pod
		out.Refused = append(out.Refused, report.ReadmitRefusal{Namespace: pod.Namespace, Pod: pod.Name, Reason: rejected.reason, Message: rejected.message})
		out.Pods = append(out.Pods, report.RestartedPod{Namespace: pod.Namespace, Pod: pod.Name, Effect: report.RestartRejects, Before: allocationOf(r.before, pod), Detail: rejected.reason})
	}
	for _, pod := range r.after.Pods {
		row := report.RestartedPod{Namespace: pod.Namespace, Pod: pod.Name, Before: allocationOf(r.before, pod.Pod), After: allocationOf(r.after, pod.Pod)}
		row.Effect = effectOf(row.Before, row.After)
		i := slices.IndexFunc(later, func(c recreationChange) bool { return c.pod.UID == pod.UID && c.before.admitted })
		if i >= 0 && !later[i].after.admitted {
			row.Effect = report.RestartRejectsLater
			row.Detail = later[i].after.text()
		} else if i >= 0 && row.Effect == report.RestartKeeps {
			row.Effect = report.RestartMovesLater
			row.Detail = later[i].after.differenceFrom(later[i].before)
		}
		out.Pods = append(out.Pods, row)
	}
	slices.SortStableFunc(out.Pods, func(left, right report.RestartedPod) int { return effectRank(left.Effect) - effectRank(right.Effect) })
	return out
}

func allocationOf(input managers.ReplayInput, pod *corev1.Pod) report.PodAllocation {
	uid := string(pod.UID)
	var allocation report.PodAllocation
	var own cpuset.Set
	shared := input.Config.Topology.AllCPUs()
	if state := input.Recorded.CPU; state != nil && input.Recorded.CPUPolicy == "static" {
		shared = state.Default
		own = state.PodEntries[uid]
		for _, set := range state.Entries[uid] {
			own = own.Union(set)
		}
	}
	if own.IsEmpty() {
		allocation.Shared = shared.String()
	}
	allocation.Exclusive = own.String()
	allocation.SplitOver = splitOver(input.Config.Topology, own)
	if state := input.Recorded.Memory; state != nil {
		var nodes hint.Mask
		for _, blocks := range state.Entries[uid] {
			for _, block := range blocks {
				nodes |= block.Nodes
			}
		}
		allocation.MemoryNodes = ids(nodes.IDs())
	}
	return allocation
}

// splitOver lists the NUMA nodes of some CPUs, if they are several.
func splitOver(machine *topology.Topology, cpus cpuset.Set) string {
	var used []int
	for _, numa := range machine.NUMANodes {
		if !numa.CPUs.Intersection(cpus).IsEmpty() {
			used = append(used, numa.ID)
		}
	}
	if len(used) < 2 {
		return ""
	}
	return ids(used)
}

func effectOf(before, after report.PodAllocation) report.RestartEffect {
	switch {
	case before == after:
		return report.RestartKeeps
	case before.Exclusive == "" && after.Exclusive != "":
		return report.RestartPins
	case before.Exclusive != "" && after.Exclusive == "":
		return report.RestartUnpins
	case before.Exclusive != after.Exclusive, before.MemoryNodes != after.MemoryNodes:
		return report.RestartMoves
	}
	return report.RestartChangesPool
}
