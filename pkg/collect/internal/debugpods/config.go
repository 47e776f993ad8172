package debugpods

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// Config says how debug pods are created. Its fields are those of collect.NodePods, which describes them.
type Config struct {
	nodepod.Options
	Via        nodepod.Via
	Connection change.Connection
	Sample     time.Duration
	RunID      func() string
	Mark       uint32
	Making     func(*corev1.Pod)
	Phase      func(node, what string)
	SlowStart  func(node, state string)
	Warn       func(string)

	// Running has debug pods that a reading uses instead of creating its own. It may be nil.
	Running *Streams
}

// AccessHint names what may read a file that could not be read; "" if this run has tried it all.
func (c Config) AccessHint() string {
	switch {
	case c.Via != (nodepod.Via{}):
		return "; run without --via to read it with a debug pod"
	case c.Privileged:
		return ""
	}
	return "; --privileged may read it"
}
