package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
)

// checkPodFixes checks each fix that changes or recreates a pod, and adds passing alternatives for the fixes that fail. It updates findings
// in place. Each fix carries its own target pod, which need not be pod.
func checkPodFixes(pod *facts.Pod, findings []check.Finding) {
	placement.CheckSettings(pod, findings)
	fix.RaiseTogether(findings)
	fix.RestoreCuts(findings)
	for i, f := range findings {
		if !slices.ContainsFunc(f.Remedies, func(r check.Remedy) bool { return r.Intent != nil }) {
			continue
		}
		var remedies []check.Remedy
		for _, r := range fix.RespectEdits(f.Remedies) {
			for _, checked := range fix.CheckChange(r) {
				checked.Alternative = checked.Alternative || r.Alternative
				checked.Guessed = r.Guessed
				remedies = append(remedies, checked)
			}
		}
		findings[i].Remedies = remedies
	}
}
