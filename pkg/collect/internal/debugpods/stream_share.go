package debugpods

import (
	"context"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// withRunningOrNewPod calls use with the debug pod that [Config.Running] has on the node, or else with a new one.
func (m *Manager) withRunningOrNewPod(ctx context.Context, run nodepod.Run, use func(place) error) error {
	pod := m.Running.podOn(run.Node)
	if pod == nil {
		m.phase(run.Node, "starting a pod there")
		return m.with(ctx, run, use)
	}
	if err := pod.awaitReady(ctx, startTimeout); err != nil {
		return err
	}
	return use(pod.at)
}

// podOn returns the debug pod that runs or starts on a node, or nil. s may be nil.
func (s *Streams) podOn(node string) *streamPod {
	if s == nil || s.of[node] == nil {
		return nil
	}
	if pod := s.of[node].pod; pod != nil && !isClosed(pod.ended) {
		return pod
	}
	return nil
}

// Serials returns, by node, the serial number of the debug pod that sent the newest sample.
func (s *Streams) Serials() map[string]int {
	serials := map[string]int{}
	for node, stream := range s.of {
		serials[node] = stream.lastSerial
	}
	return serials
}
