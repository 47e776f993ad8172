package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
)

// checkPodFixes checks the remedies that change or recreate a pod, and adds passing alternatives to those that fail. Each remedy has its
// own pod, which need not be the subject of the report.
func checkPodFixes(pod *facts.Pod, findings []check.Finding) {
	placement.CheckSettings(pod, findings)
	for i, f := range findings {
		if !slices.ContainsFunc(f.Remedies, func(r check.Remedy) bool { return r.Intent != nil }) {
			continue
		}
		var remedies []check.Remedy
		for _, r := range fix.RespectEdits(f.Remedies) {
			for _, checked := range fix.CheckChange(r) {
				checked.Alternative, checked.Guessed = checked.Alternative || r.Alternative, r.Guessed
				remedies = append(remedies, checked)
			}
		}
		findings[i].Remedies = remedies
	}
}
