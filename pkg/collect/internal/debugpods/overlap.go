package debugpods

import (
	"context"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// This file lets the requests before and after a reading overlap the other reads of a run.

// CheckPermissions asks for the permissions that a debug pod needs, so that Read does not have to.
func (m *Manager) CheckPermissions() {
	if m.Via == (nodepod.Via{}) {
		m.denied()
	}
}

// Read creates a debug pod on the node, and reads in it. It also returns what was read before an error, and what the pod saw of the
// kubelet's root directory. After a complete reading, the pod is deleted in the background: see [Manager.AwaitDeletions].
func (m *Manager) Read(ctx context.Context, node string, want reader.Options) (reader.Reading, nodepod.Kubelet, error) {
	type result struct {
		reading reader.Reading
		kubelet nodepod.Kubelet
		err     error
	}
	results := make(chan result, 2) // before and after the deletion
	m.reads.Go(func() {
		reading, kubelet, err := m.readAndDelete(ctx, node, want, func(reading reader.Reading, kubelet nodepod.Kubelet) {
			results <- result{reading, kubelet, nil}
		})
		results <- result{reading, kubelet, err}
	})
	first := <-results
	return first.reading, first.kubelet, first.err
}

// AwaitDeletions returns when the debug pods of all reads are deleted, or have been reported as left behind.
func (m *Manager) AwaitDeletions() { m.reads.Wait() }
