package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/inputs"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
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
	return folder{path: path, root: root, walk: func(visit visitor) error { return walkFolder(root, visit) }}
}

// repository is a folder with what fileset knows about its manifests.
type repository struct {
	*fileset.Folder
	walk func(visitor) error
}

func newRepository(in folder) *repository {
	return &repository{Folder: fileset.NewFolder(in.path, in.root, maxPrefix), walk: in.walk}
}

func (r *repository) note(e entry) {
	switch {
	case errors.Is(e.err, errNotEntered):
		r.NoteUnentered(e.path)
	case e.err == nil:
		r.NoteFile(e.path)
	}
}

// addRepository reads the overlays and the saved files of a folder, whose entries repo has noted.
func (r *reading) addRepository(repo *repository) error {
	r.repo = repo
	outputs, unread, err := repo.Build()
	if err != nil {
		return err
	}
	r.unread = append(r.unread, unread...)
	for _, output := range outputs {
		r.layout = &savedFiles
		r.summary.Files++
		if _, err := r.addManifests(bytes.NewReader(output.Objects), output.Name, output.Objects); err != nil && !errors.Is(err, snapshot.ErrNoObjects) {
			return fmt.Errorf("%s: %w", output.Name, err)
		}
	}
	return repo.walk(func(e entry) error {
		if repo.IsSecret(e.path) || errors.Is(e.err, errNotEntered) {
			return nil
		}
		if isTooDeep := strings.Count(e.path, "/") > maxPrefix; isTooDeep || e.err != nil {
			r.unread = append(r.unread, repo.LeftOut(e.path, e.open, e.err)...)
		}
		return r.visitEntry([]*layout{&savedFiles}, e)
	})
}

// addManifests adds the objects of a file, and lists it as not read if it may hold more. start is its beginning, or nil not to list it.
func (r *reading) addManifests(in io.Reader, name string, start []byte) (snapshot.Added, error) {
	added, err := r.builder.AddObjects(in, name, "")
	for kind := range added.Kept {
		r.listed[kind] = true
	}
	if start == nil {
		return added, err
	}
	// Beside an object that is kept, the snapshot itself reports an unreadable part.
	if len(added.Kept) == 0 && added.Unreadable > 0 {
		r.addUnread(name, fileset.WhyUnread(name, start))
		return added, err
	}
	found := slices.Concat(slices.Sorted(maps.Keys(added.Kept)), slices.Sorted(maps.Keys(added.Other)))
	// A release that was saved from a cluster is evidence about its pods, and needs no rendering.
	if i := slices.IndexFunc(found, fileset.IsUnrenderedKind); i >= 0 && !bytes.Contains(start, []byte("resourceVersion")) {
		r.addUnread(name, "its "+found[i]+" is not rendered")
	} else if i < 0 && added.Unchecked != "" {
		r.unread = append(r.unread, fileset.UnreadPath(name, "its "+added.Unchecked+" is checked only alone"))
	}
	return added, err
}

// addUnread lists a file as not read, unless there is no reason.
func (r *reading) addUnread(name, reason string) {
	if reason != "" {
		r.unread = append(r.unread, report.UnreadFile{File: name, Reason: reason})
	}
}

// storeUnread records the files that were not read in the snapshot, so that its bundle gives the same answer.
func (r *reading) storeUnread() error {
	if len(r.unread) == 0 || r.isClusterInfoDump() {
		return nil
	}
	data, _ := json.Marshal(r.unread) // cannot fail
	return r.builder.Add(inputs.UnreadFile, data)
}
