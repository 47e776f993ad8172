package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/describe"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func readDescribed(in io.Reader, name string, at time.Time) (*snapshot.Snapshot, Summary, error) {
	r := newReading()
	r.summary.Layout = "kubectl describe output"
	if err := r.described(in, name, at); err != nil {
		return nil, Summary{}, err
	}
	return r.build()
}

// isExcerpt distinguishes a container's block from a manifest that quotes one.
func isExcerpt(start []byte) bool {
	return describe.IsExcerpt(start) && !bytes.Contains(start, []byte("apiVersion"))
}

// described adds the pods and nodes of the output of kubectl describe, and their events.
func (r *reading) described(in io.Reader, name string, at time.Time) error {
	data, err := readAll(in, maxDescribeBytes)
	if err == nil {
		data, err = manifest.Text(data)
	}
	if err != nil {
		return err
	}
	text := string(data)
	if !describe.Begins(data) && describe.IsExcerpt(data) {
		if text, err = describe.AsPod(text, snapshot.UnnamedPod, snapshot.UnnamedNode); err != nil {
			return err
		}
	}
	found := describe.Parse(text, at)
	if len(found.Pods)+len(found.Nodes) == 0 {
		if len(found.Broken) > 0 {
			return fmt.Errorf("%s %.100q: %w", found.Broken[0].Kind, found.Broken[0].Name, found.Broken[0].Err)
		}
		return fmt.Errorf("%w: it describes no pod and no node", ErrUnknown)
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
		r.builder.Incomplete("only the objects in the output of kubectl describe are known", kind)
	}
	return err
}
