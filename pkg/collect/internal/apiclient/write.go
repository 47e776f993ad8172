package apiclient

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"
)

// Send makes a request with a body in JSON. Only a review or a dry run is retried, because a failed write may have been carried out.
// It waits for no other request, so that a debug pod can be deleted at any time.
func (c *Client) Send(ctx context.Context, method, path string, query url.Values, body any) ([]byte, error) {
	header := http.Header{"Accept": {"application/json"}}
	var payload []byte
	if body != nil {
		var err error
		if payload, err = json.Marshal(body); err != nil {
			return nil, err
		}
		header.Set("Content-Type", "application/json")
	}
	if hasNoSideEffects(path, query) {
		return whole(c.withRetries(ctx, func() ([]byte, time.Duration, error) {
			return c.exchange(ctx, method, path, query, header, payload, nil)
		}))
	}
	data, _, err := c.exchange(ctx, method, path, query, header, payload, nil)
	return whole(data, err)
}
