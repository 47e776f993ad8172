package reader

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// attributeErrors assigns each line of the script's error output to the file that could not be read. If a file is still open, the last
// line is its error. Errors that cannot be assigned to a file are noted in s.unclear.
func (s *stream) attributeErrors(text string) {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if s.open != "" {
		s.recordReadError(s.open, lines[len(lines)-1])
		return
	}
	if len(lines) >= maxErrors { // the list may have been truncated
		s.unclear = "more files than are named"
	}
	for _, line := range lines {
		file, message := s.parseErrorLine(line)
		if file == "." { // the line names no file
			s.unclear = line
			continue
		}
		s.recordReadError(file, message)
	}
}

// parseErrorLine splits an error such as "head: cannot open 'PATH' for reading: Permission denied" into file and message. file is "." if
// the line names no file. If a quoted path contains a quote, file is the folder above it, because tools escape quotes differently.
func (s *stream) parseErrorLine(line string) (file, message string) {
	before, rest, ok := strings.Cut(line, s.mark+s.root+"/")
	before0, after, ok0 := strings.CutLast(rest, ": ")
	if !ok || !ok0 {
		return ".", line
	}
	file = before0
	message = after
	quote := before[max(len(before)-1, 0):] // the character before the path, if any
	if quote == "'" || quote == `"` {
		file = strings.TrimSuffix(strings.TrimSuffix(file, " for reading"), quote)
		if i := strings.IndexAny(file, `'"`); i >= 0 {
			file = path.Dir(file[:i])
		}
	}
	if !fs.ValidPath(file) {
		return ".", message
	}
	return file, message
}

// recordReadError discards any data of a file that could not be read, and records the failure. A file that vanished while it was read
// counts as nonexistent, not as a failure.
func (s *stream) recordReadError(file, message string) {
	i, opened := s.places[file] // i is the index of the file's entry, or negative if it has none
	// BusyBox reports the read of a removed cgroup's file as an I/O error.
	vanishedInBusybox := message == "Input/output error" && opened && !s.cgroupSurvived(file, i)
	vanished := vanishedInBusybox || slices.Contains([]string{"No such file or directory", "No such device", "No such process"}, message)
	if opened && i >= 0 {
		(*s.files())[i].Path = "" // discard the entry, so that it does not look like an empty file
		s.places[file] = -1
	}
	if !vanished {
		s.addFailure(Failure{Path: file, Message: message})
	}
}

// cgroupSurvived reports whether file's cgroup still existed after file was read: one of its files at index i or later has data.
// It returns true for a file outside the cgroup tree.
func (s *stream) cgroupSurvived(file string, i int) bool {
	folder := path.Dir(file)
	for _, f := range (*s.files())[max(i, 0):] {
		if len(f.Data) > 0 && path.Dir(f.Path) == folder {
			return true
		}
	}
	return !strings.HasPrefix(file, cgroupRoot+"/")
}

// addFailure appends a failure of the current sample to the result.
func (s *stream) addFailure(f Failure) {
	f.Sample = s.section
	s.out.Failed = append(s.out.Failed, f)
}
