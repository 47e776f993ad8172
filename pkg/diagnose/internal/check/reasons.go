package check

import "github.com/noderes/kubectl-noderes/pkg/report"

// Reasons that the driver ranks by.
const (
	// ReasonSustainedThrottling and ReasonOccasionalThrottling tell whether a CPU limit throttles most periods.
	ReasonSustainedThrottling  report.Reason = "SustainedThrottling"
	ReasonOccasionalThrottling report.Reason = "OccasionalThrottling"
)

// ReasonNotChecked marks a subject in which nothing was found because checks could not run.
const ReasonNotChecked report.Reason = "NotChecked"

// TitlePartlyChecked leads where some checks passed and others could not run.
const TitlePartlyChecked = "Partly checked"

// ReasonHeldByInitContainer marks a rejection for CPUs that completed init containers still hold.
const ReasonHeldByInitContainer report.Reason = "HeldByInitContainer"

// ReasonIgnoresFreeze marks the expiration of nodes whose NodePool has a disruption budget of 0, or gets one from a fix.
const ReasonIgnoresFreeze report.Reason = "IgnoresFreeze"

// KeyCuredByLaterJob marks the failure of a CronJob's pod after which a Job has succeeded with a changed template.
const KeyCuredByLaterJob = "CuredByLaterJob"
