package snapshot

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// A packed bundle is the format for bundles embedded in the binary: a gzip of one "SIZE PATH" line per file, an empty line, and the
// contents. It loads much faster than an archive of many small files.

var errPacked = errors.New("not a packed bundle")

// WritePacked writes the snapshot in the compact format that [ReadPacked] reads, which is for bundles embedded in the binary.
func (s *Snapshot) WritePacked(w io.Writer) error {
	paths, err := s.list()
	if err != nil {
		return err
	}
	var index, contents bytes.Buffer
	for _, name := range paths {
		if strings.HasSuffix(name, "/") || strings.Contains(name, "\n") {
			return pathError("pack", name, ErrPath)
		}
		data, err := s.file(name)
		if err != nil {
			return err
		}
		fmt.Fprintf(&index, "%d %s\n", len(data), name)
		contents.Write(data)
	}
	index.WriteByte('\n')
	zw, err := gzip.NewWriterLevel(w, gzip.BestCompression)
	if err != nil {
		return err
	}
	for _, part := range [][]byte{index.Bytes(), contents.Bytes()} {
		if _, err := zw.Write(part); err != nil {
			return err
		}
	}
	return zw.Close()
}

// ReadPacked reads a packed bundle. It trusts the declared size, so use it only for bundles embedded in the binary.
func ReadPacked(packed []byte) (*Snapshot, error) {
	zr, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, archiveError(err)
	}
	size := binary.LittleEndian.Uint32(packed[len(packed)-4:]) // gzip's trailer has the uncompressed size
	data := make([]byte, min(size, MaxFileBytes))
	if _, err := io.ReadFull(zr, data); err != nil {
		return nil, archiveError(err)
	}
	if n, err := zr.Read(make([]byte, 1)); n != 0 || err != io.EOF { // gzip verifies its checksum at EOF
		return nil, fmt.Errorf("%w (%w)", errPacked, err)
	}
	end := bytes.Index(data, []byte("\n\n"))
	if end < 0 {
		return nil, errPacked
	}
	index := string(data[:end+1])
	rest := data[end+2:]
	b := newMemTreeBuilder(standardLimits())
	b.tree.files = make(map[string][]byte, strings.Count(index, "\n"))
	for line := range strings.Lines(index) {
		number, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		size, err := strconv.Atoi(number)
		inRange := size >= 0 && size <= len(rest)
		if err != nil || !inRange || checkPath(name) != nil {
			return nil, errPacked
		}
		if err := b.addFile(name, rest[:size:size]); err != nil {
			return nil, fmt.Errorf("%w (%w)", errPacked, err)
		}
		rest = rest[size:]
	}
	return newSnapshot(b.build("."), standardLimits())
}
