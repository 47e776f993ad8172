package cpu

import (
	"fmt"
	"math"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(nodeReservationByWeight, report.NodeReservationByWeight) }

// nodeReservationByWeight explains how reserved CPU is enforced: by design, kubepods gets a weight for the allocatable CPUs and no quota.
// That weight matters only against system.slice, and only while both together demand more than the node has.
func nodeReservationByWeight(n *Node) []check.Finding {
	g, ok := n.Kubepods()
	if !ok || keepsPodsOffReservedCPUs(n) {
		return nil
	}
	weight, err := g.CPUWeight()
	if err != nil {
		n.Gaps.AddError(n.FilePath(g.File("cpu.weight")), err, "how the node's reserved CPU is enforced", "the debug pod")
		return nil
	}
	quota, quotaErr := g.CPUMax()
	if hasQuota := quotaErr == nil && !quota.Max; hasQuota || weight == 0 {
		return nil
	}
	system := cgroup.Group{FS: n.FS, Path: "/system.slice"}
	other, otherErr := system.CPUWeight()
	means := "the weight of all pods together"
	if otherErr != nil {
		other = 100
	}
	share := float64(weight) / float64(weight+other)
	f := check.NewFinding(report.NodeReservationByWeight, report.Proven, n.Subject(),
		fmt.Sprintf("Reserved CPU is enforced by weight, not by a quota: all pods have the weight %d and system.slice %d, which is %s to %s under contention. While the system is idle, pods can use every CPU.",
			weight, other, check.Percent(share), check.Percent(1-share)),
		n.FileEvidence(g.File("cpu.weight"), "", fmt.Sprint(weight), means))
	if quotaErr == nil {
		f.Because = append(f.Because, n.FileEvidence(g.File("cpu.max"), "", quota.String(), "no quota, by design"))
	}
	if otherErr == nil {
		f.Because = append(f.Because, n.FileEvidence(system.File("cpu.weight"), "", fmt.Sprint(other), "system daemons"))
	} else {
		f.Cap(report.Likely)
		n.Gaps.AddError(n.FilePath(system.File("cpu.weight")), otherErr, "the share of system.slice is computed with its default weight of 100", "the debug pod")
	}
	f.Arithmetic = fmt.Sprintf("%d / (%d + %d) = %s", weight, weight, other, check.Percent(share))
	if n.Object != nil && n.ConfigErr == nil {
		for _, want := range n.KubepodsWants() {
			if v, ok := want.Accepts(fmt.Sprint(weight)); ok && want.File == "cpu.weight" && v.Arithmetic != "" {
				f.Arithmetic += "; " + v.Arithmetic
			}
		}
	}
	n.describeWeakReservation(&f, weight, other)
	return []check.Finding{f}
}

// keepsPodsOffReservedCPUs reports whether the reservation is enforced by cpusets, so that the weights do not matter.
func keepsPodsOffReservedCPUs(n *Node) bool {
	if n.ConfigErr != nil || n.Config.CPUManagerPolicy != "static" {
		return false
	}
	strict, err := strconv.ParseBool(n.Config.CPUManagerPolicyOptions[cpumanager.StrictCPUReservation])
	return err == nil && strict
}

// describeWeakReservation adds to a finding how much CPU system services get under full load, if that is less than was reserved, and the
// weight that would guarantee the reservation.
func (n *Node) describeWeakReservation(f *check.Finding, pods, system uint64) {
	if n.Object == nil || n.ConfigErr != nil {
		return
	}
	all := n.Object.Status.Capacity.Cpu().MilliValue()
	reservation, err := n.Config.Reservation(n.Object.Status.Capacity, n.Rules.Minor)
	r, ok := reservation[corev1.ResourceCPU]
	reserved := r.Quantity.MilliValue()
	reservesPart := ok && reserved > 0 && reserved < all
	if err != nil || !reservesPart {
		return
	}
	kept := float64(system) / float64(pods+system) * float64(all) / 1000
	if kept*1000 >= float64(reserved) {
		return
	}
	const maxWeight = 10000 // of cpu.weight
	needs := min(uint64(math.Ceil(float64(pods)*float64(reserved)/float64(all-reserved))), maxWeight)
	f.Headline = fmt.Sprintf("under full load, system services get only %.1f of their %.3g reserved CPUs", kept, float64(reserved)/1000)
	f.Figures = []report.Figure{
		{Name: "weights", Text: fmt.Sprintf("%d for all pods, %d for system.slice", pods, system)},
		report.FigureCause.Row("the reservation is only a CPU weight, not a quota on the pods"),
	}
	f.Remedies = []check.Remedy{{
		Summary: fmt.Sprintf("Set the CPU weight of system.slice to %d, which enforces the reservation.", needs),
		Steps: nodefix.Shell(n.Node, change.Modifies, fmt.Sprintf("systemctl set-property system.slice CPUWeight=%d", needs)).
			UndoneBy(nodefix.Shell(n.Node, change.Modifies, fmt.Sprintf("systemctl set-property system.slice CPUWeight=%d", system))),
		Cautions: report.Warn(report.CautionNote, "Kernel threads are outside the slice and keep their small weight; reserve whole CPUs (reservedSystemCPUs with the static policy) if they starve."),
	}}
}
