package collect

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

// failedRequests has each read of a collection that failed. The client adds them, so a caller that ignores an error cannot hide it.
type failedRequests struct {
	mu  sync.Mutex
	all map[failedRequest]bool
}

type failedRequest struct {
	err     *apiclient.ReadError
	purpose unread.Purpose
}

// readingFor returns a context whose failed reads become gaps with this purpose.
func (c *collector) readingFor(ctx context.Context, purpose unread.Purpose) context.Context {
	return apiclient.WithObserver(ctx, func(err *apiclient.ReadError) {
		c.requests.mu.Lock()
		defer c.requests.mu.Unlock()
		c.requests.all[failedRequest{err, purpose}] = true
	})
}

// recordFailedRequests records a gap for each failed read that has none yet. Call it when all reads have finished. What does not exist is
// no gap.
func (c *collector) recordFailedRequests(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()
	c.requests.mu.Lock()
	defer c.requests.mu.Unlock()
	var remaining []failedRequest
	for request := range c.requests.all {
		if !request.err.IsAccounted() && !apiclient.HasStatus(request.err, http.StatusNotFound) && !errors.Is(request.err, context.Canceled) {
			remaining = append(remaining, request)
		}
	}
	for _, request := range remaining {
		checks.Go(func() {
			target := parseRequestPath(request.err.Path)
			if !c.isDeniedAndNotServed(ctx, target.group, request.err) {
				c.recordGap(unread.Path(request.purpose, target.resource), request.err, target.permission())
			}
		})
	}
}

// isDeniedAndNotServed reports whether a denied request was for an API group that the cluster lacks. RBAC denies that too, but every user
// can read discovery.
func (c *collector) isDeniedAndNotServed(ctx context.Context, group string, err error) bool {
	if isAlwaysServed := !strings.Contains(group, "."); isAlwaysServed || !apiclient.HasStatus(err, http.StatusForbidden) {
		return false
	}
	isAbsent, _ := c.asked.LoadOrStore("discover "+group, onceValue(func() bool {
		_, groupErr := c.client.api.Get(apiclient.WithoutObserver(ctx), "/apis/"+url.PathEscape(group), nil)
		return apiclient.HasStatus(groupErr, http.StatusNotFound)
	}))
	return isAbsent.(func() bool)()
}

// requestTarget is what a request reads. For /version and discovery, it has only the path.
type requestTarget struct {
	path, group, namespace, resource string
	isList                           bool
}

func parseRequestPath(path string) requestTarget {
	target := requestTarget{path: path}
	parts := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case parts[0] == "api" && len(parts) > 2:
		parts = parts[2:]
	case parts[0] == "apis" && len(parts) > 3:
		target.group = parts[1]
		parts = parts[3:]
	default:
		return target
	}
	if parts[0] == "namespaces" && len(parts) > 2 {
		target.namespace = parts[1]
		parts = parts[2:]
	}
	target.resource = parts[0]
	target.isList = len(parts) == 1
	if len(parts) > 2 {
		target.resource += "/" + parts[2]
	}
	return target
}

// permission names the request in RBAC's terms, such as "list jobs.batch in namespace shop".
func (t requestTarget) permission() string {
	if t.resource == "" {
		return "get " + t.path
	}
	permission := "get " + t.resource
	if t.isList {
		permission = "list " + t.resource
	}
	if t.group != "" {
		permission += "." + t.group
	}
	switch {
	case t.namespace != "":
		return permission + " in namespace " + t.namespace
	case t.isList && isNamespaced(t.resource):
		return permission + " of all namespaces"
	}
	return permission
}
