package profile

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/procs"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// replicaNodes are shared by the pods of a node. What a replica lacks is not a gap in their reports.
var replicaNodes = facts.OfNode(func(n *facts.Node) map[string]*facts.Node {
	nodes := map[string]*facts.Node{}
	for _, name := range n.Snap.ReadNodes() {
		nodes[name] = nil
	}
	return nodes
})

// maxReplicas bounds the running replicas that are tried.
const maxReplicas = 8

// replicaOf returns the profile of the container in a running replica, preferably one whose command line was read.
func replicaOf(c *facts.Pod, k facts.Container) *Profile {
	if _, ok := workload.Of(&c.Object.ObjectMeta); !ok || c.Snap == nil || k.End() == nil {
		return nil
	}
	nodes := replicaNodes(c.Node)
	var found *Profile
	tried := 0
	for _, pod := range c.Snap.Replicas(workload.SubjectOf(&c.Object.ObjectMeta)) {
		node, read := nodes[pod.Spec.NodeName]
		if !read || !program.StandsIn(pod, c.Object, k.Name) {
			continue
		}
		if tried++; tried > maxReplicas {
			break
		}
		if node == nil {
			node = facts.NewNode(c.Snap, pod.Spec.NodeName, c.At)
			nodes[node.Name] = node
		}
		if p := runningProfile(facts.NewPod(node, pod), k.Name); p != nil && p.CommandLineRead {
			return p
		} else if found == nil {
			found = p
		}
	}
	return found
}

// runningProfile returns the profile of the named container, or nil if none of its processes were read.
func runningProfile(c *facts.Pod, container string) *Profile {
	for _, k := range c.Containers() {
		if k.Name == container && len(processesOf(c, k)) > 0 {
			return Of(c, k)
		}
	}
	return nil
}

// restartedProfile returns the profile of a container that restarted between the reading of its pod and of its node, or nil. Only in a pod
// with one container can a cgroup that the status does not name be attributed.
func restartedProfile(c *facts.Pod, k facts.Container) *Profile {
	alone := len(c.Containers()) <= 1 && len(c.Object.Spec.EphemeralContainers) == 0
	if c.Node.Name == "" || k.Status == nil || !alone {
		return nil
	}
	later := slices.DeleteFunc(readProcesses(c, "", procs.Unlisted(c, k)), func(p Process) bool {
		mayBePause := p.Runtime == "" && p.RSS < 8<<20
		return !p.commandRead || mayBePause
	})
	if len(later) == 0 {
		return nil
	}
	p := &Profile{Pod: c, Container: k, Processes: later}
	p.detectProgram()
	p.readFlags()
	return p
}
