package dump

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Below the depth of a dump, a repository also has fixtures, examples and templates. Only valid manifests are read there. Any other file
// counts as not read, and only a broken manifest fails a gate.

func isDeep(name string) bool { return strings.Count(name, "/") > maxPrefix }

// addDeepFile adds the manifests of a file that lies deeper than a dump's.
func (r *reading) addDeepFile(e entry) error {
	base := path.Base(e.path)
	isTemplate := fileset.NeedsRendering(base)
	isCovered := r.repo.IsConsumed(e.path) || r.repo.IsChartTemplate(e.path) || fileset.IsKustomization(base)
	if isCovered || strings.HasPrefix(base, "._") || (isTemplate && isConfidential(base)) {
		r.summary.Skipped++
		return nil
	}
	name := r.repo.Shown(e.path)
	text, err := readEntryUpTo(e, maxDeepBytes+1)
	switch {
	case err != nil:
		r.unread = append(r.unread, r.repo.LeftOut(e.path, nil, err)...)
		if errors.Is(err, fs.ErrPermission) && !isTemplate {
			r.addDropped(name, fs.ErrPermission.Error())
		}
	case len(text) > maxDeepBytes:
		const tooLarge = "too large for a file this deep"
		r.leaveToUser(name, text, tooLarge)
		if fileset.MayHoldWorkload(text) && !isTemplate {
			r.addDropped(name, tooLarge)
		}
	case !isTemplate && mayHaveKind(text):
		return r.addIfValid(name, text)
	case !r.repo.IsInChart(e.path) && path.Ext(base) != ".json": // a chart is listed as a whole
		r.addUnread(name, fileset.WhyUnread(name, text))
	}
	r.summary.Skipped++
	return nil
}

func readEntryUpTo(e entry, maxBytes int64) ([]byte, error) {
	in, err := e.open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return textfile.ReadUpTo(in, maxBytes)
}

// mayHaveKind spares other YAML and JSON the parser.
func mayHaveKind(text []byte) bool { return bytes.Contains(text, []byte("kind")) }

// leaveToUser lists a file that is read only if the user names it.
func (r *reading) leaveToUser(name string, text []byte, reason string) {
	if fileset.MayHoldWorkload(text) {
		r.unread = append(r.unread, fileset.UnreadPath(name, reason))
	}
}

// addDeepOutput adds the valid objects of a build, and lists each of the others as not read.
func (r *reading) addDeepOutput(output fileset.Output) error {
	if !hasInvalidObject(output.Objects) {
		return r.addIfValid(output.Name, output.Objects)
	}
	var valid [][]byte
	_, err := objectstream.Read(bytes.NewReader(output.Objects), objectstream.Type{}, func(item objectstream.Item) error {
		if item.Err != nil || hasInvalidObject(item.JSON) {
			r.addUnread(output.Name, "its "+cmp.Or(item.Kind, "object")+" is not valid")
			if !fileset.HasPlaceholder(item.JSON) {
				r.addDropped(output.Name, notValid)
			}
		} else {
			valid = append(valid, bytes.Clone(item.JSON))
		}
		return nil
	})
	if err != nil {
		r.addUnparsed(output.Name, output.Objects)
	}
	return r.addIfValid(output.Name, bytes.Join(valid, []byte("\n")))
}

func hasInvalidObject(text []byte) bool {
	trial := snapshot.NewBuilder()
	added, err := trial.AddObjects(bytes.NewReader(text), "", "")
	return added.Unreadable > 0 || (err == nil && len(added.Kept) > 0 && !decodesWholly(trial))
}

// addIfValid adds the objects of a text to the snapshot, after a trial in an empty one. It adds none in three cases: the objects were saved
// from a cluster, which it tells the user; one of them is invalid, so that it lists the text as unparsed; or the text has no object.
func (r *reading) addIfValid(name string, text []byte) error {
	objects, isValid := convertObjects(text)
	trial := snapshot.NewBuilder()
	added, err := trial.AddObjects(bytes.NewReader(objects), name, "")
	switch {
	case trial.HasCluster() || added.Kept["Event"] > 0:
		r.leaveToUser(name, text, "objects of a cluster, deeper than a dump's")
		return nil
	case !isValid, err == nil && len(added.Kept) > 0 && !decodesWholly(trial):
		r.addUnparsed(name, text)
		return nil
	case err != nil: // it has no object
		return nil
	}
	r.layout = &savedFiles
	r.summary.Files++
	added, err = r.builder.AddObjects(bytes.NewReader(objects), name, "")
	for kind := range added.Kept { // other kinds alone give nothing to answer from
		if kind == "Pod" || kind == "NodePool" || isWorkloadKind(kind) {
			r.listed[kind] = true
		}
	}
	r.noteUnreadParts(name, text, added)
	return err
}

// convertObjects returns the objects of a text as JSON, each on its line, so that YAML is parsed only once.
func convertObjects(text []byte) (objects []byte, isValid bool) {
	line := 1
	_, err := objectstream.Read(bytes.NewReader(text), objectstream.Type{}, func(item objectstream.Item) error {
		if item.Err == nil && objectstream.String(item.JSON, "kind") == "" {
			return errTypedList
		}
		for ; line < item.Line; line++ {
			objects = append(objects, '\n')
		}
		objects = append(objects, item.JSON...)
		return item.Err
	})
	if errors.Is(err, errTypedList) { // the trial finds its invalid items
		return text, true
	}
	return objects, err == nil
}

var errTypedList = errors.New("only the list names the kind of its items")

// decodesWholly reports whether every object and pod template of a builder is valid. It uses the builder up.
func decodesWholly(trial *snapshot.Builder) bool {
	trial.Gap(snapshot.Gap{Path: "cluster", Reason: snapshot.ReasonNotCollected}) // only then does a snapshot have templates
	s, err := trial.Build(snapshot.Manifest{})
	if err != nil || len(s.Unreadable()) > 0 {
		return false
	}
	_, errs := s.Templates()
	return !slices.ContainsFunc(errs, func(err error) bool { return errors.Is(err, intake.ErrNotAQuantity) })
}
