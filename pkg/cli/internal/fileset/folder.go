package fileset

import (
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
	"syscall"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Folder finds, builds and classifies the manifests in a directory or archive of --from. The caller supplies the entries, because it also
// searches them for dumps. Their names are relative and have slashes.
type Folder struct {
	shown    string
	root     *os.Root
	maxDepth int

	kustomizations []string
	charts         map[string]bool
	// unentered are the directories that the caller leaves out.
	unentered        []string
	consumed, secret map[string]bool
}

// ErrUnlisted is the error of an entry that is a directory whose files are unknown.
var ErrUnlisted = errors.New("the folder cannot be listed")

// NewFolder returns a Folder whose files are read maxDepth directories deep. For an archive, shown is empty and root is nil.
func NewFolder(shown string, root *os.Root, maxDepth int) *Folder {
	return &Folder{shown: shown, root: root, maxDepth: maxDepth, charts: map[string]bool{}}
}

// Shown returns the path of a file as the user would write it.
func (f *Folder) Shown(name string) string { return filepath.Join(f.shown, name) }

// NoteFile records a regular file, which may decide how others are read.
func (f *Folder) NoteFile(name string) {
	switch {
	case path.Base(name) == chartFile:
		f.charts[path.Dir(name)] = true
	case IsKustomization(name):
		f.kustomizations = append(f.kustomizations, name)
	}
}

// NoteUnentered records a directory that is hidden or too deep.
func (f *Folder) NoteUnentered(name string) { f.unentered = append(f.unentered, name) }

// IsConsumed reports whether an output of [Folder.Build] stands for a file.
func (f *Folder) IsConsumed(name string) bool { return f.consumed[name] }

// IsSecret reports whether [Folder.Build] found that a file must not be opened.
func (f *Folder) IsSecret(name string) bool { return f.secret[name] }

// IsInChart reports whether a file or directory is below the directory of a chart.
func (f *Folder) IsInChart(name string) bool {
	for name != path.Dir(name) {
		name = path.Dir(name)
		if f.charts[name] {
			return true
		}
	}
	return false
}

// Build builds the overlays, after all entries are noted. It also lists what is not read: failed builds, charts, and the manifests of
// unentered directories.
func (f *Folder) Build() ([]Output, []report.UnreadFile, error) {
	leftOut, unread := f.listUnentered()
	built, err := f.buildOverlays(leftOut)
	if err != nil {
		return nil, nil, err
	}
	f.consumed = built.consumed
	f.secret = built.secret
	unread = append(unread, built.unread...)
	for _, chart := range slices.Sorted(maps.Keys(f.charts)) {
		if !f.IsInChart(chart) {
			dir := f.Shown(chart)
			unread = append(unread, report.UnreadFile{File: dir, Reason: "a Helm chart", Command: chartCommand(dir) + pipeToExplain})
		}
	}
	for _, name := range leftOut {
		unread = append(unread, f.LeftOut(name, Opener(f.root, name), nil)...)
	}
	return built.outputs, unread, nil
}

// buildOverlays builds the noted kustomizations. Those among leftOut are built only as bases.
func (f *Folder) buildOverlays(leftOut []string) (*builds, error) {
	if f.root != nil {
		others := slices.DeleteFunc(slices.Clone(leftOut), func(name string) bool { return !IsKustomization(name) })
		return buildFolder(f.shown, f.kustomizations, others)
	}
	const reason = "a kustomization in an archive is not built, so its files were checked one by one"
	unbuilt := &builds{}
	for _, name := range f.kustomizations {
		unbuilt.unread = append(unbuilt.unread, report.UnreadFile{File: name, Reason: reason})
	}
	return unbuilt, nil
}

// Opener returns a function that opens a file below root. A FIFO that was put there since the listing does not block it.
func Opener(root *os.Root, name string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) }
}

// listUnentered returns the files of the hidden and the deep directories, and the directories that it could not search to the end.
func (f *Folder) listUnentered() (files []string, unsearched []report.UnreadFile) {
	left := maxUnenteredEntries
	for _, top := range f.unentered {
		_ = fs.WalkDir(f.root.FS(), top, func(name string, d fs.DirEntry, err error) error {
			left--
			switch {
			case isInToolDirectory(name):
				return fs.SkipDir
			case err != nil || left < 0:
				unsearched = append(unsearched, UnreadPath(f.Shown(top), f.leftOutReason(top)))
				return fs.SkipAll
			case d.Type().IsRegular():
				files = append(files, name)
			}
			return nil
		})
	}
	return files, unsearched
}

func (f *Folder) leftOutReason(name string) string {
	if isHidden(name) {
		return "hidden folders are left out"
	}
	return fmt.Sprintf("more than %d folders deep", f.maxDepth)
}

// LeftOut lists an entry that the caller does not read, if it may hold a workload. openErr is set if it cannot be opened.
func (f *Folder) LeftOut(name string, open func() (io.ReadCloser, error), openErr error) []report.UnreadFile {
	isCovered := f.consumed[name] || f.secret[name] || f.IsInChart(name)
	if isCovered || isInToolDirectory(name) {
		return nil
	}
	mayBeFolder := path.Ext(name) == "" || errors.Is(openErr, ErrUnlisted)
	mayBeToolState := isHidden(name) && path.Ext(name) == ".json"
	unread := UnreadPath(f.Shown(name), f.leftOutReason(name))
	switch {
	case openErr != nil && (mayBeFolder || IsYAMLOrJSON(name)):
		unread.Reason = openErr.Error()
	case openErr != nil, mayBeToolState:
		return nil
	case IsKustomization(name), IsYAMLOrJSON(name) && fileMayHoldWorkload(open):
		unread.Command = explainCommand(f.Shown(f.directoryThatReaches(name)))
	default:
		return nil
	}
	if f.root == nil {
		unread.Command = ""
	}
	return []report.UnreadFile{unread}
}

// directoryThatReaches returns the directory to name so that a left-out file is read with its neighbors. The file alone may be a sound
// base, whose overlay has the mistake.
func (f *Folder) directoryThatReaches(name string) string {
	parts := strings.Split(path.Dir(name), "/")
	kept := 0
	if len(parts) > f.maxDepth {
		kept = max(f.maxDepth, len(parts)-f.maxDepth)
	}
	for i, part := range parts {
		if isHidden(part) {
			kept = max(kept, i+1)
		}
	}
	return path.Join(parts[:kept]...)
}

func fileMayHoldWorkload(open func() (io.ReadCloser, error)) bool {
	in, err := open()
	if err != nil {
		return true
	}
	defer in.Close()
	start, err := io.ReadAll(io.LimitReader(in, maxSearchedBytes))
	return err != nil || MayHoldWorkload(start)
}
