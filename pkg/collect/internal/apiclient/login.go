package apiclient

import (
	"net/http"

	"k8s.io/client-go/rest"
)

// LogIn runs the kubeconfig's credential plugin, if there is one, without sending a request. client-go caches the credentials.
// As in kubectl, there is no time limit, because the plugin may wait for a browser or a second factor.
func (c *Client) LogIn(config *rest.Config) error {
	if config.ExecProvider == nil {
		return nil
	}
	authenticating, err := rest.HTTPWrappersForConfig(config, noopRoundTripper{})
	if err != nil {
		return err
	}
	resp, err := authenticating.RoundTrip(&http.Request{Method: http.MethodHead, URL: &c.base, Header: http.Header{}})
	if err != nil {
		return c.unreached(err, false)
	}
	return resp.Body.Close()
}

// noopRoundTripper is a RoundTripper that returns 204 without sending the request.
type noopRoundTripper struct{}

func (noopRoundTripper) RoundTrip(req *http.Request) (*http.Response, error) {
	return &http.Response{Status: "204 No Content", StatusCode: http.StatusNoContent, Body: http.NoBody, Request: req}, nil
}
