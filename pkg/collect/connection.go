package collect

import (
	"errors"
	"net/http"
	"net/url"
	"time"

	"k8s.io/client-go/rest"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// Client reads from one API server. It changes nothing there but debug pods.
type Client struct {
	api *apiclient.Client
}

// NewClient reads from the server at base, such as "https://127.0.0.1:6443/prefix", through an HTTP client that authenticates.
func NewClient(client *http.Client, base *url.URL) *Client {
	return &Client{api: apiclient.New(client, base)}
}

// LogIn runs the kubeconfig's credential plugin, if there is one, without sending a request. It has no time limit.
func (c *Client) LogIn(config *rest.Config) error { return c.api.LogIn(config) }

// AllowExec lets the client run commands in containers.
func (c *Client) AllowExec(config *rest.Config) { c.api.AllowExec(config) }

// AllowForward lets the client reach pod ports as kubectl port-forward does. It opens no local port.
func (c *Client) AllowForward(config *rest.Config) { c.api.AllowForward(config) }

// Cost returns the number of requests so far, and the bytes of their responses after decompression.
func (c *Client) Cost() (requests int, bytes int64) { return c.api.Cost() }

// Awaited returns the names of the resources whose requests have been pending for more than longerThan, oldest first.
func (c *Client) Awaited(longerThan time.Duration) []string { return c.api.Awaited(longerThan) }

// IsUnreachable reports whether an error says that the API server did not answer, failed, or did not accept the credentials.
func IsUnreachable(err error) bool {
	return apiclient.IsConnectionFailure(err) && !errors.Is(err, apiclient.ErrInterrupted)
}
