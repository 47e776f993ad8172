package collect

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// threadPause is the time between two readings of a CPU-starved container's threads, if its node is sampled only once.
const threadPause = 2 * time.Second

// programAccess configures what a run reads about the processes in the selected containers.
type programAccess struct {
	// asked is false for a scan or a table, which select no specific container.
	asked     bool
	inspect   bool
	container string // "" for all
	// delayed has the nodes where the kubelet reports such a container as throttled or waiting for a CPU.
	delayed sync.Map
	logSlot chan struct{}
}

func newProgramAccess(want Request) *programAccess {
	return &programAccess{
		asked: want.Census == nil && (len(want.Pods) > 0 || want.Select != nil), inspect: want.Inspect, container: want.Container,
		logSlot: make(chan struct{}, parallel/2),
	}
}

// selectsContainer reports whether the processes of the named container are to be read.
func (a *programAccess) selectsContainer(container string) bool {
	return a.asked && (a.container == "" || a.container == container)
}

// selectedStatuses returns the statuses of a pod's selected containers.
func (a *programAccess) selectedStatuses(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.DeleteFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool { return !a.selectsContainer(s.Name) })
}

// readerPrograms returns the reader's options for the processes of these pod UIDs and container IDs. Threads are read twice on a node where
// a selected container is short of CPU.
func (a *programAccess) readerPrograms(node string, ids []string) reader.Programs {
	p := reader.Programs{IDs: ids, CommandLines: a.inspect}
	if _, delayed := a.delayed.Load(node); delayed {
		p.ThreadPause = threadPause
	}
	return p
}

// selectedPodsOn decodes the selected pods on a node.
func (c *collector) selectedPodsOn(node string) []*corev1.Pod {
	if !c.nodes.programs.asked {
		return nil
	}
	var pods []*corev1.Pod
	for _, name := range slices.Compact(c.nodes.subjects.on(node)) {
		c.mu.Lock()
		object := c.lists["pods"][name.String()].object
		c.mu.Unlock()
		if pod := new(corev1.Pod); json.Unmarshal(object, pod) == nil {
			pods = append(pods, pod)
		}
	}
	return pods
}

// programsToInspect selects the containers to inspect on a node. For a crashed container it selects a running replica on that node.
func (c *collector) programsToInspect(node string) reader.Programs {
	a := c.nodes.programs
	var ids []string
	for _, pod := range c.selectedPodsOn(node) {
		statuses := a.selectedStatuses(pod)
		// The pod's UID also selects a container that restarts before the node is read.
		whole := len(statuses) == len(pod.Spec.InitContainers)+len(pod.Spec.Containers) && len(pod.Spec.EphemeralContainers) == 0
		if whole {
			ids = append(ids, cgroup.PodUID(pod))
		}
		for _, s := range statuses {
			switch {
			case s.State.Running != nil && !whole:
				ids = append(ids, cgroup.ContainerID(s.ContainerID))
			case s.State.Running == nil && hasCrashed(s):
				ids = append(ids, c.replicaContainerID(node, pod, s.Name))
			}
		}
	}
	return a.readerPrograms(node, ids)
}

// hasCrashed reports whether a container's latest termination was an error.
func hasCrashed(s corev1.ContainerStatus) bool {
	end := s.State.Terminated
	if end == nil {
		end = s.LastTerminationState.Terminated
	}
	return end != nil && (end.ExitCode != 0 || end.Reason == "OOMKilled")
}

// replicaContainerID returns the ID of the container in the first running replica on the node, or "".
func (c *collector) replicaContainerID(node string, pod *corev1.Pod, container string) string {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return ""
	}
	candidates := map[string]json.RawMessage{}
	c.mu.Lock()
	for key, it := range c.lists["pods"] {
		if strings.HasPrefix(key, pod.Namespace+"/"+owner.Name[:min(len(owner.Name), 50)]) { // a long name is truncated in its pods' names
			candidates[key] = it.object
		}
	}
	c.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(candidates)) {
		var replica corev1.Pod
		if json.Unmarshal(candidates[key], &replica) != nil || replica.Spec.NodeName != node || !program.StandsIn(&replica, pod, container) {
			continue
		}
		for _, s := range c.nodes.programs.selectedStatuses(&replica) {
			if s.Name == container {
				return cgroup.ContainerID(s.ContainerID)
			}
		}
	}
	return ""
}

// programsForExec returns the reader's options for the processes of a container that is read by exec. Its threads are read twice only if it
// is read alone, because only then does it have the sample's clock.
func (c *collector) programsForExec(node string, t target, alone bool) reader.Programs {
	if !c.nodes.programs.selectsContainer(t.container) {
		return reader.Programs{}
	}
	p := c.nodes.programs.readerPrograms(node, []string{t.id})
	if !alone {
		p.ThreadPause = 0
	}
	return p
}

// keepProcesses stores the /proc files read inside a container separately from the node's /proc, because their PIDs differ.
func (c *collector) keepProcesses(root string, t target, files []reader.File) {
	for _, f := range files {
		at := path.Join(root, program.ContainerFolder(t.id), f.Path)
		switch {
		case f.Path == "proc/uptime":
			at = path.Join(root, f.Path)
		case !strings.HasPrefix(f.Path, "proc/") || strings.HasPrefix(f.Path, "proc/self/"):
			continue
		}
		if err := c.builder.Add(at, maskNodeFile(at, f.Data)); err != nil {
			c.recordGap(at, err, "")
		}
	}
}

// isContainerProcFile reports whether a path among a node's files is a /proc file that was read inside a container.
func isContainerProcFile(file string) bool {
	rest, inContainer := strings.CutPrefix(file, program.ContainerFolder(""))
	_, inside, _ := strings.Cut(rest, "/")
	return inContainer && strings.HasPrefix(inside, "proc/") && reader.Reads(inside)
}
