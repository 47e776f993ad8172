package collect

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

func TestProxyOrForward(t *testing.T) {
	type route = func(context.Context) (string, error)
	answers := func(name string, after time.Duration) route {
		return func(ctx context.Context) (string, error) {
			select {
			case <-time.After(after):
				return name, nil
			case <-ctx.Done():
				return "", ctx.Err()
			}
		}
	}
	fails := func(code int) route {
		return func(context.Context) (string, error) { return "", &apiclient.StatusError{Code: code} }
	}
	silent := answers("", time.Hour)
	forward := answers("forward", 0)
	for name, c := range map[string]struct {
		proxy, forward route
		want           string
		after          time.Duration
	}{
		"the proxy answers":             {answers("proxy", time.Second), forward, "proxy", time.Second},
		"it is denied":                  {fails(http.StatusForbidden), forward, "forward", 0},
		"it cannot connect":             {fails(http.StatusServiceUnavailable), forward, "forward", 0},
		"it is silent":                  {silent, forward, "forward", proxyPatience},
		"it is slow, and none forwards": {answers("proxy", 6*time.Second), fails(http.StatusForbidden), "proxy", 6 * time.Second},
		"it is silent, and read-only":   {silent, nil, "", reachTimeout},
		"the pod lacks the path":        {fails(http.StatusNotFound), forward, "", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), reachTimeout)
			defer cancel()
			begin := time.Now()
			got, err := byProxyOrForward(ctx, c.proxy, c.forward)
			if got != c.want || (err == nil) != (c.want != "") || time.Since(begin) != c.after || errors.Is(err, context.Canceled) {
				t.Errorf("%s: %q, %v after %s", name, got, err, time.Since(begin))
			}
		})
	}
}
