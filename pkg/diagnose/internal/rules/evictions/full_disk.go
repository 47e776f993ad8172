package evictions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// fullDiskFixes returns the fixes for a node whose disk is full, depending on what uses most of it: a pod, images or host files. inodes
// means that the disk is out of inodes instead of space.
func fullDiskFixes(n *facts.Node, inodes bool) []check.Remedy {
	pod, used, hasLargeWriter := largestRunningWriter(n)
	if inodeUser, files, ok := largestInodeUser(n); ok && inodes {
		return check.Remedy{
			Summary: fmt.Sprintf("Make pod %s/%s create fewer files. It uses %d inodes on this disk.", inodeUser.PodRef.Namespace, inodeUser.PodRef.Name, files),
			Effect:  "Deleting the pod frees the inodes immediately.",
		}.WithInstead("Move the files to a dedicated volume.")
	}
	if images, ok := dominantImageUsage(n); ok && !inodes {
		return check.Remedy{
			Summary: fmt.Sprintf("Use larger node disks. Images use %s of this disk, and the kubelet deletes the unused ones before it evicts.", check.Bytes(images)),
		}.WithInstead("Run fewer or smaller images on the node.")
	}
	noPodDominates := !hasLargeWriter || usageOutsidePods(n).bytes > used
	if tool := containerTool(n); tool != "" && !inodes && noPodDominates {
		return []check.Remedy{sharedDiskFix(tool)}
	}
	if otherFiles := usageOutsidePods(n); otherFiles.bytes > used && !inodes {
		where := "outside pods and images."
		if otherFiles.includesImages {
			where = "outside pods, in images or other files."
		}
		return []check.Remedy{{
			Summary: fmt.Sprintf("Check files on the host: at least %s of the node's disk usage is %s%s List the largest directories:", check.Bytes(otherFiles.bytes), where, claimsOnNodeDiskText(otherFiles.claims)),
			Steps:   nodefix.Shell(n, change.Reads, "du -xkd 4 / | sort -n | tail -20"),
		}}
	}
	if mostlyOutside, withImages := inodesOutsidePods(n); inodes && mostlyOutside {
		where := " and images"
		if withImages {
			where = ", in images or other files"
		}
		return []check.Remedy{{
			Summary: fmt.Sprintf("Find what creates so many files: most are outside pods%s. List the directories with the most files:", where),
			Steps:   nodefix.Shell(n, change.Reads, "du --inodes -xd 4 / | sort -n | tail -20"),
		}}
	}
	if hasLargeWriter && !inodes {
		return largestWriterFixes(pod, used)
	}
	return check.Remedy{
		Summary: "Find what fills the node's disk. If pod logs, emptyDir volumes and writable layers are small, check images and host files.",
		Steps:   listLargestDirsSteps(n, inodes),
		Effect:  "The kubelet deletes unused images before it evicts. Pods below their requests.ephemeral-storage are evicted only after pods above theirs.",
	}.WithInstead("Enlarge the node's disk.")
}

// largestDirectories is the script that shows what a container has written.
const largestDirectories = "du -xk / | sort -n | tail"

// largestWriterFixes returns the fix for a pod that fills the node's disk with used bytes: less logging if its logs are more than half of
// that, and otherwise a cleanup of its files.
func largestWriterFixes(pod kubeletstats.PodStats, used uint64) []check.Remedy {
	if logs := logUsage(pod); logs > used/2 {
		return []check.Remedy{{
			Summary: fmt.Sprintf("Reduce the logging of pod %s/%s, whose logs use %s of the disk. The kubelet's containerLogMaxSize and containerLogMaxFiles cap log size.",
				pod.PodRef.Namespace, pod.PodRef.Name, check.Bytes(logs)),
			Short:  "reduce its logging",
			Steps:  change.Inspect(pod.PodRef.Namespace, "logs", pod.PodRef.Name, "--all-containers", "--tail", "20"),
			Effect: "Deleting the pod frees the space immediately.",
		}}
	}
	return []check.Remedy{{
		Summary: fmt.Sprintf("Clean up the files of pod %s/%s (%s), and set limits.ephemeral-storage. List its largest directories:", pod.PodRef.Namespace, pod.PodRef.Name, check.Bytes(used)),
		Short:   "clean up its files",
		Steps:   change.Inspect(pod.PodRef.Namespace, "exec", pod.PodRef.Name, "--", "sh", "-c", largestDirectories),
		Effect:  "Files written outside volumes are deleted with the pod.",
	}}
}

// diskWithoutThresholdFixes returns the fixes for a full disk that has no eviction threshold. Unlike fullDiskFixes, it may advise deleting
// unused images, because the kubelet has not tried that.
func diskWithoutThresholdFixes(n *facts.Node, inodes bool) []check.Remedy {
	images, dominant := dominantImageUsage(n)
	if !dominant || inodes {
		return fullDiskFixes(n, inodes)
	}
	return check.Remedy{
		Summary: fmt.Sprintf("Delete unused images. Images use %s of this disk.", check.Bytes(images)),
		Steps:   nodefix.Shell(n, change.Modifies, "crictl rmi --prune").Irreversible("A deleted image has to be pulled again."),
	}.WithInstead("Use larger node disks.")
}

// diskNames are the display names of the kubelet's two filesystems, by eviction signal.
var diskNames = map[string]string{"nodefs.available": "the kubelet's disk (nodefs)", "imagefs.available": "the image disk (imagefs)"}

// fullerDisk returns the fuller of nodefs and imagefs, if they are separate filesystems.
func fullerDisk(n *facts.Node) (fuller, other nodepressure.Signal, ok bool) {
	var disks []nodepressure.Signal
	for _, s := range nodepressure.Signals(n) {
		if diskNames[s.Name] != "" && s.Capacity > 0 {
			disks = append(disks, s)
		}
	}
	if len(disks) != 2 || disks[0].Capacity == disks[1].Capacity {
		return nodepressure.Signal{}, nodepressure.Signal{}, false
	}
	free := func(s nodepressure.Signal) float64 { return float64(s.Available) / float64(s.Capacity) }
	if free(disks[1]) < free(disks[0]) {
		disks[0], disks[1] = disks[1], disks[0]
	}
	return disks[0], disks[1], true
}

// leadWithLowerThreshold makes a lower threshold the first fix of f, and reports whether it did. Of the previous first fix, only the
// summary is kept. Every finding about pressure calls it, so that all commands give the same fix.
func leadWithLowerThreshold(n *facts.Node, f *check.Finding, signals ...string) bool {
	lower, because, ok := lowerThresholdFix(n, signals...)
	if ok {
		f.Remedies = []check.Remedy{lower, {Summary: f.Remedies[0].Summary}}
		f.Because = append(f.Because, because)
	}
	return ok
}

// lowerThresholdFix proposes to lower a threshold for these signals that is set well above the default.
func lowerThresholdFix(n *facts.Node, signals ...string) (check.Remedy, report.Evidence, bool) {
	if n.ConfigErr != nil {
		return check.Remedy{}, report.Evidence{}, false
	}
	thresholds, _ := n.Config.EvictionThresholds()
	for _, t := range thresholds {
		capacity, known := nodepressure.Capacity(n, t.Signal)
		if !known || capacity == 0 || !slices.Contains(signals, t.Signal) {
			continue
		}
		defaultText := check.Percent(nodepressure.DefaultDiskThresholds[t.Signal])
		// A disk threshold counts as too high from 1.5 times its default.
		tooHigh := 1.5 * nodepressure.DefaultDiskThresholds[t.Signal] * float64(capacity)
		if nodepressure.ConditionOf(t.Signal) == corev1.NodeMemoryPressure {
			// A large node may need more than the default, so allow up to 10% of its memory.
			defaultText = "100Mi"
			tooHigh = max(300<<20, float64(capacity)/10)
		}
		if tooHigh == 0 || float64(t.Of(capacity)) < tooHigh {
			continue
		}
		current, measured := nodepressure.CurrentSignal(n, t.Signal)
		if measured && float64(current.Available) < nodepressure.DefaultDiskThresholds[t.Signal]*float64(capacity) {
			continue // the default threshold would be met too
		}
		if t.Signal == nodepressure.SignalAllocatable {
			t.Signal = nodepressure.SignalMemory // the allocatable threshold is a copy of this setting
		}
		setting := "evictionHard."
		if t.Soft {
			setting = "evictionSoft."
		}
		summary := fmt.Sprintf("Lower the %s eviction threshold: %s evicts much earlier than the default of %s.", t.Signal, t.Text, defaultText)
		return check.Remedy{Summary: summary, Short: "lower the threshold", Steps: nodefix.RelaxKubelet(n.Name, setting+t.Signal)}, n.ConfigEvidence(t.Field, t.Text, "the default is "+defaultText), true
	}
	return check.Remedy{}, report.Evidence{}, false
}

// largestWriter returns the pod that uses the most of the node's disk, if that is over a tenth of its capacity.
func largestWriter(n *facts.Node) (kubeletstats.PodStats, uint64, bool) {
	stats, err := n.Stats()
	var out kubeletstats.PodStats
	var largest uint64
	if err != nil || stats.Node.Fs == nil || stats.Node.Fs.Capacity == nil {
		return out, 0, false
	}
	for _, p := range stats.Pods {
		if p.Ephemeral != nil && p.Ephemeral.Used != nil && *p.Ephemeral.Used > largest {
			out = p
			largest = *p.Ephemeral.Used
		}
	}
	return out, largest, largest > *stats.Node.Fs.Capacity/10
}

// largestInodeUser returns the pod that uses the most inodes on the node's disk, if that is over a third of those in use.
func largestInodeUser(n *facts.Node) (kubeletstats.PodStats, uint64, bool) {
	stats, err := n.Stats()
	var out kubeletstats.PodStats
	var largest uint64
	if err != nil || stats.Node.Fs == nil || stats.Node.Fs.InodesUsed == nil {
		return out, 0, false
	}
	for _, p := range stats.Pods {
		if p.Ephemeral != nil && p.Ephemeral.InodesUsed != nil && *p.Ephemeral.InodesUsed > largest {
			out = p
			largest = *p.Ephemeral.InodesUsed
		}
	}
	return out, largest, largest > *stats.Node.Fs.InodesUsed/3
}

// diskBreakdown splits the usage of the node's disk as the kubelet counts it. ok is false if images are on another filesystem.
func diskBreakdown(n *facts.Node) (images, pods, rest uint64, ok bool) {
	stats, err := n.Stats()
	disk := stats.Node.Fs
	if err != nil || disk == nil || disk.Used == nil {
		return 0, 0, 0, false
	}
	if r := stats.Node.Runtime; r == nil || !hasUsageOnDisk(disk, r.ImageFs) {
		return 0, 0, 0, false
	}
	images = min(*stats.Node.Runtime.ImageFs.Used, *disk.Used)
	for _, p := range stats.Pods {
		if p.Ephemeral == nil || p.Ephemeral.Used == nil {
			return 0, 0, 0, false
		}
		pods += min(*p.Ephemeral.Used, maxSummand)
	}
	// Some runtimes report the usage of the whole disk as that of their images.
	plausible := images < *disk.Used/100*98 && images+pods <= *disk.Used/100*105
	return images, pods, *disk.Used - min(*disk.Used, images+pods), plausible
}

// dominantImageUsage returns the bytes that images use on the node's disk, and whether that is more than everything else together.
func dominantImageUsage(n *facts.Node) (uint64, bool) {
	images, pods, rest, ok := diskBreakdown(n)
	return images, ok && images > pods+rest
}

// diskBreakdownFigure says what fills the node's disk, the largest part first.
func diskBreakdownFigure(n *facts.Node) (report.Figure, bool) {
	images, pods, rest, ok := diskBreakdown(n)
	parts := []struct {
		bytes uint64
		what  string
	}{{images, "images"}, {pods, "pods"}, {rest, "other files"}}
	slices.SortStableFunc(parts, func(a, b struct {
		bytes uint64
		what  string
	}) int {
		return cmp.Compare(b.bytes, a.bytes)
	})
	var text []string
	for _, p := range parts {
		if p.bytes > 0 {
			text = append(text, p.what+" "+check.Bytes(p.bytes))
		}
	}
	return report.Figure{Name: "disk", Label: screen.Usage, Prefix: "disk: ", Text: strings.Join(text, ", ")}, ok && len(text) > 0
}

// logUsage returns the bytes that the logs of a pod's containers use.
func logUsage(p kubeletstats.PodStats) uint64 {
	var sum uint64
	for _, stats := range p.Containers {
		if stats.Logs != nil && stats.Logs.Used != nil {
			sum += min(*stats.Logs.Used, maxSummand)
		}
	}
	return sum
}

// otherFiles is the disk usage that the kubelet attributes to no pod.
type otherFiles struct {
	bytes uint64
	// includesImages is set if the images' share is unknown, and so included.
	includesImages bool
	claims         []string // the PersistentVolumeClaims that are on the same disk
}

// usageOutsidePods returns the disk usage outside pods, or zero if it is unknown or under half of the total. Images count twice,
// because a runtime also keeps their archives.
func usageOutsidePods(n *facts.Node) (out otherFiles) {
	stats, err := n.Stats()
	disk := stats.Node.Fs
	if unread := err != nil || stats.Pods == nil; unread || disk == nil || disk.Used == nil {
		return otherFiles{}
	}
	var counted uint64
	if r := stats.Node.Runtime; r == nil || r.ImageFs == nil {
		out.includesImages = true
	} else {
		for _, fs := range []*kubeletstats.FsStats{r.ImageFs, r.ContainerFs} {
			switch {
			case fs == nil, hasSize(fs) && !sameDisk(disk, fs): // absent, or on another disk
				continue
			case fs.Used == nil:
				out.includesImages = true
			case sameDisk(disk, fs):
				counted += 2 * min(*fs.Used, maxSummand)
			}
		}
	}
	for _, p := range stats.Pods {
		if p.Ephemeral == nil || p.Ephemeral.Used == nil {
			return otherFiles{}
		}
		counted += min(*p.Ephemeral.Used, maxSummand)
		for _, v := range p.Volumes {
			if v.Claim != nil && sameDisk(disk, &v.FsStats) {
				out.claims = append(out.claims, v.Claim.Namespace+"/"+v.Claim.Name)
			}
		}
	}
	if counted >= *disk.Used/2 {
		return otherFiles{}
	}
	slices.Sort(out.claims)
	out.bytes = *disk.Used - counted
	out.claims = slices.Compact(out.claims)
	return out
}

// inodesOutsidePods reports whether most inodes in use belong to no pod and no image. withImages is set if the share of the images
// is unknown, so that their inodes count as outside.
func inodesOutsidePods(n *facts.Node) (mostlyOutside, withImages bool) {
	stats, err := n.Stats()
	disk := stats.Node.Fs
	if unread := err != nil || stats.Pods == nil; unread || disk == nil || disk.InodesUsed == nil {
		return false, false
	}
	var counted uint64
	if r := stats.Node.Runtime; r != nil && r.ImageFs != nil && r.ImageFs.InodesUsed != nil {
		counted = min(*r.ImageFs.InodesUsed, maxSummand)
	} else {
		withImages = true
	}
	for _, p := range stats.Pods {
		if p.Ephemeral == nil || p.Ephemeral.InodesUsed == nil {
			return false, false
		}
		counted += min(*p.Ephemeral.InodesUsed, maxSummand)
	}
	return counted < *disk.InodesUsed/2, withImages
}

// sameDisk reports whether two samples are of the same filesystem: their capacity is equal, and their free space differs by at most 2% of
// it, because they may be a minute apart.
func sameDisk(left, right *kubeletstats.FsStats) bool {
	if !hasSize(left) || !hasSize(right) || *left.Capacity != *right.Capacity {
		return false
	}
	return max(*left.Available, *right.Available)-min(*left.Available, *right.Available) <= *left.Capacity/50
}

// claimsOnNodeDiskText returns a sentence that names the PersistentVolumeClaims on the node's disk, or "" if there are none.
func claimsOnNodeDiskText(claims []string) string {
	const maxNamed = 3
	if len(claims) == 0 {
		return ""
	}
	more := ""
	if len(claims) > maxNamed {
		more = fmt.Sprintf(" and %d more", len(claims)-maxNamed)
	}
	return fmt.Sprintf(" These PersistentVolumeClaims are on the disk and can exceed their requested size: %s%s.", strings.Join(claims[:min(maxNamed, len(claims))], ", "), more)
}

// listLargestDirsSteps lists the directories of the node that hold the most bytes or inodes.
func listLargestDirsSteps(n *facts.Node, inodes bool) change.Steps {
	if inodes {
		return nodefix.Shell(n, change.Reads, "du --inodes -xd 4 / | sort -n | tail -20")
	}
	return nodefix.Shell(n, change.Reads, "du -xkd 4 / | sort -n | tail -20")
}

// showFreeSpaceSteps shows the free bytes and inodes of the node's file systems.
func showFreeSpaceSteps(n *facts.Node) change.Steps {
	return nodefix.Shell(n, change.Reads, "df -h", "df -i")
}

func hasSize(fs *kubeletstats.FsStats) bool { return fs.Capacity != nil && fs.Available != nil }

// hasUsageOnDisk reports whether fs has a usage figure and is on the given disk.
func hasUsageOnDisk(disk, fs *kubeletstats.FsStats) bool {
	return fs != nil && fs.Used != nil && sameDisk(disk, fs)
}
