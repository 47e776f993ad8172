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

// recordGapUnlessDenied records why a file is missing, unless the request was denied or the resource does not exist. Use it for resources
// that most users may not read, or that most clusters do not serve.
func (c *collector) recordGapUnlessDenied(path string, err error, permission string) {
	if err != nil && !apiclient.Refuses(err) {
		c.recordGap(path, err, permission)
	}
}

// FailedRead converts the error of a request to a record of why path is missing from the snapshot.
func FailedRead(path, request string, err error) snapshot.FailedRead {
	return newFailedRead(path, err, request)
}

// newFailedRead converts an error to a record of why path is missing from the snapshot. The record names permission as the failed
// request, unless the data does not exist or a policy makes it unavailable.
func newFailedRead(path string, err error, permission string) snapshot.FailedRead {
	failedRead := snapshot.FailedRead{Gap: snapshot.Gap{Path: path}}
	failedRead.Reason, failedRead.Detail = apiclient.ReasonOf(err, permission)
	unavailable := failedRead.Reason == snapshot.ReasonNotFound || failedRead.Reason == snapshot.ReasonRefused || errors.Is(err, errNoSeries)
	if !unavailable {
		failedRead.Request = permission
	}
	return failedRead
}
