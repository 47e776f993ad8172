package reader

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// blame attributes the tools' error messages to the files that they could not read.
func (s *stream) blame(text string) {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	switch {
	case s.open != "":
		s.failed(s.open, lines[len(lines)-1])
		return
	case len(lines) >= maxErrors:
		s.unclear = "more files than are named"
	}
	for _, line := range lines {
		if file, message := s.about(line); file != "." {
			s.failed(file, message)
		} else {
			s.unclear = line
		}
	}
}

// about is the file that a message is about, and what it says of it:
//
//	head: PATH: Permission denied
//	head: cannot open 'PATH' for reading: Permission denied
//
// A quoted name with a quote in it is written in more ways: there it is the folder. It is
// "." where the message names no file.
func (s *stream) about(line string) (file, message string) {
	before, rest, ok := strings.Cut(line, s.mark+s.root+"/")
	colon := strings.LastIndex(rest, ": ")
	if !ok || colon < 0 {
		return ".", line
	}
	file, message = rest[:colon], rest[colon+2:]
	if quote := before[max(len(before)-1, 0):]; quote == "'" || quote == `"` {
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

// failed records a read error. A file that vanished while it was read counts as nonexistent.
func (s *stream) failed(file, message string) {
	i, opened := s.places[file]
	goneInBusybox := message == "Input/output error" && opened && !s.cgroupSurvived(file, i)
	gone := goneInBusybox || slices.Contains([]string{"No such file or directory", "No such device", "No such process"}, message)
	if opened && i >= 0 {
		(*s.files())[i].Path = "" // it was opened, and is not empty
		s.places[file] = -1
	}
	if !gone {
		s.fail(Failure{Path: file, Message: message})
	}
}

// cgroupSurvived reports whether a cgroup still existed after its file at i was read: a later file of it has data.
func (s *stream) cgroupSurvived(file string, i int) bool {
	folder := path.Dir(file)
	for _, f := range (*s.files())[max(i, 0):] {
		if len(f.Data) > 0 && path.Dir(f.Path) == folder {
			return true
		}
	}
	return !strings.HasPrefix(file, groups+"/")
}

func (s *stream) fail(f Failure) {
	f.Sample = s.section
	s.out.Failed = append(s.out.Failed, f)
}
