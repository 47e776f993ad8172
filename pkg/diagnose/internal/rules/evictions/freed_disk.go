package evictions

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// freedDisk is the kubelet's disk after an eviction, if so much has been deleted since that its present usage does not show what filled it.
type freedDisk struct {
	now   nodepressure.Signal
	bytes uint64
}

func freedSince(n *facts.Node, eviction nodepressure.Eviction) (freedDisk, bool) {
	then, err := resource.ParseQuantity(eviction.Available)
	now, measured := nodepressure.CurrentSignal(n, "nodefs.available")
	if eviction.Resource != string(corev1.ResourceEphemeralStorage) || err != nil || !measured || isSeparateImageFsSignal(n, nodepressure.IdentifySignal(n, eviction)) {
		return freedDisk{}, false
	}
	const minFreedDivisor = 20 // 5% of the disk
	freed := now.Available - max(then.Value(), 0)
	if freed <= now.Capacity/minFreedDivisor {
		return freedDisk{}, false
	}
	// Files outside pods survive an eviction, so they are the more likely cause if they are larger than the freed space.
	return freedDisk{now: now, bytes: uint64(freed)}, usageOutsidePods(n).bytes < uint64(freed)
}

// addTo adds the size of the disk, and what the evicted pod may have had on it.
func (d freedDisk) addTo(pod *facts.Pod, eviction nodepressure.Eviction, f *check.Finding) {
	size := d.now.FormatAmount(d.now.Capacity)
	f.Figures = append(f.Figures, report.Figure{Name: "disk", Text: fmt.Sprintf("%s in all; %s were freed since, so its usage now does not show what filled it", size, check.Bytes(d.bytes))})
	f.Because = check.DedupeEvidence(append(f.Because, d.now.Evidence...))
	arithmetic := fmt.Sprintf("%s available now − %s at the eviction = %s freed", d.now.FormatAmount(d.now.Available), eviction.FormatAmount(eviction.Available), check.Bytes(d.bytes))
	if f.Arithmetic != "" {
		arithmetic = f.Arithmetic + "; " + arithmetic
	}
	f.Arithmetic = arithmetic
	f.Remedies = d.fixes()
	if hasEmptyDir(pod) {
		f.Remedies[0].Summary += " The pod's emptyDir was on this disk, and may have held the freed space."
		f.Remedies = f.Remedies[0].WithInstead("Replace the emptyDir with a persistent or generic ephemeral volume.")
	} else if eviction.PodCausedPressure() {
		f.Remedies = f.Remedies[:1]
	}
}

func (d freedDisk) fixes() []check.Remedy {
	return check.Remedy{
		Short: "use larger node disks", Summary: fmt.Sprintf("Use node disks larger than %s.", d.now.FormatAmount(d.now.Capacity)),
		Effect: "The kubelet deletes unused images before it evicts, and the files of a pod after it.",
	}.WithInstead("Set limits.ephemeral-storage on the pods that write much, so that they cannot fill the disk.")
}
