// Package dump opens what --from is given: a bundle, saved objects, the output of kubectl describe, or the dump of another collector.
// Each collector's layout has an adapter that lists the paths it wants; no other file is opened, and links are never followed.
//
// Package fileset finds the manifests, but two steps stay here. This package lists the entries, because they may be in an archive. It also
// streams files into snapshot.Builder, because any of them may be a large or truncated list, which manifest.Decode must reject. Both
// packages decode YAML with safeyaml.ObjectToJSON. Below a dump's depth, fileset lists the files, and each is tried on an empty builder
// first.
//
// A snapshot has one object of each name. Differing manifests of a name, and manifests beside a cluster, therefore become a
// snapshot.Variant: a small snapshot on which the same rules run. A machine's files are added last, and only if the question needs them.
package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/describe"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/input/nodefile"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ErrUnknown is the error of an input in no supported format.
var ErrUnknown = errors.New("unknown format")

// Summary says how an input was read. It is zero for a bundle, a log and a plain file of objects.
type Summary struct {
	// Layout names what the input was taken for.
	Layout string
	// OnlyMachine is set if the input has nothing but the files of a machine, so that no object and no time can be missing.
	OnlyMachine bool
	// MachineUnused is set if only [Summary.WithMachine] reads the files of a machine.
	MachineUnused bool
	// OnlyManifests is set if a folder has nothing of a cluster, so that it has no lists and no time either.
	OnlyManifests bool
	// Files were read, Skipped ones were not wanted, and Links were not followed.
	Files, Skipped, Links int
	// TimeFrom is where the snapshot's time is from, empty if the input has none.
	TimeFrom string
	// Warnings are about wanted files that could not be used, except for lists, which the snapshot reports itself.
	Warnings []string
	// Notes are about the other parts of a pasted text.
	Notes []string
	// Standalone is the bundle or dump because of which only the last of several inputs was read.
	Standalone string
	// Inputs says what each of several files has. Folders, and files that describe a machine, are left out.
	Inputs []Input

	// machine is set if the input describes one.
	machine *machine
	// cgroup is set if the input has pasted cgroup files.
	cgroup *nodefile.Files
}

// IsDump reports whether the input was a folder or the dump of a tool, as opposed to text or files that the user chose.
func (s Summary) IsDump() bool {
	return !slices.Contains([]string{"", snapshot.PastedText, describeLayout, togetherLayout}, s.Layout)
}

// IsDescribed reports whether the input was the output of kubectl describe.
func (s Summary) IsDescribed() bool { return s.Layout == describeLayout }

// Options say how a command reads its inputs.
type Options struct {
	// At is the time to assume for a text that has only ages, and may be zero.
	At time.Time
	// NodeFiles makes named files and standard input count that are cgroup files or checkpoints.
	NodeFiles bool
}

// Open is [Options.Open] without node files.
func Open(path string, at time.Time) (*snapshot.Snapshot, Summary, error) {
	return Options{At: at}.Open(path)
}

// Open builds a snapshot from a file or folder in any supported format.
func (o Options) Open(path string) (*snapshot.Snapshot, Summary, error) {
	path = folderOfKustomization(path)
	info, err := os.Stat(path)
	_, manifestErr := os.Lstat(filepath.Join(path, manifestName))
	isBundleFolder := manifestErr == nil
	if err != nil || isBundleFolder { // snapshot.Open also reports why a path cannot be opened
		s, err := snapshot.Open(path)
		return s, Summary{}, err
	}
	s, summary, err := o.openByFileType(path, info)
	if err != nil {
		return nil, Summary{}, fmt.Errorf("%q: %w", path, err)
	}
	return s, summary, nil
}

// folderOfKustomization returns the folder of a kustomization's file, and any other path unchanged.
func folderOfKustomization(path string) string {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && fileset.IsKustomization(path) {
		return filepath.Dir(path)
	}
	return path
}

// openByFileType reads a folder, a pipe, an archive or a text file, whichever path is.
func (o Options) openByFileType(path string, info os.FileInfo) (*snapshot.Snapshot, Summary, error) {
	if info.IsDir() {
		root, err := os.OpenRoot(path)
		if err != nil {
			return nil, Summary{}, err
		}
		defer func() { _ = root.Close() }()
		return readFiles(directory(path, root))
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, Summary{}, err
	}
	defer f.Close()
	if !info.Mode().IsRegular() { // a pipe, such as the shell's <(…)
		return o.Read(f, filepath.Base(path))
	}
	in := bufio.NewReaderSize(f, sniffBytes)
	switch format := detectArchiveFormat(in); {
	case format != notArchive:
		return readArchive(format, io.NewSectionReader(f, 0, info.Size()))
	case info.Size() > objectstream.MaxBytes:
		return nil, Summary{}, objectstream.ErrTooLarge
	}
	return o.readText(in, filepath.Base(path))
}

// Read is like [Options.Open], but reads from a stream.
func (o Options) Read(r io.Reader, name string) (*snapshot.Snapshot, Summary, error) {
	in := bufio.NewReaderSize(r, sniffBytes)
	format := detectArchiveFormat(in)
	if format == notArchive {
		return o.readText(in, name)
	}
	data, err := readAllLimited(in, maxPipedBytes) // an archive may have to be read twice
	if err != nil {
		return nil, Summary{}, fmt.Errorf("an archive from a pipe: %w; save it to a file", err)
	}
	return readArchive(format, io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))))
}

// readText builds a snapshot from an input that is not an archive. A small input is searched for pasted blocks.
// A large input must be kubectl describe output, or the unedited output of a program.
func (o Options) readText(in io.Reader, name string) (*snapshot.Snapshot, Summary, error) {
	in = textfile.NewReader(in)
	data, err := io.ReadAll(io.LimitReader(in, maxPasteBytes+1))
	err = cmp.Or(err, textfile.Check(data))
	switch {
	case err != nil:
		return nil, Summary{}, err
	case len(bytes.TrimSpace(data)) == 0:
		return nil, Summary{}, fmt.Errorf("%w: it is empty", ErrUnknown)
	case len(data) <= maxPasteBytes:
		text, _ := unwrap.Clean(data) // the readers report what is not text
		if o.hasFilesOfNode(name, data) && !isPage(text) && !isClusterInfoDump(data, name) {
			s, summary, err := o.readAsSet(data, name)
			return s, summary, withTopic(err, data)
		}
		s, summary, err := readPaste(data, name, o.At)
		return s, summary, withTopic(err, data)
	}
	in = io.MultiReader(bytes.NewReader(data), in)
	if start, _ := unwrap.Clean(data[:sniffBytes]); describe.Recognizes(start) && !objectStart().Match(start) {
		return readDescribeOutput(in, name, o.At)
	}
	s, summary, err := readRaw(in, name)
	return s, summary, withTopic(err, data)
}

// readRaw reads API objects, a log or an HTML report in the exact form that a program wrote, without searching for pasted blocks.
func readRaw(in io.Reader, name string) (*snapshot.Snapshot, Summary, error) {
	s, err := snapshot.Read(in, name)
	switch {
	case errors.Is(err, snapshot.ErrNoObjects):
		return nil, Summary{}, fmt.Errorf("%w: %w", ErrUnknown, err)
	case err == nil && s.Manifest().Tool == snapshot.ClusterInfoDump:
		return s, Summary{Layout: snapshot.ClusterInfoDump}, nil
	}
	return s, Summary{}, err
}

// readArchive builds a snapshot from an archive, which holds another collector's dump, saved objects or a bundle of this plugin.
func readArchive(format format, r *io.SectionReader) (*snapshot.Snapshot, Summary, error) {
	walk := func(visit visitor) error { return walkArchive(format, io.NewSectionReader(r, 0, r.Size()), visit) }
	s, summary, err := readFiles(folder{walk: walk})
	var bundle *bundleError
	switch {
	case !errors.As(err, &bundle):
		return s, summary, err
	case format == tarGzip:
		s, err = snapshot.ReadArchive(bufio.NewReader(r))
	default:
		s, err = readBundle(walk)
	}
	return s, summary, err
}

// readAllLimited reads r to the end, and fails if it has more than maxBytes.
func readAllLimited(r io.Reader, maxBytes int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err == nil && int64(len(data)) > maxBytes {
		return nil, sizeError(maxBytes)
	}
	return data, err
}
