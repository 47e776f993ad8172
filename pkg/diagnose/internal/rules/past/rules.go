package past

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PodRules are those that speak of a pod.
var PodRules = []check.Rule[*Pod]{
	{Codes: []report.Code{report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM}, Find: killedForMemory},
	{Codes: []report.Code{report.MemoryNearLimit}, Find: nearMemoryLimit},
	{Codes: []report.Code{report.EvictedNodePressure}, Find: evicted},
	{Codes: []report.Code{report.ContainerRestarted}, Find: endedOtherwise},
	{Codes: []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled}, Find: throttled},
	{Codes: []report.Code{report.CPUStarvedByWeight}, Find: waitedForCPU},
}
