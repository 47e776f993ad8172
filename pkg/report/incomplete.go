package report

import "slices"

// TitleIncomplete replaces the title of an all-clear if a read failed that could have changed it.
const TitleIncomplete = "Incomplete"

// FailedRead is a request that failed and could have changed a report.
type FailedRead struct {
	// Request is what was tried, such as "list poddisruptionbudgets.policy of all namespaces".
	Request string     `json:"request"`
	Reason  GapFailure `json:"reason"`
	// Error is that of the first such request. It is empty if RBAC denied the request.
	Error string `json:"error,omitempty"`
	// Nodes are those for which the request failed, if it is about a node.
	Nodes []string `json:"nodes,omitempty"`
	// Ignored is set for a format with test results, if the user has accepted that a permission is missing.
	Ignored bool `json:"-"`
}

// LacksPermission reports whether the read only needs an RBAC permission, which Request names.
func (f FailedRead) LacksPermission() bool { return f.Reason == FailureForbidden && f.Error == "" }

// HasReadError reports whether a read failed for another reason than a missing permission. The answer's Unread then names such a read.
func (r *Report) HasReadError() bool {
	return slices.ContainsFunc(r.Incomplete, func(f FailedRead) bool { return !f.LacksPermission() })
}
