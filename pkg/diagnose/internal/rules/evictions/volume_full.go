package evictions

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(volumeFull, report.VolumeFull) }

// volumeFull reports PersistentVolumeClaims without free space or inodes, from the kubelet's statistics. No node condition covers them.
func volumeFull(podFacts *facts.Pod) []check.Finding {
	if podFacts.Ended() || podFacts.Node.Name == "" {
		return nil
	}
	stats, err := podFacts.Stats()
	if err != nil {
		return nil
	}
	pod, _ := stats.Pod(podFacts.UID)
	var out []check.Finding
	for _, v := range pod.Volumes {
		// Skip volumes on the node's disk, which another rule covers, and read-only volumes, which may be full by design.
		onNodefs := stats.Node.Fs != nil && sameDisk(stats.Node.Fs, &v.FsStats)
		if v.Claim == nil || writersText(podFacts, v.Name) == "" || onNodefs {
			continue
		}
		left := v.Available
		all := v.Capacity
		field := "availableBytes"
		unit := func(n uint64) string { return check.Bytes(n) }
		what := "space"
		if isAlmostFull(v.InodesFree, v.Inodes) {
			left = v.InodesFree
			all = v.Inodes
			field = "inodesFree"
			unit = func(n uint64) string { return fmt.Sprintf("%d inodes", n) }
			what = "inodes"
		}
		if !isAlmostFull(left, all) {
			continue
		}
		f := check.NewFinding(report.VolumeFull, report.Proven, podFacts.Subject(""), fmt.Sprintf(
			"Volume %s (PersistentVolumeClaim %s) has %s of %s free. Writes to it fail with \"No space left on device\".", v.Name, v.Claim.Name, unit(*left), unit(*all)),
			report.Evidence{Source: nodepressure.StatsSource, Field: fmt.Sprintf("pods[%s].volume[%s].%s", podFacts.Object.Name, v.Name, field), Value: fmt.Sprint(*left), Means: "of " + fmt.Sprint(*all)})
		f.Headline = fmt.Sprintf("PersistentVolumeClaim %s has no %s left", v.Claim.Name, what)
		if what == "inodes" && hasSize(&v.FsStats) && *v.Available > *v.Capacity/20 {
			f.Figures = []report.Figure{{Name: "space", Text: check.Bytes(*v.Available) + " free, but new files also need inodes"}}
		}
		f.Remedies = expandClaimFixes(v, what)
		out = append(out, f)
	}
	return out
}

// isAlmostFull reports whether less than 0.5% is left.
func isAlmostFull(left, all *uint64) bool {
	const halfPercent = 200
	if left == nil || all == nil {
		return false
	}
	return *all >= halfPercent && *left < *all/halfPercent
}

// expandClaimFixes expands the claim by half. A larger filesystem also has more inodes.
func expandClaimFixes(v kubeletstats.VolumeStats, what string) []check.Remedy {
	instead := "Delete files from the volume."
	r := check.Remedy{
		Summary: "Expand the PersistentVolumeClaim, if its StorageClass allows it.",
		Effect:  "Most storage drivers expand a volume while the pod is running.",
	}
	if what == "inodes" {
		r.Summary = "Expand the PersistentVolumeClaim, if its StorageClass allows it. A larger volume has more inodes."
		instead = "Delete small files from the volume."
	}
	if v.Capacity != nil && *v.Capacity > 0 && *v.Capacity < 1<<60 {
		const gi = 1 << 30
		size := resource.NewQuantity(int64((*v.Capacity/2*3+gi-1)/gi*gi), resource.BinarySI)
		claim := change.Object{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: v.Claim.Namespace, Name: v.Claim.Name}
		r.Steps = change.MergePatch(claim, change.Field(size.String(), "spec", "resources", "requests", "storage"))
	}
	return r.WithInstead(instead)
}
