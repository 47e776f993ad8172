package bundletest

import (
	"strings"
	"time"
)

// WithProbe puts the kubelet's event of a failed probe at a moment of the
// container's last run, counted from its end.
func WithProbe(kind string, before time.Duration) func(*Bundle) {
	return func(b *Bundle) {
		b.Events = nil
		b.Event("Killing", "app", "Container app failed "+kind+" probe, will be restarted", b.End("app").FinishedAt.Add(-before))
		b.Event("Unhealthy", "app", strings.ToUpper(kind[:1])+kind[1:]+" probe failed: HTTP probe failed with statuscode: 500", b.End("app").FinishedAt.Add(-before))
	}
}

// WithEnd makes a container's last exit another one.
func WithEnd(name, reason string, code int32) func(*Bundle) {
	return func(b *Bundle) {
		b.End(name).Reason = reason
		b.End(name).ExitCode = code
	}
}
