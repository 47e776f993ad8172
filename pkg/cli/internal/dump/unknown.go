package dump

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/input/nodefile"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// unknownError is an [ErrUnknown] with the command that leads to an answer.
type unknownError struct {
	error
	next string
	// mayHoldWorkload is set if the text has the keys of a manifest.
	mayHoldWorkload bool
	// isBroken is set if it is a manifest of any kind that does not parse.
	isBroken bool
	// needsNoCommand is set if the message itself says what to do.
	needsNoCommand bool
}

func (e unknownError) Unwrap() error { return e.error }

func (e unknownError) Is(target error) bool { return target == ErrUnknown }

// NextCommand returns what to run after an [ErrUnknown], with a line for each pipeline, or "" if no command helps.
func NextCommand(err error) string {
	unknown, _ := errors.AsType[unknownError](err)
	if unknown.needsNoCommand {
		return ""
	}
	return strings.ReplaceAll(cmp.Or(unknown.next, topic.Pod().Steps.String()), "|\n", "| ")
}

// withTopic adds the command for its topic to the error of a text that was not understood. Only a text that was meant as an object keeps
// the parser's message.
func withTopic(err error, data []byte) error {
	if !errors.Is(err, ErrUnknown) || NextCommand(err) == "" {
		return err
	}
	text, decodeErr := unwrap.Clean(data)
	isObject := unwrap.FindNear(objectStart(), text, "apiVersion", "kind", "items") != nil
	if isObject && errors.Is(err, objectstream.ErrItemTooLarge) {
		return fmt.Errorf("an object is %w", objectstream.ErrItemTooLarge)
	}
	if errors.Is(err, snapshot.ErrDamaged) && !isObject && decodeErr == nil {
		err = fmt.Errorf("%w: %w, and no known message", ErrUnknown, snapshot.ErrNoObjects)
	}
	if nodefile.IsBareValue(text) {
		err = fmt.Errorf("%w: nothing shows which file this value is from; for explain, save it under that file's name, or include the command above it", ErrUnknown)
	}
	return unknownError{error: err, next: topic.Of(text).Steps.String(), mayHoldWorkload: isObject && fileset.MayHoldWorkload(data), isBroken: fileset.IsBroken("", text)}
}

// errNothingRead says why a folder or several files gave nothing to answer from.
func (r *reading) errNothingRead() error {
	if len(r.unread) > 0 && r.next == "" {
		first := r.unread[0]
		return unknownError{error: fmt.Errorf("no workload found, and %s was not read (%s)", first.File, first.Reason), next: first.Command}
	}
	reasons := append([]string{"no pods, nodes or node files in this " + r.summary.Layout}, r.summary.Warnings...)
	return unknownError{error: fmt.Errorf("%w: %s", ErrUnknown, strings.Join(reasons, "; ")), next: r.next, needsNoCommand: r.pasted.Err != nil}
}
