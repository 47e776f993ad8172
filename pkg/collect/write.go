package collect

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// send makes one request that may change something, with a body in JSON. It is
// not made again: whether the first was carried out nobody knows. It waits for
// no other request, so that what was made can be taken away at any time.
func (c *Client) send(ctx context.Context, method, path string, query url.Values, body any) ([]byte, error) {
	header := http.Header{"Accept": {"application/json"}}
	var payload []byte
	if body != nil {
		var err error
		if payload, err = json.Marshal(body); err != nil {
			return nil, err
		}
		header.Set("Content-Type", "application/json")
	}
	data, _, err := c.exchange(ctx, method, path, query, header, payload, nil)
	return whole(data, err)
}
