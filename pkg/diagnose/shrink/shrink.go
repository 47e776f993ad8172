// Package shrink keeps the names that earlier releases exported here.
//
// Deprecated: use package diagnose.
package shrink

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Options is [diagnose.RemovalOptions].
type Options = diagnose.RemovalOptions

// Cluster is [diagnose.Removal].
type Cluster = diagnose.Removal

// Answer is [diagnose.PoolResult].
type Answer = diagnose.PoolResult

// Read calls [diagnose.ReadRemoval], and records missing data in gaps.
func Read(s *snapshot.Snapshot, at time.Time, gaps *gap.Log, o Options) *Cluster {
	removal := diagnose.ReadRemoval(s, diagnose.Options{At: at, Shrink: o})
	removal.NoteIn(gaps)
	return removal
}
