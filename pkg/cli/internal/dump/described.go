package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/describe"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const describeLayout = "kubectl describe output"

func readDescribed(in io.Reader, name string, at time.Time) (*snapshot.Snapshot, Summary, error) {
	r := newReading()
	r.summary.Layout = describeLayout
	if err := r.described(in, name, at); err != nil {
		return nil, Summary{}, err
	}
	return r.build()
}

// described adds the pods and nodes of the output of kubectl describe, and their events.
func (r *reading) described(in io.Reader, name string, at time.Time) error {
	data, err := readAll(in, maxDescribeBytes)
	if err == nil {
		data, err = unwrap.Decode(data)
	}
	if err != nil {
		return err
	}
	found := describe.Parse(&fragment.Set{}, at, string(data))
	if found.Err != nil {
		return found.Err
	}
	if len(found.Pods)+len(found.Nodes) == 0 {
		return errNothingDescribed(found)
	}
	return r.addFragments(found, name)
}

func errNothingDescribed(found describe.Result) error {
	switch {
	case len(found.Broken) > 0:
		return fmt.Errorf("%s %.100q: %w", found.Broken[0].Kind, found.Broken[0].Name, found.Broken[0].Err)
	case len(found.Dropped) > 0:
		return fmt.Errorf("%w: skipped %s", ErrUnknown, mask.Text(found.Dropped[0]))
	}
	return fmt.Errorf("%w: it describes no pod and no node", ErrUnknown)
}

// addFragments adds what was rebuilt from text, and names what was not.
func (r *reading) addFragments(found describe.Result, name string) error {
	for _, dropped := range found.Dropped {
		what, why, _ := strings.Cut(mask.Text(dropped), ": ")
		r.warn(what, errors.New(why))
	}
	for _, b := range found.Broken[:min(len(found.Broken), maxWarnings)] {
		r.builder.Gap(snapshot.Gap{
			Path: "cluster/" + strings.ToLower(b.Kind) + "s.json", Reason: snapshot.ReasonUnreadable, Detail: fmt.Sprintf("skipped %.100q: %v", b.Name, b.Err),
		})
	}
	if more := len(found.Broken) - maxWarnings; more > 0 {
		r.warn(fmt.Sprintf("%d more described objects", more), errors.New("they cannot be parsed"))
	}
	if found.Other > 0 {
		r.warn(fmt.Sprintf("%d of the described objects", found.Other), errors.New("neither a pod nor a node"))
	}
	if found.NowFrom != "" && r.manifest.CapturedAt.IsZero() {
		r.takenAt(found.Now, found.NowFrom)
	}
	return errors.Join(addDescribed(r, name, "Pod", found.Pods), addDescribed(r, name, "Node", found.Nodes), addDescribed(r, name, "Event", found.Events))
}

func addDescribed[T any](r *reading, name, kind string, objects []T) error {
	if len(objects) == 0 {
		return nil
	}
	data, err := json.Marshal(objects)
	if err != nil {
		return err
	}
	whole := r.listed[kind]
	err = r.objects(file{Reader: bytes.NewReader(data), path: name}, kind)
	if !whole {
		r.builder.Incomplete("only the objects in this "+r.summary.Layout+" are known", kind)
	}
	return err
}
