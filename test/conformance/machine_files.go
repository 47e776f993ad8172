package conformance

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/test/scenario"
)

func isHugePages(name, _ string) bool { return strings.HasPrefix(name, corev1.ResourceHugePagesPrefix) }

// limitToFiles removes from a scenario what lscpu, numactl and manifests cannot say: huge pages, devices, state files, and every step but
// the arrival of a pod.
func limitToFiles(s *scenario.Scenario) {
	s.State = nil
	s.Topology.NumCores = 0
	s.Topology.NumSockets = 0
	for i := range s.Topology.NUMA {
		s.Topology.NUMA[i].HugePages = nil
		s.Topology.NUMA[i].Memory &^= 1<<20 - 1
	}
	dropCachesOfWholeNodes(s.Topology.CPUs)
	amounts := []map[string]string{s.Kubelet.NodeReservation}
	for _, reserved := range s.Kubelet.ReservedMemory {
		amounts = append(amounts, reserved.Limits)
	}
	s.Steps = slices.DeleteFunc(s.Steps, func(step scenario.Step) bool { return step.Op != "add" })
	for number, step := range s.Steps {
		step.Pod.UID = fmt.Sprint("pod-", number)
		for _, containers := range [][]scenario.Container{step.Pod.InitContainers, step.Pod.Containers} {
			for i := range containers {
				containers[i].DeviceHints = nil
				containers[i].AllocatedResources = nil
			}
		}
		for _, part := range resourcesOf(step.Pod) {
			amounts = append(amounts, part.Requests, part.Limits)
		}
	}
	for _, list := range amounts {
		maps.DeleteFunc(list, isHugePages)
	}
}

// dropCachesOfWholeNodes does as cAdvisor, for which a cache of a NUMA node's size is no uncore cache.
func dropCachesOfWholeNodes(cpus []scenario.CPU) {
	threads := map[[3]int]int{}
	cores := map[int]int{}
	sharing := map[int]int{}
	for _, cpu := range cpus {
		core := [3]int{cpu.NUMA, cpu.Socket, cpu.Core}
		if threads[core] == 0 {
			cores[cpu.NUMA]++
		}
		threads[core]++
		if cpu.Uncore != nil {
			sharing[*cpu.Uncore]++
		}
	}
	whole := map[int]bool{}
	for _, cpu := range cpus {
		if cpu.Uncore != nil && sharing[*cpu.Uncore] == cores[cpu.NUMA]*threads[[3]int{cpu.NUMA, cpu.Socket, cpu.Core}] {
			whole[*cpu.Uncore] = true
		}
	}
	for i, cpu := range cpus {
		if cpu.Uncore != nil && whole[*cpu.Uncore] {
			cpus[i].Uncore = nil
		}
	}
}

// resourcesOf returns the requests and limits of a pod and of each of its containers.
func resourcesOf(pod *scenario.Pod) (all []scenario.Resources) {
	if pod.Resources != nil {
		all = append(all, *pod.Resources)
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		all = append(all, container.Resources)
	}
	return all
}

// writeFiles writes a scenario as a user would have it, and returns the arguments that name the files.
func writeFiles(s *scenario.Scenario, folder string, extended bool) (args []string, err error) {
	config, configErr := json.Marshal(configuration(s.Kubelet))
	list := corev1.PodList{APIVersion: "v1", Kind: "PodList"}
	for _, step := range s.Steps {
		list.Items = append(list.Items, *newPod(step.Pod))
	}
	pods, podsErr := json.Marshal(list)
	err = errors.Join(configErr, podsErr)
	write := func(flagName, name string, text []byte) {
		args = append(args, flagName, filepath.Join(folder, name))
		err = errors.Join(err, os.WriteFile(filepath.Join(folder, name), text, 0o600))
	}
	write("-f", "pods.json", pods)
	write("--from", "kubelet.json", config)
	write("--from", "lscpu.txt", lscpuText(s.Topology.CPUs, extended))
	write("--from", "numactl.txt", numactlText(s.Topology))
	return args, err
}

// lscpuText is the output of lscpu -p, or of lscpu -e if extended is set.
func lscpuText(cpus []scenario.CPU, extended bool) []byte {
	text := []byte("# CPU,Core,Socket,Node,,L2,L3\n")
	format := "%[1]d,%[2]d,%[3]d,%[4]d,,%[2]d,%[5]s\n"
	if extended {
		text = []byte("CPU NODE SOCKET CORE L2:L3 ONLINE\n")
		format = "%3[1]d %4[4]d %6[3]d %4[2]d %[2]d:%[5]s yes\n"
	}
	for _, cpu := range cpus {
		cache := ""
		if cpu.Uncore != nil {
			cache = strconv.Itoa(*cpu.Uncore)
		}
		text = fmt.Appendf(text, format, cpu.CPU, cpu.Core, cpu.Socket, cpu.NUMA, cache)
	}
	return text
}

func numactlText(machine scenario.Topology) []byte {
	text := fmt.Appendf(nil, "available: %d nodes (%d-%d)\n", len(machine.NUMA), machine.NUMA[0].ID, machine.NUMA[len(machine.NUMA)-1].ID)
	distances := []byte("node distances:\n")
	for _, numa := range machine.NUMA {
		text = fmt.Appendf(text, "node %d cpus:", numa.ID)
		for _, cpu := range machine.CPUs {
			if cpu.NUMA == numa.ID {
				text = fmt.Appendf(text, " %d", cpu.CPU)
			}
		}
		text = fmt.Appendf(text, "\nnode %d size: %d MB\nnode %[1]d free: 0 MB\n", numa.ID, numa.Memory>>20)
		if numa.Distances != nil {
			distances = fmt.Appendf(distances, "%3d:  %s\n", numa.ID, strings.Trim(fmt.Sprint(numa.Distances), "[]"))
		}
	}
	return append(text, distances...)
}

// configuration returns the KubeletConfiguration of a scenario.
func configuration(settings scenario.Kubelet) any {
	return struct {
		scenario.Kubelet
		Kind         string            `json:"kind"`
		KubeReserved map[string]string `json:"kubeReserved,omitempty"`
		EvictionHard map[string]string `json:"evictionHard"`
	}{settings, "KubeletConfiguration", settings.NodeReservation, map[string]string{"memory.available": "0%"}}
}
