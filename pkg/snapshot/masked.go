package snapshot

import (
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
)

// maskFuncFor returns the function that redacts secrets in the free-text file at path. It returns nil for lists, which are redacted item
// by item, and for numeric files.
func maskFuncFor(path string) func([]byte) []byte {
	switch {
	case isLog(path), path == autoscalerStatusFile:
		return mask.Log
	case path == "cluster/history/queries.json", path == "cluster/history/karpenter/queries.json", path == "cluster/history/peaks/queries.json",
		path == "cluster/history/requests/queries.json":
		return intake.Mask
	}
	return nil
}

// readMasked returns a file's content with secrets redacted by masking. The result is cached and shared, so callers must not modify it.
func (s *Snapshot) readMasked(path string, masking func([]byte) []byte) ([]byte, error) {
	read, _ := s.masked.LoadOrStore(path, sync.OnceValues(func() ([]byte, error) {
		data, err := s.file(path)
		if err != nil {
			return nil, err
		}
		return masking(data), nil
	}))
	return read.(func() ([]byte, error))()
}
