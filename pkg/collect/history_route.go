package collect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

const (
	// reachTimeout is how long a discovered Service may take to answer by either route.
	reachTimeout = 10 * time.Second
	// maxReplicas bounds the pods of a Service that are compared by port-forwards.
	maxReplicas = 3
)

// route is a way to a server.
type route struct {
	history.Server
	// forwardedTo is the pod, if the route is a port-forward.
	forwardedTo types.NamespacedName
}

// reach returns the route to a Service through the API server's proxy, or else a port-forward to each of its pods.
func (c *collector) reach(ctx context.Context, service history.Service, now time.Time) ([]route, error) {
	timeout := reachTimeout
	if end, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(end)/2)
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	viaProxy := func(ctx context.Context) ([]route, error) {
		server := c.client.serverViaProxy(service)
		return []route{{Server: server}}, history.Ping(ctx, server, now)
	}
	var viaForward func(context.Context) ([]route, error)
	if c.mayForward() && !service.TLS() && len(service.Selector) > 0 {
		viaForward = func(ctx context.Context) ([]route, error) { return c.forwardToReplicas(ctx, service, now) }
	}
	routes, err := byProxyOrForward(limited, viaProxy, viaForward)
	if failure, ok := errors.AsType[*routeError](err); ok && ctx.Err() == nil {
		err = describeUnreached(failure, service, limited.Err() != nil)
	}
	return routes, err
}

// describeUnreached says why a Service was not reached, and names the way out.
func describeUnreached(failure *routeError, service history.Service, hasTimedOut bool) error {
	isProxyDenied := errors.As(failure.proxy, new(*proxyDeniedError))
	isSilent := hasTimedOut && apiclient.IsConnectionFailure(failure.proxy)
	const silent = "the API server's proxy got no answer, as when a firewall keeps the control plane from that port"
	switch {
	case isProxyDenied && failure.isForwardDenied():
		return fmt.Errorf("needs get services/proxy or create pods/portforward in namespace %s", service.Namespace)
	case isSilent && failure.isForwardDenied():
		return fmt.Errorf("%s: a port-forward needs create pods/portforward in namespace %s, or set --prometheus URL", silent, service.Namespace)
	case isSilent && failure.forward != nil:
		return fmt.Errorf("%s, and a port-forward failed (%s): set --prometheus URL", silent, failure.forward.Error())
	case isSilent && !service.TLS() && len(service.Selector) > 0:
		return errors.New(silent + ": set --prometheus URL, or allow a port-forward, which --access=api and NODERES_ACCESS=api forbid")
	case isSilent:
		return errors.New(silent + ": set --prometheus URL")
	}
	return failure.proxy
}

// forwardToReplicas returns a port-forward to each of a few running pods of a Service that answer.
func (c *collector) forwardToReplicas(ctx context.Context, service history.Service, now time.Time) ([]route, error) {
	var routes []route
	err := eachPod(ctx, c.client, apiclient.PodsPath(service.Namespace), url.Values{"labelSelector": {labels.Set(service.Selector).String()}}, func(pod *corev1.Pod) error {
		if pod.Status.Phase == corev1.PodRunning && len(routes) < maxReplicas {
			name := types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}
			client, root := c.forwardTo(pod, targetPort(pod, service.Port), service.Path)
			routes = append(routes, route{c.client.api.WithRetryPolicy(history.Through(client, "pod "+name.String()+", by a port-forward", root, nil)), name})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(routes))
	var pings sync.WaitGroup
	for i := range routes {
		pings.Go(func() { errs[i] = history.Ping(ctx, routes[i].Server, now) })
	}
	pings.Wait()
	var answering []route
	for i := range routes {
		if errs[i] == nil {
			answering = append(answering, routes[i])
		}
	}
	if len(answering) == 0 {
		return nil, cmp.Or(append(errs, errors.New("the Service has no running pod"))...)
	}
	return answering, nil
}

// targetPort resolves a Service port to the pod's port number.
func targetPort(pod *corev1.Pod, port corev1.ServicePort) int {
	if port.TargetPort.Type == intstr.String {
		for _, container := range pod.Spec.Containers {
			for _, p := range container.Ports {
				if p.Name == port.TargetPort.StrVal {
					return int(p.ContainerPort)
				}
			}
		}
	}
	if n := port.TargetPort.IntValue(); n > 0 {
		return n
	}
	return int(port.Port)
}

// proxyDeniedError says that the user lacks the RBAC permission for services/proxy.
type proxyDeniedError struct{ namespace string }

func (e *proxyDeniedError) Error() string {
	return "needs get services/proxy in namespace " + e.namespace
}

// findPrometheusServices lists the Services that look like a Prometheus-compatible server, in order of preference.
func (c *Client) findPrometheusServices(ctx context.Context) ([]history.Service, error) {
	var services []corev1.Service
	for _, selector := range history.Selectors() {
		err := c.api.Each(ctx, "/api/v1/services", url.Values{"labelSelector": {selector}}, apiclient.Protobuf, func(l apiclient.ListItem) error {
			var service corev1.Service
			if err := l.Decode(&service); err != nil {
				return errors.New("a list item is not a service")
			}
			services = append(services, service)
			return nil
		})
		if apiclient.HasStatus(err, http.StatusForbidden) {
			return nil, errNoDiscovery
		}
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(services, func(left, right corev1.Service) int {
		return strings.Compare(left.Namespace+"/"+left.Name, right.Namespace+"/"+right.Name)
	})
	services = slices.CompactFunc(services, func(left, right corev1.Service) bool {
		return left.UID == right.UID && left.Name == right.Name && left.Namespace == right.Namespace
	})
	return history.Find(services), nil
}

// serverViaProxy returns a history server that queries a Service through the API server's proxy, with the kubeconfig's credentials.
func (c *Client) serverViaProxy(service history.Service) history.Server {
	return history.Server{
		Name: service.String() + ", through the API server",
		Get: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
			data, err := c.api.GetAs(apiclient.WithSlowQueryPolicy(ctx), service.Proxied()+path, query, "application/json", nil)
			var status *apiclient.StatusError
			switch {
			case errors.As(err, &status) && status.Proxied:
				return nil, &history.StatusError{Code: status.Code, Text: status.Message}
			case apiclient.HasStatus(err, http.StatusForbidden):
				return nil, &proxyDeniedError{service.Namespace}
			}
			return data, err
		},
	}
}
