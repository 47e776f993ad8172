package collect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"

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
	if err != nil && !refuses(err) {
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
	failedRead.Reason, failedRead.Detail = reasonOf(err, permission)
	unavailable := failedRead.Reason == snapshot.ReasonNotFound || failedRead.Reason == snapshot.ReasonRefused || errors.Is(err, errNoSeries)
	if !unavailable {
		failedRead.Request = permission
	}
	return failedRead
}

// isConnectionFailure reports whether a request got no usable response, as opposed to a denial or an error on the node.
func isConnectionFailure(err error) bool {
	ended := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, errInterrupted)
	return ended || errors.As(err, new(*serverError)) || (isStatusError(err) && !refuses(err))
}

// wrapRequestError makes the error of a request explain which request it was. permission describes the request in RBAC terms, such as
// "list pods". For a 403 it is shown as the permission that is needed, and for a timeout or server failure as the request that failed.
// notFound, if set, replaces the message of a 404. It returns nil if err is nil.
func wrapRequestError(err error, notFound, permission string) error {
	var server *serverError
	switch {
	case errors.As(err, &server) && server.lost:
		return fmt.Errorf("%w (request: %s)", err, permission)
	case notFound != "" && hasStatus(err, http.StatusNotFound):
		return errors.New(notFound)
	case hasStatus(err, http.StatusForbidden):
		return fmt.Errorf("%w (needed: %s)", err, permission)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("timed out (request: %s; %s)", permission, seeTimeout)
	case isStatusError(err) && !refuses(err):
		return fmt.Errorf("%w (request: %s); try again", err, permission)
	}
	return err
}

// isStatusError reports whether err is an HTTP error response.
func isStatusError(err error) bool {
	var status *statusError
	return errors.As(err, &status)
}

// validatePathSegments rejects names that would change the path of a request.
func validatePathSegments(names ...string) error {
	for _, name := range names {
		if wrong := content.IsPathSegmentName(name); name == "" || len(wrong) > 0 {
			return fmt.Errorf("%q is not a valid object name: %s", name, strings.Join(wrong, ", "))
		}
	}
	return nil
}
