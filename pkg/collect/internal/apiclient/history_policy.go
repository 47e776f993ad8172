package apiclient

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
)

// WithRetryPolicy wraps a Prometheus server that is reached directly, so that its requests are retried like those to the API server.
func (c *Client) WithRetryPolicy(server history.Server) history.Server {
	get := server.Get
	server.Get = func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		return c.withRetries(ctx, func() ([]byte, time.Duration, error) {
			data, err := get(ctx, path, query)
			if status := (*history.StatusError)(nil); errors.As(err, &status) {
				return nil, retryAfter(&http.Response{StatusCode: status.Code, Header: http.Header{"Retry-After": {status.RetryAfter}}}), err
			}
			if err != nil && ctx.Err() == nil && isConnectionDropped(err) {
				return nil, firstBackoff, err
			}
			return data, -1, err // a negative delay means no retry
		})
	}
	return server
}

// isOverloaded reports whether a history server, or a proxy in front of it, is rate limiting or temporarily unavailable.
func isOverloaded(err error) bool {
	var status *history.StatusError
	return errors.As(err, &status) && (status.Code == http.StatusTooManyRequests || isUnavailable(status.Code))
}
