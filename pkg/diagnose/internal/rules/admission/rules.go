package admission

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PodRules are those that speak of a pod.
var PodRules = check.Bind(podOf, []check.Rule[*podView]{
	{Codes: []report.Code{report.SMTAlignmentRefused, report.TopologyAffinityRefused, report.CPUsExhausted, report.MemoryGroupConflict, report.PodPoolEmpty, report.MemoryExhausted,
		report.InitContainerNUMATrap, report.FitCheckRefused, report.KubeletWouldHang, report.RefusalUnexplained}, Find: refusedPod},
	{Codes: []report.Code{report.KubeletWouldHang}, Find: deviceHintsHang},
	{Codes: []report.Code{report.KubeletWouldHang}, Find: notBegun},
	{Codes: []report.Code{report.ReadmissionRefused}, Find: readmissionRefused},
	{Codes: []report.Code{report.AdmissionLoop}, Find: podAdmissionLoop},
	{Codes: []report.Code{report.WouldBeRefusedNow}, Find: podRestartRefuses},
	{Codes: []report.Code{report.ResizeInfeasible, report.ResizePending}, Find: resizeStates},
})

// NodeRules are those that speak of a node.
var NodeRules = check.Bind(nodeOf, []check.Rule[*nodeView]{
	{Codes: []report.Code{report.KubeletWouldHang}, Find: nodeWouldHang},
	{Codes: []report.Code{report.AdmissionLoop}, Find: admissionLoop},
	{Codes: []report.Code{report.WouldBeRefusedNow}, Find: restartRefuses},
})

// Simulator answers questions about a pod or kubelet settings that do not exist yet. The driver supplies the
// rules of other packages that judge the simulated node.
type Simulator struct {
	// Start report why a kubelet does not start, Cores report CPUs that it assigns twice.
	Start, Cores []check.Rule[*facts.Node]
	// Placement judge the CPUs and memory of a pod.
	Placement []check.Rule[*facts.Pod]
	// Verify checks the fixes of findings. It may be nil.
	Verify func(*snapshot.Snapshot, []report.Finding)
}

// startFindings are those of a kubelet that does not start.
func (sim Simulator) startFindings(n *nodeView) []report.Finding {
	found := slices.Concat(check.Apply(sim.Start, n.Node), nodeWouldHang(n), cgroupV1AfterUpgrade(n))
	if len(n.Supposed) > 0 {
		for i := range found {
			supposeFixes(n, &found[i])
		}
	}
	return found
}
