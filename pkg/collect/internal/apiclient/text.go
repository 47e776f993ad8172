package apiclient

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// GetText reads at most limit bytes of a response that is not an API object.
func (c *Client) GetText(ctx context.Context, path string, query url.Values, limit int64) ([]byte, error) {
	data, err := c.withRetries(ctx, func() ([]byte, time.Duration, error) {
		resp, text, err := c.roundTrip(ctx, http.MethodGet, path, query, http.Header{"Accept": {WholeObjects}}, nil, nil, limit)
		if resp == nil {
			return nil, -1, err
		}
		c.count(resp, len(text), false)
		if resp.StatusCode != http.StatusOK {
			return nil, retryAfter(resp), &StatusError{Code: resp.StatusCode}
		}
		return text, -1, err
	})
	return data, observed(ctx, path, err)
}
