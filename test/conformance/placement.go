package conformance

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"github.com/google/go-cmp/cmp"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/test/scenario"
)

// placedPod has the fields of an item of admissions, in the JSON of placement -f, that are compared.
type placedPod struct {
	Pod, Reason string
	Admitted    bool
	Containers  []placedContainer
}

type placedContainer struct {
	Name, CPUs string
	NUMANodes  []int
	Memory     []placedMemory
}

type placedMemory struct {
	NUMANodes []int
	Size      uint64
}

// comparePlacement gives the plugin the files of random scenarios, until the kubelet has started in as many as were asked for.
func (k *Kubelet) comparePlacement() error {
	folder, err := os.MkdirTemp("", "placement")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	profiles := scenario.Profiles()
	var started, notStarted, pods, rejected, differ int
	for i := 0; started < *count; i++ {
		s := scenario.Generate(k.Version, *seed, i/len(profiles), profiles[i%len(profiles)])
		limitToFiles(&s)
		result, usable := k.runWithinAllocatable(&s)
		if !usable {
			continue
		}
		want := placedByKubelet(&s, result)
		got, err := placedByPlugin(&s, folder, started%2 == 1)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			differ++
			fmt.Printf("%s (-kubelet +plugin), error %v:\n%s\n", s.ID, err, diff)
		}
		if !result.Setup.OK {
			notStarted++
			continue
		}
		started++
		pods += len(want)
		rejected += len(slices.DeleteFunc(want, func(pod placedPod) bool { return pod.Admitted }))
	}
	fmt.Printf("placement -f, seed %d: %d machines with %d pods, of which %d are rejected, and %d whose kubelet does not start: %d differ\n",
		*seed, started, pods, rejected, notStarted, differ)
	if differ > 0 {
		return fmt.Errorf("differences; to repeat: -seed %d", *seed)
	}
	return nil
}

// runWithinAllocatable runs a scenario without the pods that the kubelet's resource check might reject, because only its managers run
// here. A scenario is not usable if no pod remains, or if the kubelet would hang or crash.
func (k *Kubelet) runWithinAllocatable(s *scenario.Scenario) (result scenario.Output, usable bool) {
	for len(s.Steps) > 0 && scenario.Run(s).Error == "" {
		result = k.Run(s)
		excess := firstExcess(s, result)
		if excess < 0 {
			return result, true
		}
		s.Steps = slices.Delete(s.Steps, excess, excess+1)
	}
	return result, false
}

// firstExcess returns the first admitted pod with which the sum of all requests exceeds what is allocatable, or -1.
func firstExcess(s *scenario.Scenario, result scenario.Output) int {
	n := &Node{Kubelet: s.Kubelet}
	_ = n.configured() // with an invalid reservation, there are no steps
	freeCPU := int64(len(s.Topology.CPUs))*1000 - n.Reservation.Cpu().MilliValue()
	freeMemory := -n.Reservation.Memory().Value()
	for _, numa := range s.Topology.NUMA {
		freeMemory += int64(numa.Memory)
	}
	for i, step := range result.Steps {
		if !*step.Admit {
			continue
		}
		for _, part := range resourcesOf(s.Steps[i].Pod) {
			requests := resources(part).Requests
			freeCPU -= requests.Cpu().MilliValue()
			freeMemory -= requests.Memory().Value()
		}
		if freeCPU < 0 || freeMemory < 0 {
			return i
		}
	}
	return -1
}

func placedByKubelet(s *scenario.Scenario, result scenario.Output) (pods []placedPod) {
	for _, step := range result.Steps {
		pod := placedPod{Pod: step.UID, Admitted: *step.Admit, Reason: step.Reason}
		for _, container := range step.Containers {
			placed := placedContainer{Name: container.Name}
			placed.CPUs, placed.NUMANodes = cpusOf(s, container)
			for _, memory := range container.Memory {
				placed.Memory = append(placed.Memory, placedMemory{memory.NUMA, memory.Size})
			}
			pod.Containers = append(pod.Containers, placed)
		}
		pods = append(pods, pod)
	}
	return pods
}

// cpusOf returns a container's CPUs and their NUMA nodes. Under the policy none, the kubelet sets no CPUs, so a container has all.
func cpusOf(s *scenario.Scenario, container scenario.ContainerResult) (cpus string, numaNodes []int) {
	own, _ := cpuset.Parse(container.CPUs) // the kubelet has formatted it
	var all cpuset.Set
	for _, cpu := range s.Topology.CPUs {
		all.Add(cpu.CPU)
		if own.Contains(cpu.CPU) {
			numaNodes = append(numaNodes, cpu.NUMA)
		}
	}
	if s.Kubelet.CPUManagerPolicy != "static" {
		return all.String(), nil
	}
	slices.Sort(numaNodes)
	return container.CPUs, slices.Compact(numaNodes)
}

func placedByPlugin(s *scenario.Scenario, folder string, extended bool) ([]placedPod, error) {
	args, err := writeFiles(s, folder, extended)
	if err != nil {
		return nil, err
	}
	command := exec.Command(*plugin, append([]string{"placement", "-o", "json", "--set", "kubeletVersion=" + s.Version}, args...)...)
	command.Stderr = os.Stdout
	out, err := command.Output()
	if err != nil {
		return nil, err
	}
	var answer struct{ Admissions []placedPod }
	err = json.Unmarshal(out, &answer)
	return answer.Admissions, err
}
