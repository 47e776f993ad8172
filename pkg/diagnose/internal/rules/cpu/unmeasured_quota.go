package cpu

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// UnmeasuredQuota says how quickly a pod whose throttling was not read can spend its quota.
var UnmeasuredQuota = check.Combiner[*facts.Pod]{Combine: unmeasuredQuota}

// unmeasuredQuota adds a note on how quickly the pod could spend its CPU quota to the finding that its throttling was not checked.
func unmeasuredQuota(pod *facts.Pod, findings []check.Finding) []check.Finding {
	if i := check.Index(findings, report.EvidenceMissing); i >= 0 && findings[i].Reason == check.ReasonNotChecked && !check.Has(findings, report.ExclusiveCPUs) {
		findings[i].Figures = append(findings[i].Figures, QuotaExhaustionFigures(pod)...)
	}
	return findings
}
