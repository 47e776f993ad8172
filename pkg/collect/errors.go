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

// gap records why a file is missing. If right names the RBAC permission of the request, the gap can also count as a failed read,
// which makes a report incomplete.
func (c *collector) gap(path string, err error, right string) {
	c.builder.FailedRead(gapOf(path, err, right))
}

// nodeGap is gap for a list that was read only to explain a node.
func (c *collector) nodeGap(node, path string, err error, right string) {
	g := gapOf(path, err, right)
	g.Node = node
	c.builder.FailedRead(g)
}

// gapUnlessDenied is gap for a resource that most users may not read, or that most clusters do not serve.
func (c *collector) gapUnlessDenied(path string, err error, right string) {
	if err != nil && !refuses(err) {
		c.gap(path, err, right)
	}
}

// FailedRead is the gap of a request that failed.
func FailedRead(path, request string, err error) snapshot.FailedRead {
	return gapOf(path, err, request)
}

func gapOf(path string, err error, right string) snapshot.FailedRead {
	g := snapshot.FailedRead{Gap: snapshot.Gap{Path: path}}
	g.Reason, g.Detail = reasonOf(err, right)
	if unavailable := g.Reason == snapshot.ReasonNotFound || g.Reason == snapshot.ReasonRefused || errors.Is(err, errNoSeries); !unavailable {
		g.Request = right
	}
	return g
}

// isLinkFailure reports whether a request got no usable response, as opposed to a denial or an error on the node.
func isLinkFailure(err error) bool {
	ended := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, errInterrupted)
	return ended || errors.As(err, new(*serverError)) || hasAnyStatus(err) && !refuses(err)
}

func (c *collector) fail(subject string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed[subject] = err
}

// subjectError explains a failed request for an object that the user named, or for a list. notFound is the message for a 404.
func subjectError(err error, notFound, right string) error {
	var server *serverError
	switch {
	case errors.As(err, &server) && server.lost:
		return fmt.Errorf("%w (request: %s)", err, right)
	case notFound != "" && hasStatus(err, http.StatusNotFound):
		return errors.New(notFound)
	case hasStatus(err, http.StatusForbidden):
		return fmt.Errorf("%w (needed: %s)", err, right)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("timed out (request: %s; %s)", right, seeTimeout)
	case hasAnyStatus(err) && !refuses(err):
		return fmt.Errorf("%w (request: %s); try again", err, right)
	}
	return err
}

func hasAnyStatus(err error) bool {
	var status *statusError
	return errors.As(err, &status)
}

// segments rejects names that would change the path of a request.
func segments(names ...string) error {
	for _, name := range names {
		if wrong := content.IsPathSegmentName(name); name == "" || len(wrong) > 0 {
			return fmt.Errorf("%q is not a valid object name: %s", name, strings.Join(wrong, ", "))
		}
	}
	return nil
}
