//go:build unix

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

const viaReader = "--via=pod/" + namespace + "/reader"

// TestCgroupValues: generated pods get the files that whatif predicted, and top cgroups shows the files, under both cgroup drivers.
func TestCgroupValues(t *testing.T) {
	const (
		podsPerNode = 12
		withSwap    = "dd if=/dev/zero of=/node/swap bs=1M count=32; chmod 600 /node/swap; mkswap /node/swap; swapon /node/swap\n" +
			"exec /sbin/init\n"
	)
	for seed, test := range []struct {
		driver  string
		variant machine.Variant
	}{
		{"systemd", machine.Variant{Kubelet: "cpuManagerPolicy: static\nkubeReserved: {cpu: 100m, memory: 100Mi}\npodPidsLimit: 500\n"}},
		{"cgroupfs", machine.Variant{Cgroupfs: true, Init: withSwap,
			Kubelet: "featureGates: {MemoryQoS: true}\nfailSwapOn: false\nmemorySwap: {swapBehavior: LimitedSwap}\n"}},
	} {
		t.Run(test.driver, func(t *testing.T) {
			bootSmall(t, test.variant)
			withPodsOf(t, "reader.yaml")
			emptyNode := filepath.Join(t.TempDir(), "bundle.tar.gz")
			noderes(t, live.kubeconfig, "collect", "node/"+node, viaReader, "--sample=0", "-o", emptyNode)
			random := rand.New(rand.NewPCG(uint64(seed), 94))
			predicted := map[string][]noderesreport.CgroupFile{}
			for i := range podsPerNode {
				pod := generatedPod(random, i)
				predicted[pod.Name] = predictFiles(t, emptyNode, pod)
				if err := makePod(t.Context(), pod); err != nil {
					t.Fatal(err)
				}
			}
			files := readCgroupFiles(t)
			wantPredicted(t, files, predicted)

			tree := cgroupTree(t, node)
			if !tree.Tree.Read || tree.Tree.Driver != test.driver {
				t.Fatalf("the tree is %+v", tree.Tree)
			}
			wantTree(t, files, tree.Cgroups, podsPerNode)
			const withSidecar = "generated-3"
			for _, file := range cgroupTree(t, "pod/"+withSidecar).Tree.Pod.Files {
				if actual := files[files.pathOf(t, withSidecar, file.Container)][file.File]; file.Actual != actual || file.Differs {
					t.Errorf("the file has %q: %+v", actual, file)
				}
			}
			t.Logf("\n%s", noderes(t, live.kubeconfig, "top", "cgroups", node, viaReader))
			t.Logf("\n%s", noderes(t, live.kubeconfig, "top", "cgroups", node, "--access=api"))
		})
	}
}

// generatedPod returns a pod of the shape that its index selects, with random amounts. Twelve of them fit on a small node.
func generatedPod(random *rand.Rand, index int) *corev1.Pod {
	amounts := func(leastMilli, leastMegabytes int64) corev1.ResourceList {
		return corev1.ResourceList{
			corev1.ResourceCPU:    *resource.NewMilliQuantity(leastMilli+random.Int64N(leastMilli), resource.DecimalSI),
			corev1.ResourceMemory: *resource.NewScaledQuantity(leastMegabytes+random.Int64N(leastMegabytes), resource.Mega),
		}
	}
	container := func(name string) corev1.Container {
		return corev1.Container{Name: name, Image: nodepod.DefaultImage, Command: []string{"sleep", "86400"},
			Resources: corev1.ResourceRequirements{Requests: amounts(12, 16), Limits: amounts(700, 64)}}
	}
	pod := &corev1.Pod{
		APIVersion: "v1", Kind: "Pod",
		Namespace: namespace, Name: "generated-" + strconv.Itoa(index),
		Spec: corev1.PodSpec{HostNetwork: true, AutomountServiceAccountToken: new(false), Containers: []corev1.Container{container("app")}},
	}
	app := &pod.Spec.Containers[0].Resources
	switch index {
	case 0: // one whole CPU
		app.Requests = nil
		app.Limits[corev1.ResourceCPU] = resource.MustParse("1")
	case 1:
		*app = corev1.ResourceRequirements{}
	case 2:
		app.Limits = nil
	case 3:
		pod.Spec.InitContainers = []corev1.Container{container("sidecar")}
		pod.Spec.InitContainers[0].RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
		delete(pod.Spec.InitContainers[0].Resources.Requests, corev1.ResourceMemory)
		delete(pod.Spec.InitContainers[0].Resources.Limits, corev1.ResourceMemory)
	case 4:
		pod.Spec.InitContainers = []corev1.Container{container("init")}
		pod.Spec.InitContainers[0].Command = []string{"true"}
		pod.Spec.InitContainers[0].Resources.Limits = amounts(1400, 128)
	case 5:
		pod.Spec.Containers = append(pod.Spec.Containers, container("second"))
	case 6:
		pod.Spec.Resources = new(*app)
		*app = corev1.ResourceRequirements{}
	case 7:
		pod.Spec.Resources = &corev1.ResourceRequirements{Requests: amounts(24, 32), Limits: amounts(1400, 128)}
		delete(app.Limits, corev1.ResourceCPU)
	case 8:
		*app = corev1.ResourceRequirements{Limits: amounts(200, 64)}
	case 9:
		pod.Spec.PriorityClassName = "system-node-critical"
	case 10:
		delete(app.Requests, corev1.ResourceMemory)
	}
	return pod
}

func predictFiles(t *testing.T, bundle string, pod *corev1.Pod) []noderesreport.CgroupFile {
	t.Helper()
	manifest := filepath.Join(t.TempDir(), "pod.json")
	data, _ := json.Marshal(pod)
	if err := os.WriteFile(manifest, data, 0o600); err != nil {
		t.Fatal(err)
	}
	var answer noderesreport.Report
	out := noderes(t, "", "whatif", "-f", manifest, "--node", node, "--from", bundle, "-o", "json")
	if err := json.Unmarshal(out, &answer); err != nil || len(answer.WhatIf) != 1 || answer.WhatIf[0].Cgroups == nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// An init container's cgroup is gone once the pod runs.
	return slices.DeleteFunc(answer.WhatIf[0].Cgroups.Files, func(file noderesreport.CgroupFile) bool { return file.Container == "init" })
}

func cgroupTree(t *testing.T, subject string) (tree noderesreport.Top) {
	t.Helper()
	if err := json.Unmarshal(noderes(t, live.kubeconfig, "top", "cgroups", subject, viaReader, "-o", "json"), &tree); err != nil {
		t.Fatal(err)
	}
	return tree
}

// cgroupFiles has the contents by cgroup and file. oom_score_adj is that of the cgroup's first process.
type cgroupFiles map[string]map[string]string

// readCgroupFiles reads them through the machine's console, without the plugin.
func readCgroupFiles(t *testing.T) cgroupFiles {
	t.Helper()
	const script = `cd /sys/fs/cgroup
for dir in $(find . -mindepth 1 -type d); do
	printf %s "${dir#.}"
	for file in cpu.weight cpu.max pids.max memory.current memory.max memory.high memory.low memory.min memory.swap.max memory.oom.group; do
		if read -r text <"$dir/$file"; then printf ,%s=%s "$file" "$text"; fi
	done
	if read -r pid <"$dir/cgroup.procs" && read -r text <"/proc/$pid/oom_score_adj"; then printf ,oom_score_adj=%s "$text"; fi
	echo
done 2>/dev/null`
	files := cgroupFiles{}
	for line := range strings.SplitSeq(shell(t, script), "\n") {
		parts := strings.Split(line, ",")
		files[parts[0]] = map[string]string{}
		for _, part := range parts[1:] {
			name, text, _ := strings.Cut(part, "=")
			files[parts[0]][name] = text
		}
	}
	return files
}

// pathOf finds the cgroup of a container by its ID, or that of the pod by its UID.
func (f cgroupFiles) pathOf(t *testing.T, name, container string) string {
	t.Helper()
	pod := podOf(t, name)
	id := string(pod.UID[strings.LastIndex(string(pod.UID), "-")+1:])
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if status.Name == container {
			id = cgroup.ContainerID(status.ContainerID)
		}
	}
	for path := range f {
		if id != "" && strings.Contains(filepath.Base(path), id) {
			return path
		}
	}
	t.Fatalf("pod %s has no cgroup for %q: %+v", name, container, pod.Status)
	return ""
}

func wantPredicted(t *testing.T, files cgroupFiles, predicted map[string][]noderesreport.CgroupFile) {
	t.Helper()
	var compared, withAlternative int
	for pod, all := range predicted {
		var actual map[string]string
		for i, file := range all {
			if i == 0 || all[i-1].Container != file.Container {
				actual = files[files.pathOf(t, pod, file.Container)]
			}
			if !slices.ContainsFunc(file.Expected, func(value noderesreport.CgroupValue) bool { return value.Text == actual[file.File] }) {
				t.Errorf("pod %s has %q, predicted %+v", pod, actual[file.File], file)
			}
			compared++
			if len(file.Expected) > 1 {
				withAlternative++
			}
		}
		if len(all) < 7 {
			t.Errorf("pod %s has only %d predicted files", pod, len(all))
		}
	}
	t.Logf("compared %d predicted files of %d pods, %d of them with two values", compared, len(predicted), withAlternative)
}

func wantTree(t *testing.T, files cgroupFiles, rows []noderesreport.TopCgroup, wantPods int) {
	t.Helper()
	var compared, pods, daemons int
	for _, row := range rows {
		isDaemon := row.Name == "kubelet" || row.Name == "containerd"
		mayChange := row.Pod == "reader" || (row.Level == "other" && !isDaemon)
		if row.Level == "root" || row.Level == "rest" || mayChange {
			continue
		}
		names := []string{"cpu.max", "cpu.weight", "memory.max"}
		if isDaemon || row.Container != "" {
			names = append(names, "oom_score_adj")
		}
		for _, name := range names {
			compared++
			if shown := cellOf(row, name); shown != files[row.Path][name] || len(row.Expected) > 0 {
				t.Errorf("%s of %s is shown as %q, and is %q", name, row.Path, shown, files[row.Path][name])
			}
		}
		if isDaemon {
			daemons++
		}
		if row.Pod == "" {
			continue
		}
		if row.Container == "" {
			pods++
		}
		const drift = 1 << 20 // of a sleeping pod
		current, _ := strconv.ParseUint(files[row.Path]["memory.current"], 10, 64)
		hasMemory := row.Memory.Current != nil && max(*row.Memory.Current, current)-min(*row.Memory.Current, current) < drift
		if !hasMemory || row.CPU.Used == nil || row.Path != files.pathOf(t, row.Pod, row.Container) {
			t.Errorf("wrong path or usage, with memory.current %d: %+v", current, row)
		}
	}
	if pods != wantPods || daemons != 2 {
		t.Errorf("the tree has %d pods and %d daemons", pods, daemons)
	}
	t.Logf("compared %d cells of the tree", compared)
}

// cellOf returns a row's value as the kernel writes it, or "" if it has none.
func cellOf(row noderesreport.TopCgroup, file string) string {
	text := func(limit *noderesreport.Limit) string {
		if limit.Unlimited {
			return "max"
		}
		return fmt.Sprint(limit.Value)
	}
	switch {
	case file == "cpu.max" && row.CPU.Quota != nil:
		return fmt.Sprint(text(row.CPU.Quota), " ", *row.CPU.Period)
	case file == "memory.max" && row.Memory.Max != nil:
		return text(row.Memory.Max)
	case file == "cpu.weight" && row.Weight != nil:
		return fmt.Sprint(*row.Weight)
	case file == "oom_score_adj" && row.OOMScoreAdj != nil:
		return fmt.Sprint(*row.OOMScoreAdj)
	}
	return ""
}
