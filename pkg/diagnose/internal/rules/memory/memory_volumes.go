package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// volumesText names them: they can be what holds tmpfs pages, beside /dev/shm.
func volumesText(c *facts.Pod, prefix string) string {
	volumes := exits.MemoryVolumes(c)
	if len(volumes) == 0 {
		return ""
	}
	var names []string
	for _, v := range volumes {
		size := "no sizeLimit"
		if v.EmptyDir.SizeLimit != nil {
			size = "sizeLimit " + v.EmptyDir.SizeLimit.String()
		}
		names = append(names, fmt.Sprintf("%s (%s)", v.Name, size))
	}
	noun := "the memory-backed volume "
	if len(names) > 1 {
		noun = "the memory-backed volumes "
	}
	return prefix + noun + check.Join(names)
}

// volumeEvidence quotes their size limits, who mounts them, and what the
// kubelet measured in them.
func volumeEvidence(c *facts.Pod) []report.Evidence {
	var out []report.Evidence
	for _, v := range exits.MemoryVolumes(c) {
		size := "none"
		if v.EmptyDir.SizeLimit != nil {
			size = v.EmptyDir.SizeLimit.String()
		}
		var at []string
		for _, k := range c.Containers() {
			for _, m := range k.VolumeMounts {
				if m.Name == v.Name {
					at = append(at, k.Name+" at "+m.MountPath)
				}
			}
		}
		means := "medium: Memory"
		if len(at) > 0 {
			means += "; mounted in " + check.Join(at)
		}
		out = append(out, c.PodField(fmt.Sprintf("spec.volumes[%s].emptyDir.sizeLimit", v.Name), size, means))
		if used, ok := volumeUse(c, v.Name); ok {
			out = append(out, report.Evidence{Source: "kubelet:/stats/summary", Field: fmt.Sprintf("pods[%s].volume[%s].usedBytes", c.Object.Name, v.Name), Value: fmt.Sprint(used), Means: "volume usage reported by the kubelet"})
		}
	}
	return out
}

// volumeUse is what the kubelet measured in a volume.
func volumeUse(c *facts.Pod, name string) (uint64, bool) {
	if c.Node.Name == "" {
		return 0, false
	}
	stats, err := c.Stats()
	if err != nil {
		return 0, false
	}
	pod, ok := stats.Pod(c.UID)
	if !ok {
		return 0, false
	}
	for _, v := range pod.Volumes {
		if v.Name == name && v.Used != nil {
			return *v.Used, true
		}
	}
	return 0, false
}

// volumeRoom holds the memory-backed volumes against a limit: which of them
// holds most, and what they may take. One without a sizeLimit may grow to the
// pod's memory limit (kubelet, calculateEmptyDirMemorySize).
func volumeRoom(c *facts.Pod, limit uint64) string {
	volumes := exits.MemoryVolumes(c)
	if len(volumes) == 0 {
		return " The pod has no memory-backed volume, so this is /dev/shm or shared memory between its processes."
	}
	var text string
	most, mostUsed := "", uint64(0)
	var may uint64
	bounded := true
	for _, v := range volumes {
		if used, ok := volumeUse(c, v.Name); ok && used > mostUsed {
			most, mostUsed = v.Name, used
		}
		if v.EmptyDir.SizeLimit == nil || v.EmptyDir.SizeLimit.Value() <= 0 {
			bounded = false
			continue
		}
		may = saturated(may, uint64(v.EmptyDir.SizeLimit.Value()))
	}
	if most != "" {
		text = fmt.Sprintf(" The kubelet reports that volume %s uses %s.", most, check.Bytes(mostUsed))
	}
	them := "the volume"
	if len(volumes) > 1 {
		them = "the volumes together"
	}
	switch {
	case limit == 0:
	case !bounded:
		text += " Without a sizeLimit, a volume can fill the pod's whole memory limit."
	case may >= limit:
		text += fmt.Sprintf(" %s can grow to %s and the memory limit is %s, so the memory limit is reached before sizeLimit.", check.Capitalize(them), check.Bytes(may), check.Bytes(limit))
	default:
		text += fmt.Sprintf(" %s can grow to %s, which leaves %s of the limit for everything else.", check.Capitalize(them), check.Bytes(may), check.Bytes(limit-may))
	}
	return text
}
