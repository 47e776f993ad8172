package snapshot

import (
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
)

// maskingOf returns the masking function for a free-text file. It is nil for lists, which are masked item by item, and for numeric
// files.
func maskingOf(path string) func([]byte) []byte {
	switch {
	case isLog(path), path == "cluster/cluster-autoscaler-status.yaml":
		return mask.Log
	case path == "cluster/history/queries.json", path == "cluster/history/karpenter/queries.json", path == "cluster/history/peaks/queries.json":
		return intake.Mask
	}
	return nil
}

// maskedFile masks a file once, however many rules read it. The content is shared.
func (s *Snapshot) maskedFile(path string, masking func([]byte) []byte) ([]byte, error) {
	read, _ := s.masked.LoadOrStore(path, sync.OnceValues(func() ([]byte, error) {
		data, err := s.file(path)
		if err != nil {
			return nil, err
		}
		return masking(data), nil
	}))
	return read.(func() ([]byte, error))()
}
