package collect

import (
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// recordGap records in the snapshot why the file at path is missing. If permission names the request's RBAC permission, the gap can
// also count as a failed read, which makes a report incomplete.
func (c *collector) recordGap(path string, err error, permission string) {
	c.builder.FailedRead(newFailedRead(path, err, permission))
}

// recordNodeGap is like recordGap, but for data that was needed only to explain the given node.
func (c *collector) recordNodeGap(node, path string, err error, permission string) {
	failedRead := newFailedRead(path, err, permission)
	failedRead.Node = node
	c.builder.FailedRead(failedRead)
}

// markUnread tells the rules that a list which most users may not read is missing. The failed request gets its own gap, which decides
// whether a report is complete.
func (c *collector) markUnread(resource string, err error, permission string) {
	_, detail := apiclient.ReasonOf(err, permission)
	c.builder.Gap(snapshot.Gap{Path: "cluster/" + resource + ".json", Reason: snapshot.ReasonRefused, Detail: detail})
}

// FailedRead converts the error of a request to a record of why path is missing from the snapshot.
func FailedRead(path, request string, err error) snapshot.FailedRead {
	return newFailedRead(path, err, request)
}

// newFailedRead converts an error to a record of why path is missing from the snapshot. The record names permission as the failed
// request, unless the data does not exist or a policy makes it unavailable.
func newFailedRead(path string, err error, permission string) snapshot.FailedRead {
	apiclient.Account(err)
	failedRead := snapshot.FailedRead{Path: path}
	failedRead.Reason, failedRead.Detail = apiclient.ReasonOf(err, permission)
	unavailable := failedRead.Reason == snapshot.ReasonNotFound || failedRead.Reason == snapshot.ReasonRefused || errors.Is(err, errNoSeries)
	if !unavailable {
		failedRead.Request = permission
	}
	return failedRead
}
