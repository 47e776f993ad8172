package nodes

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ExpectNotReady lowers the severity of NodeNotReady findings to Info. It applies when the autoscaler is rebooting the node or has removed
// its instance, because NotReady then needs no fix.
func ExpectNotReady(findings []check.Finding) []check.Finding {
	for i := range findings {
		if findings[i].Code == report.NodeNotReady {
			findings[i].Severity = report.Info
		}
	}
	return findings
}
