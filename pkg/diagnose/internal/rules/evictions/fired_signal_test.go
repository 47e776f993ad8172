package evictions

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const gi = int64(1) << 30

// pool is what a signal measures.
type pool struct{ available, capacity int64 }

// filesystem is one of a node, in bytes and in inodes.
type filesystem struct{ bytes, inodes pool }

func (f filesystem) String() string {
	return fmt.Sprintf(`{"availableBytes":%d,"capacityBytes":%d,"inodesFree":%d,"inodes":%d}`, f.bytes.available, f.bytes.capacity, f.inodes.available, f.inodes.capacity)
}

// evictingNode is a node's summary, and its kubelet's thresholds.
type evictingNode struct {
	memory, pods, pids           pool
	nodefs, imagefs, containerfs filesystem
	hard                         map[string]string
}

// observed is what the kubelet's makeSignalObservations and signalToResource make of a signal.
func (n evictingNode) observed(signal string) (pool, string) {
	name, what, _ := strings.Cut(signal, ".")
	if p, ok := map[string]pool{"memory": n.memory, "allocatableMemory": n.pods}[name]; ok {
		return p, "memory"
	}
	fs, ok := map[string]filesystem{"nodefs": n.nodefs, "imagefs": n.imagefs, "containerfs": n.containerfs}[name]
	switch {
	case !ok:
		return n.pids, "pids"
	case what == "inodesFree":
		return fs.inodes, "inodes"
	}
	return fs.bytes, "ephemeral-storage"
}

// message is the kubelet's evictionMessage for a signal, with the arithmetic of its GetThresholdQuantity.
func (n evictingNode) message(signal, threshold string) string {
	p, name := n.observed(signal)
	var percent float32
	amount, err := resource.ParseQuantity(threshold)
	if err != nil {
		fmt.Sscanf(threshold, "%f%%", &percent)
		amount = *resource.NewQuantity(int64(float64(p.capacity)*float64(percent/100)), resource.BinarySI)
	}
	return fmt.Sprintf("The node was low on resource: %v. Threshold quantity: %v, available: %v. ", name, &amount, resource.NewQuantity(amount.Value()*9/10, resource.BinarySI))
}

func (n evictingNode) summary() string {
	memory := func(p pool) string {
		return fmt.Sprintf(`{"availableBytes":%d,"workingSetBytes":%d}`, p.available, p.capacity-p.available)
	}
	return fmt.Sprintf(`{"node":{"memory":%s,"systemContainers":[{"name":"pods","memory":%s}],"fs":%s,"runtime":{"imageFs":%s,"containerFs":%s},"rlimit":{"maxpid":%d,"curproc":%d}}}`,
		memory(n.memory), memory(n.pods), n.nodefs, n.imagefs, n.containerfs, n.pids.capacity, n.pids.capacity-n.pids.available)
}

// Every signal of the kubelet's eviction manager, on each layout of disks, shortly after the eviction relieved it.
func TestEverySignalIsNamed(t *testing.T) {
	root := filesystem{pool{60 * gi, 100 * gi}, pool{5_000_000, 6_500_000}}
	second := filesystem{pool{150 * gi, 300 * gi}, pool{15_000_000, 19_000_000}}
	one := func(*evictingNode) {}
	runtimeDisk := func(n *evictingNode) {
		n.imagefs = second
		n.containerfs = second
	}
	imageDisk := func(n *evictingNode) { n.imagefs = second }
	const (
		own    = "the node was low on"
		images = "the image filesystem"
		pods   = "allocatable memory"
	)
	for _, tc := range []struct {
		name, signal, threshold string
		edit                    func(*evictingNode)
		noConfig, noStats       bool
		want, headline, fix     string
		confidence              report.Confidence
	}{
		{name: "the host uses more than is reserved", signal: "memory.available", threshold: "500Mi", edit: func(n *evictingNode) {
			n.memory.available = 2 * gi
			n.pods.available = 9 * gi
		},
			want: "most likely memory.available:", headline: own},
		{name: "17Gi of the node are free", signal: "allocatableMemory.available", threshold: "500Mi", edit: one,
			want: "most likely allocatableMemory.available:", headline: pods, confidence: report.Likely},
		{name: "a percentage of the allocatable", signal: "allocatableMemory.available", threshold: "5%", edit: func(n *evictingNode) { n.hard["memory.available"] = "5%" },
			want: "allocatableMemory.available:", headline: pods},
		{name: "a percentage of the node", signal: "memory.available", threshold: "5%", edit: func(n *evictingNode) { n.hard["memory.available"] = "5%" }, want: "memory.available:", headline: own},
		{name: "memory without stats", signal: "allocatableMemory.available", threshold: "500Mi", edit: one, noStats: true, want: "memory.available or allocatableMemory.available:", headline: own},
		{name: "one disk", signal: "nodefs.available", threshold: "10%", edit: one, want: "nodefs.available:", headline: own},
		{name: "one disk", signal: "imagefs.available", threshold: "15%", edit: one, want: "imagefs.available:", headline: own},
		{name: "one disk", signal: "containerfs.available", threshold: "10%", edit: one, want: "nodefs.available:", headline: own},
		{name: "one disk", signal: "imagefs.inodesFree", threshold: "5%", edit: one, want: "nodefs.inodesFree:", headline: own},
		{name: "runtime disk", signal: "nodefs.available", threshold: "10%", edit: runtimeDisk, want: "nodefs.available:", headline: own},
		{name: "runtime disk", signal: "nodefs.inodesFree", threshold: "5%", edit: runtimeDisk, want: "nodefs.inodesFree:", headline: own},
		{name: "runtime disk", signal: "imagefs.available", threshold: "15%", edit: runtimeDisk, want: "imagefs.available:", headline: images, fix: "crictl stats"},
		{name: "runtime disk", signal: "imagefs.inodesFree", threshold: "5%", edit: runtimeDisk, want: "imagefs.inodesFree:", headline: images},
		{name: "runtime disk", signal: "containerfs.available", threshold: "15%", edit: runtimeDisk, want: "imagefs.available:", headline: images},
		{name: "image disk", signal: "imagefs.available", threshold: "15%", edit: imageDisk, want: "imagefs.available:", headline: images, fix: "crictl images"},
		{name: "image disk", signal: "containerfs.inodesFree", threshold: "5%", edit: imageDisk, want: "nodefs.inodesFree:", headline: own},
		{name: "one amount for two disks", signal: "imagefs.available", threshold: "5Gi", edit: func(n *evictingNode) {
			runtimeDisk(n)
			n.imagefs.bytes.available = 8 * gi
			n.hard["nodefs.available"] = "5Gi"
			n.hard["imagefs.available"] = "5Gi"
			n.containerfs = n.imagefs
		}, want: "most likely imagefs.available:", headline: images, confidence: report.Likely},
		{name: "only the API", signal: "imagefs.available", threshold: "15%", edit: one, noConfig: true, noStats: true, want: "most likely imagefs.available:", headline: own},
		{name: "only the API, another disk", signal: "imagefs.available", threshold: "15%", edit: runtimeDisk, noConfig: true, noStats: true, want: "nodefs.available or imagefs.available:", headline: own},
		{name: "processes", signal: "pid.available", threshold: "10%", edit: one, want: "pid.available:", headline: own},
	} {
		t.Run(tc.signal+", "+tc.name, func(t *testing.T) {
			n := evictingNode{memory: pool{17 * gi, 64 * gi}, pods: pool{2 * gi, 44 * gi}, pids: pool{30000, 32768}, nodefs: root, imagefs: root, containerfs: root,
				hard: map[string]string{"memory.available": "500Mi", "nodefs.available": "10%", "imagefs.available": "15%", "nodefs.inodesFree": "5%", "imagefs.inodesFree": "5%", "pid.available": "10%"}}
			tc.edit(&n)
			b := bundletest.OOMPod(t)
			b.SetKubeletConfig(map[string]any{"evictionHard": n.hard})
			config := "nodes/" + b.Node + "/configz.json"
			kept := b.Files[config]
			bundletest.OnlyAPI(b)
			if !tc.noConfig {
				b.Files[config] = kept
			}
			if !tc.noStats {
				b.Files["nodes/"+b.Node+"/stats-summary.json"] = n.summary()
			}
			b.Object().Status.Capacity = bundletest.Amounts("memory", "64Gi", "ephemeral-storage", "100Gi")
			b.Object().Status.Allocatable = bundletest.Amounts("memory", "43Gi")
			bundletest.WithStatus(n.message(tc.signal, tc.threshold))(b)
			for _, node := range []bool{false, true} {
				all := findings(b, node)
				f := all[slices.IndexFunc(all, func(f report.Finding) bool { return f.Code == report.EvictedNodePressure })]
				signal := f.Figures[slices.IndexFunc(f.Figures, func(f report.Figure) bool { return f.Name == "signal" })].Text
				if !strings.HasPrefix(signal, tc.want) || !strings.Contains(f.Headline, tc.headline) || !strings.Contains(f.Remedies[0].Command, tc.fix) {
					t.Errorf("node %t: %s\n%s\n%s", node, f.Headline, signal, f.Remedies[0].Command)
				}
				if proven := f.Confidence == report.Proven; proven != (tc.confidence == "") {
					t.Errorf("node %t: %s", node, f.Confidence)
				}
			}
		})
	}
}
