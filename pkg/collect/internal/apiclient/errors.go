package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// IsConnectionFailure reports whether a request got no usable response, as opposed to a denial or an error on the node.
func IsConnectionFailure(err error) bool {
	ended := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, ErrInterrupted)
	return ended || errors.As(err, new(*serverError)) || (IsStatusError(err) && !Refuses(err))
}

// WrapError makes the error of a request explain which request it was. permission describes the request in RBAC terms, such as
// "list pods". For a 403 it is shown as the permission that is needed, and for a timeout or server failure as the request that failed.
// notFound, if set, replaces the message of a 404. It returns nil if err is nil.
func WrapError(err error, notFound, permission string) error {
	var server *serverError
	switch {
	case errors.As(err, &server) && server.lost:
		return fmt.Errorf("%w (request: %s)", err, permission)
	case notFound != "" && HasStatus(err, http.StatusNotFound):
		return errors.New(notFound)
	case HasStatus(err, http.StatusForbidden):
		return fmt.Errorf("%w (needed: %s)", err, permission)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w (request: %s; %s)", errTimedOut, permission, seeTimeout)
	case IsStatusError(err) && !Refuses(err):
		return fmt.Errorf("%w (request: %s); try again", err, permission)
	}
	return err
}

// IsStatusError reports whether err is an HTTP error response.
func IsStatusError(err error) bool {
	var status *StatusError
	return errors.As(err, &status)
}

// errTimedOut replaces the wording of context.DeadlineExceeded in a message.
var errTimedOut = errors.New("timed out")

// ErrInterrupted is the error of a request whose context was canceled.
var ErrInterrupted = errors.New("interrupted")

// IsPolicyDenial reports whether an error message is a denial by an admission webhook or a ValidatingAdmissionPolicy.
// The status code cannot show this, because they choose their own.
func IsPolicyDenial(message string) bool {
	return strings.Contains(message, "denied the request") || strings.Contains(message, "denied request")
}

// WasNotSent reports whether an error proves that the API server did not carry out the request.
func WasNotSent(err error) bool {
	var server *serverError
	return errors.As(err, &server) && server.unsent
}
