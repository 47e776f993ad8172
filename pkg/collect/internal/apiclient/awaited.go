package apiclient

import (
	"slices"
	"strings"
	"time"
)

type pendingRequest struct {
	path  string
	since time.Time
}

// trackRequest records a request as pending until done is called.
func (c *Client) trackRequest(path string) (done func()) {
	read := &pendingRequest{path, time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = append(c.pending, read)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.pending = slices.DeleteFunc(c.pending, func(p *pendingRequest) bool { return p == read })
	}
}

// Awaited returns the names of the resources whose requests have been pending for more than longerThan, oldest first.
func (c *Client) Awaited(longerThan time.Duration) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for _, read := range c.pending {
		if name := describeRequestPath(read.path); time.Since(read.since) > longerThan && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// describeRequestPath names the target of a request, such as "limitranges" or "the kubelet of n1".
func describeRequestPath(path string) string {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case parts[0] == "api" && len(parts) > 2: // drop api/VERSION
		parts = parts[2:]
	case parts[0] == "apis" && len(parts) > 3: // drop apis/GROUP/VERSION
		parts = parts[3:]
	default:
		return path
	}
	if parts[0] == "namespaces" && len(parts) > 2 { // drop namespaces/NAME
		parts = parts[2:]
	}
	if parts[0] == "nodes" && len(parts) > 2 {
		return "the kubelet of " + parts[1]
	}
	return strings.Join(parts[:min(len(parts), 3)], "/") // at most RESOURCE/NAME/SUBRESOURCE
}
