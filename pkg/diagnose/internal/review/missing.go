package review

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
)

// missing returns the text of the Missing row: the sizes that were lost, and what those that remain were not checked against.
func (r *Review) missing(t tally) string {
	var parts, unread []string
	if t.unsized.count > 0 {
		parts = append(parts, fmt.Sprintf("No size for %s (%s).", check.Plural(t.unsized.count, "container"), t.unsized.first))
	}
	if t.unchecked > 0 {
		parts = append(parts, fmt.Sprintf("%s, so the requests of %s stay.", sizes.Describe(t.unreadReason), check.Plural(t.unchecked, "container")))
	}
	if t.changed > 0 {
		unread = r.unreadSurroundings()
	}
	if r.lacksPrices {
		unread = append(unread, "Karpenter's prices")
	}
	if len(unread) > 0 {
		parts = append(parts, check.Capitalize(check.Join(unread))+" were not read.")
	}
	return check.Sentences(parts...)
}

// unreadSurroundings names the lists that a team may not be allowed to read, and without which it still gets its sizes.
func (r *Review) unreadSurroundings() (unread []string) {
	if _, err := r.snap.Nodes(); err != nil {
		unread = append(unread, "nodes")
	}
	if !capacity.HasAllPodsOf(r.snap, podscope.Scope{}) {
		unread = append(unread, "other namespaces")
	}
	if fix.VPAsWereDenied(r.snap) {
		unread = append(unread, "VPAs")
	}
	return unread
}
