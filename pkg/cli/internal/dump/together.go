package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/describe"
	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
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
func (o Options) OpenAll(paths []string, stdin io.Reader) (*snapshot.Snapshot, Summary, error) {
	given := make([]input, len(paths))
	for i, path := range paths {
		piped, err := readIfPipe(path, stdin)
		if err != nil {
			return nil, Summary{}, fmt.Errorf("%q: %w", path, err)
		}
		given[i] = input{path: folderOfKustomization(path), piped: piped}
	}
	set := &fileSet{reading: newReading(), texts: &paste{name: togetherLayout}, options: o}
	set.summary.Layout = togetherLayout
	var errs []error
	for _, in := range given {
		switch err := set.add(in); {
		case errors.Is(err, errStandalone):
			s, summary, err := given[len(given)-1].openAlone(o)
			summary.Standalone = in.path
			return s, summary, err
		case errors.Is(err, ErrUnknown):
			set.skipUnknown(in.name(), err)
		case err != nil:
			errs = append(errs, fmt.Errorf("%q: %w", in.path, err))
		}
	}
	if len(errs) > 0 {
		return nil, Summary{}, errors.Join(errs...)
	}
	return set.finish()
}

// skipUnknown records that an input is in no known format.
func (s *fileSet) skipUnknown(name string, err error) {
	s.next = cmp.Or(s.next, NextCommand(err))
	if s.machine.Mentions(name) {
		return
	}
	s.warnSkipped(name, err)
	s.addUnread(name, ErrUnknown.Error())
	// The user named this file, so even a template counts.
	if unknown, _ := errors.AsType[unknownError](err); unknown.mayHoldWorkload || unknown.isBroken {
		s.addDropped(name, notValid)
	} else if errors.Is(err, snapshot.ErrNotTar) {
		s.addDropped(name, "decompress it first")
	}
	s.machine.Fail(fmt.Errorf("%q: %w", name, err)) // an assumed default would take its place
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
	return in.path
}

func (in input) openAlone(o Options) (*snapshot.Snapshot, Summary, error) {
	if in.piped != nil {
		return o.Read(bytes.NewReader(in.piped), in.name())
	}
	return o.Open(in.path)
}

// fileSet is the state of reading several inputs into one snapshot.
type fileSet struct {
	*reading
	// texts has the blocks of the files that are not plain objects.
	texts   *paste
	options Options
	// current describes the file that is being read.
	current Input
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
	return s.addFolder(directory(in.path, root))
}

// addFolder adds the saved files of a folder or an archive.
func (s *fileSet) addFolder(in folder) error {
	probe := newReading()
	repo := newRepository(in)
	err := in.walk(func(e entry) error {
		repo.note(e)
		err := probe.visitEntry(collectorsFor(e.path), e)
		if probe.layout != nil || errors.As(err, new(*bundleError)) {
			return errStandalone
		}
		return err
	})
	if err != nil {
		return err
	}
	filesBefore := s.summary.Files + len(s.unread)
	err = s.addRepository(repo)
	switch {
	case err != nil:
		return err
	case s.isClusterInfoDump():
		return errStandalone
	case s.summary.Files+len(s.unread) == filesBefore:
		return fmt.Errorf("%w: it has no file of objects", ErrUnknown)
	}
	return nil
}

// addFile adds an archive or a text.
func (s *fileSet) addFile(content *io.SectionReader, name string) error {
	raw := func() *io.SectionReader { return io.NewSectionReader(content, 0, content.Size()) }
	if format := detectArchiveFormat(bufio.NewReader(raw())); format != notArchive {
		return s.addFolder(folder{walk: func(visit visitor) error { return walkArchive(format, raw(), visit) }})
	}
	fromStart := func() io.Reader { return textfile.NewReader(raw()) }
	start, err := textfile.ReadUpTo(raw(), maxPasteBytes+1)
	if err != nil {
		return err
	}
	text, _ := unwrap.Clean(start) // the readers below report what is not text
	s.current = Input{Name: name, firstLog: len(s.texts.logs)}
	switch {
	case len(bytes.TrimSpace(start)) == 0:
		return errors.New("it is empty: did the command that wrote it fail?")
	case isPage(text):
		return errStandalone
	case len(start) > maxPasteBytes:
		return s.endInput(withTopic(s.addUnedited(fromStart, text[:min(len(text), sniffBytes)], name), start))
	}
	rest, pasted := s.options.extractNodeFiles(&s.pasted, name, start)
	rest, hasMachine := s.machine.Extract(name, rest)
	err = withTopic(s.addText(rest, name), start)
	unknown, isUnknown := errors.AsType[unknownError](err)
	isUsed := hasMachine || (pasted.Any() && !unknown.mayHoldWorkload)
	onlyTagsRemain := errors.Is(err, snapshot.ErrNoBundleInPage)
	if isUsed && (isUnknown || onlyTagsRemain || len(bytes.TrimSpace(rest)) == 0) {
		err = nil
	}
	if hasMachine || pasted.Any() {
		return err
	}
	return s.endInput(err)
}

// addText adds a text that is short enough to be searched for blocks.
func (s *fileSet) addText(start []byte, name string) error {
	fromStart := func() io.Reader { return bytes.NewReader(start) }
	text, _ := unwrap.Clean(start) // the readers below report what is not text
	alone, summary, err := readRaw(bytes.NewReader(start), name)
	if summary.Layout == snapshot.ClusterInfoDump {
		return errStandalone
	}
	if err == nil && needsNoRepair(alone, text) {
		s.current.describe(alone)
		pods, _ := alone.Pods()
		s.texts.pods = append(s.texts.pods, pods...)
		return s.addObjects(fromStart(), name, text)
	}
	blocks := unwrap.Blocks(text)
	if len(blocks) > maxPasteBlocks {
		return s.addUnedited(fromStart, text, name)
	}
	alone, _, err = readPaste(start, name, s.options.At)
	if err != nil { // says what is wrong with this file
		if errors.Is(err, snapshot.ErrNoObjects) && hasOtherObjects(start) { // such as the ConfigMaps of another file
			return s.addObjects(fromStart(), name, text)
		}
		return err
	}
	s.current.describe(alone)
	s.texts.name = name
	s.texts.classifyBlocks(blocks)
	if err := s.texts.addWholeObjects(s.reading); err != nil { // now, so that they keep their file and their order
		return err
	}
	s.current.addKinds(s.texts.added...)
	s.texts.objects = nil
	s.texts.added = nil
	for _, note := range s.texts.notes() {
		s.summary.Notes = append(s.summary.Notes, name+": "+note)
	}
	s.texts.endFile()
	return nil
}

func hasOtherObjects(text []byte) bool {
	added, err := snapshot.NewBuilder().AddObjects(bytes.NewReader(text), "", "")
	return err == nil && len(added.Other) > 0
}

// addUnedited adds a text that is too long to be searched for blocks: kubectl describe output, objects or a log. start is its beginning.
func (s *fileSet) addUnedited(fromStart func() io.Reader, start []byte, name string) error {
	if describe.Recognizes(start) && !objectStart().Match(start) {
		return s.addDescribeOutput(fromStart(), name, s.options.At)
	}
	noObjects := s.addObjects(fromStart(), name, nil)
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

func (s *fileSet) addObjects(in io.Reader, name string, start []byte) error {
	added, err := s.addManifests(in, name, start)
	s.current.addKinds(added)
	if added.IsClusterInfoDump() {
		return errStandalone
	}
	return err
}

// finish adds the texts to the objects, and builds the snapshot.
func (s *fileSet) finish() (*snapshot.Snapshot, Summary, error) {
	if s.texts.hasFragments() || len(s.texts.logs) > 0 {
		s.summary.Layout = snapshot.PastedText
	}
	found := s.texts.parse(s.options.At)
	if found.Err != nil {
		return nil, Summary{}, found.Err
	}
	if err := s.texts.addTo(s.reading, found); err != nil {
		return nil, Summary{}, err
	}
	s.setLogNodes()
	s.notePastedFiles()
	finishSavedFiles(s.reading)
	return s.build()
}
