package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// This file passes the entries of a folder to fileset, and adds the resulting manifests to the snapshot.

// folder is a directory or an archive.
type folder struct {
	// path is as the user wrote it. It is empty, and root is nil, for an archive.
	path string
	root *os.Root
	walk func(visitor) error
}

func directory(path string, root *os.Root) folder {
	list := sync.OnceValues(func() ([]entry, error) { return listFolder(root) })
	return folder{path: path, root: root, walk: func(visit visitor) error {
		entries, err := list()
		for i := 0; err == nil && i < len(entries); i++ {
			e := entries[i]
			e.open = fileset.Opener(root, e.path)
			err = visit(e)
		}
		return err
	}}
}

// repository is a folder with what fileset knows about its manifests.
type repository struct {
	*fileset.Folder
	folder
}

func newRepository(in folder) *repository {
	return &repository{Folder: fileset.NewFolder(in.path, in.root), folder: in}
}

func (r *repository) note(e entry) {
	switch {
	case errors.Is(e.err, errNotEntered):
		r.Search(e.path)
	case e.err == nil && !(isDeep(e.path) && fileset.IsExcluded(e.path)):
		r.NoteFile(e.path)
	}
}

// addRepository reads the overlays and the saved files of a folder, whose entries repo has noted.
func (r *reading) addRepository(repo *repository) error {
	r.repo = repo
	contents, err := repo.Build()
	if err != nil {
		return err
	}
	defer r.builder.InFolder("")
	r.unread = append(r.unread, contents.Unread...)
	for _, name := range contents.Broken {
		r.addDropped(name, notValid)
	}
	for _, output := range contents.Outputs {
		if err := r.addOutput(output); err != nil {
			return fmt.Errorf("%s: %w", output.Name, err)
		}
	}
	if err := repo.walk(r.addEntry); err != nil || r.isClusterInfoDump() {
		return err
	}
	for _, name := range contents.Files {
		if err := r.addEntry(entry{path: name, open: fileset.Opener(repo.root, name)}); err != nil {
			return err
		}
	}
	return nil
}

func (r *reading) addOutput(output fileset.Output) error {
	r.builder.InFolder(r.repo.Shown(output.Dir) + "/kustomization")
	if isDeep(output.Dir + "/") {
		return r.addDeepOutput(output)
	}
	r.layout = &savedFiles
	r.summary.Files++
	_, err := r.addManifests(bytes.NewReader(output.Objects), output.Name, output.Objects)
	if errors.Is(err, snapshot.ErrNoObjects) {
		return nil
	}
	return err
}

// addEntry reads one file of the repository.
func (r *reading) addEntry(e entry) error {
	if r.repo.IsSecret(e.path) || errors.Is(e.err, errNotEntered) {
		return nil
	}
	if fileset.IsYAMLOrJSON(e.path) {
		r.builder.InFolder(r.repo.Shown(path.Dir(e.path)))
	}
	isExcluded := isDeep(e.path) && fileset.IsExcluded(e.path)
	switch {
	case e.err != nil, isExcluded, fileset.HasUpperCaseExtension(e.path):
		r.unread = append(r.unread, r.repo.LeftOut(e.path, e.open, e.err)...)
	case isDeep(e.path) && (fileset.IsYAMLOrJSON(e.path) || fileset.NeedsRendering(e.path)):
		return r.addDeepFile(e)
	case r.postponeText(e.path):
		return nil
	}
	return r.visitEntry([]*layout{&savedFiles}, e)
}

// addManifests adds the objects of a file, and lists it as not read if it may hold more. start is its beginning, or nil not to list it.
func (r *reading) addManifests(in io.Reader, name string, start []byte) (snapshot.Added, error) {
	added, err := r.builder.AddObjects(in, name, "")
	for kind := range added.Kept {
		r.listed[kind] = true
	}
	if start != nil {
		r.noteUnreadParts(name, start, added)
	}
	return added, err
}

// noteUnreadParts lists a file as not read if it may stand for more than was added.
func (r *reading) noteUnreadParts(name string, start []byte, added snapshot.Added) {
	// Beside an object that is kept, the snapshot itself reports an unreadable part.
	if len(added.Kept) == 0 && added.Unreadable > 0 {
		r.addUnparsed(name, start)
		return
	}
	found := slices.Concat(slices.Sorted(maps.Keys(added.Kept)), slices.Sorted(maps.Keys(added.Other)))
	// A release that was saved from a cluster is evidence about its pods, and needs no rendering.
	if i := slices.IndexFunc(found, fileset.IsUnrenderedKind); i >= 0 && !bytes.Contains(start, []byte("resourceVersion")) {
		r.addUnrendered(name, found[i])
	} else if i < 0 && added.Unchecked != "" {
		r.unread = append(r.unread, fileset.UnreadPath(name, added.WhyUnchecked()))
	}
}

// addUnrendered lists a file with an object that stands for others. HelmReleases come first, because they hide the workloads themselves.
func (r *reading) addUnrendered(name, kind string) {
	position := len(r.unread)
	if kind == values.HelmRelease {
		position = r.unreadReleases
		r.unreadReleases++
	}
	r.unread = slices.Insert(r.unread, position, report.UnreadFile{File: name, Reason: "its " + kind + " is not rendered"})
}

// addUnread lists a file as not read, unless there is no reason.
func (r *reading) addUnread(name, reason string) {
	if reason != "" {
		r.unread = append(r.unread, report.UnreadFile{File: name, Reason: reason})
	}
}

// addUnparsed lists a file that gave no object as not read, and as dropped if it is a broken manifest.
func (r *reading) addUnparsed(name string, text []byte) {
	reason := fileset.WhyUnread(name, text)
	r.addUnread(name, reason)
	if reason != "" && fileset.IsBroken(name, text) {
		r.addDropped(name, notValid)
	}
}

const notValid = "not a valid manifest"

// addDropped makes the reports incomplete for lack of a file.
func (r *reading) addDropped(name, why string) {
	gap := snapshot.Gap{Path: inputs.DroppedInput, Reason: snapshot.ReasonUnreadable, Detail: why}
	r.dropped = append(r.dropped, snapshot.FailedRead{Gap: gap, Request: "read " + name})
}

// storeUnread records the files that were not read in the snapshot, so that its bundle gives the same answer.
func (r *reading) storeUnread() error {
	if len(r.unread) == 0 || r.isClusterInfoDump() {
		return nil
	}
	for _, read := range r.dropped {
		r.builder.FailedRead(read)
	}
	data, _ := json.Marshal(r.unread) // cannot fail
	return r.builder.Add(inputs.UnreadFile, data)
}
