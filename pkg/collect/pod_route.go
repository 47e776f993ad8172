package collect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// This file has the one route to a port of a pod: the API server's proxy, or else a port-forward. Many managed control planes cannot reach
// such a port, and their proxy then never answers. A port-forward goes through the kubelet, and carries no credentials.

// proxyPatience is how long the proxy may be silent before a port-forward is tried as well.
const proxyPatience = 3 * time.Second

// Forwarding allows port-forwards, and is called with the pod of each one that is used. Nil allows none.
type Forwarding func(pod types.NamespacedName)

// routeError says that neither route has led to the pod.
type routeError struct {
	proxy error
	// forward is nil if no port-forward was allowed.
	forward error
}

func (e *routeError) Error() string { return e.proxy.Error() }
func (e *routeError) Unwrap() error { return e.proxy }

// isForwardDenied reports whether RBAC denied the port-forward. The library that opens it keeps only the text.
func (e *routeError) isForwardDenied() bool {
	return e.forward != nil && strings.Contains(e.forward.Error(), `resource "pods/portforward"`)
}

// byProxyOrForward returns the result of viaProxy, or that of viaForward if the proxy is denied, fails or stays silent. viaForward may be nil.
// Both must return when their context ends. The error is a [routeError], unless the pod itself has answered.
func byProxyOrForward[T any](ctx context.Context, viaProxy, viaForward func(context.Context) (T, error)) (T, error) {
	type outcome struct {
		result T
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	start := func(route func(context.Context) (T, error)) <-chan outcome {
		done := make(chan outcome, 1)
		go func() {
			result, err := route(ctx)
			done <- outcome{result, err}
		}()
		return done
	}
	patience := proxyPatience
	if end, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(end)/2)
	}
	impatient := time.After(patience)
	proxied := start(viaProxy)
	var forwarded <-chan outcome
	failure := &routeError{}
	for proxied != nil || forwarded != nil {
		select {
		case <-impatient:
		case o := <-proxied:
			if o.err == nil || !mayForwardHelp(o.err) {
				return o.result, o.err
			}
			failure.proxy = o.err
			proxied = nil
		case o := <-forwarded:
			if o.err == nil {
				return o.result, nil
			}
			failure.forward = o.err
			forwarded = nil
		}
		if viaForward != nil {
			forwarded = start(viaForward)
			viaForward = nil
		}
	}
	var none T
	return none, failure
}

// mayForwardHelp reports whether a request through the proxy was denied, or did not reach the pod.
func mayForwardHelp(err error) bool {
	code := 0
	if status, ok := errors.AsType[*history.StatusError](err); ok {
		code = status.Code
	} else if status, ok := errors.AsType[*apiclient.StatusError](err); ok {
		code = status.Code
	}
	isDenied := code == http.StatusUnauthorized || code == http.StatusForbidden || errors.As(err, new(*proxyDeniedError))
	return isDenied || code >= http.StatusInternalServerError || (code == 0 && apiclient.IsConnectionFailure(err))
}

// forwardTo returns a client for a port of a pod, and the URL of a path there. The port-forward opens with the first request, and
// lasts until the collection ends.
func (c *collector) forwardTo(pod *corev1.Pod, port int, path string) (client *http.Client, root string) {
	transport, stop := c.client.api.ForwardPort(types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}, port)
	context.AfterFunc(c.lifetime, stop)
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: transport, CheckRedirect: noRedirect}, fmt.Sprintf("http://%s:%d%s", pod.Name, port, path)
}

// mayForward reports whether the request and the client allow a port-forward.
func (c *collector) mayForward() bool { return c.forwarding != nil && c.client.api.CanForward() }

// getFromPod reads a path from a port of a pod.
func (c *collector) getFromPod(ctx context.Context, pod *corev1.Pod, port int, path string) ([]byte, error) {
	type response struct {
		data        []byte
		isForwarded bool
	}
	ctx = apiclient.WithoutObserver(ctx) // the caller records what neither route could read
	viaProxy := func(ctx context.Context) (response, error) {
		data, err := c.client.api.Get(ctx, fmt.Sprintf("%s:%d/proxy%s", apiclient.PodPath(pod.Namespace, pod.Name), port, path), nil)
		return response{data: data}, err
	}
	var viaForward func(context.Context) (response, error)
	if c.mayForward() {
		viaForward = func(ctx context.Context) (response, error) {
			client, address := c.forwardTo(pod, port, path)
			data, err := history.Fetch(ctx, client, address)
			return response{data, true}, err
		}
	}
	r, err := byProxyOrForward(ctx, viaProxy, viaForward)
	if err == nil && r.isForwarded {
		c.forwarding(types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name})
	}
	return r.data, err
}
