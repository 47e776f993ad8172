package memory

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ShowPossibleOOMKill shows a kill in the kernel log that belongs to no known pod, beside an exit that nothing explains.
var ShowPossibleOOMKill = check.Combiner[*facts.Pod]{Combine: showPossibleOOMKill}

// showPossibleOOMKill adds an unattributed OOM kill from the kernel log to the finding about a failed container, unless an earlier finding
// already gives the cause.
func showPossibleOOMKill(pod *facts.Pod, findings []check.Finding) []check.Finding {
	i := check.Index(findings, report.CrashLoopBackOff, report.EvidenceMissing, report.ProgramEnded)
	explains := func(f check.Finding) bool { return f.Severity != report.Info && f.Plays() == report.RoleCause }
	if i < 0 || len(pod.FailedContainers()) == 0 || slices.ContainsFunc(findings[:i], explains) {
		return findings
	}
	if figure, e, ok := PossibleOOMKill(pod); ok {
		f := &findings[i]
		f.Figures = slices.Insert(f.Figures, 0, figure)
		f.Because = append(f.Because, e)
	}
	return findings
}
