package dump

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/describe"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const togetherLayout = "set of files"

// errStandalone marks a bundle or a dump. Each has a cluster and a time of its own, so nothing is added to it.
var errStandalone = errors.New("a bundle or dump")

// input is one of several paths that are read together.
type input struct {
	path string
	// piped is the content of a pipe, which can be read only once. It is nil for a file or folder.
	piped []byte
}

// OpenAll builds one snapshot from several files and folders, of which "-" is stdin. If one of them is a bundle or a dump, it reads only
// the last path, and names that bundle or dump in [Summary.Standalone].
func OpenAll(paths []string, stdin io.Reader, at time.Time) (*snapshot.Snapshot, Summary, error) {
	inputs := make([]input, len(paths))
	for i, path := range paths {
		piped, err := readIfPipe(path, stdin)
		if err != nil {
			return nil, Summary{}, fmt.Errorf("%q: %w", path, err)
		}
		inputs[i] = input{path: path, piped: piped}
	}
	set := &fileSet{reading: newReading(), texts: &paste{name: togetherLayout}, at: at}
	set.summary.Layout = togetherLayout
	var errs, skipped []error
	for _, in := range inputs {
		switch err := set.add(in); {
		case errors.Is(err, errStandalone):
			s, summary, err := inputs[len(inputs)-1].openAlone(at)
			summary.Standalone = in.path
			return s, summary, err
		case errors.Is(err, ErrUnknown):
			set.warnSkipped(in.path, err)
			skipped = append(skipped, fmt.Errorf("%q: %w", in.path, err))
		case err != nil:
			errs = append(errs, fmt.Errorf("%q: %w", in.path, err))
		}
	}
	if set.machine.Found() { // an assumed default would take the place of the skipped file
		errs = append(errs, skipped...)
	}
	if len(errs) > 0 {
		return nil, Summary{}, errors.Join(errs...)
	}
	return set.finish()
}

// readIfPipe returns the content of standard input or of a named pipe, and nil for any other path.
func readIfPipe(path string, stdin io.Reader) ([]byte, error) {
	if path == "-" {
		return readAllLimited(stdin, maxPipedBytes)
	}
	if info, _ := os.Stat(path); info == nil || info.IsDir() || info.Mode().IsRegular() {
		return nil, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAllLimited(f, maxPipedBytes)
}

func (in input) name() string {
	if in.path == "-" {
		return "standard input"
	}
	return filepath.Base(in.path)
}

func (in input) openAlone(at time.Time) (*snapshot.Snapshot, Summary, error) {
	if in.piped != nil {
		return Read(bytes.NewReader(in.piped), in.name(), at)
	}
	return Open(in.path, at)
}

// fileSet is the state of reading several inputs into one snapshot.
type fileSet struct {
	*reading
	// texts has the blocks of the files that are not plain objects.
	texts *paste
	at    time.Time
	// manifests names the files with workloads that were never applied.
	manifests []string
}

// add reads one input. It returns errStandalone for a bundle or a dump.
func (s *fileSet) add(in input) error {
	if in.piped != nil {
		return s.addFile(io.NewSectionReader(bytes.NewReader(in.piped), 0, int64(len(in.piped))), in.name())
	}
	f, err := os.Open(in.path)
	if err != nil {
		return errors.Unwrap(err) // the caller names the path
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return s.addFile(io.NewSectionReader(f, 0, info.Size()), in.name())
	}
	root, err := os.OpenRoot(in.path)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return s.addFolder(func(visit visitor) error { return walkFolder(root, visit) })
}

// addFolder adds the saved files of a folder or an archive.
func (s *fileSet) addFolder(walk func(visitor) error) error {
	probe := newReading()
	err := walk(func(e entry) error {
		err := probe.visitEntry(collectors, e)
		if probe.layout != nil || errors.As(err, new(*bundleError)) {
			return errStandalone
		}
		return err
	})
	if err != nil {
		return err
	}
	filesBefore := s.summary.Files
	err = walk(func(e entry) error { return s.visitEntry([]*layout{&savedFiles}, e) })
	switch {
	case err != nil:
		return err
	case s.isClusterInfoDump():
		return errStandalone
	case s.summary.Files == filesBefore:
		return fmt.Errorf("%w: it has no file of objects", ErrUnknown)
	}
	return nil
}

// addFile adds an archive or a text.
func (s *fileSet) addFile(content *io.SectionReader, name string) error {
	fromStart := func() *io.SectionReader { return io.NewSectionReader(content, 0, content.Size()) }
	if format := detectArchiveFormat(bufio.NewReader(fromStart())); format != notArchive {
		return s.addFolder(func(visit visitor) error { return walkArchive(format, fromStart(), visit) })
	}
	start, err := io.ReadAll(io.LimitReader(fromStart(), maxPasteBytes))
	if err != nil {
		return err
	}
	text, _ := unwrap.Decode(start) // the readers below report a wrong encoding
	switch {
	case len(bytes.TrimSpace(start)) == 0:
		return errors.New("it is empty: did the command that wrote it fail?")
	case isPage(text):
		return errStandalone
	case content.Size() > maxPasteBytes:
		return s.addUnedited(fromStart, text[:min(len(text), sniffBytes)], name)
	}
	rest, hasMachine := s.machine.Extract(name, start)
	err = s.addText(rest, name)
	if hasMachine && (errors.Is(err, ErrUnknown) || len(bytes.TrimSpace(rest)) == 0) {
		return nil
	}
	return err
}

// addText adds a text that is short enough to be searched for blocks.
func (s *fileSet) addText(start []byte, name string) error {
	fromStart := func() *io.SectionReader { return io.NewSectionReader(bytes.NewReader(start), 0, int64(len(start))) }
	text, _ := unwrap.Decode(start) // the readers below report a wrong encoding
	alone, summary, err := readRaw(bytes.NewReader(start), name)
	if summary.Layout == snapshot.ClusterInfoDump {
		return errStandalone
	}
	if err == nil && isComplete(alone) && !unwrap.Misleading(text) {
		if templates, _ := alone.Templates(); len(templates) > 0 && !bytes.Contains(text, []byte("resourceVersion")) {
			s.manifests = append(s.manifests, name)
		}
		pods, _ := alone.Pods()
		s.texts.pods = append(s.texts.pods, pods...)
		return s.addObjects(fromStart(), name)
	}
	blocks := unwrap.Blocks(text)
	if len(blocks) > maxPasteBlocks {
		return s.addUnedited(fromStart, text, name)
	}
	if _, _, err := readPaste(start, name, s.at); err != nil { // says what is wrong with this file
		return err
	}
	s.texts.classifyBlocks(blocks)
	for _, note := range s.texts.notes() {
		s.summary.Notes = append(s.summary.Notes, name+": "+note)
	}
	s.texts.endFile()
	return nil
}

// addUnedited adds a text that is too long to be searched for blocks: kubectl describe output, objects or a log. start is its beginning.
func (s *fileSet) addUnedited(fromStart func() *io.SectionReader, start []byte, name string) error {
	if describe.Recognizes(start) && !objectStart().Match(start) {
		return s.addDescribeOutput(fromStart(), name, s.at)
	}
	noObjects := s.addObjects(fromStart(), name)
	if !errors.Is(noObjects, snapshot.ErrNoObjects) {
		return noObjects
	}
	log, err := readAllLimited(fromStart(), snapshot.MaxFileBytes)
	if err != nil {
		return err
	}
	if !snapshot.IsLog(log) {
		return fmt.Errorf("%w: %w", ErrUnknown, noObjects)
	}
	s.texts.logs = append(s.texts.logs, log)
	return nil
}

func (s *fileSet) addObjects(in io.Reader, name string) error {
	added, err := s.builder.AddObjects(in, name, "")
	if added.IsClusterInfoDump() {
		return errStandalone
	}
	for kind := range added.Kept {
		s.listed[kind] = true
	}
	return err
}

// finish adds the texts to the objects, and builds the snapshot.
func (s *fileSet) finish() (*snapshot.Snapshot, Summary, error) {
	if s.texts.hasFragments() || len(s.texts.logs) > 0 {
		s.summary.Layout = snapshot.PastedText
	}
	found := s.texts.parse(s.at)
	if found.Err != nil {
		return nil, Summary{}, found.Err
	}
	if err := s.texts.addTo(s.reading, found); err != nil {
		return nil, Summary{}, err
	}
	finishSavedFiles(s.reading)
	built, summary, err := s.build()
	if err != nil {
		return nil, Summary{}, err
	}
	if templates, _ := built.Templates(); len(templates) == 0 && len(s.manifests) > 0 {
		summary.Notes = append(summary.Notes, "manifests are not checked beside nodes or running pods; to check them, pass only "+strings.Join(s.manifests, ", "))
	}
	return built, summary, nil
}
