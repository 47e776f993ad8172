package kubeletstats

import (
	"encoding/json"
	"fmt"
	"time"
)

// Summary is what is used here of the kubelet's /stats/summary (k8s.io/kubelet stats
// v1alpha1). A pointer is nil where the field is absent.
type Summary struct {
	Node NodeStats  `json:"node"`
	Pods []PodStats `json:"pods"`
}

// use has the fields that nodes, pods and containers share.
type use struct {
	CPU *struct {
		Time      time.Time `json:"time"`
		NanoCores *uint64   `json:"usageNanoCores"`
		PSI       *pressure `json:"psi"`
	} `json:"cpu"`
	Memory *MemoryStats `json:"memory"`
	IO     *struct {
		PSI *pressure `json:"psi"`
	} `json:"io"`
}

type pressure struct {
	Some *struct {
		Avg10 *float64 `json:"avg10"`
	} `json:"some"`
}

// NodeStats are those of the node. SystemContainers has "pods", the cgroup of
// all pods.
type NodeStats struct {
	use
	NodeName         string           `json:"nodeName"`
	SystemContainers []ContainerStats `json:"systemContainers"`
	Fs               *FsStats         `json:"fs"`
	Runtime          *RuntimeStats    `json:"runtime"`
	Rlimit           *RlimitStats     `json:"rlimit"`
}

// RuntimeStats are the file systems of the container runtime.
type RuntimeStats struct {
	ImageFs     *FsStats `json:"imageFs"`
	ContainerFs *FsStats `json:"containerFs"`
}

// RlimitStats are the node's process count and PID limit.
type RlimitStats struct {
	Time    time.Time `json:"time"`
	MaxPID  *int64    `json:"maxpid"`
	Running *int64    `json:"curproc"`
}

// PodStats are those of one pod. A pod without a running container has none.
type PodStats struct {
	use
	PodRef     PodReference     `json:"podRef"`
	Containers []ContainerStats `json:"containers"`
	Volumes    []VolumeStats    `json:"volume"`
	Processes  *ProcessStats    `json:"process_stats"`
	Ephemeral  *FsStats         `json:"ephemeral-storage"`
}

// PodReference names a pod. UID is the kubelet's: for a static pod the hash of
// its manifest.
type PodReference struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	UID       string `json:"uid"`
}

// ContainerStats are those of a container or a system daemon.
type ContainerStats struct {
	use
	Name   string   `json:"name"`
	Rootfs *FsStats `json:"rootfs"`
	Logs   *FsStats `json:"logs"`
}

// ProcessStats count processes.
type ProcessStats struct {
	Count *uint64 `json:"process_count"`
}

// MemoryStats are bytes.
type MemoryStats struct {
	Time       time.Time `json:"time"`
	Available  *uint64   `json:"availableBytes"`
	WorkingSet *uint64   `json:"workingSetBytes"`
	RSS        *uint64   `json:"rssBytes"`
	PSI        *pressure `json:"psi"`
}

// FsStats are of a file system, or of what one user holds of it.
type FsStats struct {
	Time       time.Time `json:"time"`
	Available  *uint64   `json:"availableBytes"`
	Capacity   *uint64   `json:"capacityBytes"`
	Used       *uint64   `json:"usedBytes"`
	InodesFree *uint64   `json:"inodesFree"`
	Inodes     *uint64   `json:"inodes"`
	InodesUsed *uint64   `json:"inodesUsed"`
}

// VolumeStats are those of one volume of a pod.
type VolumeStats struct {
	FsStats
	Name  string `json:"name"`
	Claim *struct {
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
	} `json:"pvcRef"` // nil: not a volume of a claim
}

// ParseSummary reads the answer of /stats/summary.
func ParseSummary(data []byte) (Summary, error) {
	var s Summary
	if err := json.Unmarshal(data, &s); err != nil {
		return Summary{}, fmt.Errorf("stats/summary: %w", err)
	}
	return s, nil
}

// Pod finds a pod's statistics by the kubelet's UID.
func (s Summary) Pod(uid string) (PodStats, bool) {
	for _, p := range s.Pods {
		if p.PodRef.UID == uid && uid != "" {
			return p, true
		}
	}
	return PodStats{}, false
}
