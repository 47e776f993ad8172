// Package incidents finds the few workloads of a cluster whose history may show an OOM kill, throttling, an eviction or growth. The server
// computes the signs, in a fixed number of queries. It decides nothing: the series of those workloads are then read and judged as for
// explain, so that both agree. The package does no I/O.
package incidents

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// File is where a bundle has the record.
const File = prometheus.Folder + "/scanned.json"

// Record says that a scan has searched a period. The history of pods beside it then has only the workloads with a sign.
type Record struct {
	// From is later than requested if the server's data begin later.
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// NeedsSince is that of [prometheus.Index].
	NeedsSince bool `json:"needsSince,omitempty"`
	// LacksState is set if the server has no series of kube-state-metrics.
	LacksState bool `json:"lacksState,omitempty"`
	// Gone are the workloads with a sign that no longer exist.
	Gone []workload.Subject `json:"gone,omitempty"`
	// Unconfirmed are the workloads with a running container of which the server has no recent memory usage.
	Unconfirmed []workload.Subject `json:"unconfirmed,omitempty"`
}

// Read returns the record of a bundle, limited to the duration since before until. Zero values mean all that is stored.
func Read(file func(string) ([]byte, error), since time.Duration, until time.Time) (*Record, error) {
	data, err := file(File)
	if err != nil {
		return nil, err
	}
	r := &Record{}
	if err := json.Unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("%s: %w", File, err)
	}
	if r.NeedsSince && since == 0 {
		return nil, fs.ErrNotExist
	}
	if !until.IsZero() && until.Before(r.Until) {
		r.Until = until
	}
	if from := r.Until.Add(-since); since > 0 && from.After(r.From) {
		r.From = from
	}
	if r.From.IsZero() || !r.Until.After(r.From) {
		return nil, errors.New("the stored history has no data in that time range")
	}
	return r, nil
}
