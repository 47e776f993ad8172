package bundletest

import (
	"strings"
	"time"
)

// WithProbe returns an edit that replaces the events with those of a failed probe, such as "liveness", which occurred the given time before
// container app last exited.
func WithProbe(kind string, before time.Duration) func(*Bundle) {
	return func(b *Bundle) {
		b.Events = nil
		b.Event("Killing", "app", "Container app failed "+kind+" probe, will be restarted", b.LastExit("app").FinishedAt.Add(-before))
		b.Event("Unhealthy", "app", strings.ToUpper(kind[:1])+kind[1:]+" probe failed: HTTP probe failed with statuscode: 500", b.LastExit("app").FinishedAt.Add(-before))
	}
}

// WithEnd returns an edit that sets the reason and exit code of the named container's latest termination.
func WithEnd(name, reason string, code int32) func(*Bundle) {
	return func(b *Bundle) {
		b.LastExit(name).Reason = reason
		b.LastExit(name).ExitCode = code
	}
}
