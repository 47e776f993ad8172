package scaledown

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// RaiseExpireAfter returns the fix that sets a NodePool's expireAfter to a week, or to less if the provider limits the sum of expireAfter
// and terminationGracePeriod.
func RaiseExpireAfter(pool *karpenter.NodePool, provider support.Provider) check.Remedy {
	after := 7 * 24 * time.Hour
	if grace := pool.Spec.Template.Spec.TerminationGracePeriod; provider.LongestLife > 0 && grace != nil {
		after = min(after, provider.LongestLife-grace.Duration)
	}
	if after <= disruption.ShortExpiry {
		return check.Remedy{Summary: "Lower terminationGracePeriod and raise expireAfter: the provider limits their sum.", Short: "raise expireAfter"}
	}
	text := check.FormatDuration(after)
	return check.Remedy{
		Summary: fmt.Sprintf("Raise expireAfter to %s. If some pods need short-lived nodes, give the services a NodePool of their own instead.", text), Short: "raise expireAfter",
		Steps:    change.MergePatch(change.NodePool(pool.Name), change.Field(text, "spec", "template", "spec", "expireAfter")),
		Effect:   "new nodes expire after " + text,
		Cautions: report.Warn(report.CautionRestart, "Existing nodes drift and are replaced once more."),
	}
}

// ExpireAfterOf returns a NodePool's expireAfter as text, and whether its nodes expire.
func ExpireAfterOf(pool *karpenter.NodePool) (age string, expires bool) {
	after := pool.Spec.Template.Spec.ExpireAfter
	return check.FormatDuration(after.Duration), after.Set && after.Duration > 0
}

// ExpiryIgnoresFreeze returns the clause that goes with a disruption budget of 0, for nodes that expire at the given age.
func ExpiryIgnoresFreeze(age string) string {
	return "expiration ignores a budget of 0 (expireAfter: " + age + ")"
}
