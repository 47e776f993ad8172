package conformance

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/test/scenario"
)

// problem is what is wrong with the subject of a generated cluster.
type problem string

const (
	rejectedPod problem = "rejected"
	splitPod    problem = "split"
	unpinnedPod problem = "unpinned"
	killedPod   problem = "OOM-killed"
	// rejectedReplica is a rejected pod of a Deployment with several replicas, of which others may run.
	rejectedReplica problem = "replicated"
	// rejectedJobPod is the same for a Job that runs several pods at once.
	rejectedJobPod problem = "parallel"
	// unsizedInit is a Deployment whose replicas are not pinned, because init containers lack limits.
	unsizedInit problem = "unsized init"
)

var problems = []problem{rejectedPod, splitPod, unpinnedPod, killedPod, rejectedReplica, rejectedJobPod, unsizedInit}

const hugePages2Mi = "hugepages-2Mi"

func pick[T any](random *rand.Rand, options ...T) T { return options[random.IntN(len(options))] }

// generateCluster returns a cluster of one or two equal workers, or nil if its last pod does not get the problem.
func (k *Kubelet) generateCluster(random *rand.Rand, want problem, folder string) (*cluster, error) {
	c := &cluster{random: random, problem: want}
	machine, threads := randomMachine(random)
	config := randomKubelet(random, threads, want)
	var devices []device
	for numa := range pick(random, 0, 0, 1, len(machine.NUMA)) {
		devices = append(devices, device{numa: numa}, device{numa: numa})
	}
	for i := range pick(random, 1, 2) {
		name := fmt.Sprint("worker-", i+1)
		n := &Node{Folder: filepath.Join(folder, "nodes", name, "root/var/lib/kubelet"), specs: map[types.UID]*scenario.Pod{}}
		if err := errors.Join(os.MkdirAll(n.Folder, 0o700), transcribe(machine, &n.Machine), transcribe(config, &n.Kubelet)); err != nil {
			return nil, err
		}
		w := &worker{runner: &runner{kubelet: k, node: n, resetGates: func() {}}, name: name, devices: slices.Clone(devices)}
		if setup, err := w.start(); err != nil || !setup.OK {
			return nil, errors.Join(err, errors.New("a generated kubelet does not start: "+setup.Error))
		}
		c.workers = append(c.workers, w)
		c.addNeighbors(w)
	}
	if want == rejectedReplica || want == rejectedJobPod || want == unsizedInit {
		if !c.addReplicas() {
			return nil, nil
		}
		return c, nil
	}
	c.subject = &app{name: "subject", kind: pick(random, deployment, deployment, barePod), spec: c.randomSpec(true)}
	c.subject.pod = c.bind(c.subject, c.workers[0])
	if !c.hasProblem() {
		return nil, nil
	}
	if len(c.apps) > 0 && want == splitPod && random.IntN(4) == 0 { // a neighbor has left since
		c.terminate(c.apps[0])
		c.apps = c.apps[1:]
	}
	c.apps = append(c.apps, c.subject)
	return c, nil
}

func (c *cluster) addNeighbors(w *worker) {
	for range c.random.IntN(2*len(w.node.Machine.NUMA) + 1) {
		kind := pick(c.random, deployment, deployment, deployment, deployment, barePod, job, daemonSet)
		neighbor := &app{name: fmt.Sprint("neighbor-", len(c.apps)), kind: kind, spec: c.randomSpec(false)}
		neighbor.pod = c.bind(neighbor, w)
		if neighbor.isRunning() {
			c.apps = append(c.apps, neighbor)
		}
	}
}

func (c *cluster) hasProblem() bool {
	if !c.subject.isRunning() {
		return c.problem == rejectedPod && c.subject.pod != nil
	}
	switch c.workers[0].numaSpan(c.subject.pod) {
	case 0:
		return c.problem == unpinnedPod
	case 1:
		return c.problem == killedPod
	}
	return c.problem == splitPod
}

func randomMachine(random *rand.Rand) (machine scenario.Topology, threads int) {
	threads = pick(random, 1, 2, 2)
	numaNodes := pick(random, 2, 2, 4)
	cpusEach := pick(random, 8, 12, 16)
	pages := pick[uint64](random, 0, 256)
	for id := range numaNodes {
		distances := slices.Repeat([]uint64{20}, numaNodes)
		distances[id] = 10
		machine.NUMA = append(machine.NUMA, scenario.NUMA{ID: id, Memory: 16 << 30, Distances: distances, HugePages: []scenario.HugePage{{PageSizeKiB: 2048, Count: pages}}})
	}
	for id := range numaNodes * cpusEach {
		machine.CPUs = append(machine.CPUs, scenario.CPU{CPU: id, Core: id / threads, Socket: id / cpusEach, NUMA: id / cpusEach})
	}
	return machine, threads
}

func randomKubelet(random *rand.Rand, threads int, want problem) scenario.Kubelet {
	config := scenario.Kubelet{
		FeatureGates:          map[string]bool{"PodLevelResourceManagers": random.IntN(4) == 0},
		CPUManagerPolicy:      "none",
		MemoryManagerPolicy:   pick(random, "None", "Static"),
		TopologyManagerPolicy: pick(random, "none", "best-effort", "restricted", "single-numa-node"),
		TopologyManagerScope:  pick(random, "container", "container", "pod"),
		NodeReservation:       map[string]string{"memory": "1Gi"},
	}
	if config.MemoryManagerPolicy == "Static" {
		config.ReservedMemory = []scenario.ReservedMemory{{Limits: config.NodeReservation}}
	}
	if random.IntN(4) == 0 {
		config.TopologyManagerPolicyOptions = map[string]string{"prefer-closest-numa-nodes": "true"}
	}
	if want == unpinnedPod && random.IntN(3) == 0 {
		return config
	}
	config.CPUManagerPolicy = "static"
	config.ReservedSystemCPUs = fmt.Sprint("0-", threads-1)
	config.CPUManagerPolicyOptions = map[string]string{}
	for _, option := range []string{"full-pcpus-only", "distribute-cpus-across-numa", "strict-cpu-reservation"} {
		if random.IntN(4) == 0 {
			config.CPUManagerPolicyOptions[option] = "true"
		}
	}
	return config
}

// randomSpec returns a pod for the cluster's machine. The subject can be larger than a NUMA node.
func (c *cluster) randomSpec(isSubject bool) corev1.PodSpec {
	random := c.random
	w := c.workers[0]
	most := len(w.node.Machine.CPUs) / len(w.node.Machine.NUMA)
	if isSubject && random.IntN(4) == 0 {
		most += 4
	}
	cpus := 2 + random.IntN(most-2)
	gibibytes := pick(random, 1, 1, 2, 4, 6)
	limits := map[string]string{"cpu": fmt.Sprint(cpus), "memory": fmt.Sprint(gibibytes, "Gi")}
	if w.node.Machine.NUMA[0].HugePages[0].Count > 0 && random.IntN(3) == 0 {
		limits[hugePages2Mi] = pick(random, "128Mi", "384Mi", "768Mi")
	}
	if len(w.devices) > 0 && random.IntN(2) == 0 {
		limits[nic] = pick(random, "1", "1", "2")
	}
	pod := &scenario.Pod{Containers: []scenario.Container{{Name: "app", Limits: limits}}}
	helper := scenario.Container{Name: "helper", Limits: map[string]string{"cpu": pick(random, "500m", "2"), "memory": "128Mi"}}
	unpin := isSubject && c.problem == unpinnedPod && w.node.Kubelet.CPUManagerPolicy == "static"
	switch shape := random.IntN(8); {
	case isSubject && c.problem == unsizedInit:
		pod.InitContainers = []scenario.Container{{Name: "config"}}
		if shape < 3 {
			requests := map[string]string{"cpu": pick(random, "100m", "1"), "memory": pick(random, "64Mi", "3Gi")}
			pod.InitContainers = append(pod.InitContainers, scenario.Container{Name: "migrate", Requests: requests})
		}
		if shape%3 == 0 {
			pod.Containers = slices.Insert(pod.Containers, random.IntN(2), helper)
		}
	case shape == 0:
		pod.Resources = &scenario.Resources{Limits: map[string]string{"cpu": fmt.Sprint(cpus + 2), "memory": fmt.Sprint(gibibytes+1, "Gi")}}
	case unpin && shape < 4:
		helper.Requests = map[string]string{"cpu": "100m"}
		pod.Containers = append(pod.Containers, helper)
	case unpin:
		limits["cpu"] = fmt.Sprint(cpus*1000-500, "m")
	case shape == 1:
		pod.InitContainers = append(pod.InitContainers, helper)
	case shape == 2:
		pod.Containers = slices.Insert(pod.Containers, 0, helper)
	}
	return newPod(pod).Spec
}
