package facts

import (
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// NoPodsError is the error of a question about pods if the input's pods could not be read.
type NoPodsError struct{ Err error }

func (e NoPodsError) Error() string {
	why := e.Err.Error()
	// Drop the file name in the bundle and the prefix with the reason code. They mean nothing to a user whose input was a log.
	if gap := (*snapshot.GapError)(nil); errors.As(e.Err, &gap) && gap.Reason == snapshot.ReasonNotCollected && gap.Detail != "" {
		why = gap.Error()[len(snapshot.ReasonNotCollected+": "):]
	}
	return "cannot read pods: " + why
}

func (e NoPodsError) Unwrap() error { return e.Err }
