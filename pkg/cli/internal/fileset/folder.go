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

	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Folder finds, builds and classifies the manifests in a directory or archive. A caller that also searches it for dumps notes the entries
// that it has seen, and leaves the other directories to [Folder.Search]. Names are relative and have slashes.
type Folder struct {
	shown string
	root  *os.Root

	kustomizations []string
	charts         map[string]bool
	// unentered are the directories to search.
	unentered        []string
	consumed, secret map[string]bool
}

// Contents are what [Folder.Build] has found.
type Contents struct {
	// Files are the manifests, kustomizations and templates of the searched directories.
	Files   []string
	Outputs []Output
	// Unread has failed builds, charts, links, and the manifests of excluded directories.
	Unread []report.UnreadFile
	// Broken has the kustomizations that do not parse.
	Broken []string
}

// ErrUnlisted is the error of an entry that is a directory whose files are unknown.
var ErrUnlisted = errors.New("the folder cannot be listed")

// NewFolder returns a Folder without entries. For an archive, shown is empty and root is nil.
func NewFolder(shown string, root *os.Root) *Folder {
	return &Folder{shown: shown, root: root, charts: map[string]bool{}}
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

// Search leaves a directory to [Folder.Build], which lists it to any depth. "." is the whole folder.
func (f *Folder) Search(name string) { f.unentered = append(f.unentered, name) }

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

// IsChartTemplate reports whether a file is below the templates directory of a chart.
func (f *Folder) IsChartTemplate(name string) bool {
	for ; name != path.Dir(name); name = path.Dir(name) {
		if path.Base(name) == "templates" && f.charts[path.Dir(name)] {
			return true
		}
	}
	return false
}

// Build searches the directories and builds the overlays, after all other entries are noted.
func (f *Folder) Build() (Contents, error) {
	found := f.searchUnentered()
	built, err := f.buildOverlays(found.excluded)
	if err != nil {
		return Contents{}, err
	}
	f.consumed = built.consumed
	f.secret = built.secret
	unread := built.unread
	for _, chart := range slices.Sorted(maps.Keys(f.charts)) {
		if !f.IsInChart(chart) {
			dir := f.Shown(chart)
			unread = append(unread, report.UnreadFile{File: dir, Reason: "a Helm chart", Command: chartCommand(dir) + pipeToExplain})
		}
	}
	for _, name := range found.excluded {
		unread = append(unread, f.LeftOut(name, Opener(f.root, name), nil)...)
	}
	for _, entry := range found.failed {
		unread = append(unread, f.LeftOut(entry.name, nil, entry.err)...)
	}
	return Contents{Files: found.files, Outputs: built.outputs, Unread: unread, Broken: built.broken}, nil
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

// searchResult has the entries of the searched directories that can bear on workloads.
type searchResult struct {
	// excluded are the files of directories that are not read.
	files, excluded []string
	failed          []failedEntry
}

type failedEntry struct {
	name string
	err  error
}

var errTooManyEntries = fmt.Errorf("%w: more than %d files and folders", ErrUnlisted, maxSearchedEntries)

// searchUnentered lists the directories of [Folder.Search]. It opens no file, and follows no link.
func (f *Folder) searchUnentered() (found searchResult) {
	left := maxSearchedEntries
	for _, top := range f.unentered {
		_ = fs.WalkDir(Listing(f.root), top, func(name string, d fs.DirEntry, err error) error {
			left--
			switch {
			case left < 0:
				found.failed = append(found.failed, failedEntry{top, errTooManyEntries})
				return fs.SkipAll
			case err != nil:
				found.failed = append(found.failed, failedEntry{name, fmt.Errorf("%w: %w", ErrUnlisted, withoutPath(err))})
			case d.IsDir() && IsToolDirectory(d.Name()):
				return fs.SkipDir
			case !d.IsDir():
				f.noteSearched(name, d.Type(), &found)
			}
			return nil
		})
	}
	return found
}

func (f *Folder) noteSearched(name string, mode fs.FileMode, into *searchResult) {
	isLink := mode&fs.ModeSymlink != 0
	isOfInterest := mode.IsRegular() && (roleOf(name) != roleOther || HasUpperCaseExtension(name))
	switch {
	case isLink && !IsExcluded(name):
		into.failed = append(into.failed, failedEntry{name, errLink})
	case isOfInterest && IsExcluded(name):
		into.excluded = append(into.excluded, name)
	case isOfInterest:
		f.NoteFile(name)
		into.files = append(into.files, name)
	}
}

// Listing returns a view of root that is only for listing directories. That of root itself would look up every file.
func Listing(root *os.Root) fs.FS { return os.DirFS(root.Name()) }

// LeftOut lists an entry that the caller does not read, if it may hold a workload. openErr is set if it cannot be opened.
func (f *Folder) LeftOut(name string, open func() (io.ReadCloser, error), openErr error) []report.UnreadFile {
	isCovered := f.consumed[name] || f.secret[name] || f.IsInChart(name)
	if isCovered || isInToolDirectory(name) {
		return nil
	}
	mayBeFolder := path.Ext(name) == "" || errors.Is(openErr, ErrUnlisted)
	mayBeToolState := isHidden(name) && path.Ext(name) == ".json"
	unread := UnreadPath(f.Shown(name), "hidden, vendor and testdata folders are left out")
	switch {
	case openErr != nil && (mayBeFolder || IsYAMLOrJSON(name)):
		unread.Reason = openErr.Error()
	case openErr != nil, mayBeToolState:
		return nil
	case HasUpperCaseExtension(name) && fileMayHoldWorkload(open):
		unread.Reason = "its extension is not in lower case"
	case IsKustomization(name), IsYAMLOrJSON(name) && fileMayHoldWorkload(open):
		unread.Command = explainCommand(f.Shown(excludedDirectoryOf(name)))
	default:
		return nil
	}
	if f.root == nil {
		unread.Command = ""
	}
	return []report.UnreadFile{unread}
}

// excludedDirectoryOf returns the directory to name so that an excluded file is read with its neighbors. The file alone may be a sound
// base, whose overlay has the mistake.
func excludedDirectoryOf(name string) string {
	parts := strings.Split(path.Dir(name), "/")
	kept := 0
	for i, part := range parts {
		if IsExcluded(part + "/") {
			kept = i + 1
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
	start, err := textfile.ReadUpTo(in, maxSearchedBytes)
	return err != nil || MayHoldWorkload(start)
}
