package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/inputs"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file adds to a folder of saved files what a repository needs: its kustomizations are built, and each file that may hold a workload
// is either used or listed as not read.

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

// repository is what is known about a folder before its files are read.
type repository struct {
	folder
	fileset.Builds
	kustomizations []string
	charts         map[string]bool
	// unentered are the folders that the walk leaves out.
	unentered []string
}

func newRepository(in folder) *repository { return &repository{folder: in, charts: map[string]bool{}} }

// shown returns the path of a file as the user would write it.
func (r *repository) shown(name string) string { return filepath.Join(r.path, name) }

// note records an entry that decides how other files are read.
func (r *repository) note(e entry) {
	switch {
	case errors.Is(e.err, errNotEntered):
		r.unentered = append(r.unentered, e.path)
	case e.err != nil:
		return
	case path.Base(e.path) == "Chart.yaml":
		r.charts[path.Dir(e.path)] = true
	case fileset.IsKustomization(e.path):
		r.kustomizations = append(r.kustomizations, e.path)
	}
}

// isInChart reports whether a file or folder is below the folder of a chart.
func (r *repository) isInChart(name string) bool {
	for name != path.Dir(name) {
		name = path.Dir(name)
		if r.charts[name] {
			return true
		}
	}
	return false
}

// addRepository reads the saved files of a folder, whose entries repo has noted.
func (r *reading) addRepository(repo *repository) error {
	r.repo = repo
	leftOut := r.listUnentered()
	if err := r.addKustomizations(leftOut); err != nil {
		return err
	}
	for _, chart := range slices.Sorted(maps.Keys(repo.charts)) {
		if !repo.isInChart(chart) {
			r.unread = append(r.unread, fileset.UnreadChart(repo.shown(chart)))
		}
	}
	err := repo.walk(func(e entry) error {
		if repo.Secret[e.path] {
			return nil
		}
		if isTooDeep := strings.Count(e.path, "/") > maxPrefix; isTooDeep || e.err != nil {
			r.noteLeftOut(e)
		}
		return r.visitEntry([]*layout{&savedFiles}, e)
	})
	for _, e := range leftOut {
		r.noteLeftOut(e)
	}
	return err
}

// listUnentered returns the files of the hidden and the deep folders.
func (r *reading) listUnentered() (files []entry) {
	left := maxUnenteredEntries
	for _, top := range r.repo.unentered {
		_ = fs.WalkDir(r.repo.root.FS(), top, func(name string, d fs.DirEntry, err error) error {
			left--
			switch {
			case isInToolDirectory(name):
				return fs.SkipDir
			case err != nil || left < 0:
				r.unread = append(r.unread, fileset.UnreadPath(r.repo.shown(top), leftOutReason(top)))
				return fs.SkipAll
			case d.Type().IsRegular():
				files = append(files, newFolderEntry(r.repo.root, name, d))
			}
			return nil
		})
	}
	return files
}

func isInToolDirectory(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), fileset.IsToolDirectory)
}

func isHidden(name string) bool { return strings.Contains("/"+name, "/.") }

func leftOutReason(name string) string {
	if isHidden(name) {
		return "hidden folders are left out"
	}
	return fmt.Sprintf("more than %d folders deep", maxPrefix)
}

// noteLeftOut lists an entry that the rules do not reach as not read, if it may hold a workload.
func (r *reading) noteLeftOut(e entry) {
	repo := r.repo
	isCovered := repo.Consumed[e.path] || repo.Secret[e.path] || repo.isInChart(e.path)
	if isCovered || isInToolDirectory(e.path) || errors.Is(e.err, errNotEntered) {
		return
	}
	mayBeFolder := path.Ext(e.path) == "" || errors.Is(e.err, errUnlisted)
	mayBeToolState := isHidden(e.path) && path.Ext(e.path) == ".json"
	unread := fileset.UnreadPath(repo.shown(e.path), leftOutReason(e.path))
	switch {
	case e.err != nil && (mayBeFolder || isObjectFile(e.path)):
		unread.Reason = e.err.Error()
	case e.err != nil, mayBeToolState:
		return
	case fileset.IsKustomization(e.path):
		unread.Command = fileset.UnreadPath(repo.shown(path.Dir(e.path)), "").Command
	case !isObjectFile(e.path) || !mayHoldWorkload(e):
		return
	}
	if repo.root == nil {
		unread.Command = ""
	}
	r.unread = append(r.unread, unread)
}

func mayHoldWorkload(e entry) bool {
	in, err := e.open()
	if err != nil {
		return true
	}
	defer in.Close()
	start, err := io.ReadAll(io.LimitReader(in, maxPasteBytes))
	return err != nil || fileset.MayHoldWorkload(start)
}

// addKustomizations adds the objects of the repository's overlays. The kustomizations among leftOut are built only as bases.
func (r *reading) addKustomizations(leftOut []entry) error {
	repo := r.repo
	if repo.root == nil {
		for _, name := range repo.kustomizations {
			r.addUnread(name, "a kustomization in an archive is not built, so its files were checked one by one")
		}
		return nil
	}
	var others []string
	for _, e := range leftOut {
		if fileset.IsKustomization(e.path) {
			others = append(others, e.path)
		}
	}
	builds, err := fileset.BuildFolder(repo.path, repo.kustomizations, others)
	if err != nil {
		return err
	}
	repo.Builds = *builds
	repo.Outputs = nil
	r.unread = append(r.unread, builds.Unread...)
	for _, output := range builds.Outputs {
		r.layout = &savedFiles
		r.summary.Files++
		if _, err := r.addManifests(bytes.NewReader(output.Objects), output.Name, output.Objects); err != nil && !errors.Is(err, snapshot.ErrNoObjects) {
			return fmt.Errorf("%s: %w", output.Name, err)
		}
	}
	return nil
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
	if i := slices.IndexFunc(found, fileset.IsRelease); i >= 0 {
		r.addUnread(name, "its "+found[i]+" is not rendered")
	}
	isOfCluster := added.Kept["Pod"]+added.Kept["Node"] > 0 || unwrap.FindNear(serverField(), start, "resourceVersion", "uid") != nil
	if slices.ContainsFunc(found, isWorkloadKind) && !isOfCluster {
		r.manifests = append(r.manifests, name)
	}
	return added, err
}

var serverField = lazyregexp.New(`\b(?:resourceVersion|uid)"?:`)

// isWorkloadKind reports whether the objects that a builder counts under a kind have a pod template.
func isWorkloadKind(kind string) bool {
	return slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob", "PodTemplate"}, kind)
}

// addUnread lists a file as not read, unless there is no reason.
func (r *reading) addUnread(name, reason string) {
	if reason != "" {
		r.unread = append(r.unread, report.UnreadFile{File: name, Reason: reason})
	}
}

// storeUnread records the files that were not read in the snapshot, so that its bundle gives the same answer.
func (r *reading) storeUnread() error {
	if r.summary.Layout != snapshot.PastedText && r.builder.HasCluster() {
		for _, name := range r.manifests {
			r.unread = append(r.unread, fileset.UnreadPath(name, "manifests are not checked beside nodes or running pods"))
		}
	}
	if len(r.unread) == 0 || r.isClusterInfoDump() {
		return nil
	}
	data, _ := json.Marshal(r.unread) // cannot fail
	return r.builder.Add(inputs.UnreadFile, data)
}
