package scaledowntest

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Messages of Karpenter, and the times after which the rules take a step for late.
const (
	noCheaper    = "Can't replace with a cheaper node"
	spotDisabled = "SpotToSpotConsolidation is disabled, can't replace a spot node with a spot node"
	spotFewer    = "SpotToSpotConsolidation requires 15 cheaper instance type options than the current candidate to consolidate, got "

	soonDrifted  = 2 * time.Hour
	lateEviction = 15 * time.Minute
	lateDetach   = 10 * time.Minute
	lateInstance = 30 * time.Minute
)

// verdictCodes are for nodes without a known blocker.
var verdictCodes = []report.Code{report.ConsolidationRecheckDue, report.ProbablyRemovable, report.ShrinkBlockerUnknown}
